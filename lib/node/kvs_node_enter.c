/* A node without a log asks a member to add it to the cluster (kvs_node_admit.c answers).
 *
 * It draws its own id and keeps it for all attempts, so a lost answer does no harm. The id becomes
 * durable with the log, before the node takes part in anything; a process that is killed earlier
 * comes back with another id, which replaces the first. */
#include "base/backoff.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/view.h"
#include "loop/stream.h"
#include "node/ident_info.h"
#include "node/kvs_node.h"

enum {
    ENTER_TIMEOUT_MS = 4000,
    ENTER_POLL_MS = 50, /* for kvs_node_stop, which cannot wake the loop */
    ENTER_PAUSE_MS_MAX = 1000,
    ENTER_LOG_EACH = 16, /* attempts */
};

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

/* KVS_E_AGAIN: another attempt may succeed. */
static int enter_ask(struct kvs_node *k, const struct net_addr *addr, struct kvs_error *ret_error)
{
    const struct peer_join_question question = {k->member_id,
                                                k->options.initial_advertise_peer_urls};
    struct enter_question q = {.k = k, .request.cb = enter_answer_cb};
    char at[NET_TEXT_MAX];
    int err =
        peer_join_fetch(k->loop, addr, k->peer_client_tls, ENTER_TIMEOUT_MS, &question, &q.request);

    while (err == 0 && !q.done) {
        if (!enter_turn(k)) {
            peer_info_cancel(&q.request);
        }
    }
    err = err != 0 ? err : q.request.status;
    (void)net_addr_text(addr, at);
    switch (err) {
    case 0:
        return 0;
    case KVS_E_TLS:
        return error_set(ret_error, KVS_E_PERMISSION,
                         "cannot join: %s does not have the same join secret (%s)", at,
                         q.request.text);
    case KVS_E_TOO_LONG:
        return error_set(ret_error, err, "cannot join: the cluster of %s has %d members already",
                         at, IDENT_MEMBERS_MAX);
    case KVS_E_MEMBER_NOT_FOUND:
        k->member_id += 2; /* removed between two attempts; an odd id is never 0 */
        break;
    default:
        break;
    }
    if (k->join_attempts % ENTER_LOG_EACH == 0) {
        log_warn(k->log, "cannot join the cluster yet; retrying", LOG_STR("address", at),
                 LOG_STR("reason", q.request.text[0] != '\0' ? q.request.text : kvs_strerror(err)));
    }
    return KVS_E_AGAIN;
}

static void enter_accept_cb(void *ctx, struct stream *s)
{
    (void)ctx;
    stream_close(s);
}

/* A node that cannot listen must neither become a member nor replace the one that has the port. */
static int enter_check_ports(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct net_addr addresses[KVS_NODE_LISTENERS_MAX];
    size_t n = 0;
    int err = kvs_node_addresses(k->options.listen_peer_urls, addresses, &n, ret_error);

    for (size_t i = 0; i < n && err == 0; i++) {
        struct listener *listener = NULL;

        err = stream_listen(k->loop, &addresses[i], k->peer_server_tls, NULL, enter_accept_cb, NULL,
                            &listener, ret_error);
        listener_close(listener);
    }
    return err;
}

/* A wrong secret at one address ends the attempts only if no other address lets the node in. */
static int enter_attempt(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct net_addr addresses[KVS_NODE_LISTENERS_MAX];
    struct kvs_error refusal = {.code = KVS_E_AGAIN};
    size_t n = 0;
    int err = kvs_node_addresses(k->options.join_urls, addresses, &n, ret_error);

    for (size_t i = 0; i < n; i++) {
        if (enter_ask(k, &addresses[i], &refusal) == 0) {
            return 0;
        }
    }
    return err != 0 ? err : error_set(ret_error, refusal.code, "%s", refusal.msg);
}

int kvs_node_enter(struct kvs_node *k, struct kvs_error *ret_error)
{
    int err = 0;

    if (k->options.join_urls == NULL || wal_exists(disk_posix(), k->paths.wal)) {
        k->join_attempts = 0;
        return 0;
    }
    if (mvcc_stored_index(k->store) > 0) {
        return error_set(ret_error, KVS_E_INVALID,
                         "%s has a store, but the log is missing; empty it to join anew",
                         k->options.data_dir);
    }
    if (k->join_attempts == 0) {
        k->member_id = kvs_node_random_id(k);
        err = enter_check_ports(k, ret_error);
    }
    err = err != 0 ? err : enter_attempt(k, ret_error);
    k->join_attempts = err == KVS_E_AGAIN ? k->join_attempts + 1 : 0;
    return err;
}

int kvs_node_enter_pause(struct kvs_node *k)
{
    uint64_t until_ms = clock_ms(loop_clock(k->loop)) +
                        backoff_after(k->join_attempts - 1, ENTER_POLL_MS, ENTER_PAUSE_MS_MAX);

    (void)loop_turn(k->loop, false); /* makes this thread the loop's owner */
    while (enter_turn(k)) {
        if (clock_ms(loop_clock(k->loop)) >= until_ms) {
            return 0;
        }
    }
    return KVS_E_CANCELED;
}
