/* Sets of the indexes of an indexed job: "1,3-5,7". They may have 100,000 members and are mostly in
 * one piece, so they are kept as spans. In the arena of a sync; never changed. */
#ifndef KUBE_CONTROLLERS_INDEX_SET_H
#define KUBE_CONTROLLERS_INDEX_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kube/control/runner/control.h"

struct index_span {
    int32_t first;
    int32_t last;
};

struct index_set {
    struct index_span *spans; /* ascending, never touching each other */
    size_t n_spans;
    int64_t count; /* of indexes */
};

/* Reads as much of a text as makes sense; indexes from `end` on do not count. */
struct index_set index_set_read(struct control_sync *s, struct kvs_view text, int64_t end);

/* A set of numbers in any order. Sorts them. */
struct index_set index_set_of(struct control_sync *s, int32_t *numbers, size_t n);

struct index_set
index_set_join(struct control_sync *s, const struct index_set *a, const struct index_set *b);

bool index_set_has(const struct index_set *set, int32_t index);

/* How many of `set` are in `among`. */
int64_t index_set_common(const struct index_set *set, const struct index_set *among);

struct kvs_view index_set_print(struct control_sync *s, const struct index_set *set);

#endif
