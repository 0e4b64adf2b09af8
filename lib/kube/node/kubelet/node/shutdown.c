#include "kube/node/kubelet/node/shutdown.h"

static uint32_t stage_ms(enum kubelet_shutdown_stage stage,
                         const struct kubelet_shutdown_periods *periods)
{
    return stage == KUBELET_ENDING_ORDINARY   ? periods->all_ms - periods->critical_ms
           : stage == KUBELET_ENDING_CRITICAL ? periods->critical_ms
                                              : 0;
}

void kubelet_shutdown_begin(struct kubelet_shutdown *s,
                            const struct kubelet_shutdown_periods *periods,
                            int64_t now_ms)
{
    s->stage = KUBELET_ENDING_ORDINARY;
    s->until_ms = now_ms + stage_ms(s->stage, periods);
}

bool kubelet_shutdown_step(struct kubelet_shutdown *s,
                           const struct kubelet_shutdown_periods *periods,
                           unsigned ordinary,
                           unsigned critical,
                           int64_t now_ms)
{
    enum kubelet_shutdown_stage before = s->stage;

    while (s->stage == KUBELET_ENDING_ORDINARY || s->stage == KUBELET_ENDING_CRITICAL) {
        unsigned left = s->stage == KUBELET_ENDING_ORDINARY ? ordinary : critical;

        if (left > 0 && now_ms < s->until_ms) {
            break;
        }
        s->stage++;
        s->until_ms = now_ms + stage_ms(s->stage, periods);
    }
    return s->stage != before;
}

int64_t kubelet_shutdown_grace_s(const struct kubelet_shutdown *s,
                                 const struct kubelet_shutdown_periods *periods,
                                 int64_t own_s)
{
    int64_t most_s = stage_ms(s->stage, periods) / 1000;

    return own_s < most_s ? own_s : most_s;
}
