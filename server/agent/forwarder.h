/* The child process that listens on 127.0.0.1:HOST_BALANCER_PORT and passes connections on to one
 * API server. Any user of the machine, and any pod in its network, can send to that port, so the
 * child has no rights and no key. TLS is between the client and the API server.
 *
 * The agent ends when the child does, and its service manager restarts both: a later fork would
 * copy the agent's keys. Loop thread. */
#ifndef KEELSON_AGENT_FORWARDER_H
#define KEELSON_AGENT_FORWARDER_H

#include <sys/types.h>

#include "loop/addr.h"
#include "loop/ready.h"

/* Caller's storage, for the rest of the process. */
struct forwarder {
    pid_t child;
    int socket;
    struct loop_ready *watch; /* NULL until the child listens */
};

/* Call this before reading any file, and before creating a loop. */
bool forwarder_fork(struct forwarder *f);

/* Returns once the port is open. */
bool forwarder_listen(struct forwarder *f, struct loop *loop, const struct net_addr *server);

/* Closes all connections, and passes new ones to `server`. */
void forwarder_switch(const struct forwarder *f, const struct net_addr *server);

#endif
