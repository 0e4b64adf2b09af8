/* Extender calls for the current pod. During a call the cycle is suspended and nothing else is
 * scheduled (scheduler.h); decide.c resumes when the response arrives. */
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
    size_t next;                           /* index of the next extender for this verb */
    const struct sched_extender *extender; /* being called */
    struct buf failure;                    /* of an extender that is not ignorable; else empty */
};

/* A bit set of the extenders that apply to a pod with this spec. */
uint32_t sched_extenders_of(const struct sched_config *config, yyjson_mut_val *spec);

/* Returns the first extender in `bits`, starting at `*next`, that has the verb, and advances
 * `*next` past it. NULL if there is none. */
const struct sched_extender *sched_extender_next(const struct sched_config *config,
                                                 uint32_t bits,
                                                 enum sched_verb verb,
                                                 size_t *next);

#endif
