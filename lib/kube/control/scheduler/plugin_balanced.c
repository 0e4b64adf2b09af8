/* NodeResourcesBalancedAllocation: resources should be used up together. */
#include <math.h>

#include "kube/control/scheduler/config.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/usage.h"

static double deviation(const double *shares, size_t count)
{
    double mean = 0;
    double sum = 0;

    if (count <= 2) {
        return count == 2 ? fabs((shares[0] - shares[1]) / 2) : 0;
    }
    for (size_t i = 0; i < count; i++) {
        mean += shares[i];
    }
    mean /= (double)count;
    for (size_t i = 0; i < count; i++) {
        sum += (shares[i] - mean) * (shares[i] - mean);
    }
    return sqrt(sum / (double)count);
}

static int64_t balance(const double *shares, size_t count)
{
    return (int64_t)((1 - deviation(shares, count)) * 100);
}

static int64_t balanced_score(const struct sched_cycle *c, const struct sched_node *n)
{
    const struct sched_scored *resources = &c->class->profile->balanced;
    double shares[SCHED_SCORED_MAX];
    double before[SCHED_SCORED_MAX];
    bool asks = false;
    size_t count = 0;

    for (size_t i = 0; i < resources->n; i++) {
        struct sched_usage u = sched_usage_of(c->class, n, resources->at[i].resource, false);

        asks = asks || u.asked > 0;
        if (u.all > 0) {
            before[count] = (double)u.before / (double)u.all;
            shares[count++] = (double)u.used / (double)u.all;
        }
    }
    /* A pod that asks for none of them changes nothing anywhere. */
    if (!asks) {
        return 0;
    }
    /* Since 1.36 it counts how the pod changes the balance; no change gives 75. */
    return kube_gates_minor(c->sched->gates) < 36
               ? balance(shares, count)
               : (150 + balance(shares, count) - balance(before, count)) / 2;
}

const struct sched_plugin sched_plugin_balanced = {
    .shared = true,
    .score = balanced_score,
};
