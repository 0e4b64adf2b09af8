/* A node without a log asks a member to add it to the cluster (kvs_node_admit.c answers). Meanwhile
 * it answers at its own peer port, so that newcomers who find only each other can found one
 * (founding.h).
 *
 * It draws its own id and keeps it for all attempts, so a lost answer does no harm. The id becomes
 * durable with the log, before the node takes part in anything; a process that is killed earlier
 * comes back with another id, which replaces the first. */
#include "base/alloc.h"
#include "base/backoff.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/view.h"
#include "node/founding.h"
#include "node/ident_info.h"
#include "node/join_list.h"
#include "node/kvs_node.h"

enum {
    ENTER_TIMEOUT_MS = 4000,
    ENTER_POLL_MS = 50, /* for kvs_node_stop, which cannot wake the loop */
    ENTER_PAUSE_MS_MAX = 1000,
    ENTER_LOG_EACH = 16, /* attempts */
    ENTER_FOUNDERS = 3,  /* unless options.voters says how many */
};

/* In the place of a URL, it makes the question a claim. Only newcomers get that. */
#define ENTER_CLAIM "founder"

struct newcomer {
    struct peer_transport *port; /* NULL: closed */
    struct founding founding;
    struct join_list list;
    bool is_resolved;
};

_Static_assert((int)JOIN_LIST_MAX <= (int)FOUNDING_ADDRESSES_MAX, "each address is asked");

struct enter_question {
    struct kvs_node *k;
    struct peer_info_request request;
    bool done;
};

static void enter_poll_cb(struct loop_timer *timer)
{
    (void)timer; /* it only ends a turn */
}

/* One turn of the loop. False: the node is to stop. */
static bool enter_turn(struct kvs_node *k)
{
    struct loop_timer poll;

    loop_timer_init(k->loop, &poll, enter_poll_cb);
    loop_timer_start_repeat(&poll, ENTER_POLL_MS, ENTER_POLL_MS);
    (void)loop_turn(k->loop, true);
    loop_timer_stop(&poll);
    return !atomic_load(&k->stop_requested);
}

static uint64_t enter_now_ms(struct kvs_node *k)
{
    return clock_ms(loop_clock(k->loop));
}

/* --- answering other newcomers --- */

static void
enter_on_question(void *ctx, struct peer_question *question, uint64_t id, struct kvs_view url)
{
    struct kvs_node *k = ctx;
    bool refuses = view_equal_str(url, ENTER_CLAIM) &&
                   !founding_grant(&k->newcomer->founding, id, enter_now_ms(k));
    uint8_t answer[4];

    store_le32(answer, (uint32_t)(refuses ? KVS_E_BUSY : KVS_E_NOT_FOUND));
    peer_question_answer(question, view_make(answer, sizeof answer));
}

/* A node that cannot listen must neither become a member nor replace the one that has the port. */
static int enter_open(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct net_addr listen[KVS_NODE_LISTENERS_MAX];
    struct peer_transport_options options = {
        .loop = k->loop,
        .member_id = k->member_id,
        .listen = listen,
        .server_tls = k->peer_server_tls,
        .join = enter_on_question,
        .ctx = k,
    };
    int err = kvs_node_addresses(k->options.listen_peer_urls, listen, &options.n_listen, ret_error);

    k->newcomer = kvs_calloc(1, sizeof *k->newcomer);
    if (err == 0 && k->newcomer == NULL) {
        err = KVS_E_NOMEM;
    }
    return err != 0 ? err : peer_transport_new(&options, &k->newcomer->port, ret_error);
}

static void enter_closed_cb(void *ctx)
{
    ((struct newcomer *)ctx)->port = NULL;
}

void kvs_node_enter_end(struct kvs_node *k)
{
    if (k->newcomer != NULL && k->newcomer->port != NULL) {
        (void)loop_turn(k->loop, false); /* makes this thread the loop's owner */
        peer_transport_close(k->newcomer->port, enter_closed_cb, k->newcomer);
        while (k->newcomer->port != NULL) {
            (void)enter_turn(k);
        }
    }
    kvs_free(k->newcomer);
    k->newcomer = NULL;
    k->join_attempts = 0;
}

/* --- asking --- */

static void enter_answer_cb(struct peer_info_request *r)
{
    struct enter_question *q = container_of(r, struct enter_question, request);

    q->done = true;
    if (r->status == 0) {
        r->status = r->info.len >= 4 ? (int32_t)load_le32(r->info.data) : KVS_E_MALFORMED;
    }
    if (r->status == 0) {
        r->status = ident_info_decode(view_skip(r->info, 4), &q->k->arena, &q->k->cluster);
        q->k->cluster_id = r->cluster_id;
    }
}

/* Returns the id of the newcomer at `addr` if it has not refused, and otherwise 0. */
static uint64_t enter_fetch(struct enter_question *q, const struct net_addr *addr, const char *url)
{
    struct kvs_node *k = q->k;
    const struct peer_join_question question = {k->member_id, url};
    int err;

    q->request.cb = enter_answer_cb;
    err = peer_join_fetch(k->loop, addr, k->peer_client_tls, ENTER_TIMEOUT_MS, &question,
                          &q->request);
    while (err == 0 && !q->done) {
        if (!enter_turn(k)) {
            peer_info_cancel(&q->request);
        }
    }
    q->request.status = err != 0 ? err : q->request.status;
    return q->request.status == KVS_E_NOT_FOUND && q->request.cluster_id == 0 ? q->request.member_id
                                                                              : 0;
}

