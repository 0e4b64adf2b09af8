/* The order in which pods end before their machine does: ordinary ones first, then critical ones,
 * each within its part of the time. */
#ifndef KUBE_KUBELET_SHUTDOWN_H
#define KUBE_KUBELET_SHUTDOWN_H

#include <stdbool.h>
#include <stdint.h>

enum kubelet_shutdown_stage {
    KUBELET_UP,
    KUBELET_ENDING_ORDINARY,
    KUBELET_ENDING_CRITICAL,
    KUBELET_ENDED, /* the machine may go */
};

/* `critical_ms` is a part of `all_ms`. */
struct kubelet_shutdown_periods {
    uint32_t all_ms;
    uint32_t critical_ms;
};

struct kubelet_shutdown {
    enum kubelet_shutdown_stage stage;
    int64_t until_ms; /* by then the next stage begins, whoever still runs */
};

/* The machine goes down; it begins with the next call of kubelet_shutdown_step. */
void kubelet_shutdown_begin(struct kubelet_shutdown *s,
                            const struct kubelet_shutdown_periods *periods,
                            int64_t now_ms);

/* True if another stage has begun: those whose turn it is have to be told. `ordinary` and
 * `critical`: how many of them still run. */
bool kubelet_shutdown_step(struct kubelet_shutdown *s,
                           const struct kubelet_shutdown_periods *periods,
                           unsigned ordinary,
                           unsigned critical,
                           int64_t now_ms);

/* What one of them gets whose own grace is `own_s`. */
int64_t kubelet_shutdown_grace_s(const struct kubelet_shutdown *s,
                                 const struct kubelet_shutdown_periods *periods,
                                 int64_t own_s);

#endif
