/* What the old service has in systemd besides its command: its settings, what it waits for, and the
 * units that depend on it. */
#ifndef CLUSTER_MIGRATE_OLD_UNIT_H
#define CLUSTER_MIGRATE_OLD_UNIT_H

#include "cluster/migrate/origin.h"

/* Of `unit` in the origin. Sets `dependencies` there. */
bool old_unit_read(struct origin *origin);
/* Gives our kubelet's unit those dependencies, so that no pod starts before its disk is mounted. */
bool old_unit_write_dependencies(struct origin *origin);
bool old_unit_remove_dependencies(void);

#endif
