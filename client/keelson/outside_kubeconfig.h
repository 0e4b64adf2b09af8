/* The administrator's kubeconfig for clients that reach the API server at another address, such as
 * a container's published port. */
#ifndef KEELSON_OUTSIDE_KUBECONFIG_H
#define KEELSON_OUTSIDE_KUBECONFIG_H

#include "cluster/local/cluster.h"

/* The URL for "https://HOST[:PORT]", "HOST:PORT" or the output of `docker port`. NULL after
 * printing what is wrong. */
const char *outside_url(const char *address);

/* As YAML. `url` NULL: the address stays. `data` is NULL after printing what is wrong. */
struct kvs_view outside_kubeconfig(const struct cluster *c, const char *url);

/* `keelson kubeconfig --server`; returns the exit status. */
int outside_kubeconfig_print(const struct cluster *c, const char *address);

#endif
