/* Front proxies authenticate users themselves and name them in headers of the requests that they
 * forward. A proxy is identified by a certificate from a dedicated CA; such headers from other
 * clients are ignored. Pure; any thread. */
#ifndef KUBE_AUTH_FRONT_PROXY_H
#define KUBE_AUTH_FRONT_PROXY_H

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "kube/object/rest/user.h"
#include "kvstore/err.h"

/* The --requestheader-* flags. Lists are comma-separated; "" is empty, NULL is unset. Header names
 * are case-insensitive. */
struct kube_front_proxy {
    const char *ca_file;
    const char *allowed_names;    /* common names; empty: any that the CA has signed */
    const char *username_headers; /* the first that has a value counts */
    const char *uid_headers;      /* likewise */
    const char *group_headers;    /* all values count */
    const char *extra_prefixes;   /* the rest of the name is the key: "X-Remote-Extra-" */
};

struct kube_header {
    struct kvs_view name;
    struct kvs_view value;
};

/* Sets defaults for unset options. With a CA they are empty, as in Kubernetes; without one they are
 * those of this cluster's own proxies, with `own_ca_file`. KVS_E_INVALID, described in `error`, for
 * invalid lists. */
KVS_MUST_USE int kube_front_proxy_settle(struct kube_front_proxy *p,
                                         const char *own_ca_file,
                                         struct kvs_error *error);

/* True if a certificate from the CA with this common name (NULL: none) may act as a proxy. */
bool kube_front_proxy_allows(const struct kube_front_proxy *p, const char *common_name);

/* True if a header of this name identifies the user. `proxy` is a struct kube_front_proxy, or NULL.
 * Extension servers trust these headers, so those of a client are never forwarded. */
bool kube_front_proxy_names_user(const void *proxy, struct kvs_view header);

/* Reads the user from the headers of an allowed proxy. Borrows the headers; lists are in `arena`.
 * KVS_E_INVALID: no user name; KVS_E_NOMEM. */
KVS_MUST_USE int kube_front_proxy_user(const struct kube_front_proxy *p,
                                       struct arena *arena,
                                       const struct kube_header *headers,
                                       size_t n_headers,
                                       struct kube_user *ret_user);

#endif
