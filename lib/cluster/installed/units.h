/* The systemd units of a member: keelson.target, and a service for each component. */
#ifndef KEELSON_HOST_UNITS_H
#define KEELSON_HOST_UNITS_H

#include "cluster/installed/host_plan.h"

#define UNITS_TARGET HOST_UNITS "/keelson.target"

const char *unit_path(enum component_id id);
const char *unit_text(enum component_id id, const struct host *h);
/* Writes and enables the units, and stops and removes those that the machine no longer needs. */
bool units_write(const struct host *h);
/* Stops and removes all of them. */
bool units_remove(void);

#endif
