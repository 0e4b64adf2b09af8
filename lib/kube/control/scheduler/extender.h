/* What extenders say about the pod at hand. While one is asked, the cycle is kept, and nothing
 * else happens (scheduler.h); decide.c goes on when the answer is there. */
#ifndef KUBE_SCHED_EXTENDER_H
#define KUBE_SCHED_EXTENDER_H

#include "kube/object/json/json.h"
#include "kube/control/scheduler/config.h"
#include "kube/control/scheduler/cycle.h"

enum sched_asking { SCHED_NOT_ASKING, SCHED_ASKED, SCHED_ANSWERED };

struct sched_question {
    enum sched_asking state;
    struct sched_cycle cycle;
    enum sched_verb verb;
    size_t next;                           /* of the extenders, to be asked the same */
    const struct sched_extender *extender; /* that is asked */
    struct buf failure;                    /* of an extender that is not ignorable; else empty */
};

/* Bits of the extenders that a pod with this specification concerns. */
uint32_t sched_extenders_of(const struct sched_config *config, yyjson_mut_val *spec);

/* The first of these extenders from `*next` on that has the verb, and moves `*next` behind it.
 * NULL: there is none. */
const struct sched_extender *sched_extender_next(const struct sched_config *config,
                                                 uint32_t bits,
                                                 enum sched_verb verb,
                                                 size_t *next);

#endif
