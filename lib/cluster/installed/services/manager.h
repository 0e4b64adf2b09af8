/* The machine's service manager, which keeps the components running: systemd, or our supervisor
 * where there is none. Texts are scratch memory. */
#ifndef CLUSTER_INSTALLED_MANAGER_H
#define CLUSTER_INSTALLED_MANAGER_H

#include <sys/types.h>

#include "cluster/plan/components.h"

/* In place of a component, where a function allows it. */
#define MANAGER_ALL COMPONENT_COUNT

bool manager_is_systemd(void);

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
/* The last lines that it has printed. */
const char *manager_log(enum component_id id, unsigned n_lines);

/* Commands for the user's shell. Both allow MANAGER_ALL. */
const char *manager_log_command(enum component_id id);
/* `verb` is "start", "stop" or "restart". */
const char *manager_command(const char *verb, enum component_id id);
/* Says what the init system must run at boot, unless we have arranged that. */
void manager_print_boot_command(void);

#endif
