/* Requests to extenders, each on its own connection. As in Kubernetes, only one request is in
 * flight at a time, except for bindings, which run concurrently. */

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/control/runner/control.h"
#include "kube/control/scheduler/driver/driver_int.h"
#include "rpc/http_fetch.h"

enum { ANSWER_MAX = 256 << 20 }; /* a filter response may repeat thousands of nodes */

struct exchange {
    struct http_fetch fetch; /* its node is in sched_driver.exchanges */
    struct sched_driver *driver;
    const struct sched_extender *extender;
    enum sched_verb verb;
    struct driver_call *binding; /* NULL: not a binding */
};

/* --- responses -------------------------------------------------------------------------------- */

static void binding_ended(struct exchange *x, struct buf *failure)
{
    if (failure->len == 0) {
        sched_binding_check(x->extender, buf_view(&x->fetch.body), failure);
    }
    if (failure->len > 0 && x->extender->ignorable) {
        driver_bind(x->binding);
    } else {
        driver_bound_by_extender(x->binding, buf_view(failure));
    }
}

static void question_ended(struct exchange *x, const struct buf *failure)
{
    struct sched_driver *d = x->driver;

    kvs_assert(d->sched == NULL || d->consulting);
    if (d->sched != NULL) {
        sched_answer(d->sched, buf_view(&x->fetch.body), buf_view(failure));
    }
}

static void exchange_ended(struct http_fetch *fetch, const char *text)
{
    struct exchange *x = container_of(fetch, struct exchange, fetch);
    struct sched_driver *d = x->driver;
    const char *verb = x->extender->verbs[x->verb];
    BUF(failure);

    kvs_assert((x->binding != NULL) == (x->verb == SCHED_VERB_BIND));
    if (text != NULL) {
        buf_printf(&failure, "Post \"%s/%s\": %s", x->extender->url, verb, text);
    } else if (fetch->code != 200) {
        buf_printf(&failure, "failed %s with extender at URL %s/%s, code %u", verb,
                   x->extender->url, verb, fetch->code);
    }
    if (failure.len > 0 && !d->closing) {
        log_warn(d->options.log, "calling an extender failed", LOG_STR("url", x->extender->url),
                 LOG_STR("verb", verb), LOG_U64("code", fetch->code),
                 LOG_STR("why", text != NULL ? text : "the status is not 200"));
    }
    if (x->binding != NULL) {
        binding_ended(x, &failure);
    } else {
        question_ended(x, &failure);
    }
    http_fetch_fini(fetch);
    kvs_free(x);
    driver_call_ended(d);
}

void driver_cut_questions(struct sched_driver *d)
{
    LIST_FOREACH(it, &d->exchanges)
    {
        struct exchange *x = list_entry(it, struct exchange, fetch.node);

        if (x->binding == NULL) {
            http_fetch_cut(&x->fetch, "the scheduler is stopping");
        }
    }
}

/* --- requests --------------------------------------------------------------------------------- */

/* Takes ownership of `binding` and frees `body`. Restarts the scheduler if the request cannot be
 * started. */
static void exchange_start(struct sched_driver *d,
                           const struct sched_extender *e,
                           enum sched_verb verb,
                           struct driver_call *binding,
                           struct buf *body)
{
    const struct sched_link *link = &d->options.links->at[e - d->options.sched.config->extenders];
    struct exchange *x = kvs_calloc(1, sizeof *x);
    struct http_fetch_options o = {
        .loop = d->options.loop,
        .target = &link->target,
        .tls = link->tls,
        .method = VIEW_LITERAL("POST"),
        .body = buf_view(body),
        .bytes_max = ANSWER_MAX,
        .timeout_ms = e->timeout_ms,
        .timeout_text =
            "context deadline exceeded (Client.Timeout exceeded while awaiting headers)",
        .among = &d->exchanges};
    BUF(path);

    buf_printf(&path, "%s/%s", link->path, e->verbs[verb]);
    o.path = buf_view(&path);
    *x = (struct exchange){.driver = d, .extender = e, .verb = verb, .binding = binding};
    http_fetch_init(&x->fetch, exchange_ended);
    if (http_fetch_start(&x->fetch, &o) != 0) {
        kvs_free(x);
        kvs_free(binding);
        driver_restart(d);
    } else {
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
    exchange_start(d, decision->extender, SCHED_VERB_BIND, c, &body);
}
