/* Whom this server takes for a user, told to others that have to know, too (metrics-server and the
 * like): the ConfigMap kube-system/extension-apiserver-authentication. Servers of one cluster may
 * trust different CAs and proxies; each adds its own to what is there. Loop thread. */
#ifndef KUBE_TRUST_H
#define KUBE_TRUST_H

#include "kube/access/auth/front_proxy.h"
#include "kube/storage/registry/registry.h"

struct kube_trust {
    struct kube_registry *registry; /* it is ready */
    const char *client_ca_file;
    const struct kube_front_proxy *proxies; /* settled */
};

/* The ConfigMap as it should be becomes the root of `doc`. Errors of files, in words in `error`,
 * which is zeroed before; KVS_E_NOMEM. */
KVS_MUST_USE int
kube_trust_describe(const struct kube_trust *t, yyjson_mut_doc *doc, struct kvs_error *error);

/* False if the ConfigMap has gone, or lacks something. What cannot be told now counts as told. */
bool kube_trust_is_told(const struct kube_trust *t);

#endif
