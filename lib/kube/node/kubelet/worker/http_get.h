/* The requests of a probe's or hook's httpGet, and the redirects that it follows. No input from the
 * pod or the server can make a request anything but one GET to a network host. Pure; any thread. */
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

/* Whether `host` can be a host name or an IP address. False for a socket path. */
bool kubelet_host_is_valid(struct kvs_view host);

/* Takes scheme and path from `action`, an HTTPGetAction. `host` is valid. */
void kubelet_http_get_init(struct kubelet_http_get *g,
                           yyjson_mut_val *action,
                           const char *host,
                           uint16_t port,
                           bool is_hook);
void kubelet_http_get_fini(struct kubelet_http_get *g);

/* Appends `Get "URL": `, the prefix of error messages. */
void kubelet_http_get_name(const struct kubelet_http_get *g, struct buf *to);

/* Appends the request, with the action's headers. False if a header is invalid; appends the reason
 * to `why`. */
KVS_MUST_USE bool kubelet_http_get_write(const struct kubelet_http_get *g,
                                         yyjson_mut_val *action,
                                         struct buf *to,
                                         struct buf *why);

enum kubelet_redirect {
    KUBELET_REDIRECT_NONE,     /* the response is final, or redirects to another host */
    KUBELET_REDIRECT_FOLLOWED, /* `g` is the next request */
    KUBELET_REDIRECT_FAILED,   /* `why` has the reason appended */
};

/* `location` is the response's Location header; empty if absent. */
enum kubelet_redirect kubelet_http_get_redirect(struct kubelet_http_get *g,
                                                unsigned status,
                                                struct kvs_view location,
                                                struct buf *why);

#endif
