#include "node/levels.h"

#include <string.h>

#include "base/bytes.h"
#include "kvstore/err.h"

#define REPORT_MAGIC "KVSL"

enum { REPORT_HEAD_BYTES = 12, REPORT_NOTE_BYTES = 20 };

/* n_notes if there is none. */
static size_t levels_index(const struct levels *t, uint64_t id)
{
    size_t i = 0;

    while (i < t->n_notes && t->notes[i].id != id) {
        i++;
    }
    return i;
}

/* NULL if the table is full. */
static struct level_note *levels_place(struct levels *t, uint64_t id)
{
    size_t i = levels_index(t, id);

    if (i == LEVELS_MAX) {
        return NULL;
    }
    if (i == t->n_notes) {
        t->notes[t->n_notes++] = (struct level_note){.id = id};
    }
    return &t->notes[i];
}

struct level_note levels_get(const struct levels *t, uint64_t id)
{
    size_t i = levels_index(t, id);

    return i < t->n_notes ? t->notes[i] : (struct level_note){.id = id};
}

void levels_set_connected(struct levels *t, uint64_t id, bool connected)
{
    struct level_note *note = levels_place(t, id);

    if (note != NULL) {
        note->link = connected ? LEVEL_ASKED : LEVEL_AWAY;
    }
}

void levels_observe(struct levels *t, uint64_t id, uint32_t level, uint64_t wall_ms)
{
    struct level_note *note = levels_place(t, id);

    if (note == NULL) {
        return;
    }
    /* Later than what it replaces, even if that came from a clock that is ahead. */
    if (wall_ms <= note->seen_ms) {
        wall_ms = note->seen_ms + (note->seen_ms < UINT64_MAX ? 1 : 0);
    }
    *note = (struct level_note){id, wall_ms, level, LEVEL_CURRENT};
}

void levels_forget(struct levels *t, uint64_t id)
{
    size_t i = levels_index(t, id);

    if (i < t->n_notes) {
        t->notes[i] = t->notes[--t->n_notes];
    }
}

void levels_encode(const struct levels *t, struct buf *to)
{
    uint32_t n_known = 0;

    for (size_t i = 0; i < t->n_notes; i++) {
        n_known += t->notes[i].level != FEATURE_LEVEL_UNKNOWN ? 1 : 0;
    }
    buf_append_str(to, REPORT_MAGIC);
    buf_append_le32(to, FEATURE_LEVEL_OWN);
    buf_append_le32(to, n_known);
    for (size_t i = 0; i < t->n_notes; i++) {
        if (t->notes[i].level != FEATURE_LEVEL_UNKNOWN) {
            buf_append_le64(to, t->notes[i].id);
            buf_append_le64(to, t->notes[i].seen_ms);
            buf_append_le32(to, t->notes[i].level);
        }
    }
}

static void levels_hear(struct levels *t, uint64_t id, uint64_t seen_ms, uint32_t level)
{
    struct level_note *note = level != FEATURE_LEVEL_UNKNOWN ? levels_place(t, id) : NULL;

    if (note == NULL || note->link == LEVEL_CURRENT) {
        return;
    }
    if (seen_ms > note->seen_ms || (seen_ms == note->seen_ms && level < note->level)) {
        note->seen_ms = seen_ms;
        note->level = level;
    }
}

int levels_merge(struct levels *t, struct kvs_view report, uint32_t *ret_level)
{
    const uint8_t *at = report.data;
    uint32_t n;

    if (report.len < REPORT_HEAD_BYTES || memcmp(at, REPORT_MAGIC, 4) != 0) {
        return KVS_E_MALFORMED;
    }
    n = load_le32(at + 8);
    if (load_le32(at + 4) == FEATURE_LEVEL_UNKNOWN ||
        n > (report.len - REPORT_HEAD_BYTES) / REPORT_NOTE_BYTES) {
        return KVS_E_MALFORMED;
    }
    *ret_level = load_le32(at + 4);
    for (at += REPORT_HEAD_BYTES; n > 0; n--, at += REPORT_NOTE_BYTES) {
        levels_hear(t, load_le64(at), load_le64(at + 8), load_le32(at + 16));
    }
    return 0; /* later versions may append more */
}
