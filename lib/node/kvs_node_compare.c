/* Members compare their data: the hash of what each of them has at one revision.
 *
 *   at the start   a member asks the others before it takes part; if it differs it does not start
 *   by the clock   the leader asks; whoever differs gets the alarm CORRUPT
 *
 * What most of them have is right; between as many, the others' at the start, and the leader's by
 * the clock. A member that does not answer, is behind or has compacted otherwise says nothing. */
#include <inttypes.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/error.h"
#include "node/kvs_node.h"
#include "node/tally.h"

enum {
    COMPARE_CONNECT_MS = 5000,
    COMPARE_ANSWER_BYTES = 28, /* status, hash, revision, compacted revision */
    COMPARE_HASH_STEP = 100000,
};

/* --- the member that is asked --- */

struct compare_answer {
    struct node_hash hash;
    struct node_read read;
    struct kvs_node *k;
    struct peer_question *question;
    kvs_revision revision;
};

static void compare_tell(struct compare_answer *a, int status, const struct mvcc_hash_result *r)
{
    uint8_t bytes[COMPARE_ANSWER_BYTES];

    /* A member that reports damage gets the alarm. This one is about to repair itself instead. */
    store_le32(bytes, (uint32_t)(status == KVS_E_DAMAGED ? KVS_E_STOPPED : status));
    store_le64(bytes + 4, r->hash);
    store_le64(bytes + 12, (uint64_t)r->revision);
    store_le64(bytes + 20, (uint64_t)r->compact_revision);
    peer_question_answer(a->question, (struct kvs_view){bytes, sizeof bytes});
    kvs_free(a);
}

static void compare_hashed_cb(struct node_hash *h)
{
    compare_tell(container_of(h, struct compare_answer, hash), h->status, &h->result);
}

static int compare_hash(struct compare_answer *a)
{
    a->hash.cb = compare_hashed_cb;
    return node_hash(a->k->node, a->revision, &a->hash);
}

static void compare_read_cb(struct node_read *read)
{
    struct compare_answer *a = container_of(read, struct compare_answer, read);
    int err = read->status != 0 ? read->status : compare_hash(a);

    if (err != 0) {
        compare_tell(a, err, &(struct mvcc_hash_result){0});
    }
}

void kvs_node_tell_hash(void *ctx,
                        struct peer_question *question,
                        uint64_t from,
                        kvs_revision revision)
{
    struct kvs_node *k = ctx;
    struct compare_answer *a;
    int err;

    if (revision == KVS_NODE_PROBE_REVISION) {
        kvs_node_tell_levels(k, question);
        return;
    }
    a = k->node != NULL ? kvs_calloc(1, sizeof *a) : NULL;
    if (a == NULL) {
        peer_question_answer(question, (struct kvs_view){0});
        return;
    }
    a->k = k;
    a->question = question;
    a->revision = revision;
    err = compare_hash(a);
    /* Behind the leader that asks. For others there is no waiting: one that has just started may be
     * needed to elect a leader. */
    if (err == KVS_E_FUTURE_REV && from == replica_leader(node_replica(k->node))) {
        a->read.cb = compare_read_cb;
        err = node_read(k->node, &a->read);
    }
    if (err != 0) {
        compare_tell(a, err, &(struct mvcc_hash_result){0});
    }
}

/* --- the member that asks --- */

struct compare_peer {
    struct peer_info_request request;
    struct compare *round;
    uint64_t id;
    struct net_addr urls[IDENT_URLS_MAX];
    size_t n_urls;
    size_t url_at;
    bool damaged;
};

struct compare {
    struct kvs_node *k;
    struct node_hash own;
    struct tally hashes;             /* that are comparable, this member's among them */
    void (*done)(struct compare *c); /* all have answered or cannot; frees */
    unsigned waiting;
    size_t n_peers;
    struct compare_peer peers[];
};

