/* Health checks of the components on this machine. */
#ifndef KEELSON_HOST_HEALTH_H
#define KEELSON_HOST_HEALTH_H

#include "cluster/installed/host_plan.h"
#include "cluster/script/api.h"

/* NULL if the component is healthy, else the reason. Takes up to three seconds. */
const char *health_problem(enum component_id id);
/* Waits for up to a minute, or until it has crashed three times. Prints the end of its log. */
bool health_wait(enum component_id id);
/* Whether a Node object has the condition Ready. */
bool health_node_is_ready(yyjson_mut_val *node);
/* Waits until this machine's node is Ready. */
bool health_wait_node(const struct host *h, struct api *api);

#endif
