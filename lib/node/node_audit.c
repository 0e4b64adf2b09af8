/* A round asks the voters for the digest of one range of entries. It ends when
 *
 *   a majority has this member's digest    the next round covers what follows
 *   a majority has another one             this member stops
 *   all have answered, or the time is up   if digests differ, the alarm CORRUPT follows
 *
 * Only an answer about the same range of the same log is evidence; silence never is. */
#include "node/node_audit.h"

#include "base/alloc.h"
#include "base/bytes.h"
#include "base/view.h"
#include "node/node_int.h"
#include "node/node_level.h"
#include "node/tally.h"
#include "node/trail.h"

enum {
    AUDIT_PAUSE_MS = 200,    /* between two questions to a member */
    AUDIT_ASK_BYTES = 25,    /* type, term, from, to */
    AUDIT_ANSWER_BYTES = 49, /* the same, then first, digest, revision */
};

struct audit_answer {
    uint64_t first;    /* `from`, or the later index from which the member can give digests */
    uint64_t digest;   /* if `first` is `from` */
    uint64_t revision; /* at `to`; 0: not known */
};

struct audit_round {
    uint64_t until_ms; /* 0: no round is open */
    uint64_t from;
    uint64_t to;
    uint8_t question[AUDIT_ASK_BYTES];
    struct core_set voters;
    struct audit_answer own;
    struct tally firsts; /* of all who have answered */
    struct tally digests;
    struct tally revisions;
};

struct node_audit {
    struct node_audit_status status;
    uint64_t done;     /* up to here nothing is left to compare; 0 before the first round */
    uint64_t floor;    /* too few members have digests from before it */
    uint64_t ask_ms;   /* not before */
    uint64_t alarm_ms; /* 0: the last round ended without a dispute */
    struct audit_round round;
    struct trail trail; /* last, and not zeroed: its pages are touched as entries come */
};

int node_audit_init(struct node *n)
{
    n->audit = kvs_malloc(sizeof *n->audit);
    if (n->audit == NULL) {
        return KVS_E_NOMEM;
    }
    memset(n->audit, 0, offsetof(struct node_audit, trail));
    return 0;
}

void node_audit_begin(struct node *n)
{
    n->audit->round.until_ms = 0;
    n->audit->alarm_ms = 0;
    trail_begin(&n->audit->trail, mvcc_applied_index(n->mvcc), (uint64_t)mvcc_revision(n->mvcc));
}

void node_audit_applied(struct node *n, const struct apply_result *result)
{
    trail_add(&n->audit->trail, result->outcome, (uint64_t)result->revision);
    kvs_assert(n->audit->trail.last == mvcc_applied_index(n->mvcc));
}

const struct node_audit_status *node_audit_status(const struct node *n)
{
    return &n->audit->status;
}

/* --- the member that is asked --- */

/* False: there is nothing to say about this range. */
static bool audit_look(const struct trail *t, uint64_t from, uint64_t to, struct audit_answer *ret)
{
    const struct trail_mark *start = trail_at(t, from);
    const struct trail_mark *end = trail_at(t, to);

    if (from > to || to > t->last || (start != NULL && end == NULL)) {
        return false;
    }
    *ret = (struct audit_answer){.first = trail_next(t, from),
                                 .digest = start != NULL ? end->sum - start->sum : 0,
                                 .revision = end != NULL ? end->revision : 0};
    return true;
}

/* Members that have applied entries of the same term have the same log. One with another log may
 * hold writes that the cluster has lost, and a repair must not overwrite those. */
static void audit_answer(struct node *n, uint64_t to, const uint8_t *question)
{
    uint8_t bytes[AUDIT_ANSWER_BYTES];
    struct audit_answer answer;

    if (load_le64(question + 1) != n->applied_term ||
        !audit_look(&n->audit->trail, load_le64(question + 9), load_le64(question + 17), &answer)) {
        return;
    }
    memcpy(bytes, question, AUDIT_ASK_BYTES);
    bytes[0] = NODE_MSG_DIGEST;
    store_le64(bytes + 25, answer.first);
    store_le64(bytes + 33, answer.digest);
    store_le64(bytes + 41, answer.revision);
    node_send(n, to, view_make(bytes, sizeof bytes));
}

