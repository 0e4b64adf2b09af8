/* The state of `keelson dashboard`. It lives as long as the process. */
#ifndef KEELSON_DASHBOARD_DASHBOARD_H
#define KEELSON_DASHBOARD_DASHBOARD_H

#include "cluster/local/cluster.h"
#include "kube/api/relay/relay.h"
#include "cluster/script/upstream.h"

enum { SECRET_SIZE = 33 }; /* 128 bits in hex, and a NUL */

/* What this machine has of the cluster, besides the kubeconfig. Use it only after site_check. */
struct site {
    enum { SITE_OTHER, SITE_LOCAL, SITE_INSTALLED } kind;
    struct cluster cluster; /* SITE_LOCAL; its lists are scratch memory, and end with site_open */
    bool embeds_store;
    const char *store_urls; /* SITE_OTHER: separated by commas; NULL: there is no store */
    struct tls_context *store_tls;
    struct tls_context *control_tls; /* for the control plane's health and metrics */
    uint64_t checked_ms;             /* when site_check last passed; 0: never, or refused since */
};

struct dashboard {
    struct loop *loop;
    struct rpc_server *server;
    struct relay_set relays;
    struct upstream upstream;
    struct site site;
    struct list ports; /* ports.h */
    unsigned n_ports;
    struct list previews; /* previews.h */
    unsigned n_previews;
    char page_dir[PATH_MAX];
    uint16_t port;
    char token[SECRET_SIZE];
    char ticket[SECRET_SIZE]; /* browser.c; "": there is none */
};

/* server.c: listens on `d->port`, or sets it if it is 0. Prints errors. */
bool server_open(struct dashboard *d);
void secret_make(char ret_secret[SECRET_SIZE]);
bool secret_matches(const char secret[SECRET_SIZE], struct kvs_view given);

/* page.c: finds the built page, starting from the directory of the programs. Prints errors. */
bool page_find(struct dashboard *d, const char *bin);
void page_serve(const struct dashboard *d, struct rpc_call *call);

/* browser.c: opens the page, if there is a browser. */
void browser_open(struct dashboard *d);
void browser_redeem(struct dashboard *d, struct rpc_call *call, struct kvs_view ticket);

#endif
