/* What this member knows of the other members' levels (apply/feature.h): what they answered, and
 * what others have reported. Format: docs/internals/format.md, "Levels". Pure functions. */
#ifndef NODE_LEVELS_H
#define NODE_LEVELS_H

#include <stdbool.h>

#include "apply/entry.h"
#include "apply/feature.h"
#include "base/buf.h"

enum { LEVELS_MAX = 2 * APPLY_MEMBERS_MAX };

enum level_link {
    LEVEL_AWAY = 0, /* not connected: `level` is the last one known */
    LEVEL_ASKED,    /* connected, perhaps to another program than before */
    LEVEL_CURRENT,  /* `level` is that of the connected process */
};

struct level_note {
    uint64_t id;
    uint64_t seen_ms; /* wall clock of the member that saw it; the later observation wins */
    uint32_t level;
    enum level_link link;
};

/* Zeroed: nothing is known. Beyond LEVELS_MAX members, levels stay unknown. */
struct levels {
    size_t n_notes;
    struct level_note notes[LEVELS_MAX];
};

/* A member that has no note is away, and its level unknown. */
struct level_note levels_get(const struct levels *t, uint64_t id);

void levels_set_connected(struct levels *t, uint64_t id, bool connected);

/* The connected member has shown its level. */
void levels_observe(struct levels *t, uint64_t id, uint32_t level, uint64_t wall_ms);

/* Drops the note; the last one takes its place in `notes`. */
void levels_forget(struct levels *t, uint64_t id);

/* Appends a report: this program's level, and all levels that are known. */
void levels_encode(const struct levels *t, struct buf *to);

/* Takes the newer observations from a report; `ret_level` is that of its author. KVS_E_MALFORMED,
 * and nothing has changed. */
KVS_MUST_USE int levels_merge(struct levels *t, struct kvs_view report, uint32_t *ret_level);

#endif
