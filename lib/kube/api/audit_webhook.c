#include "kube/api/audit_webhook.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/api/users/exchange.h"
#include "kube/storage/client/kubeconfig.h"

enum {
    BUFFER_BYTES_MAX = 32 << 20,
    BATCH_BYTES = 4 << 20,
    TIMEOUT_MS = 30000,
    CLOSE_MS = 5000,
    TRIES_MAX = 5,
};

struct queued_event {
    struct list node;
    size_t len;
    char json[];
};

struct audit_webhook {
    struct audit_webhook_options options;
    struct loop *loop;
    struct log *log;
    struct kubeconfig config;
    struct tls_context *tls; /* NULL: no TLS */
    char path[API_EXCHANGE_PATH_BYTES];

    struct list queue;
    size_t n_queued;
    size_t bytes_queued;
    uint64_t n_dropped; /* since that was last logged */
    uint64_t due_ms;    /* when the queue is sent even if the batch is not full */
    double tokens;
    uint64_t tokens_ms;

    struct buf batch; /* being sent, or waiting for a retry; empty: none */
    size_t n_batch;
    unsigned tries;
    struct http_fetch exchange;
    struct loop_timer timer; /* of the next batch or retry */

    struct loop_timer deadline; /* of closing */
    bool is_late;
    void (*close_cb)(void *ctx); /* NULL: not closing */
    void *close_ctx;
};

static void webhook_free(struct audit_webhook *w)
{
    struct list *node;

    while ((node = list_pop_front(&w->queue)) != NULL) {
        kvs_free(container_of(node, struct queued_event, node));
    }
    loop_timer_stop(&w->timer);
    loop_timer_stop(&w->deadline);
    http_fetch_fini(&w->exchange);
    buf_fini(&w->batch);
    tls_context_free(w->tls);
    kubeconfig_fini(&w->config);
    kvs_free(w);
}

/* 0: a batch may be sent now. */
static uint64_t webhook_throttle_ms(struct audit_webhook *w, uint64_t now_ms)
{
    if (w->options.qps <= 0) {
        return 0;
    }
    w->tokens += (double)(now_ms - w->tokens_ms) * w->options.qps / 1000;
    w->tokens = w->tokens > w->options.burst ? w->options.burst : w->tokens;
    w->tokens_ms = now_ms;
    return w->tokens >= 1 ? 0 : 1 + (uint64_t)((1 - w->tokens) * 1000 / w->options.qps);
}

/* Sets the timer for the next batch, unless one is being sent. */
static void webhook_schedule(struct audit_webhook *w)
{
    uint64_t now_ms = loop_now_ms(w->loop);
    bool is_full = w->n_queued >= w->options.batch_size || w->n_queued >= w->options.buffer_size ||
                   w->bytes_queued >= BATCH_BYTES;
    uint64_t wait_ms = is_full || w->due_ms < now_ms ? 0 : w->due_ms - now_ms;
    uint64_t throttle_ms = webhook_throttle_ms(w, now_ms);

    if (w->n_batch > 0) {
        return;
    }
    if (w->close_cb != NULL) {
        loop_timer_start(&w->timer, 0);
    } else if (w->n_queued > 0) {
        loop_timer_start(&w->timer, wait_ms > throttle_ms ? wait_ms : throttle_ms);
    }
}

/* `failure` is NULL if the batch was delivered. */
static void webhook_batch_over(struct audit_webhook *w, const char *failure)
{
    if (failure != NULL) {
        log_error(w->log, "cannot send audit events to the webhook; they are dropped",
                  LOG_U64("events", w->n_batch), LOG_STR("reason", failure));
    }
    buf_fini(&w->batch);
    buf_init(&w->batch);
    w->n_batch = 0;
    webhook_schedule(w);
}

static void webhook_answered(struct http_fetch *x, const char *failure)
{
    struct audit_webhook *w = container_of(x, struct audit_webhook, exchange);
    bool may_pass = failure != NULL || x->code == 429 || x->code >= 500;
    uint64_t backoff_ms = w->options.backoff_ms;
    char answered[40];

    if (may_pass && w->tries < TRIES_MAX && w->close_cb == NULL) {
        for (unsigned i = 1; i < w->tries; i++) {
            backoff_ms += backoff_ms / 2;
        }
        loop_timer_start(&w->timer, backoff_ms);
        return;
    }
    (void)snprintf(answered, sizeof answered, "the server answered %u", x->code);
    webhook_batch_over(w, failure != NULL ? failure : x->code / 100 != 2 ? answered : NULL);
}