/* --- verdicts --- */

/* Stops this member if a majority agrees on another value than `own`. */
static bool audit_outvote(struct node *n, const struct tally *t, uint64_t own)
{
    struct node_audit_status *status = &n->audit->status;
    const struct audit_round *r = &n->audit->round;
    uint64_t right = tally_winner(t, own);

    if (right == own || tally_count(t, right) <= r->voters.n / 2) {
        return false;
    }
    status->diverged_index = r->to;
    for (uint32_t i = 0; i < r->voters.n; i++) {
        const uint64_t *value = tally_find(t, r->voters.ids[i]);

        if (value != NULL && *value == right) {
            status->majority.ids[status->majority.n++] = r->voters.ids[i];
        }
    }
    log_warn(n->env.log, "a majority has another digest", LOG_U64("after-index", r->from),
             LOG_U64("up-to-index", r->to));
    node_fail(n, KVS_E_CORRUPT, NODE_DIVERGED_TEXT);
    return true;
}

/* As in the comparison of hashes, the leader is right among equally many. */
static void audit_accuse(struct node *n, const struct tally *t, uint64_t own)
{
    const uint64_t *leaders = tally_find(t, replica_leader(n->replica));
    uint64_t right = tally_winner(t, leaders != NULL ? *leaders : own);

    for (size_t i = 0; i < t->n && !apply_alarm_is_set(n->apply, KVS_ALARM_CORRUPT); i++) {
        if (t->values[i] != right) {
            node_accuse(n, t->ids[i], (kvs_revision)n->audit->round.own.revision);
        }
    }
}

/* The lowest index from which one more member can take part; 0: there is none. */
static uint64_t audit_next_floor(const struct audit_round *r)
{
    uint64_t floor = 0;

    for (size_t i = 0; i < r->firsts.n; i++) {
        if (r->firsts.values[i] > r->from && (floor == 0 || r->firsts.values[i] < floor)) {
            floor = r->firsts.values[i];
        }
    }
    return floor;
}

/* The alarm stops the whole cluster. So a learner never raises it, and as long as a voter might
 * still settle the dispute, it has to last through all rounds of a request's timeout. */
static void audit_end_undecided(struct node *n, bool all_answered)
{
    struct node_audit *a = n->audit;
    struct audit_round *r = &a->round;
    bool revisions_differ = tally_count(&r->revisions, r->own.revision) < r->revisions.n;
    bool disputed = revisions_differ || tally_count(&r->digests, r->own.digest) < r->digests.n;
    uint64_t floor = audit_next_floor(r);
    bool final = all_answered && floor == 0;

    r->until_ms = 0;
    if (!disputed || !core_set_has(&r->voters, n->config.member_id) ||
        (floor != 0 && floor <= a->done)) {
        a->alarm_ms = 0;
        a->floor = floor != 0 ? floor : a->floor;
        a->done = final ? r->to : a->done;
        return;
    }
    if (a->alarm_ms == 0) {
        a->alarm_ms = node_deadline_ms(n);
    }
    if (final || node_now_ms(n) >= a->alarm_ms) {
        audit_accuse(n, revisions_differ ? &r->revisions : &r->digests,
                     revisions_differ ? r->own.revision : r->own.digest);
    }
}

static bool audit_awaits(const struct node *n, uint64_t id)
{
    return tally_find(&n->audit->round.firsts, id) == NULL &&
           !node_level_is_below(n, id, FEATURE_LEVEL_DIGESTS);
}

static void audit_judge(struct node *n)
{
    struct node_audit *a = n->audit;
    struct audit_round *r = &a->round;
    bool all_answered = true;

    if (audit_outvote(n, &r->digests, r->own.digest) ||
        audit_outvote(n, &r->revisions, r->own.revision)) {
        return;
    }
    if (tally_count(&r->digests, r->own.digest) > r->voters.n / 2 &&
        tally_count(&r->revisions, r->own.revision) > r->voters.n / 2) {
        a->done = a->status.confirmed_index = r->to;
        a->alarm_ms = r->until_ms = 0;
        return;
    }
    for (uint32_t i = 0; i < r->voters.n; i++) {
        all_answered = all_answered && !audit_awaits(n, r->voters.ids[i]);
    }
    if (all_answered) {
        audit_end_undecided(n, true);
    }
}

