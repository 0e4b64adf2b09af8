/* The network between programs and the API server. It replaces kube/storage/client/https.h, so that
 * the real clients and reflectors run on it, and it applies the faults of each process's link. The
 * path of a kubeconfig is taken as the user's name. */
#ifndef SIM_CLUSTER_NETWORK_H
#define SIM_CLUSTER_NETWORK_H

#include "base/buf.h"
#include "sim.h"

struct exchange {
    struct sim_process *client;
    const char *user;
    const char *method;
    char content_type[64];
    struct buf path; /* with the query; a zero byte follows it */
    struct buf body;
    uint64_t seen[KUBE_RES_COUNT + 1]; /* of a deletion: the link's, when it was sent */
    bool is_over;                      /* the client is no longer listening */
    enum kube_resource_id resource;    /* set by the server, as is the next */
    bool is_watch;
};

/* The server sends a part of a watch, or ends the exchange, which it must do exactly once.
 * `revision` is that of the data; `code` 0 breaks the connection. */
void network_send(struct exchange *x, struct kvs_view data, uint64_t revision);
void network_answer(struct exchange *x, unsigned code, struct kvs_view body, uint64_t revision);

/* Breaks the connection of a process, or of all if it is NULL. Requests that are on their way may
 * still arrive. */
void network_reset(struct sim_process *p);

#endif
