/* What members of earlier releases cannot read, and the level from which they can. A release that
 * writes something new into the log or into snapshots raises FEATURE_LEVEL_OWN and adds a row to
 * the table in feature.c. See docs/internals/format.md, "Levels". */
#ifndef APPLY_FEATURE_H
#define APPLY_FEATURE_H

#include <stdint.h>

#include "kvstore/types.h"

struct apply;

/* Exchanged between members: numbers never change their meaning. */
enum {
    FEATURE_LEVEL_UNKNOWN = 0,
    FEATURE_LEVEL_FIRST = 1,   /* release 4947dd1 */
    FEATURE_LEVEL_AUTH = 2,    /* release 518d0edf */
    FEATURE_LEVEL_SUMS = 3,    /* store format 2 */
    FEATURE_LEVEL_DIGESTS = 4, /* messages about digests and clocks; nothing new is stored */
    FEATURE_LEVEL_OWN = FEATURE_LEVEL_DIGESTS,
};

enum feature {
    FEATURE_BASE = 0, /* what every release reads */
    FEATURE_AUTH,
    FEATURE_DOWNGRADE,
    FEATURE_LIMITS,
    FEATURE_FORMAT_2,
    FEATURE_COUNT,
};

uint32_t feature_level(enum feature feature);

/* For messages: "users and roles". Static storage. */
const char *feature_name(enum feature feature);

/* The feature that a member needs to apply an entry. `entry` comes from apply_encode. */
enum feature feature_of_entry(struct kvs_view entry);

/* For apply_entry: counts `entry` in feature_level_used. */
void feature_note_applied(struct apply *a, struct kvs_view entry);

/* Programs below this level refuse to open the state as it is now. */
uint32_t feature_level_required(const struct apply *a);

/* The highest level that the cluster is known to have used, at least the required one. A program
 * below it may stop while it replays the log. */
uint32_t feature_level_used(const struct apply *a);

#endif
