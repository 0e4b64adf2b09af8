/* Which members should vote: the leader's policy, as a pure function. */
#ifndef NODE_VOTERS_H
#define NODE_VOTERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct voters_member {
    uint64_t id;
    uint64_t match;      /* how much of the log it has */
    uint64_t away_ms;    /* 0: it answers */
    uint64_t resigns_ms; /* for so much longer it counts as stopping, unless it is away by then */
    bool leaves;         /* it has asked to be removed; this counts as long as `resigns_ms` */
    bool leads;
    bool votes;
    bool may_vote; /* of a learner: it has caught up, and was not added to stay a learner */
};

/* One change of the configuration. An id of 0 means nobody. */
struct voters_step {
    uint64_t promote;
    uint64_t demote;
};

/* The next step towards `wanted` voters (0: all that may vote), none of which has been away for
 * `away_ms_max` or is stopping. If a majority of the voters answers, it also does after the step.
 */
struct voters_step
voters_next(const struct voters_member *members, size_t n, size_t wanted, uint64_t away_ms_max);

/* One that has asked to be removed, a standby if possible; otherwise 0. */
uint64_t voters_leaving(const struct voters_member *members, size_t n);

/* The member that has been away longest, if that is at least `away_ms_max`; otherwise 0. */
uint64_t voters_absent(const struct voters_member *members, size_t n, uint64_t away_ms_max);

#endif
