/* The requests of a probe's or hook's httpGet, and the redirects that it follows. Whatever the pod
 * or the server says, a request is one GET to a network host. Pure; any thread. */
#ifndef KUBE_KUBELET_HTTP_GET_H
#define KUBE_KUBELET_HTTP_GET_H

#include "base/buf.h"
#include "kube/object/json/json.h"

enum { KUBELET_HOST_MAX = 256 };

struct kubelet_http_get {
    char host[KUBELET_HOST_MAX]; /* a name or an address, without brackets */
    uint16_t port;
    bool tls;
    bool is_hook;
    bool fell_back;     /* from HTTPS to HTTP: no Authorization header is sent */
    bool left_host;     /* a redirect has named the host: the pod's Host header is not sent */
    unsigned redirects; /* followed so far */
    struct buf target;  /* escaped path and query */
};

/* Whether `host` can be a name or an IP address. A socket's path cannot. */
bool kubelet_host_is_valid(struct kvs_view host);

/* Takes scheme and path from `action`, an HTTPGetAction. `host` is valid. */
void kubelet_http_get_init(struct kubelet_http_get *g,
                           yyjson_mut_val *action,
                           const char *host,
                           uint16_t port,
                           bool is_hook);
void kubelet_http_get_fini(struct kubelet_http_get *g);

/* Appends `Get "URL": `, with which errors begin. */
void kubelet_http_get_name(const struct kubelet_http_get *g, struct buf *to);

/* Appends the request, with the action's headers. False: a header cannot be sent, `why` has the
 * reason appended. Lack of memory marks `to`. */
KVS_MUST_USE bool kubelet_http_get_write(const struct kubelet_http_get *g,
                                         yyjson_mut_val *action,
                                         struct buf *to,
                                         struct buf *why);

enum kubelet_redirect {
    KUBELET_REDIRECT_NONE,     /* the answer is final; also a redirect to another host */
    KUBELET_REDIRECT_FOLLOWED, /* `g` is the next request */
    KUBELET_REDIRECT_FAILED,   /* `why` has the reason appended */
};

/* `location` is the answer's header; empty: it has none. */
enum kubelet_redirect kubelet_http_get_redirect(struct kubelet_http_get *g,
                                                unsigned status,
                                                struct kvs_view location,
                                                struct buf *why);

#endif
