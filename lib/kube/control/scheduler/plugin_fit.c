/* NodeResourcesFit: what pods request has to be there; the profile says whether empty or full
 * nodes are better. */
#include "kube/control/scheduler/config.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/devices.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/usage.h"
#include "kube/control/scheduler/verdict.h"

static int64_t extra_left(const struct sched_node *n, uint32_t resource)
{
    for (size_t i = 0; i < n->n_extras; i++) {
        if (n->extras[i].resource == resource) {
            return n->extras[i].amount - n->extras[i].used;
        }
    }
    return 0;
}

static bool extra_fits(const struct sched *s,
                       const struct sched_class *class,
                       const struct sched_node *n,
                       const struct sched_extra *extra)
{
    return extra->amount <= extra_left(n, extra->resource) ||
           sched_devices_provide(s, class, n, extra->resource);
}

static bool
fit_is_fine(const struct sched *s, const struct sched_class *class, const struct sched_node *n)
{
    bool fine = n->n_pods < n->pods_max;

    for (size_t i = 0; i < SCHED_AMOUNT_COUNT; i++) {
        fine =
            fine && (class->request[i] == 0 || class->request[i] <= n->allocatable[i] - n->used[i]);
    }
    for (size_t i = 0; i < class->n_fitted && fine; i++) {
        fine = extra_fits(s, class, n, &class->extras[i]);
    }
    return fine;
}

/* Everything that is short, each reason ended by a 0 byte. True if the pod would not fit on the
 * empty node either. */
static bool fit_explain(const struct sched *s,
                        const struct sched_class *class,
                        const struct sched_node *n,
                        struct buf *to)
{
    bool too_large = false;

    if (n->n_pods >= n->pods_max) {
        buf_append(to, "Too many pods", sizeof "Too many pods");
    }
    for (size_t i = 0; i < SCHED_AMOUNT_COUNT; i++) {
        if (class->request[i] > 0 && class->request[i] > n->allocatable[i] - n->used[i]) {
            buf_printf(to, "Insufficient %s", sched_amount_names[i]);
            buf_append_u8(to, '\0');
            too_large = too_large || class->request[i] > n->allocatable[i];
        }
    }
    for (size_t i = 0; i < class->n_fitted; i++) {
        if (!extra_fits(s, class, n, &class->extras[i])) {
            struct sched_usage u = sched_usage_of(class, n, class->extras[i].resource, false);

            too_large = too_large || u.asked > u.all;
            buf_append_str(to, "Insufficient ");
            buf_append_view(to, sched_resource_name(s, class->extras[i].resource));
            buf_append_u8(to, '\0');
        }
    }
    return too_large;
}

static int fit_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    struct buf text;
    bool resolvable;
    int err;

    if (fit_is_fine(c->sched, c->class, n)) {
        return 0;
    }
    buf_init(&text);
    resolvable =
        !fit_explain(c->sched, c->class, n, &text) || kube_gates_minor(c->sched->gates) < 34;
    err = text.failed ? KVS_E_NOMEM
                      : sched_verdict_get(c->sched, SCHED_PLUGIN_FIT, resolvable, buf_view(&text),
                                          ret_verdict);
    buf_fini(&text);
    return err;
}

/* A weighted mean over the resources; pods that request nothing count for something. */
static int64_t fit_score(const struct sched_cycle *c, const struct sched_node *n)
{
    const struct sched_profile *p = c->class->profile;
    int64_t weights = 0;
    int64_t sum = 0;

    for (size_t i = 0; i < p->fitted.n; i++) {
        struct sched_usage u = sched_usage_of(c->class, n, p->fitted.at[i].resource, true);
        int64_t score;

        if (u.all == 0) {
            continue;
        }
        if (p->strategy == SCHED_LEAST_ALLOCATED) {
            score = (u.all - u.used) * 100 / u.all;
        } else if (p->strategy == SCHED_MOST_ALLOCATED) {
            score = u.used * 100 / u.all;
        } else if ((score = sched_shape_at(p->shape, u.used * 100 / u.all)) == 0) {
            continue;
        }
        sum += score * p->fitted.at[i].weight;
        weights += p->fitted.at[i].weight;
    }
    if (weights == 0) {
        return 0;
    }
    return p->strategy == SCHED_BY_SHAPE ? (2 * sum + weights) / (2 * weights) : sum / weights;
}

const struct sched_plugin sched_plugin_fit = {
    .shared = true,
    .filter = fit_filter,
    .score = fit_score,
};
