/* Port forwards: ports on 127.0.0.1 that lead to a port of a pod. */
#ifndef KEELSON_DASHBOARD_PORTS_H
#define KEELSON_DASHBOARD_PORTS_H

#include "dashboard.h"

struct port_forward {
    struct list node;
    struct dashboard *dashboard;
    struct listener *listener;
    struct list connections;
    unsigned n_connections;
    char namespace[64];
    char service[64]; /* for which the page has chosen the pod, or "" */
    char pod[254];
    char port[8];
    char error[1024]; /* of the last connection that has ended */
};

/* ports.c: these answer with the list of all forwards. */
void ports_list(struct dashboard *d, struct rpc_call *call);
void ports_start(struct dashboard *d, struct rpc_call *call);
void ports_stop(struct dashboard *d, struct rpc_call *call);

/* port_connection.c */
void port_connection_accept(void *forward, struct stream *client);
/* The forward may be freed afterwards. */
void port_connections_cut(struct port_forward *f);

#endif