static void compare_add_peer(struct compare *c, const struct kvs_member *m)
{
    struct compare_peer *p = &c->peers[c->n_peers++];

    p->round = c;
    p->id = m->id;
    for (size_t i = 0; i < m->n_peer_urls && p->n_urls < IDENT_URLS_MAX; i++) {
        char url[NET_TEXT_MAX];

        if (m->peer_urls[i].len < sizeof url) {
            memcpy(url, m->peer_urls[i].data, m->peer_urls[i].len);
            url[m->peer_urls[i].len] = '\0';
            p->n_urls += net_addr_parse(url, &p->urls[p->n_urls]) == 0 ? 1 : 0;
        }
    }
}

static struct compare *compare_new(struct kvs_node *k, void (*done)(struct compare *c))
{
    size_t n_members;
    const struct kvs_member *members = apply_members(node_apply(k->node), &n_members);
    struct compare *c = kvs_calloc(1, sizeof *c + n_members * sizeof c->peers[0]);

    if (c == NULL) {
        return NULL;
    }
    c->k = k;
    c->done = done;
    for (size_t i = 0; i < n_members; i++) {
        if (members[i].id != k->member_id) {
            compare_add_peer(c, &members[i]);
        }
    }
    return c;
}

static void compare_note(struct compare_peer *p, int status, const char *text)
{
    log_warn(p->round->k->log, "cannot compare data with a member", LOG_HEX("peer-id", p->id),
             LOG_STR("error", status != 0 ? kvs_strerror(status) : text));
}

static void compare_take_answer(struct compare_peer *p, struct kvs_view info)
{
    const struct mvcc_hash_result *own = &p->round->own.result;
    const uint8_t *at = info.data;
    int status = info.len == COMPARE_ANSWER_BYTES ? (int)load_le32(at) : KVS_E_MALFORMED;

    if (status != 0) {
        p->damaged = status == KVS_E_DAMAGED;
        compare_note(p, status, NULL);
    } else if (load_le64(at + 12) != (uint64_t)own->revision ||
               load_le64(at + 20) != (uint64_t)own->compact_revision) {
        compare_note(p, 0, "its history is compacted up to another revision");
    } else {
        tally_add(&p->round->hashes, p->id, load_le64(at + 4));
    }
}

static int compare_ask(struct compare_peer *p);

static void compare_asked_cb(struct peer_info_request *request)
{
    struct compare_peer *p = container_of(request, struct compare_peer, request);
    struct compare *c = p->round;

    if (request->status == 0) {
        compare_take_answer(p, request->info);
    } else if (request->status != KVS_E_CANCELED) {
        if (compare_ask(p) == 0) { /* at its next address */
            return;
        }
        compare_note(p, 0, request->text);
    }
    if (--c->waiting == 0) {
        c->done(c);
    }
}

static int compare_ask(struct compare_peer *p)
{
    struct kvs_node *k = p->round->k;
    const struct peer_hash_question question = {
        .cluster_id = k->cluster_id,
        .from = k->member_id,
        .to = p->id,
        .revision = p->round->own.result.revision,
    };
    int err = KVS_E_ADDRESS;

    p->request.cb = compare_asked_cb;
    while (err != 0 && p->url_at < p->n_urls) {
        err = peer_hash_fetch(k->loop, &p->urls[p->url_at++], k->peer_client_tls,
                              COMPARE_CONNECT_MS, &question, &p->request);
    }
    return err;
}

/* False: there is nobody to ask, and `done` will not run. */
static bool compare_ask_all(struct compare *c)
{
    tally_add(&c->hashes, c->k->member_id, c->own.result.hash);
    for (size_t i = 0; i < c->n_peers; i++) {
        c->waiting += compare_ask(&c->peers[i]) == 0 ? 1 : 0;
    }
    return c->waiting > 0;
}

/* --- by the clock --- */

static void compare_end(struct compare *c)
{
    struct kvs_node *k = c->k;
    void (*then)(struct kvs_node * k) = k->compare_ended;

    kvs_assert(k->compare == c);
    k->compare = NULL;
    kvs_free(c);
    if (then != NULL) {
        then(k);
    }
}

