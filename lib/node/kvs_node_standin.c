/* Keeps the client and metrics ports open while the node is down for a repair, so that a liveness
 * probe does not kill the member. It has a thread of its own, because the node's thread blocks for
 * as long as it takes to verify a store. */
#include "base/alloc.h"
#include "base/assert.h"
#include "node/kvs_node.h"
#include "base/thread.h"

struct standin {
    struct service service; /* without a node */
    struct kvs_error damage;
    struct loop_mbox *mbox;
    struct list stop;
    pthread_t thread;
    bool thread_runs;
};

static void standin_stop_cb(void *ctx, struct list *message)
{
    (void)message; /* there is only one */
    loop_stop(ctx);
}

static void *standin_main(void *loop)
{
    loop_run(loop);
    return NULL;
}

static void standin_give_up(struct kvs_node *k, const char *why)
{
    log_warn(k->log, "cannot answer health probes during the repair", LOG_STR("error", why));
    kvs_node_standin_close(k);
}

static int standin_init(struct kvs_node *k, struct standin *s, struct kvs_error *ret_error)
{
    struct service *service = &s->service;
    int err;

    s->damage = k->damage;
    *service = (struct service){.damage = s->damage.msg,
                                .n_repairs = k->n_repairs,
                                .origins = k->options.cors,
                                .hosts = k->options.host_whitelist};
    list_init(&s->stop);
    err = loop_new(&service->loop);
    if (err == 0) {
        loop_close_in_forks(service->loop);
        err = loop_mbox_new(service->loop, standin_stop_cb, service->loop, &s->mbox);
    }
    if (err == 0) {
        err = rpc_server_new(service->loop, &rpc_limits_for_pages, k->log, &service->rpc);
    }
    if (err != 0) {
        return err;
    }
    service_repair_register(service);
    return kvs_node_listen(k, service->rpc, ret_error);
}

void kvs_node_standin_listen(struct kvs_node *k)
{
    struct kvs_error error = {0};
    int err;

    if (k->standin != NULL || k->damage.code == 0 || !kvs_node_has_ports(&k->options)) {
        return;
    }
    k->standin = kvs_calloc(1, sizeof *k->standin);
    err = k->standin != NULL ? standin_init(k, k->standin, &error) : KVS_E_NOMEM;
    if (err != 0) {
        standin_give_up(k, error.code != 0 ? error.msg : kvs_strerror(err));
    }
}

void kvs_node_standin_serve(struct kvs_node *k)
{
    struct standin *s;

    kvs_assert(k->rpc == NULL); /* the TLS context is for one thread at a time */
    kvs_node_standin_listen(k);
    s = k->standin;
    if (s == NULL || s->thread_runs) {
        return;
    }
    s->thread_runs = thread_start(&s->thread, NULL, standin_main, s->service.loop) == 0;
    if (!s->thread_runs) {
        standin_give_up(k, "cannot start a thread");
    }
}

void kvs_node_standin_close(struct kvs_node *k)
{
    struct standin *s = k->standin;

    if (s == NULL) {
        return;
    }
    if (s->thread_runs) {
        loop_mbox_post(s->mbox, &s->stop);
        (void)pthread_join(s->thread, NULL);
        (void)loop_turn(s->service.loop, false); /* makes this thread the loop's owner */
    }
    rpc_server_free(s->service.rpc);
    loop_free(s->service.loop);
    kvs_free(s);
    k->standin = NULL;
}
