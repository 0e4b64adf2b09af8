/* Limits of the process that a server changes for itself. */
#ifndef SHARED_LIMITS_H
#define SHARED_LIMITS_H

#include <stdint.h>

/* Of oomScoreAdj. KEEP is no score: the process stays with what it has inherited. */
enum { LIMITS_OOM_MIN = -1000, LIMITS_OOM_MAX = 1000, LIMITS_OOM_KEEP = INT32_MIN };

/* As many open files as the system allows: the usual limit of 1024 is made for programs that call
 * select, and a server needs one for each connection. At start-up. */
void limits_raise_files(void);

/* Tells the kernel how readily to kill this process when memory runs out. If that fails, as it does
 * for a score out of range, a warning goes to standard error. At start-up. */
void limits_set_oom_score(int64_t score);

#endif
