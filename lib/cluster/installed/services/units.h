/* The units of a member: a service for each component, and keelson.target. Without systemd, our
 * supervisor runs the same services from another folder. */
#ifndef KEELSON_HOST_UNITS_H
#define KEELSON_HOST_UNITS_H

#include "cluster/installed/services/host_plan.h"
#include "cluster/installed/state/system.h"

/* With the paths of the original keys in place of their copies (key_copies.h). */
const char *unit_text(enum component_id id, const struct host *h);
/* Before a machine becomes a member: whether the service manager can run them. */
bool units_check(void);
/* Also works for users other than root. */
bool units_exist(void);
/* Whether systemd would not start them at the next boot. */
bool units_are_disabled(void);
/* Writes and enables the units, and stops and removes those that the machine no longer needs. */
bool units_write(const struct host *h);
/* Stops all of them, and removes their files. */
bool units_remove(void);
/* Makes systemd forget the removed units. Their cgroups must be empty by now: systemd keeps a unit
 * that has processes, and can miss their end if the cgroup is removed at once. */
bool units_reload(void);

#endif