/* --- the member that asks --- */

static void audit_count(struct node *n, uint64_t id, const struct audit_answer *answer)
{
    struct audit_round *r = &n->audit->round;
    bool differs = false;

    if (core_set_has(&r->voters, id) && tally_find(&r->firsts, id) == NULL) {
        tally_add(&r->firsts, id, answer->first);
        if (answer->first == r->from) {
            tally_add(&r->digests, id, answer->digest);
            differs = answer->digest != r->own.digest;
        }
        if (answer->revision != 0) {
            tally_add(&r->revisions, id, answer->revision);
            differs = differs || answer->revision != r->own.revision;
        }
    }
    n->audit->status.n_mismatches += differs ? 1 : 0;
    audit_judge(n);
}

/* Where they can, ranges begin and end at a stride: members that are far ahead still have those. A
 * round that was not confirmed may be followed by a longer one, which more members can answer. */
static void audit_open(struct node *n, uint64_t now_ms)
{
    struct node_audit *a = n->audit;
    struct audit_round *r = &a->round;
    uint64_t from = a->done - a->done % TRAIL_STRIDE;
    uint64_t stride = a->trail.last - a->trail.last % TRAIL_STRIDE;
    bool known;

    from = trail_next(&a->trail, from > a->floor ? from : a->floor);
    *r = (struct audit_round){
        .until_ms = now_ms + AUDIT_PAUSE_MS + n->config.election_ms,
        .from = from,
        .to = stride > from && stride > r->to ? stride : a->trail.last,
        .question = {NODE_MSG_ASK_DIGEST},
        .voters = replica_conf(n->replica)->voters,
    };
    known = audit_look(&a->trail, r->from, r->to, &r->own);
    kvs_assert(known && r->own.first == r->from);
    store_le64(r->question + 1, n->applied_term);
    store_le64(r->question + 9, r->from);
    store_le64(r->question + 17, r->to);
    audit_count(n, n->config.member_id, &r->own);
}

void node_audit_tick(struct node *n, uint64_t now_ms)
{
    struct node_audit *a = n->audit;
    struct audit_round *r = &a->round;

    if (now_ms < a->ask_ms || !node_is_ready(n)) {
        return;
    }
    if (r->until_ms != 0 && now_ms >= r->until_ms) {
        audit_end_undecided(n, false);
    }
    if (r->until_ms == 0) {
        if (a->trail.last <= a->done || a->trail.last < a->floor) {
            return;
        }
        audit_open(n, now_ms);
    }
    a->ask_ms = now_ms + AUDIT_PAUSE_MS;
    for (uint32_t i = 0; i < r->voters.n && r->until_ms != 0; i++) {
        uint64_t id = r->voters.ids[i];

        if (audit_awaits(n, id) && node_level_hears(n, id, FEATURE_LEVEL_DIGESTS)) {
            node_send(n, id, view_make(r->question, sizeof r->question));
        }
    }
}

bool node_audit_message(struct node *n, uint64_t from, struct kvs_view data)
{
    const struct audit_round *r = &n->audit->round;
    const uint8_t *at = data.data;

    if (data.len == AUDIT_ASK_BYTES && at[0] == NODE_MSG_ASK_DIGEST) {
        audit_answer(n, from, at);
        return true;
    }
    if (data.len != AUDIT_ANSWER_BYTES || at[0] != NODE_MSG_DIGEST) {
        return false;
    }
    if (r->until_ms != 0 && memcmp(at + 1, r->question + 1, AUDIT_ASK_BYTES - 1) == 0) {
        audit_count(
            n, from,
            &(struct audit_answer){load_le64(at + 25), load_le64(at + 33), load_le64(at + 41)});
    }
    return true;
}
