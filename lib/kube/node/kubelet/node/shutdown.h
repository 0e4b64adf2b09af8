/* Graceful node shutdown: stops ordinary pods first, then critical ones, each group within its part
 * of the grace period. */
#ifndef KUBE_KUBELET_SHUTDOWN_H
#define KUBE_KUBELET_SHUTDOWN_H

#include <stdbool.h>
#include <stdint.h>

enum kubelet_shutdown_stage {
    KUBELET_UP,
    KUBELET_ENDING_ORDINARY,
    KUBELET_ENDING_CRITICAL,
    KUBELET_ENDED, /* the machine may shut down */
};

/* `critical_ms` is a part of `all_ms`. */
struct kubelet_shutdown_periods {
    uint32_t all_ms;
    uint32_t critical_ms;
};

struct kubelet_shutdown {
    enum kubelet_shutdown_stage stage;
    int64_t until_ms; /* the next stage begins then, even if pods still run */
};

/* Starts the shutdown; call kubelet_shutdown_step next. */
void kubelet_shutdown_begin(struct kubelet_shutdown *s,
                            const struct kubelet_shutdown_periods *periods,
                            int64_t now_ms);

/* True if a new stage has begun; the caller must then stop that stage's pods. `ordinary` and
 * `critical` are the numbers of pods still running. */
bool kubelet_shutdown_step(struct kubelet_shutdown *s,
                           const struct kubelet_shutdown_periods *periods,
                           unsigned ordinary,
                           unsigned critical,
                           int64_t now_ms);

/* The grace period in this stage for a pod whose own is `own_s`. */
int64_t kubelet_shutdown_grace_s(const struct kubelet_shutdown *s,
                                 const struct kubelet_shutdown_periods *periods,
                                 int64_t own_s);

#endif
