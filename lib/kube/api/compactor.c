#include "kube/api/compactor.h"

/* On the client's thread. Another server may have compacted first. */
static void
compactor_done(void *ctx, const struct kvs_error *error, const struct kvs_compact_resp *resp)
{
    int code = error->code;

    (void)resp;
    if (code != 0 && code != KVS_E_COMPACTED && code != KVS_E_CANCELED && code != KVS_E_CLOSED) {
        log_warn(ctx, "cannot compact the store", LOG_STR("error", error->msg));
    }
}

static void compactor_has_revision(struct kube_store_barrier *b)
{
    struct kube_compactor *c = container_of(b, struct kube_compactor, barrier);
    const struct kvs_compact_req req = {.revision = (kvs_revision)c->revision};
    int err = b->status;

    if (c->interval_ms == 0) {
        return;
    }
    if (err == 0 && c->revision != 0) {
        err = kvs_compact(kube_store_client(c->store), &req, NULL, compactor_done, c->log);
    }
    if (err == 0) {
        c->revision = b->revision;
    } else {
        log_warn(c->log, "cannot compact the store", LOG_STR("error", kvs_strerror(err)));
    }
    loop_timer_start(&c->timer, c->interval_ms);
}

static void compactor_round(struct loop_timer *t)
{
    struct kube_compactor *c = container_of(t, struct kube_compactor, timer);

    c->barrier.cb = compactor_has_revision;
    kube_store_barrier(c->store, &c->barrier);
}

void kube_compactor_start(struct kube_compactor *c,
                          struct loop *loop,
                          struct kube_store *store,
                          struct log *log,
                          uint32_t interval_ms)
{
    *c = (struct kube_compactor){.store = store, .log = log, .interval_ms = interval_ms};
    if (interval_ms > 0) {
        loop_timer_init(loop, &c->timer, compactor_round);
        loop_timer_start(&c->timer, 0);
    }
}

void kube_compactor_stop(struct kube_compactor *c)
{
    c->interval_ms = 0;
    loop_timer_stop(&c->timer);
}
