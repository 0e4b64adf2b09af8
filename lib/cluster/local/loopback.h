/* Registries on this machine's loopback. A node has a loopback of its own, so each address that the
 * setting `registries` names there is passed on, and no other:
 *
 *   containerd --> localhost:5000 --> DIR/machines/.registry-1 --> localhost:5000 --> registry
 *                  (in a node)        (a Unix socket)              (on the machine)
 *
 * A Unix socket also leads out of the network of a rootless cluster. */
#ifndef KEELSON_LOOPBACK_H
#define KEELSON_LOOPBACK_H

#include <sys/socket.h>

#include "cluster/local/cluster.h"

enum { LOOPBACK_MAX = 16 };

/* The addresses on loopback that `registries` names, as a list of "ADDRESS:PORT". */
yyjson_mut_val *loopback_addresses(yyjson_mut_val *registries);
/* Reads one of those. Returns its length. */
socklen_t loopback_address(const char *text, struct sockaddr_storage *ret_address);
/* The socket for the one at this index. It is relative to the cluster's directory, whose path may
 * be too long for a socket. */
const char *loopback_socket(size_t index);
/* The first registry whose own name is on loopback, such as "localhost:5000"; NULL: none. */
const char *loopback_announced(yyjson_mut_val *registries);

/* Are these values of --registry valid? */
bool loopback_check(const struct flag_list *names);
/* If there are any, makes them mirrors of themselves with plain HTTP, in place of earlier ones.
 * `config` is that of cluster_saved. */
void loopback_replace(yyjson_mut_val *config, const struct flag_list *names);

/* Adds the machine's end as a part, if it is needed and the cluster is not rootless. KVS_E_INVALID,
 * in words in `error`. */
KVS_MUST_USE int loopback_add_part(struct cluster *c, struct kvs_error *error);
/* For the process that is about to become rootlesskit: starts the machine's end as its child. */
void loopback_start_beside(const struct cluster *c);

#endif
