#include "kube/control/controllers/autoscaling/autoscale_count.h"

#include "base/saturate.h"

enum standing {
    GONE,
    UNREADY, /* starting: its usage is not representative */
    MISSING, /* should have metrics, but has none */
    READY,
    STANDINGS
};

struct sum {
    int64_t used;
    int64_t requested;
    int64_t n;
};

static bool is_unready(const struct autoscale_target *t, const struct autoscale_pod *p)
{
    if (!t->is_cpu) {
        return false;
    }
    if (!p->knows_ready || p->started_ms == 0) {
        return true;
    }
    if (p->started_ms + t->cpu_initialization_ms > t->now_ms) {
        return !p->is_ready || p->measured_ms < p->ready_since_ms + p->window_ms;
    }
    /* It has never been ready. */
    return !p->is_ready && p->started_ms + t->readiness_delay_ms > p->ready_since_ms;
}

static enum standing standing_of(const struct autoscale_target *t, const struct autoscale_pod *p)
{
    if (p->is_gone) {
        return GONE;
    }
    if (p->is_pending) {
        return UNREADY;
    }
    if (!p->has_used) {
        return MISSING;
    }
    return is_unready(t, p) ? UNREADY : READY;
}

/* Usage divided by target. Usage is truncated to an integer first, as users see it. */
static double ratio_of(const struct autoscale_target *t, const struct sum *s)
{
    int64_t used = t->percent > 0 ? saturate_mul(s->used, 100) / s->requested : s->used / s->n;

    return (double)used / (double)(t->percent > 0 ? t->percent : t->average);
}

static bool is_within(struct autoscale_tolerance tolerance, double ratio)
{
    return ratio >= 1.0 - tolerance.down && ratio <= 1.0 + tolerance.up;
}

static void add(struct sum *to, const struct sum *more)
{
    to->used = saturate_add(to->used, more->used);
    to->requested = saturate_add(to->requested, more->requested);
    to->n += more->n;
}

/* Assumes that pods without metrics are fully used when scaling down and idle when scaling up.
 * Unready pods also count as idle when scaling up. An estimate thus never enlarges the change. */
static struct sum
assume(const struct autoscale_target *t, const struct sum sums[STANDINGS], double ratio)
{
    struct sum all = sums[READY];
    struct sum missing = sums[MISSING];
    struct sum unready = sums[UNREADY];

    missing.used = ratio >= 1.0 ? 0
                   : t->percent > 0
                       ? saturate_mul(missing.requested, t->percent > 100 ? t->percent : 100) / 100
                       : saturate_mul(t->average, missing.n);
    unready.used = 0;
    if (ratio != 1.0 || t->percent == 0) {
        add(&all, &missing);
    }
    if (ratio > 1.0) {
        add(&all, &unready);
    }
    return all;
}

/* Estimated pods must not reverse the direction of scaling. */
static int64_t
count_cautiously(const struct autoscale_target *t, const struct sum sums[STANDINGS], double ratio)
{
    struct sum all = assume(t, sums, ratio);
    double careful = ratio_of(t, &all);
    int64_t wanted = autoscale_round_up(careful * (double)all.n);

    if (is_within(t->tolerance, careful) || (ratio < 1.0 && careful > 1.0) ||
        (ratio > 1.0 && careful < 1.0) || (careful < 1.0 && wanted > t->replicas) ||
        (careful > 1.0 && wanted < t->replicas)) {
        return t->replicas;
    }
    return wanted;
}

enum autoscale_why autoscale_count(const struct autoscale_target *t,
                                   const struct autoscale_pod *pods,
                                   size_t n,
                                   struct autoscale_count *ret_count)
{
    struct sum sums[STANDINGS] = {{0}};
    const struct sum *ready = &sums[READY];
    double ratio;

    for (size_t i = 0; i < n; i++) {
        const struct sum one = {pods[i].used, pods[i].request, 1};

        add(&sums[standing_of(t, &pods[i])], &one);
    }
    if (n == 0 || ready->n == 0) {
        return n == 0 ? AUTOSCALE_NO_PODS : AUTOSCALE_NO_USE;
    }
    if (t->percent > 0 && ready->requested == 0) {
        return AUTOSCALE_NO_REQUEST;
    }
    ratio = ratio_of(t, ready);
    ret_count->percent =
        ready->requested == 0 ? 0 : saturate_mul(ready->used, 100) / ready->requested;
    ret_count->average = ready->used / ready->n;
    if (sums[MISSING].n > 0 || (sums[UNREADY].n > 0 && ratio > 1.0)) {
        ret_count->replicas = count_cautiously(t, sums, ratio);
    } else {
        ret_count->replicas = is_within(t->tolerance, ratio)
                                  ? t->replicas
                                  : autoscale_round_up(ratio * (double)ready->n);
    }
    return AUTOSCALE_COUNTED;
}

/* Scaling from zero has no usage ratio: it starts with value / target pods. */
int64_t autoscale_count_value(const struct autoscale_value *v)
{
    int64_t now = v->is_average ? v->reported : v->replicas;
    double targets = (double)v->value / (double)v->target;

    if (now > 0 && is_within(v->tolerance, v->is_average ? targets / (double)now : targets)) {
        return now;
    }
    return autoscale_round_up(v->is_average || now == 0 ? targets : targets * (double)v->ready);
}
