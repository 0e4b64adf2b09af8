/* What the nodes of a running cluster cannot use of this machine. */
#ifndef KEELSON_NODE_WARNINGS_H
#define KEELSON_NODE_WARNINGS_H

#include "cluster/local/cluster.h"

/* In a node's folder: its files that would hide those of the machine's /etc and /opt. */
#define NODE_SET_ASIDE "set-aside"

/* Prints them to standard error. */
void node_warnings_print(const struct cluster *c);

#endif
