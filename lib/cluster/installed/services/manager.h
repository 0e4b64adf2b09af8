/* The machine's service manager, which keeps the components running: systemd, or our supervisor
 * where there is none. Texts are scratch memory. */
#ifndef CLUSTER_INSTALLED_MANAGER_H
#define CLUSTER_INSTALLED_MANAGER_H

#include <sys/types.h>

#include "cluster/installed/state/system.h"

/* Allows MANAGER_ALL. */
bool manager_start(enum component_id id);
/* Also starts a stopped one. `waits`: until it runs; the agent and containerd, until they are
 * ready. */
bool manager_restart(enum component_id id, bool waits);
/* Until the next start or boot. Prints nothing, and pods keep running. Allows MANAGER_ALL. */
void manager_stop(enum component_id id);

/* 0 if it is not running. */
pid_t manager_pid(enum component_id id);
/* Grows each time that it exits and is started again. */
long manager_restarts(enum component_id id);

/* Runs `keelson COMMAND` in the background, where no restart of a component ends it. */
bool manager_run_apart(const char *command);
/* Says what the init system must run at boot, unless we have arranged that. */
void manager_print_boot_command(void);

#endif
