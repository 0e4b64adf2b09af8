/* How commands control our supervisor (server/agent/supervise.h), for manager.h.
 *
 * It runs each component that has a unit, and a file in SUPERVISED_WANTED, and looks at those again
 * after SIGUSR1. If it starts without that folder, as after a boot, all components are wanted. A
 * restart is only a signal to the component, so it also works if the caller ends with that.
 * Commands of one version talk to the supervisor of another during an upgrade. */
#ifndef CLUSTER_INSTALLED_SUPERVISED_H
#define CLUSTER_INSTALLED_SUPERVISED_H

#include "cluster/installed/state/state.h"
#include "cluster/installed/state/system.h"
#include "cluster/plan/components.h"
#include "cluster/plan/paths.h"
#include "cluster/script/supervisor.h"

#define SUPERVISED_STATE  HOST_RUN "/supervisor"
#define SUPERVISED_WANTED SUPERVISED_STATE "/wanted"
#define SUPERVISED_LOCK   "/run/keelson-supervisor.lock"

/* The process that holds the lock; 0 if none does. The holder would lose it by this call. */
pid_t supervised_supervisor(void);
struct part_record supervised_record(enum component_id id);
bool supervised_is_wanted(enum component_id id);
bool supervised_want(enum component_id id);

/* Starts the supervisor too, if necessary. `anew`: ends a running process first. */
bool supervised_start(enum component_id id, bool anew, bool waits);
void supervised_stop(enum component_id id);
/* Ends the supervisor for good. */
bool supervised_remove(void);

/* For doctor (finding.h). */
void supervised_diagnose(const struct host *h, yyjson_mut_val *findings);

#endif
