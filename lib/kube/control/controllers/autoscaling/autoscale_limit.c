#include "kube/control/controllers/autoscaling/autoscale_limit.h"

#include <string.h>

#include "base/alloc.h"
#include "kube/control/controllers/autoscaling/autoscale_count.h"

enum { KEPT_MS = 3600 * 1000 }; /* no window and no period may be longer */

/* --- history ---------------------------------------------------------------------------------- */

void autoscale_memory_fini(struct autoscale_memory *m)
{
    kvs_free(m->wanted.items);
    kvs_free(m->added.items);
    kvs_free(m->removed.items);
    *m = (struct autoscale_memory){0};
}

static void marks_add(struct autoscale_marks *m, int64_t pods, int64_t at_ms)
{
    size_t old = 0;

    while (old < m->n && m->items[old].at_ms < at_ms - KEPT_MS) {
        old++;
    }
    m->n -= old;
    if (old > 0) {
        memmove(m->items, m->items + old, m->n * sizeof *m->items);
    }
    if (m->n == m->capacity) {
        size_t capacity = m->capacity == 0 ? 16 : 2 * m->capacity;
        struct autoscale_mark *more = kvs_realloc(m->items, capacity * sizeof *more);

        m->items = more;
        m->capacity = capacity;
    }
    m->items[m->n++] = (struct autoscale_mark){at_ms, pods};
}

void autoscale_begin(struct autoscale_memory *m, int64_t current, int64_t now_ms)
{
    if (m->wanted.n == 0) {
        marks_add(&m->wanted, current, now_ms);
    }
}

void autoscale_remember(struct autoscale_memory *m, int64_t from, int64_t to, int64_t at_ms)
{
    if (to > from) {
        marks_add(&m->added, to - from, at_ms);
    } else {
        marks_add(&m->removed, from - to, at_ms);
    }
}

static int64_t marks_since(const struct autoscale_marks *m, int64_t since_ms)
{
    int64_t sum = 0;

    for (size_t i = m->n; i > 0 && m->items[i - 1].at_ms > since_ms; i--) {
        sum += m->items[i - 1].pods;
    }
    return sum;
}

/* --- stabilization ---------------------------------------------------------------------------- */

/* The lowest or highest recommendation since `since_ms`, including `pods`. */
static int64_t
marks_bound(const struct autoscale_marks *m, int64_t since_ms, int64_t pods, bool is_most)
{
    for (size_t i = m->n; i > 0 && m->items[i - 1].at_ms > since_ms; i--) {
        int64_t one = m->items[i - 1].pods;

        pods = (is_most ? one > pods : one < pods) ? one : pods;
    }
    return pods;
}

/* The count closest to the current one that was recommended throughout the window. */
static int64_t stabilize(const struct autoscale_memory *m,
                         const struct autoscale_limits *l,
                         int64_t current,
                         int64_t wanted,
                         int64_t now_ms)
{
    int64_t most = marks_bound(&m->wanted, now_ms - l->down.window_ms, wanted, true);
    int64_t least;

    if (!l->has_rules) {
        return most;
    }
    least = marks_bound(&m->wanted, now_ms - l->up.window_ms, wanted, false);
    return current < least ? least : current > most ? most : current;
}

/* --- policies --------------------------------------------------------------------------------- */

/* The limit that a policy sets, given the count at the start of its period. */
static int64_t policy_limit(const struct autoscale_policy *p, int64_t began_with, bool is_up)
{
    double part = (double)p->value / 100;

    if (!p->is_percent) {
        return is_up ? began_with + p->value : began_with - p->value;
    }
    return is_up ? autoscale_round_up((double)began_with * (1 + part))
                 : (int64_t)((double)began_with * (1 - part));
}

static int64_t rules_limit(const struct autoscale_memory *m,
                           const struct autoscale_rules *r,
                           int64_t current,
                           int64_t now_ms,
                           bool is_up)
{
    bool takes_greater = is_up == (r->select == AUTOSCALE_MOST);
    int64_t limit = current;

    for (size_t i = 0; i < r->n && r->select != AUTOSCALE_NONE; i++) {
        int64_t since_ms = now_ms - r->policies[i].period_ms;
        int64_t one = policy_limit(
            &r->policies[i],
            current - marks_since(&m->added, since_ms) + marks_since(&m->removed, since_ms), is_up);

        limit = i == 0 || (takes_greater ? one > limit : one < limit) ? one : limit;
    }
    return (is_up ? limit < current : limit > current) ? current : limit;
}

/* --- combined limits -------------------------------------------------------------------------- */

static void
set_limit(struct autoscale_verdict *v, int64_t replicas, const char *reason, const char *message)
{
    v->replicas = replicas;
    v->is_limited = true;
    v->limit_reason = reason;
    v->limit_message = message;
}

static void limit_growth(const struct autoscale_memory *m,
                         const struct autoscale_limits *l,
                         int64_t current,
                         int64_t now_ms,
                         struct autoscale_verdict *v)
{
    enum { AT_ONCE = 4 }; /* without rules, the limit is double or this, whichever is more */
    int64_t most = l->has_rules            ? rules_limit(m, &l->up, current, now_ms, true)
                   : 2 * current > AT_ONCE ? 2 * current
                                           : AT_ONCE;

    if (l->max > most && v->replicas > most) {
        set_limit(v, most, "ScaleUpLimit",
                  "the desired replica count is increasing faster than the maximum scale rate");
    } else if (v->replicas > l->max) {
        set_limit(v, l->max, "TooManyReplicas",
                  "the desired replica count is more than the maximum replica count");
    }
}

static void limit_shrinking(const struct autoscale_memory *m,
                            const struct autoscale_limits *l,
                            int64_t current,
                            int64_t now_ms,
                            struct autoscale_verdict *v)
{
    int64_t least = l->has_rules ? rules_limit(m, &l->down, current, now_ms, false) : l->min;

    if (l->min < least && v->replicas < least) {
        set_limit(v, least, "ScaleDownLimit",
                  "the desired replica count is decreasing faster than the maximum scale rate");
    } else if (v->replicas < l->min) {
        set_limit(v, l->min, "TooFewReplicas",
                  "the desired replica count is less than the minimum replica count");
    }
}

void autoscale_limit(struct autoscale_memory *m,
                     const struct autoscale_limits *limits,
                     int64_t current,
                     int64_t wanted,
                     int64_t now_ms,
                     struct autoscale_verdict *ret_verdict)
{
    struct autoscale_verdict v = {.replicas = stabilize(m, limits, current, wanted, now_ms),
                                  .able_reason = "ReadyForNewScale",
                                  .able_message = "recommended size matches current size",
                                  .limit_reason = "DesiredWithinRange",
                                  .limit_message =
                                      "the desired count is within the acceptable range"};

    if (v.replicas != wanted && limits->has_rules && wanted >= current) {
        v.able_reason = "ScaleUpStabilized";
        v.able_message = "recent recommendations were lower than current one, applying the lowest "
                         "recent recommendation";
    } else if (v.replicas != wanted) {
        v.able_reason = "ScaleDownStabilized";
        v.able_message = "recent recommendations were higher than current one, applying the "
                         "highest recent recommendation";
    }
    if (!limits->has_rules || v.replicas < current) {
        limit_shrinking(m, limits, current, now_ms, &v);
    }
    if (!v.is_limited && (!limits->has_rules || v.replicas > current)) {
        limit_growth(m, limits, current, now_ms, &v);
    }
    *ret_verdict = v;
    marks_add(&m->wanted, wanted, now_ms);
}
