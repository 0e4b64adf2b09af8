/* What a kubelet has to do for its pods, as a list that whoever decided it hands to whoever carries
 * it out. One list serves all pods, one after the other. */
#ifndef KUBE_KUBELET_EFFECTS_H
#define KUBE_KUBELET_EFFECTS_H

#include "base/arena.h"

enum kubelet_do {
    KUBELET_PREPARE,      /* folders, volumes: what containers need of the node */
    KUBELET_RUN_SANDBOX,  /* `attempt` */
    KUBELET_STOP_SANDBOX, /* `id` */
    KUBELET_LOOK_IMAGE,
    KUBELET_PULL_IMAGE,
    KUBELET_CREATE,     /* `attempt` */
    KUBELET_START,      /* `id` */
    KUBELET_POST_START, /* `id`, which the answer repeats; its hook. A stop may come meanwhile */
    KUBELET_PRE_STOP,   /* `id`; its hook, for at most `grace_s`. The worker may not wait for it */
    KUBELET_STOP,       /* `id`, `grace_s` */
    KUBELET_HURRY,      /* `id`, `grace_s`: another stop beside the effect that is under way */
    KUBELET_REMOVE,     /* `id` of one that has never run: another one gets its number */
    KUBELET_TELL,       /* an event; the only effect without an answer */
    KUBELET_DO_COUNT,
};

/* "run-sandbox": for logs and tests. */
const char *kubelet_do_name(enum kubelet_do what);

enum { KUBELET_WHOLE_POD = -1 };

/* Texts live until the list is cleared. */
struct kubelet_effect {
    enum kubelet_do what;
    int container; /* its index; KUBELET_WHOLE_POD */
    const char *id;
    unsigned attempt;
    int64_t grace_s;
    bool warning; /* an event's type */
    const char *reason;
    const char *message;
};

struct kubelet_effects {
    struct arena arena;
    struct kubelet_effect *items;
    size_t n;
    size_t capacity;
    bool failed; /* out of memory: something is missing */
};

void kubelet_effects_init(struct kubelet_effects *e);
void kubelet_effects_fini(struct kubelet_effects *e);
void kubelet_effects_clear(struct kubelet_effects *e);

/* Copies the texts. */
void kubelet_effects_add(struct kubelet_effects *e, const struct kubelet_effect *effect);

#endif
