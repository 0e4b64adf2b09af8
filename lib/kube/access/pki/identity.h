/* Identities of a cluster's parts: a certificate that says who it is, and a kubeconfig with it
 * inside, in the folder of the CA (DIR/ca.crt, DIR/ca.key), under the names that kubeadm gives.
 *
 *     scheduler.conf            system:kube-scheduler
 *     controller-manager.conf   system:kube-controller-manager
 *     kubelet-NODE.conf         system:node:NODE, in the group system:nodes
 *
 * Certificates are made once, kubeconfigs are written again each time: the port may be another one.
 * A kubeconfig that somebody else wrote or edited is not replaced. Blocking; any thread. */
#ifndef KUBE_PKI_IDENTITY_H
#define KUBE_PKI_IDENTITY_H

#include <stddef.h>

#include "base/attr.h"
#include "kvstore/err.h"

/* DIR/NAME.crt, DIR/NAME.key and DIR/NAME.conf for `user` in `group` (NULL: none). Errors as
 * kube_pki_ensure. */
KVS_MUST_USE int kube_pki_ensure_identity(const char *dir,
                                          const char *name,
                                          const char *user,
                                          const char *group,
                                          const char *server_url,
                                          struct kvs_error *error);

/* Those of the scheduler and of the controller manager. */
KVS_MUST_USE int
kube_pki_ensure_parts(const char *dir, const char *server_url, struct kvs_error *error);

/* That of a node; `ret_file` (may be NULL) gets the kubeconfig's path. */
KVS_MUST_USE int kube_pki_ensure_node(const char *dir,
                                      const char *node,
                                      const char *server_url,
                                      char *ret_file,
                                      size_t file_size,
                                      struct kvs_error *error);

#endif