/* KVS_E_AGAIN: another attempt may succeed. */
static int enter_ask(struct kvs_node *k, struct kvs_error *ret_error)
{
    const struct net_addr *addr = &k->newcomer->list.addresses[k->newcomer->founding.at];
    struct enter_question q = {.k = k};
    uint64_t other = enter_fetch(&q, addr, k->options.initial_advertise_peer_urls);
    char text[NET_TEXT_MAX];

    founding_answered(&k->newcomer->founding, other, enter_now_ms(k));
    (void)net_addr_text(addr, text);
    switch (q.request.status) {
    case 0:
        return 0;
    case KVS_E_TLS:
        return error_set(ret_error, KVS_E_PERMISSION,
                         "cannot join: %s does not have the same join secret (%s)", text,
                         q.request.text);
    case KVS_E_TOO_LONG:
        return error_set(ret_error, KVS_E_TOO_LONG,
                         "cannot join: the cluster of %s has %d members already", text,
                         IDENT_MEMBERS_MAX);
    case KVS_E_MEMBER_NOT_FOUND:
        k->member_id += 2; /* removed between two attempts; an odd id is never 0 */
        break;
    default:
        break;
    }
    if (k->join_attempts % ENTER_LOG_EACH == 0 && other == 0) {
        log_warn(k->log, "cannot join the cluster yet; retrying", LOG_STR("address", text),
                 LOG_STR("reason", q.request.text[0] != '\0' ? q.request.text
                                                             : kvs_strerror(q.request.status)));
    }
    return KVS_E_AGAIN;
}

static void enter_claim(struct kvs_node *k)
{
    struct newcomer *n = k->newcomer;
    struct enter_question q = {.k = k};
    uint64_t other = enter_fetch(&q, &n->list.addresses[n->founding.at], ENTER_CLAIM);

    founding_answered(&n->founding, other, enter_now_ms(k));
}

/* After all addresses have been asked in vain. KVS_E_AGAIN: this process founds no cluster now. */
static int enter_found(struct kvs_node *k, struct kvs_error *ret_error)
{
    const struct newcomer *n = k->newcomer;
    size_t n_needed = n->founding.n_needed;
    size_t n_found = founding_count(&n->founding);

    while (n->founding.step == FOUNDING_CLAIM) {
        enter_claim(k);
    }
    if (n->founding.step == FOUNDING_FOUND) {
        log_info(k->log, "no member has data; founding a new cluster", LOG_U64("members", n_found));
        k->options.initial_cluster_existing = false;
        return kvs_node_identify_new(k, ret_error);
    }
    if (k->join_attempts % ENTER_LOG_EACH == 0 && !n->list.is_whole) {
        log_warn(k->log, "cannot join the cluster yet; retrying",
                 LOG_STR("address", k->options.join_urls),
                 LOG_STR("reason", "a name has no address, or too many"));
    } else if (k->join_attempts % ENTER_LOG_EACH == 0 && n_found > 0 && n_found < n_needed) {
        log_warn(k->log, "too few members without data to found a cluster; waiting",
                 LOG_U64("found", n_found), LOG_U64("needed", n_needed));
    }
    return KVS_E_AGAIN;
}

static void enter_resolved_cb(struct join_list *list)
{
    container_of(list, struct newcomer, list)->is_resolved = true;
}

/* A wrong secret at one address ends the attempts only if no other address lets the node in. */
static int enter_attempt(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct newcomer *n = k->newcomer;
    struct kvs_error refusal = {.code = KVS_E_AGAIN};
    int err;

    n->is_resolved = false;
    n->list.cb = enter_resolved_cb;
    err = join_list_resolve(k, &n->list);
    while (err == 0 && !n->is_resolved) {
        (void)enter_turn(k);
    }
    if (err != 0) {
        return err;
    }
    n->founding.id = k->member_id;
    n->founding.n_needed = k->options.voters != 0 ? k->options.voters : ENTER_FOUNDERS;
    founding_begin(&n->founding, n->list.n_addresses, n->list.is_whole);
    while (n->founding.step == FOUNDING_ASK) {
        if (enter_ask(k, &refusal) == 0) {
            return 0;
        }
    }
    if (refusal.code != KVS_E_AGAIN) {
        return error_set(ret_error, refusal.code, "%s", refusal.msg);
    }
    return enter_found(k, ret_error);
}

int kvs_node_enter(struct kvs_node *k, struct kvs_error *ret_error)
{
    int err = 0;

    if (k->options.join_urls == NULL || wal_exists(disk_posix(), k->paths.wal)) {
        return 0;
    }
    if (mvcc_stored_index(k->store) > 0) {
        return error_set(ret_error, KVS_E_INVALID,
                         "%s has a store, but the log is missing; empty it to join anew",
                         k->options.data_dir);
    }
    if (k->join_attempts == 0) {
        k->member_id = kvs_node_random_id(k);
        k->cluster_id = 0;
        k->options.initial_cluster_existing = true;
        err = enter_open(k, ret_error);
    }
    err = err != 0 ? err : enter_attempt(k, ret_error);
    if (err == KVS_E_AGAIN) {
        k->join_attempts++;
    } else {
        kvs_node_enter_end(k);
    }
    return err;
}

int kvs_node_enter_pause(struct kvs_node *k)
{
    uint64_t until_ms =
        enter_now_ms(k) + backoff_after(k->join_attempts - 1, ENTER_POLL_MS, ENTER_PAUSE_MS_MAX);

    (void)loop_turn(k->loop, false); /* makes this thread the loop's owner */
    while (enter_turn(k)) {
        if (enter_now_ms(k) >= until_ms) {
            return 0;
        }
    }
    return KVS_E_CANCELED;
}
