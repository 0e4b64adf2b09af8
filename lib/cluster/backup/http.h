/* Blocking HTTP requests to a server outside the cluster. */
#ifndef CLUSTER_BACKUP_HTTP_H
#define CLUSTER_BACKUP_HTTP_H

#include "cluster/script/scratch.h"
#include "loop/addr.h"

struct http_server {
    struct net_addr address;
    const char *host; /* for the field Host */
    const char *user; /* "NAME:PASSWORD", or "" */
};

struct http_call {
    const struct http_server *server;
    const struct http_server *proxy; /* NULL: none */
    const char *ca;                  /* PEM; "": the system's */
    bool accepts_any_server;         /* verifies no certificate */
    const char *method;
    const char *target;
    const char *fields; /* with Host, and line ends */
    struct kvs_view body;
    size_t response_bytes_max;
    unsigned timeout_s;

    /* The result. */
    struct buf *response; /* followed by a NUL */
    unsigned code;        /* 0: there is no complete response, for the reason in `failure` */
    const char *failure;
    bool is_late;
    const char *etag;
    const char *content_range;
    const char *location;
    int64_t clock_ahead_s; /* of the server; 0 if it does not say */
};

/* Parses http[s]://[USER@]HOST[:PORT][/]. NULL, silently, for anything else. */
const struct http_server *http_server_parse(const char *url);
/* Whether a list like that of $NO_PROXY exempts this server. Loopback is always exempt. */
bool http_is_direct(const struct http_server *server, const char *no_proxy);
/* The field with a proxy's user, and its line end; "" if it has none. */
const char *http_proxy_fields(const struct http_server *proxy);
/* Prints nothing. */
void http_perform(struct http_call *call);

#endif
