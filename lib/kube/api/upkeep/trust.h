/* Publishes this server's authentication settings for extension servers such as metrics-server, in
 * the ConfigMap kube-system/extension-apiserver-authentication. The servers of a cluster may trust
 * different CAs and proxies; each adds its own to the ConfigMap. Loop thread. */
#ifndef KUBE_TRUST_H
#define KUBE_TRUST_H

#include "kube/access/auth/front_proxy.h"
#include "kube/storage/registry/registry.h"

struct kube_trust {
    struct kube_registry *registry; /* must be ready */
    const char *client_ca_file;
    const struct kube_front_proxy *proxies; /* settled */
};

/* Sets the root of `doc` to the desired ConfigMap. File errors are described in `error`, which the
 * caller zeroes; KVS_E_NOMEM. */
KVS_MUST_USE int
kube_trust_describe(const struct kube_trust *t, yyjson_mut_doc *doc, struct kvs_error *error);

/* False if the ConfigMap is missing or incomplete. True also if that cannot be determined now. */
bool kube_trust_is_told(const struct kube_trust *t);

#endif
