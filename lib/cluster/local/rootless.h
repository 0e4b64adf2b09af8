/* Clusters of ordinary users, with containers. All of a cluster runs in a user namespace, in which
 * the user is root, and in a network of its own:
 *
 *   keelson start --> rootlesskit --> keelson run-cluster --> API server, ..., keelson run-node
 *                        `--> slirp4netns, the way out
 *
 * rootlesskit also has the cluster's ports on this machine's loopback, and passes on what comes. */
#ifndef KEELSON_ROOTLESS_H
#define KEELSON_ROOTLESS_H

#include "cluster/local/cluster.h"

/* The variable that takes cluster_saved.config to `keelson run-cluster`. */
#define ROOTLESS_CONFIG "KEELSON_ROOTLESS_CONFIG"

/* Becomes rootlesskit, which runs the settled cluster `c` and ends with it. Only returns if that
 * fails. The cluster writes to standard output as `cmd_run` does. */
void rootless_run(const struct cluster *c);

/* rootlesskit's API socket if the running cluster is rootless, else NULL. */
const char *rootless_socket(const struct cluster *c);

/* The process of a running cluster that ends last: rootlesskit, which holds the ports, or else the
 * supervisor. */
pid_t rootless_outermost(const struct cluster *c);

/* Forwards a port on this machine's loopback to `address` and `port` in the cluster, until that
 * stops. Returns the local port, which is `port` if possible; 0 after printing an error. */
unsigned rootless_forward(const char *socket, const char *address, unsigned port);

/* Deletes a folder with files of the namespace's other users. Returns its exit status. */
int rootless_remove(const char *folder);

/* Children of this process, and itself, are root in the namespace that process `pid` is in. */
bool rootless_enter(int pid);

/* Moves this process into the network namespace of process `pid`, if it is not there. Sets errno.
 */
bool rootless_enter_network(int pid);

#endif
