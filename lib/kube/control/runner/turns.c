/* Creations stop at a refusal, so one that is always refused would keep those after it from being
 * tried. A key therefore remembers which have failed. Each sync tries one of these again, in a lane
 * of its own, and leaves out the others. If it succeeds, all get a new start. */
#include "base/alloc.h"
#include "base/must.h"
#include "kube/control/runner/control_int.h"

enum { REFUSED_MAX = 8192, CREATED_BYTES_MAX = 1 << 20 };

struct refused {
    uint64_t subject;
    unsigned failures;
    bool is_wanted; /* by the last sync */
};

void control_turns_clear(struct control_key *k)
{
    struct refused *f;
    size_t at = 0;

    while ((f = map_next(&k->refused, &at)) != NULL) {
        kvs_free(f);
    }
    map_fini(&k->refused);
    map_init(&k->refused);
}

/* The one that has failed least often; NULL if none is wanted. */
static const struct refused *turns_next(const struct control_key *k)
{
    const struct refused *next = NULL;
    const struct refused *f;
    size_t at = 0;

    while ((f = map_next(&k->refused, &at)) != NULL) {
        if (f->is_wanted && (next == NULL || f->failures < next->failures)) {
            next = f;
        }
    }
    return next;
}

unsigned control_turns_failures(const struct control_key *k)
{
    const struct refused *next = turns_next(k);

    return next == NULL ? 0 : next->failures;
}

void control_turns_begin(struct control_run *r)
{
    const struct refused *next = turns_next(r->key);
    struct refused *f;
    size_t at = 0;

    r->turn = next == NULL ? 0 : next->subject;
    while ((f = map_next(&r->key->refused, &at)) != NULL) {
        f->is_wanted = false;
    }
}

/* False if it is another's turn. */
static bool turns_ask(struct control_run *r, uint64_t subject)
{
    struct refused *f = r->key == NULL ? NULL : map_get(&r->key->refused, subject);

    if (f == NULL) {
        return true;
    }
    f->is_wanted = true;
    r->turn = r->turn == 0 ? subject : r->turn;
    r->has_more = r->has_more || subject != r->turn;
    return subject == r->turn;
}

bool control_may_create(struct control_sync *s, struct kvs_view subject)
{
    struct control_run *r = s->inner;
    uint64_t id = control_subject_id(subject, 0);
    /* However large a failed creation is, it leaves room for another. */
    bool is_full = r->created_bytes >= CREATED_BYTES_MAX && (r->has_untried || id == r->turn);

    if (s->edit.failed || !turns_ask(r, id)) {
        return false;
    }
    r->has_more = r->has_more || is_full;
    r->has_untried = r->has_untried || id != r->turn;
    return !is_full;
}

bool control_was_refused(const struct control_sync *s, struct kvs_view subject)
{
    const struct control_run *r = s->inner;

    return r->key != NULL && map_get(&r->key->refused, control_subject_id(subject, 0)) != NULL;
}

void control_turns_assign(struct control_run *r)
{
    const struct refused *turn;
    bool is_taken = false;
    bool creates = false;

    for (struct control_effect *e = r->effects; e != NULL; e = e->next) {
        if (e->method != CONTROL_CREATE) {
            continue;
        }
        if (!turns_ask(r, e->subject)) {
            control_send_drop(e);
        }
        e->lane = e->subject == r->turn ? CONTROL_LANE_RETRY : CONTROL_LANE_CREATE;
        is_taken = is_taken || (e->subject == r->turn && e->state != CONTROL_EFFECT_OVER);
        creates = true;
    }
    turn = map_get(&r->key->refused, r->turn);
    if (!creates && !r->has_more) {
        control_turns_clear(r->key);
    } else if (turn != NULL && turn->is_wanted && !is_taken && !r->sync.is_overlapping) {
        kvs_free(map_remove(&r->key->refused, r->turn)); /* It would keep the turn for ever. */
    }
}

void control_turns_note(const struct control_effect *e, bool is_acceptable)
{
    struct control_key *k = e->run->key;
    struct refused *f = map_get(&k->refused, e->subject);

    if (is_acceptable) {
        if (f != NULL) {
            control_turns_clear(k);
        }
        return;
    }
    if (f == NULL) {
        if (k->refused.count >= REFUSED_MAX) {
            return;
        }
        f = kvs_calloc(1, sizeof *f);
        must(map_put(&k->refused, e->subject, f));
    }
    *f = (struct refused){e->subject, f->failures + 1, true};
}
