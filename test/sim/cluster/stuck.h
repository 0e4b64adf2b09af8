/* The one call that is refused or slow for good. A story names the call, the objects that it may
 * strike, and the checks that depend on it. The first matching object stays stuck. */
#ifndef SIM_CLUSTER_STUCK_H
#define SIM_CLUSTER_STUCK_H

#include "sim.h"

#define STUCK_REASON "refused by the simulator"

enum { STUCK_SLOW_MS = 12000 };

enum stuck_fate {
    STUCK_NOT,
    STUCK_REFUSED,
    STUCK_SLOW,  /* it succeeds after STUCK_SLOW_MS, so nothing is excused */
    STUCK_HANGS, /* it never takes effect, and the caller times out */
};

/* `rule` is "CALL SUBJECT EXCUSE...", with shell patterns. An excuse is CHECK or CHECK:NAME, where
 * the name @ stands for the stuck object. */
void stuck_begin(const char *rule, enum stuck_fate fate);
void stuck_end(void);

/* False if no call that contains `word` is stuck. */
bool stuck_concerns(const char *word);
enum stuck_fate stuck_judge(const char *call, const char *subject);
/* True once the call has failed, until stuck_end. */
bool stuck_blocks(void);
bool stuck_excuses(const char *check, const char *name);

void stuck_hear_event(struct kvs_view json);
/* True if the call keeps failing, and no warning event or log line has mentioned it. */
bool stuck_is_silent(void);

#endif
