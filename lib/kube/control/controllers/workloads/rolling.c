#include "kube/control/controllers/workloads/rolling.h"

#include <stdlib.h>

#include "base/saturate.h"

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t most(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t total_size(const struct rolling *r)
{
    int64_t total = r->current == NULL ? 0 : r->current->size;

    for (size_t i = 0; i < r->n_old; i++) {
        total += r->old[i]->size;
    }
    return total;
}

int64_t rolling_next_size(const struct rolling *r)
{
    int64_t size = r->current == NULL ? 0 : r->current->size;
    int64_t room = r->wanted + r->surge - total_size(r);

    if (size >= r->wanted) {
        return r->wanted;
    }
    return room <= 0 ? size : size + least(room, r->wanted - size);
}

/* --- old ones go ------------------------------------------------------------------------------ */

/* Pods of old sets that are not available: nobody misses them. */
static int64_t shrink_unhealthy(struct rolling *r, int64_t n_max)
{
    int64_t gone = 0;

    for (size_t i = 0; i < r->n_old && gone < n_max; i++) {
        struct rolling_set *set = r->old[i];
        int64_t n = least(n_max - gone, set->size - set->available);

        if (n > 0) {
            set->size -= n;
            gone += n;
        }
    }
    return gone;
}

/* A set that has just been made smaller may still say that more pods are available than it is to
 * have: those are about to go. */
static int64_t available_of(const struct rolling_set *set)
{
    return set == NULL ? 0 : least(set->available, set->size);
}

static int64_t shrink_available(struct rolling *r)
{
    int64_t spare = r->unavailable - r->wanted + available_of(r->current);
    int64_t gone = 0;

    for (size_t i = 0; i < r->n_old; i++) {
        spare += available_of(r->old[i]);
    }
    for (size_t i = 0; i < r->n_old && gone < spare; i++) {
        int64_t n = least(r->old[i]->size, spare - gone);

        r->old[i]->size -= n;
        gone += n;
    }
    return gone;
}

bool rolling_shrink(struct rolling *r)
{
    int64_t pending = r->current == NULL ? 0 : r->current->size - r->current->available;
    int64_t n_max = total_size(r) - (r->wanted - r->unavailable) - pending;
    int64_t gone;

    if (n_max <= 0) {
        return false;
    }
    gone = shrink_unhealthy(r, n_max);
    return shrink_available(r) + gone > 0;
}

/* --- all change ------------------------------------------------------------------------------- */

static int by_size(const void *left, const void *right)
{
    const struct rolling_set *a = *(struct rolling_set *const *)left;
    const struct rolling_set *b = *(struct rolling_set *const *)right;

    return a->size == b->size ? 0 : a->size > b->size ? -1 : 1;
}

static int by_size_newer(const void *left, const void *right)
{
    const struct rolling_set *a = *(struct rolling_set *const *)left;
    const struct rolling_set *b = *(struct rolling_set *const *)right;
    int order = by_size(left, right);

    return order != 0 ? order : a->age > b->age ? -1 : 1;
}

static int by_size_older(const void *left, const void *right)
{
    const struct rolling_set *a = *(struct rolling_set *const *)left;
    const struct rolling_set *b = *(struct rolling_set *const *)right;
    int order = by_size(left, right);

    return order != 0 ? order : a->age < b->age ? -1 : 1;
}

/* What a set would have if all had grown or shrunk alike, less what it has. */
static int64_t spread_part(const struct rolling *r, const struct rolling_set *set, int64_t n_pods)
{
    int64_t from = set->scale > 0 ? set->scale : n_pods;
    int64_t to = r->wanted + r->surge;
    int64_t all;

    if (r->wanted == 0 || from <= 0) {
        return -set->size;
    }
    all = saturate_mul(set->size, to);
    return saturate_int32(saturate_add(all, from / 2) / from) - set->size; /* rounded */
}

void rolling_spread(const struct rolling *r,
                    struct rolling_set **sets,
                    size_t n_sets,
                    int64_t n_pods)
{
    int64_t missing = r->wanted > 0 ? r->wanted + r->surge : 0;

    for (size_t i = 0; i < n_sets; i++) {
        missing -= sets[i]->size;
    }
    if (missing == 0 || n_sets == 0) {
        return;
    }
    /* What there is to give goes to the newest, what has to go comes from the oldest. */
    qsort(sets, n_sets, sizeof(struct rolling_set *), missing > 0 ? by_size_newer : by_size_older);
    for (size_t i = 0; i < n_sets && missing != 0; i++) {
        int64_t part = spread_part(r, sets[i], n_pods);

        part = missing > 0 ? least(part, missing) : most(part, missing);
        sets[i]->size += part;
        missing -= part;
    }
    sets[0]->size = saturate_int32(most(0, sets[0]->size + missing));
}
