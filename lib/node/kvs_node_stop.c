/* The way down, one step after the other; each step's end starts the next:
 *
 *   hand over leadership and vote -> clients: streams end, GOAWAY
 *   -> node: requests fail, store written -> log closed -> questions to members end
 *   -> transport closed -> loop stops -> memory freed (tear_down) */
#include "base/alloc.h"
#include "base/assert.h"
#include "node/kvs_node.h"

/* What a client that does not close its connection gets, and a write that gets on no further. */
#define STOP_GRACE_MS 500

/* What writes get while they, or the store that they wait for, get on. */
#define STOP_WRITES_MS 20000

static void stop_done(struct kvs_node *k)
{
    k->down = true;
    loop_stop(k->loop);
}

static void stop_transport_closed(void *ctx)
{
    struct kvs_node *k = ctx;

    k->transport = NULL;
    kvs_node_end_probes(k, stop_done);
}

static void stop_transport(struct kvs_node *k)
{
    if (k->locator != NULL) {
        kvs_node_locate_end(k, stop_transport);
    } else if (k->transport != NULL) {
        peer_transport_close(k->transport, stop_transport_closed, k);
    } else {
        stop_done(k);
    }
}

static void stop_log_closed(void *ctx)
{
    struct kvs_node *k = ctx;

    k->log_device = NULL;
    kvs_node_end_compare(k, stop_transport);
}

static void stop_log(struct kvs_node *k)
{
    if (k->log_device != NULL) {
        log_close(k->log_device, stop_log_closed, k);
    } else {
        kvs_node_end_compare(k, stop_transport);
    }
}

static void stop_node_closed(void *ctx)
{
    struct kvs_node *k = ctx;

    k->node = NULL;
    if (k->exit_code == 0 && !k->has_left) {
        k->exit_code = k->failed; /* on the way down: the store could not be written out */
    }
    if (k->closed_at_index != 0) {
        kvs_node_save_stopped(k, k->closed_at_index);
    }
    stop_log(k);
}

static void stop_clients_gone(void *ctx)
{
    struct kvs_node *k = ctx;

    k->draining = false;
    loop_timer_stop(&k->tick);
    loop_timer_stop(&k->store_due);
    loop_timer_stop(&k->compare_due);
    loop_hook_fini(&k->flush);
    if (k->rpc != NULL) {
        service_end_ranges(&k->service, UINT64_MAX);
    }
    kvs_node_end_local_streams(k);
    if (k->node != NULL) {
        kvs_node_members_stop(k);
        k->closed_at_index = node_is_current(k->node) ? mvcc_applied_index(node_mvcc(k->node)) : 0;
        node_close(k->node, stop_node_closed, k);
    } else {
        stop_log(k);
    }
}

static void stop_clients(struct kvs_node *k)
{
    if (k->rpc == NULL) {
        stop_clients_gone(k);
        return;
    }
    service_end_streams(&k->service, KVS_E_STOPPED, false);
    k->draining = true;
    k->drain_until_ms = clock_ms(loop_clock(k->loop)) + STOP_WRITES_MS;
    k->drain_writes = k->node != NULL ? node_pending_writes(k->node) : 0;
    rpc_drain(k->rpc, STOP_GRACE_MS, stop_clients_gone, k);
    kvs_node_standin_listen(k);
}

static void stop_if_resigned(struct kvs_node *k)
{
    if (k->resigning && node_has_resigned(k->node)) {
        k->resigning = false;
        k->has_left = node_has_left(k->node);
        stop_clients(k);
    }
}

static void stop_resign(struct kvs_node *k)
{
    k->resigning = true;
    node_resign(k->node, k->options.leave_on_stop);
    stop_if_resigned(k);
}

void kvs_node_stop_tick(struct kvs_node *k)
{
    size_t writes = k->draining ? node_pending_writes(k->node) : 0;

    if (k->resigning) {
        stop_if_resigned(k);
        return;
    }
    if (writes == 0 || k->failed != 0 || clock_ms(loop_clock(k->loop)) >= k->drain_until_ms) {
        return;
    }
    if (writes != k->drain_writes || mvcc_is_storing(node_mvcc(k->node))) {
        rpc_drain_extend(k->rpc, STOP_GRACE_MS);
    }
    k->drain_writes = writes;
}

static void stop_next_cb(struct loop_task *t)
{
    stop_resign(container_of(t, struct kvs_node, stop_next));
}

static void stop_transferred_cb(struct replica_transfer *transfer)
{
    struct kvs_node *k = container_of(transfer, struct kvs_node, transfer.transfer);

    if (!k->transferring) {
        return; /* the node has failed meanwhile */
    }
    k->transferring = false;
    if (transfer->status != 0) {
        log_warn(k->log, "failed to transfer leadership before stopping",
                 LOG_STR("reason", kvs_strerror(transfer->status)));
    }
    /* Called from within a flush of the replica, which must not be closed there. */
    loop_task_init(&k->stop_next, stop_next_cb);
    loop_task_post(k->loop, &k->stop_next);
}

void kvs_node_begin_stop(struct kvs_node *k, int code)
{
    if (k->stopping) {
        if (code != 0 && k->transferring) {
            /* A failed node hands nothing over any more. */
            k->transferring = false;
            k->exit_code = code;
            stop_clients(k);
        }
        return;
    }
    k->stopping = true;
    k->exit_code = code;
    if (k->damage.code == 0 && !kvs_node_may_rejoin(k, code)) {
        atomic_store(&k->ends, true);
    }
    if (code == 0) {
        log_info(k->log, "stopping");
        k->transfer.transfer.cb = stop_transferred_cb;
        k->transferring = node_move_leader(k->node, 0, &k->transfer) == 0;
    }
    if (!k->transferring) {
        (code == 0 ? stop_resign : stop_clients)(k);
    }
}

void kvs_node_reset(struct kvs_node *k)
{
    kvs_assert(k->node == NULL && k->log_device == NULL);
    rpc_server_free(k->rpc);
    k->rpc = NULL;
    mvcc_close(k->store); /* NULL unless the node never got it */
    k->store = NULL;
    k->cluster.n_members = 0;
    k->compare_ended = NULL;
    k->probes_ended = NULL;
    k->stopping = false;
    k->down = false;
    k->failed = 0;
}

void kvs_node_tear_down(struct kvs_node *k)
{
    struct kvs_error error;

    kvs_node_enter_end(k);
    kvs_node_reset(k);
    kvs_node_drop_repair(k);
    kvs_node_standin_close(k);
    backend_thread_free(k->backend);
    k->backend = NULL;
    if (k->loop != NULL) {
        loop_free(k->loop);
        k->loop = NULL;
    }
    kvs_node_members_fini(k);
    if (k->has_left && kvs_node_forget_member(k, &error) != 0) {
        log_warn(k->log, "cannot set the data aside", LOG_STR("error", error.msg));
    }
    kvs_node_forget_start(k);
    if (k->lock != NULL) {
        disk_posix()->unlock(disk_posix()->ctx, k->lock);
        k->lock = NULL;
    }
    memory_dir_remove(&k->memory);
    auth_jwt_free(k->jwt);
    tls_context_free(k->client_tls);
    tls_context_free(k->peer_server_tls);
    tls_context_free(k->peer_client_tls);
}
