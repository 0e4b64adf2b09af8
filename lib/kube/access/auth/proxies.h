/* kube-proxy on the machines of an installed cluster (kube/object/rest/proxy_user.h). */
#ifndef KUBE_AUTH_PROXIES_H
#define KUBE_AUTH_PROXIES_H

#include "kube/access/auth/authorizer.h"
#include "kube/object/json/json.h"

/* Annotations of a Node. Release 0.3.0 leaves unknown ones alone when a machine goes back to it,
 * but overwrites the generation. Later releases therefore put a plus sign before that number. */
#define KUBE_PROXIES_GENERATION "keelson.io/generation"
#define KUBE_PROXIES_SHARED     "keelson.io/proxy-uses-node-identity"

bool kube_proxies_has_old_release(yyjson_mut_val *node);

/* For the Node authorizer. A proxy may patch its own Node. A node whose proxy has no identity yet
 * may list and watch what the proxies' group may. */
bool kube_proxies_allow(struct kube_authorizer *a,
                        const struct kube_user *user,
                        const struct kube_access *access);

#endif