static void webhook_fill_batch(struct audit_webhook *w)
{
    buf_append_str(&w->batch, "{\"kind\":\"EventList\",\"apiVersion\":\"audit.k8s.io/v1\","
                              "\"metadata\":{},\"items\":[");
    while (w->n_queued > 0 && w->n_batch < w->options.batch_size && w->batch.len < BATCH_BYTES) {
        struct queued_event *e = container_of(list_pop_front(&w->queue), struct queued_event, node);

        buf_append_str(&w->batch, w->n_batch++ > 0 ? "," : "");
        buf_append(&w->batch, e->json, e->len);
        w->n_queued--;
        w->bytes_queued -= e->len;
        kvs_free(e);
    }
    buf_append_str(&w->batch, "]}");
    w->tries = 0;
    (void)webhook_throttle_ms(w, loop_now_ms(w->loop));
    w->tokens--;
}

static void webhook_send(struct audit_webhook *w)
{
    const struct http_fetch_options o = {.loop = w->loop,
                                         .target = &w->config.server,
                                         .tls = w->tls,
                                         .method = VIEW_LITERAL("POST"),
                                         .path = view_str(w->path),
                                         .agent = "kube-apiserver",
                                         .token = w->config.token,
                                         .body = buf_view(&w->batch),
                                         .timeout_ms = TIMEOUT_MS};
    int err = w->batch.failed ? KVS_E_NOMEM : http_fetch_start(&w->exchange, &o);

    w->tries++;
    if (err != 0) {
        webhook_batch_over(w, kvs_strerror(err));
    }
}

static void webhook_due(struct loop_timer *t)
{
    struct audit_webhook *w = container_of(t, struct audit_webhook, timer);
    void (*cb)(void *ctx) = w->close_cb;
    void *ctx = w->close_ctx;

    w->n_dropped += w->is_late ? w->n_queued + w->n_batch : 0;
    if (w->n_dropped > 0) {
        log_error(w->log, "the audit webhook is too slow; events were dropped",
                  LOG_U64("events", w->n_dropped));
        w->n_dropped = 0;
    }
    if (cb != NULL && (w->is_late || w->n_queued + w->n_batch == 0)) {
        webhook_free(w);
        cb(ctx);
        return;
    }
    if (w->n_batch == 0) {
        webhook_fill_batch(w);
    }
    webhook_send(w);
}

void audit_webhook_add(struct audit_webhook *w, struct kvs_view event)
{
    bool fits =
        w->n_queued < w->options.buffer_size && w->bytes_queued + event.len <= BUFFER_BYTES_MAX;
    struct queued_event *e = fits ? kvs_malloc(sizeof *e + event.len) : NULL;

    if (e == NULL) {
        w->n_dropped++;
        return;
    }
    e->len = event.len;
    memcpy(e->json, event.data, event.len);
    list_push_back(&w->queue, &e->node);
    if (w->n_queued++ == 0) {
        w->due_ms = loop_now_ms(w->loop) + w->options.wait_ms;
    }
    w->bytes_queued += event.len;
    webhook_schedule(w);
}

static void webhook_late(struct loop_timer *t)
{
    struct audit_webhook *w = container_of(t, struct audit_webhook, deadline);

    w->is_late = true;
    http_fetch_cut(&w->exchange, "the server is stopping");
}

int audit_webhook_open(const struct audit_webhook_options *options,
                       struct loop *loop,
                       struct log *log,
                       struct audit_webhook **ret_webhook,
                       struct kvs_error *error)
{
    struct audit_webhook *w = kvs_calloc(1, sizeof *w);
    int err = w == NULL ? KVS_E_NOMEM : kubeconfig_read(options->kubeconfig, &w->config, error);

    if (err != 0) {
        kvs_free(w);
        return err;
    }
    w->options = *options;
    w->loop = loop;
    w->log = log;
    w->tokens = options->burst;
    w->tokens_ms = loop_now_ms(loop);
    list_init(&w->queue);
    buf_init(&w->batch);
    http_fetch_init(&w->exchange, webhook_answered);
    loop_timer_init(loop, &w->timer, webhook_due);
    loop_timer_init(loop, &w->deadline, webhook_late);
    err = api_exchange_path(w->config.prefix, w->path, error);
    if (err == 0 && w->config.server.tls) {
        err = tls_context_new_client(&w->config.tls, &w->tls, error);
    }
    if (err != 0) {
        webhook_free(w);
        return err;
    }
    *ret_webhook = w;
    return 0;
}

void audit_webhook_close(struct audit_webhook *w, void (*cb)(void *ctx), void *ctx)
{
    w->close_cb = cb;
    w->close_ctx = ctx;
    loop_timer_start(&w->deadline, CLOSE_MS);
    if (w->exchange.connection == NULL) {
        loop_timer_start(&w->timer, 0);
    }
}
