/* Running sums over the outcomes of applied entries, in memory. The digest of the entries in
 * (from, to] is the difference of two sums, so it does not matter where a member began to count.
 * Sums are kept for the last TRAIL_MARKS entries, and for as many multiples of TRAIL_STRIDE. */
#ifndef NODE_TRAIL_H
#define NODE_TRAIL_H

#include <stddef.h>

#include "mvcc/outcome.h"

enum { TRAIL_MARKS = 4096, TRAIL_STRIDE = 256 };

struct trail_mark {
    uint64_t sum;
    uint64_t revision;
};

struct trail {
    uint64_t base; /* the index at which counting began */
    uint64_t last;
    struct trail_mark recent[TRAIL_MARKS];
    struct trail_mark strides[TRAIL_MARKS];
};

static inline void trail_set(struct trail *t, uint64_t index, struct trail_mark mark)
{
    t->last = index;
    t->recent[index % TRAIL_MARKS] = mark;
    if (index % TRAIL_STRIDE == 0) {
        t->strides[index / TRAIL_STRIDE % TRAIL_MARKS] = mark;
    }
}

/* `t` need not be initialized. */
static inline void trail_begin(struct trail *t, uint64_t index, uint64_t revision)
{
    t->base = index;
    trail_set(t, index, (struct trail_mark){0, revision});
}

/* The entry after the last one. */
static inline void trail_add(struct trail *t, uint64_t outcome, uint64_t revision)
{
    uint64_t sum = t->recent[t->last % TRAIL_MARKS].sum + outcome_add(outcome, t->last + 1);

    trail_set(t, t->last + 1, (struct trail_mark){sum, revision});
}

/* NULL: it is not kept. */
static inline const struct trail_mark *trail_at(const struct trail *t, uint64_t index)
{
    if (index < t->base || index > t->last) {
        return NULL;
    }
    if (t->last - index < TRAIL_MARKS) {
        return &t->recent[index % TRAIL_MARKS];
    }
    return index % TRAIL_STRIDE == 0 && (t->last - index) / TRAIL_STRIDE < TRAIL_MARKS
               ? &t->strides[index / TRAIL_STRIDE % TRAIL_MARKS]
               : NULL;
}

/* `index`, which is not beyond the last one, if it is kept; otherwise a later one that is. */
static inline uint64_t trail_next(const struct trail *t, uint64_t index)
{
    const uint64_t reach = (uint64_t)TRAIL_MARKS * TRAIL_STRIDE;

    index = index > t->base ? index : t->base;
    if (trail_at(t, index) != NULL) {
        return index;
    }
    if (t->last - index >= reach) {
        index = t->last - reach / 2; /* the oldest would be gone before somebody asks for it */
    }
    return index - index % TRAIL_STRIDE + TRAIL_STRIDE;
}

#endif
