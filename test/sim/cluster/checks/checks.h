/* What must hold after every write, and what must hold in the end. */
#ifndef SIM_CLUSTER_CHECKS_H
#define SIM_CLUSTER_CHECKS_H

#include "objects.h"

/* Longer than the longest back-off. */
enum { SETTLE_MS = 30 * 60 * 1000 };

/* --- condition.c ------------------------------------------------------------------------------ */

/* A condition of a story, such as "2+ pods web-* active Ready". */
bool condition_holds(const char *condition);

/* --- safety.c --------------------------------------------------------------------------------- */

void safety_start(void);
/* Once the condition holds, it must go on holding, unless a fault makes that impossible. */
void safety_keep(const char *condition);
void safety_forget_kept(void);
/* How many pods of this Job have ever reached the phase Succeeded. */
int safety_count_successes(const char *job_uid);

/* --- settled.c -------------------------------------------------------------------------------- */

/* Adds a condition to the checks. Borrows both. */
void settled_expect(const char *check, const char *condition);
/* Replaces those conditions: nothing that was created after this revision may be left. */
void settled_expect_empty(uint64_t revision);
/* Runs the cluster until all checks pass and nothing has been written for a while. */
void settled_await(void);

/* Notes that the object `name` fails a check, unless the stuck call excuses it. */
void unsettled(const char *check, const char *name, const char *format, ...) KVS_PRINTF(3, 4);
/* The check "status", for a number. */
void settled_number(const struct object *o, const char *path, int wanted);

void settled_workloads(void);
void settled_services(void);
void settled_claims(void);

/* True if one of the pod's volumes is this claim. */
bool pod_uses_claim(const struct object *pod, const struct object *claim);
/* True if a machine runs one of its containers. */
bool pod_is_running(const struct object *pod);

#endif
