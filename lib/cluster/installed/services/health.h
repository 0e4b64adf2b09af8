/* Health checks of the components on this machine. */
#ifndef KEELSON_HOST_HEALTH_H
#define KEELSON_HOST_HEALTH_H

#include "cluster/installed/identity/access.h"
#include "cluster/installed/services/host_plan.h"
#include "cluster/script/api.h"

/* NULL if the component is healthy, else the reason. Takes up to three seconds. */
const char *health_problem(enum component_id id);
/* The same in two steps, to check several at once. health_judge itself checks a component that
 * serves no HTTP. */
struct api_request health_request(enum component_id id);
const char *health_judge(enum component_id id, struct api_response r, unsigned timeout_ms);
/* The line of a failed health check that says why. */
const char *health_reason(struct api_response r);
/* Waits for up to a minute, or until it has crashed three times. Prints the end of its log. */
bool health_wait(enum component_id id);
/* Call this before the kubelet is started, so that its earlier reports no longer count. */
bool health_expect_report(void);
/* Waits until the kubelet has reported that this machine's node is Ready. */
bool health_wait_node(const struct host *h, struct api *api);

#endif