static void compare_judge(struct compare *c)
{
    uint64_t right = tally_winner(&c->hashes, c->own.result.hash);
    kvs_revision revision = c->own.result.revision;

    if (c->k->node == NULL || c->k->stopping) {
        compare_end(c);
        return;
    }
    if (c->own.result.hash != right) {
        node_accuse(c->k->node, c->k->member_id, revision);
    }
    for (size_t i = 0; i < c->n_peers; i++) {
        const struct compare_peer *p = &c->peers[i];
        const uint64_t *hash = tally_find(&c->hashes, p->id);

        if (p->damaged || (hash != NULL && *hash != right)) {
            node_accuse(c->k->node, p->id, revision);
        }
    }
    compare_end(c);
}

static void compare_own_cb(struct node_hash *h)
{
    struct compare *c = container_of(h, struct compare, own);

    if (h->status != 0 || c->k->stopping || !compare_ask_all(c)) {
        compare_end(c);
    }
}

void kvs_node_compare(struct kvs_node *k)
{
    if (k->compare != NULL || k->stopping || !replica_is_leader(node_replica(k->node)) ||
        apply_alarm_is_set(node_apply(k->node), KVS_ALARM_CORRUPT)) {
        return;
    }
    k->compare = compare_new(k, compare_judge);
    if (k->compare == NULL) {
        return; /* the next time */
    }
    k->compare->own.cb = compare_own_cb;
    if (node_hash(k->node, 0, &k->compare->own) != 0) {
        compare_end(k->compare);
    }
}

void kvs_node_end_compare(struct kvs_node *k, void (*then)(struct kvs_node *k))
{
    if (k->compare == NULL) {
        then(k);
        return;
    }
    k->compare_ended = then;
    for (size_t i = 0; i < k->compare->n_peers; i++) {
        peer_info_cancel(&k->compare->peers[i].request);
    }
}

/* --- at the start --- */

static void compare_first_done(struct compare *c)
{
    kvs_assert(c->waiting == 0); /* whoever turns the loop sees it */
}

/* Blocks: nothing else is to be done yet. */
static int compare_hash_now(struct kvs_node *k, struct mvcc_hash_result *ret_result)
{
    struct mvcc_hash *hash;
    int err = mvcc_hash_begin(node_mvcc(k->node), 0, &hash);

    if (err != 0) {
        return err;
    }
    do {
        err = mvcc_hash_run(hash, COMPARE_HASH_STEP);
    } while (err == KVS_E_AGAIN);
    mvcc_hash_end(hash, ret_result);
    return err;
}

static int compare_first_verdict(const struct compare *c, struct kvs_error *ret_error)
{
    const struct mvcc_hash_result *own = &c->own.result;
    unsigned agree = tally_count(&c->hashes, own->hash);
    unsigned differ = (unsigned)c->hashes.n - agree;

    if (differ >= agree) {
        return error_set(ret_error, KVS_E_CORRUPT,
                         "%" PRIx64 " found data inconsistency with peers: %u of them have "
                         "other data at revision %" PRId64 "; replace this member",
                         c->k->member_id, differ, own->revision);
    }
    log_info(c->k->log, "initial corruption checking passed", LOG_I64("revision", own->revision),
             LOG_U64("equal-members", agree - 1), LOG_U64("different-members", differ));
    return 0;
}

int kvs_node_compare_first(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct compare *c = compare_new(k, compare_first_done);
    int err = c != NULL ? compare_hash_now(k, &c->own.result) : KVS_E_NOMEM;

    if (err == 0 && compare_ask_all(c)) {
        while (c->waiting > 0) {
            (void)loop_turn(k->loop, true);
        }
    }
    if (err == 0) {
        err = compare_first_verdict(c, ret_error);
    }
    kvs_free(c);
    return err;
}
