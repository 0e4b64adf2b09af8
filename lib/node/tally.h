/* What several members say about the same thing, and which answer most of them give. */
#ifndef NODE_TALLY_H
#define NODE_TALLY_H

#include "apply/entry.h"
#include "base/assert.h"

/* Zeroed: nobody has answered. */
struct tally {
    size_t n;
    uint64_t ids[APPLY_MEMBERS_MAX + 1];
    uint64_t values[APPLY_MEMBERS_MAX + 1];
};

static inline void tally_add(struct tally *t, uint64_t id, uint64_t value)
{
    kvs_assert(t->n < ARRAY_LEN(t->ids));
    t->ids[t->n] = id;
    t->values[t->n++] = value;
}

/* NULL: that member has not answered. */
static inline const uint64_t *tally_find(const struct tally *t, uint64_t id)
{
    for (size_t i = 0; i < t->n; i++) {
        if (t->ids[i] == id) {
            return &t->values[i];
        }
    }
    return NULL;
}

static inline unsigned tally_count(const struct tally *t, uint64_t value)
{
    unsigned n = 0;

    for (size_t i = 0; i < t->n; i++) {
        n += t->values[i] == value ? 1 : 0;
    }
    return n;
}

/* The most frequent value; `preferred` if no other one is more frequent. */
static inline uint64_t tally_winner(const struct tally *t, uint64_t preferred)
{
    for (size_t i = 0; i < t->n; i++) {
        if (tally_count(t, t->values[i]) > tally_count(t, preferred)) {
            preferred = t->values[i];
        }
    }
    return preferred;
}

#endif
