/* A member's way to the API server, and what it reads there about the machines. */
#ifndef CLUSTER_INSTALLED_ACCESS_H
#define CLUSTER_INSTALLED_ACCESS_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

/* The API through the agent, with this machine's credentials: the administrator's on a server. */
struct api *access_open(const struct host *h);
/* Whether the API server on the server of this name is ready. Prints nothing. */
bool access_server_is_ready(const struct host *h, const char *name);

/* The same for any server but this one. */
bool access_other_server_is_ready(const struct host *h);

/* These take a Node object, or NULL. */
yyjson_mut_val *access_ready_condition(yyjson_mut_val *node);
bool access_node_is_ready(yyjson_mut_val *node);
/* Why the node does not count as Ready; NULL if it does. A node keeps its last status for a while
 * after its kubelet has ended, so a report counts only if it was made at `since_s` or later. That
 * is in seconds since 1970, by the node's clock. `answer` is that of a request for the Node. */
const char *access_node_problem(struct api_response answer, int64_t since_s);
/* "" if it has none of this name. */
const char *access_annotation(yyjson_mut_val *node, const char *name);

#endif
