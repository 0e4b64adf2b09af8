/* The events that were told lately, so that one more of the same kind counts up and makes no new
 * object. When all places are taken, the one that was told longest ago is forgotten. */
#ifndef HOLLOW_NODES_RECENT_H
#define HOLLOW_NODES_RECENT_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/list.h"
#include "base/map.h"

enum { RECENT_MAX = 1 << 14 };

struct recent {
    struct list node;
    uint64_t hash; /* of all that makes events equal */
    int64_t first_ms;
    int64_t last_ms;
    uint64_t number; /* in the object's name */
    unsigned count;
};

struct recents {
    struct map by_hash;
    struct list by_age; /* oldest first */
    struct recent places[RECENT_MAX];
    size_t n_used;
};

void recents_init(struct recents *r);
void recents_fini(struct recents *r);

/* What was told with this hash since `since_ms`; else NULL. */
struct recent *recents_find(struct recents *r, uint64_t hash, int64_t since_ms);

/* Remembers an event that is told for the first time, with a count of 1. */
struct recent *recents_add(struct recents *r, uint64_t hash, int64_t now_ms, uint64_t number);

/* Told once more. */
void recents_again(struct recents *r, struct recent *recent, int64_t now_ms);

#endif
