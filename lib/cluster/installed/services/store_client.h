/* Runs kvctl against the cluster's store: this server's member, or the external store. */
#ifndef CLUSTER_INSTALLED_STORE_CLIENT_H
#define CLUSTER_INSTALLED_STORE_CLIENT_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"

/* Tries the endpoints in turn. Prints nothing; `ret_output` has the output or the last error. */
bool store_client_ask(const struct host *h, const char *const words[], const char **ret_output);
/* Prints that error. */
bool store_client_run(const struct host *h, const char *const words[]);
/* The endpoints of the external store that are not healthy, each with its error, as a list. */
yyjson_mut_val *store_client_problems(const struct host *h);
/* Whether the external store in `given` answers with its credentials. Needs no file of a member.
 * `ret_is_used`: it has the objects of a cluster. */
bool store_client_probe(const struct given *given, bool *ret_is_used);

#endif
