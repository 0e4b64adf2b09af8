/* Carries out one of our units without systemd, so that a component has one description. It reads
 * only what plan/units.h writes, and refuses a setting that it does not know. */
#ifndef CLUSTER_INSTALLED_UNIT_EXEC_H
#define CLUSTER_INSTALLED_UNIT_EXEC_H

#include "cluster/plan/components.h"

/* Replaces this process's variables with a PATH and those of /etc/default/keelson. */
bool unit_reset_environment(void);
/* This process becomes the component. Returns only after an error. */
void unit_exec(enum component_id id);

#endif
