/* --ports: TCP ports of this machine that lead to the first node. A process forwards each, so they
 * also work on loopback, obey the machine's firewall, and end with the cluster. */
#ifndef KEELSON_PORTS_H
#define KEELSON_PORTS_H

#include "cluster/local/cluster.h"

struct published_port {
    const char *address; /* IPv4 */
    unsigned host_port;
    unsigned node_port;
};

/* Reads "[ADDRESS:]HOSTPORT:NODEPORT[/tcp]". False, silently, if it is something else. */
bool ports_parse(const char *text, struct published_port *ret_port);

/* Sets `c->ports`, for a settled cluster: those of the command line, or else the saved ones. False
 * after printing what is wrong. */
bool ports_settle(struct cluster *c);

/* Are they free? False after printing which is not. */
bool ports_check(const struct cluster *c);

/* Adds a part for each. Rootless clusters need none: rootlesskit forwards their ports. */
void ports_add_parts(struct cluster *c);

/* A non-blocking TCP socket that is bound there; -1 with errno. */
int ports_bind(const char *address, unsigned port);

/* Returns `port` if a server could listen there, and for 0 some free port. Else 0, with errno. */
unsigned ports_try(const char *address, unsigned port);

#endif
