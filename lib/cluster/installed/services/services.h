/* Keeps the running components in step with the machine's state. Each has a stamp: a hash of its
 * version, its unit and the files of ours that it reads. It is restarted when that has changed.
 * No restart affects a pod. */
#ifndef KEELSON_HOST_SERVICES_H
#define KEELSON_HOST_SERVICES_H

#include "cluster/installed/services/host_plan.h"

/* Writes certificates, configuration and units. `renew`: issues all certificates again. */
bool services_write(const struct host *h, bool renew);
/* Why the component would refuse its flags or the files that they name; NULL if it would not. The
 * running one is not disturbed. Prints nothing. */
const char *services_obstacle(const struct host *h, enum component_id id);
/* Prints the obstacles of all components. */
bool services_check(const struct host *h);
/* Starts or restarts one component, without waiting until it is healthy. */
bool services_restart(enum component_id id, const struct host *h);
/* Restarts the components up to `last` that are out of date, and waits for store and API server.
 * One with an obstacle keeps running as it is. `start`: also starts those that are stopped. */
bool services_update(const struct host *h, enum component_id last, bool start);
/* A text that changes whenever one of them restarts. */
const char *services_describe(const struct host *h);
/* Waits until all are healthy. */
bool services_wait(const struct host *h);

#endif
