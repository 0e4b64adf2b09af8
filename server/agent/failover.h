/* Chooses the API server of forwarder.h. It checks /readyz of that server, and
 * moves all connections to the next one that is ready when the check fails. It also watches the
 * cluster's settings and the nodes behind NAT there. Loop thread. */
#ifndef KEELSON_HOST_FAILOVER_H
#define KEELSON_HOST_FAILOVER_H

#include "cluster/script/scratch.h"
#include "forwarder.h"
#include "kube/storage/client/https.h"

enum { FAILOVER_SERVERS_MAX = 16 };

struct failover_watch {
    struct rpc_client_http http;
    struct failover *owner; /* NULL while it is not open */
    size_t column;          /* in the line that is being received */
};

/* Caller's storage, for the rest of the process. */
struct failover {
    bool has_news;      /* the settings may have changed; the caller clears it */
    bool is_server;     /* the caller sets it: workers that want to leave are news too */
    bool is_behind_nat; /* the caller sets it */

    struct loop *loop;
    struct log *log;
    struct forwarder *forwarder;
    struct net_addr active; /* where connections go */
    struct net_addr servers[FAILOVER_SERVERS_MAX];
    size_t n_servers;
    size_t checked; /* the server that `https` is connected to */
    size_t n_failures;
    struct kube_https *https;
    struct rpc_client_http check;
    struct failover_watch settings;
    struct failover_watch leavers;
    struct failover_watch new_runtimes;
    struct failover_watch nat_nodes;
    bool is_checking;
    bool is_refused; /* since the last successful check */
    bool must_reconnect;
    struct loop_timer timer;
};

void failover_init(struct failover *f,
                   struct loop *loop,
                   struct log *log,
                   struct forwarder *forwarder);

/* Sets the servers, a JSON list of "HOST:PORT" in order of preference, and reads the node's
 * credentials again. The first call starts to listen. */
bool failover_set_servers(struct failover *f, yyjson_mut_val *servers);

/* Closes all connections, which would otherwise hang after this machine's address has changed. */
void failover_reconnect(struct failover *f);

#endif
