/* Requests to extenders, each on its own connection. As in Kubernetes, only one request is in
 * flight at a time, except for bindings, which run concurrently. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/control/runner/control.h"
#include "kube/control/scheduler/driver/driver_int.h"
#include "rpc/rpc_exchange.h"

enum { ANSWER_MAX = 256 << 20 }; /* a filter response may repeat thousands of nodes */

struct exchange {
    struct list node; /* sched_driver.exchanges */
    struct sched_driver *driver;
    const struct sched_extender *extender;
    enum sched_verb verb;
    struct driver_call *binding; /* NULL: not a binding */
    struct rpc_exchange *connection;
    struct loop_timer timer;
    unsigned code;
    struct buf body;
};

/* --- responses -------------------------------------------------------------------------------- */

static void binding_ended(struct exchange *x, struct buf *failure)
{
    if (failure->len == 0 &&
        (sched_binding_check(x->extender, buf_view(&x->body), failure) == KVS_E_NOMEM)) {
        failure->failed = true;
    }
    if (failure->failed) {
        driver_bound_by_extender(x->binding, VIEW_LITERAL("out of memory"));
    } else if (failure->len > 0 && x->extender->ignorable) {
        driver_bind(x->binding);
    } else {
        driver_bound_by_extender(x->binding, buf_view(failure));
    }
}

static void question_ended(struct exchange *x, const struct buf *failure)
{
    struct sched_driver *d = x->driver;

    kvs_assert(d->sched == NULL || d->consulting);
    if (d->sched != NULL &&
        (failure->failed || sched_answer(d->sched, buf_view(&x->body), buf_view(failure)) != 0)) {
        driver_restart(d);
    }
}

static void exchange_on_end(void *ctx, int err, const char *text)
{
    struct exchange *x = ctx;
    struct sched_driver *d = x->driver;
    const char *verb = x->extender->verbs[x->verb];
    BUF(failure);

    kvs_assert((x->binding != NULL) == (x->verb == SCHED_VERB_BIND));
    loop_timer_stop(&x->timer);
    list_remove(&x->node);
    failure.failed = x->body.failed;
    if (err != 0) {
        buf_printf(&failure, "Post \"%s/%s\": %s", x->extender->url, verb, text);
    } else if (x->code != 200) {
        buf_printf(&failure, "failed %s with extender at URL %s/%s, code %u", verb,
                   x->extender->url, verb, x->code);
    }
    if (failure.len > 0 && !d->closing) {
        log_warn(d->options.log, "calling an extender failed", LOG_STR("url", x->extender->url),
                 LOG_STR("verb", verb), LOG_U64("code", x->code),
                 LOG_STR("why", err != 0 ? text : "the status is not 200"));
    }
    if (x->binding != NULL) {
        binding_ended(x, &failure);
    } else {
        question_ended(x, &failure);
    }
    buf_fini(&x->body);
    kvs_free(x);
    driver_call_ended(d);
}

static void
exchange_on_head(void *ctx, unsigned status, const struct rpc_http_field *fields, size_t n_fields)
{
    (void)fields;
    (void)n_fields;
    ((struct exchange *)ctx)->code = status;
}

static void exchange_on_data(void *ctx, struct kvs_view data)
{
    struct exchange *x = ctx;

    if (x->body.len + data.len > ANSWER_MAX) {
        rpc_exchange_cut(x->connection, "the response is too large");
    } else {
        buf_append_view(&x->body, data);
    }
}

static void exchange_late(struct loop_timer *t)
{
    rpc_exchange_cut(container_of(t, struct exchange, timer)->connection,
                     "context deadline exceeded (Client.Timeout exceeded while awaiting headers)");
}

void driver_cut_questions(struct sched_driver *d)
{
    LIST_FOREACH(it, &d->exchanges)
    {
        struct exchange *x = list_entry(it, struct exchange, node);

        if (x->binding == NULL) {
            rpc_exchange_cut(x->connection, "the scheduler is stopping");
        }
    }
}

/* --- requests --------------------------------------------------------------------------------- */

/* Takes ownership of `binding` and frees `body`. Restarts the scheduler if out of memory. */
static void exchange_start(struct sched_driver *d,
                           const struct sched_extender *e,
                           enum sched_verb verb,
                           struct driver_call *binding,
                           struct buf *body)
{
    static const struct rpc_exchange_ops ops = {
        .on_head = exchange_on_head, .on_data = exchange_on_data, .on_end = exchange_on_end};
    const struct sched_link *link = &d->options.links->at[e - d->options.sched.config->extenders];
    struct exchange *x = kvs_calloc(1, sizeof *x);
    char host[NET_TEXT_MAX];
    BUF(request);

    buf_printf(&request,
               "POST %s/%s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\n"
               "Content-Length: %zu\r\nConnection: close\r\n\r\n",
               link->path, e->verbs[verb], net_addr_text(&link->target, host), body->len);
    buf_append_view(&request, buf_view(body));
    if (x == NULL || body->failed || request.failed ||
        rpc_exchange_start(d->options.loop, &link->target, link->tls, buf_view(&request), false,
                           &ops, x, &x->connection) != 0) {
        kvs_free(x);
        kvs_free(binding);
        driver_restart(d);
    } else {
        x->driver = d;
        x->extender = e;
        x->verb = verb;
        x->binding = binding;
        buf_init(&x->body);
        list_push_back(&d->exchanges, &x->node);
        loop_timer_init(d->options.loop, &x->timer, exchange_late);
        loop_timer_start(&x->timer, e->timeout_ms);
        d->n_calls++;
    }
    buf_fini(body);
}

static struct kvs_view cached_object(void *ctx, enum sched_kind kind, struct kvs_view key)
{
    const struct kube_item *item =
        kube_cache_get(((struct sched_driver *)ctx)->feeds[kind].cache, key);

    return item == NULL ? view_make(NULL, 0) : kube_item_json(item);
}

void driver_ask(struct sched_driver *d, const struct sched_decision *decision)
{
    struct buf body;

    buf_init(&body);
    sched_question_write(d->sched, cached_object, d, &body);
    exchange_start(d, decision->extender, decision->verb, NULL, &body);
}

void driver_bind_by_extender(struct sched_driver *d, const struct sched_decision *decision)
{
    struct driver_call *c = driver_call_new(d, CALL_BIND, decision->pod, decision->uid, decision);
    struct kvs_view namespace;
    struct kvs_view name;
    struct buf body;

    control_split_key(decision->pod, &namespace, &name);
    buf_init(&body);
    buf_append_str(&body, "{\"PodName\":");
    kube_json_quote(&body, name);
    buf_append_str(&body, ",\"PodNamespace\":");
    kube_json_quote(&body, namespace);
    buf_append_str(&body, ",\"PodUID\":");
    kube_json_quote(&body, decision->uid);
    buf_append_str(&body, ",\"Node\":");
    kube_json_quote(&body, decision->node);
    buf_append_str(&body, "}");
    body.failed = body.failed || c == NULL;
    exchange_start(d, decision->extender, SCHED_VERB_BIND, c, &body);
}
