/* The list of actions that a pod worker hands to the driver. One list is reused for all pods in
 * turn. */
#ifndef KUBE_KUBELET_EFFECTS_H
#define KUBE_KUBELET_EFFECTS_H

#include "base/arena.h"

enum kubelet_do {
    KUBELET_PREPARE,      /* set up directories and volumes on the node */
    KUBELET_RUN_SANDBOX,  /* `attempt` */
    KUBELET_STOP_SANDBOX, /* `id` */
    KUBELET_LOOK_IMAGE,
    KUBELET_PULL_IMAGE,
    KUBELET_CREATE,     /* `attempt` */
    KUBELET_START,      /* `id` */
    KUBELET_POST_START, /* `id`, repeated in the answer; runs the hook. A stop may overlap it */
    KUBELET_PRE_STOP,   /* `id`; runs the hook for at most `grace_s`. The worker need not wait */
    KUBELET_STOP,       /* `id`, `grace_s` */
    KUBELET_HURRY,      /* `id`, `grace_s`: a second stop while the first is in progress */
    KUBELET_REMOVE,     /* `id` of a container that never ran; its attempt number is reused */
    KUBELET_TELL,       /* an event; the only effect without an answer */
    KUBELET_DO_COUNT,
};

/* "run-sandbox": for logs and tests. */
const char *kubelet_do_name(enum kubelet_do what);

enum { KUBELET_WHOLE_POD = -1 };

/* Strings are valid until the list is cleared. */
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
};

void kubelet_effects_init(struct kubelet_effects *e);
void kubelet_effects_fini(struct kubelet_effects *e);
void kubelet_effects_clear(struct kubelet_effects *e);

/* Copies the strings. */
void kubelet_effects_add(struct kubelet_effects *e, const struct kubelet_effect *effect);

#endif
