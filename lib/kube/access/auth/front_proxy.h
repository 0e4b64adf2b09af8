/* Front proxies: servers that have found out by themselves who asks, and say so in headers of the
 * requests that they pass on. They are known by certificates of a CA of their own; nobody else's
 * headers have any weight. Pure; any thread. */
#ifndef KUBE_AUTH_FRONT_PROXY_H
#define KUBE_AUTH_FRONT_PROXY_H

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "kube/object/rest/user.h"
#include "kvstore/err.h"

/* As --requestheader-* say it. Lists have commas between their items; "" is none, NULL not said.
 * Headers are found in any case. */
struct kube_front_proxy {
    const char *ca_file;
    const char *allowed_names;    /* common names; none: all that the CA has signed */
    const char *username_headers; /* the first that has a value counts */
    const char *uid_headers;      /* likewise */
    const char *group_headers;    /* all values count */
    const char *extra_prefixes;   /* what follows is the key: "X-Remote-Extra-" */
};

struct kube_header {
    struct kvs_view name;
    struct kvs_view value;
};

/* Fills in what was not said: with a CA nothing, as Kubernetes does; without one this cluster's own
 * proxies, of `own_ca_file`. KVS_E_INVALID, in words in `error`, for lists that cannot be meant. */
KVS_MUST_USE int kube_front_proxy_settle(struct kube_front_proxy *p,
                                         const char *own_ca_file,
                                         struct kvs_error *error);

/* May who has a certificate of the CA with this common name (NULL: none) speak for others? */
bool kube_front_proxy_allows(const struct kube_front_proxy *p, const char *common_name);

/* True if a header of this name says who asks. `proxy` is a struct kube_front_proxy, or NULL.
 * Extension servers believe these headers, so a client's own are never passed on. */
bool kube_front_proxy_names_user(const void *proxy, struct kvs_view header);

/* Who asks, by the headers of one that may. Borrows them; lists are in `arena`. KVS_E_INVALID:
 * nobody is named; KVS_E_NOMEM. */
KVS_MUST_USE int kube_front_proxy_user(const struct kube_front_proxy *p,
                                       struct arena *arena,
                                       const struct kube_header *headers,
                                       size_t n_headers,
                                       struct kube_user *ret_user);

#endif
