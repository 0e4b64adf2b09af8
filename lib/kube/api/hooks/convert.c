#include "kube/api/hooks/convert.h"

#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/api/hooks/ask.h"
#include "kube/object/custom/custom.h"
#include "kube/object/kinds/convert.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/conversion.h"
#include "kube/access/webhook/conversion.h"
#include "kube/object/custom/lifetime.h"

enum {
    TIMEOUT_S = 30, /* as kube-apiserver */
    /* Per webhook. Requests that wait for a slow webhook count as in flight and would block all
     * others. */
    QUESTIONS_MAX = 100,
};

/* A definition's webhook, as configured at its first call. */
struct convert_hook {
    struct list node;
    unsigned refs;    /* one for the converter and one for each call */
    const char *name; /* of the definition */
    const struct kube_resource *held;
    uint64_t definition;
    yyjson_mut_doc *doc;
    struct tls_context *tls;
};

struct api_converter {
    struct kube_converter converter;
    struct kube_api *api;
    struct rng rng;
    struct list hooks;     /* struct convert_hook.node */
    struct list questions; /* struct convert_question.node */
    bool stopped;
};

struct convert_question {
    struct list node;
    struct list waiting; /* struct kube_conversion.node */
    struct api_converter *converter;
    struct convert_hook *hook;
    const struct kube_resource *to;
    struct kube_item **items;   /* a reference each */
    struct kube_item **sources; /* the same, as the webhook sees them */
    size_t n;
    char uid[KUBE_UID_TEXT_MAX];
    struct api_ask ask;
};

/* --- webhooks --------------------------------------------------------------------------------- */

static void hook_unref(struct convert_hook *h)
{
    if (h == NULL || --h->refs > 0) {
        return;
    }
    list_remove(&h->node);
    kube_resource_release(h->held);
    tls_context_free(h->tls);
    yyjson_mut_doc_free(h->doc);
    kvs_free(h);
}

static struct convert_hook *hook_new(struct api_converter *c, const struct kube_defined *defined)
{
    struct convert_hook *h = kvs_calloc(1, sizeof *h);

    if (h == NULL || kube_custom_webhook(defined, &h->doc) != 0) {
        kvs_free(h);
        return NULL;
    }
    h->refs = 1;
    h->held = kube_resource_hold(&defined->resource);
    h->name = defined->custom.name;
    h->definition = defined->checksum;
    list_push_back(&c->hooks, &h->node);
    return h;
}

/* The caller owns the returned reference; NULL if out of memory. */
static struct convert_hook *hook_of(struct api_converter *c, const struct kube_defined *defined)
{
    struct convert_hook *found = NULL;

    LIST_FOREACH_SAFE(it, after, &c->hooks)
    {
        struct convert_hook *h = list_entry(it, struct convert_hook, node);

        if (h->name == defined->custom.name && h->definition == defined->checksum) {
            found = h;
        } else if (h->name == defined->custom.name) {
            list_remove(&h->node); /* the definition has changed */
            hook_unref(h);
        }
    }
    found = found == NULL ? hook_new(c, defined) : found;
    if (found != NULL) {
        found->refs++;
    }
    return found;
}

void api_converter_drop_deleted(struct api_converter *c)
{
    LIST_FOREACH_SAFE(it, after, &c->hooks)
    {
        struct convert_hook *h = list_entry(it, struct convert_hook, node);

        if (kube_resource_is_deleted(h->held)) {
            list_remove(&h->node);
            hook_unref(h);
        }
    }
}

/* --- the response ----------------------------------------------------------------------------- */

static struct kube_conversion_review question_review(const struct convert_question *q)
{
    return (struct kube_conversion_review){
        .version = kube_conversion_version(yyjson_mut_doc_get_root(q->hook->doc)),
        .uid = q->uid,
        .to = q->to,
        .items = q->sources,
        .n = q->n};
}

static void question_free(struct convert_question *q)
{
    for (size_t i = 0; i < q->n; i++) {
        kube_item_unref(q->items[i]);
        kube_item_unref(q->sources[i]);
    }
    list_remove(&q->node);
    api_ask_fini(&q->ask);
    hook_unref(q->hook);
    kvs_free(q->items);
    kvs_free(q);
}

static int question_keep(struct convert_question *q, yyjson_mut_doc *doc, yyjson_mut_val *objects)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(objects);
    int err = 0;

    for (size_t i = 0; err == 0 && i < q->n; i++) {
        err = kube_convert_keep(q->to, q->items[i], doc, yyjson_mut_arr_iter_next(&it));
    }
    return err;
}

static int question_read(struct convert_question *q, struct buf *why)
{
    const struct kube_conversion_review review = question_review(q);
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *objects;
    int err;

    if (doc == NULL) {
        return KVS_E_NOMEM;
    }
    err = kube_conversion_read(&review, q->ask.answer, doc, &objects, why);
    if (err == 0) {
        err = question_keep(q, doc, objects);
        if (err == KVS_E_MALFORMED) {
            kube_conversion_name(&review, why);
            buf_append_str(why, " returned an object that does not match its schema");
        }
    }
    yyjson_mut_doc_free(doc);
    return err;
}

/* Sets the error of a call that got no response. */
static void question_explain(const struct convert_question *q, struct buf *why)
{
    const struct kube_conversion_review review = question_review(q);

    kube_conversion_name(&review, why);
    buf_printf(why, " failed: Post \"%s\": %s", q->ask.url, q->ask.error.msg);
    log_warn(q->converter->api->log, "failed calling a conversion webhook",
             LOG_STR("definition", q->hook->name), LOG_STR("url", q->ask.url),
             LOG_STR("reason", q->ask.error.msg));
}

static int convert_status(struct kube_status *status, int err, const struct buf *why)
{
    if (err == KVS_E_NOMEM || why->failed) {
        return KVS_E_NOMEM;
    }
    if (status->code != 0) {
        return KVS_E_INVALID;
    }
    kube_status_plain(status, 500, buf_view(why));
    return KVS_E_INVALID;
}

static void question_end(struct api_ask *a)
{
    struct convert_question *q = container_of(a, struct convert_question, ask);
    struct kube_api *api = q->converter->api;
    struct list *node;
    BUF(why);
    int err = a->error.code;

    if (err == 0) {
        err = question_read(q, &why);
    } else if (err != KVS_E_NOMEM) {
        question_explain(q, &why);
    }
    list_remove(&q->node); /* later requests start a new call */
    while ((node = list_pop_front(&q->waiting)) != NULL) {
        struct kube_conversion *c = list_entry(node, struct kube_conversion, node);

        if (err != 0 && convert_status(c->status, err, &why) == KVS_E_NOMEM) {
            kube_status_internal(c->status, "out of memory");
        }
        c->cb(c);
    }
    question_free(q);
    api_close_if_unused(api);
}

/* --- the call --------------------------------------------------------------------------------- */

/* Finds a call in progress for the same objects. */
static struct convert_question *convert_find(struct api_converter *all,
                                             const struct kube_conversion *c)
{
    uint64_t definition = kube_defined_of(c->to)->checksum;

    LIST_FOREACH(it, &all->questions)
    {
        struct convert_question *q = list_entry(it, struct convert_question, node);

        if (q->to == c->to && q->n == c->n && q->hook->definition == definition &&
            memcmp(q->items, c->items, c->n * sizeof(struct kube_item *)) == 0) {
            return q;
        }
    }
    return NULL;
}

static struct convert_question *question_new(struct api_converter *all,
                                             const struct kube_conversion *c)
{
    struct convert_question *q = kvs_calloc(1, sizeof *q);
    uint64_t random[2] = {rng_next(&all->rng), rng_next(&all->rng)};
    uint8_t bytes[16];

    if (q == NULL) {
        return NULL;
    }
    list_init(&q->node);
    list_init(&q->waiting);
    q->converter = all;
    q->to = c->to;
    api_ask_init(&q->ask, question_end);
    memcpy(bytes, random, sizeof bytes);
    kube_uid_print(bytes, q->uid);
    q->hook = hook_of(all, kube_defined_of(c->to));
    q->items = kvs_calloc(2 * c->n, sizeof(struct kube_item *));
    if (q->hook == NULL || q->items == NULL) {
        question_free(q);
        return NULL;
    }
    q->sources = q->items + c->n;
    return q;
}

static int question_take(struct convert_question *q, const struct kube_conversion *c)
{
    int err = 0;

    for (; err == 0 && q->n < c->n; q->n += err == 0) {
        err = kube_convert_source(c->to, c->items[q->n], &q->sources[q->n]);
        if (err == 0) {
            q->items[q->n] = kube_item_ref(c->items[q->n]);
        }
    }
    return err;
}

static int question_send(struct convert_question *q, struct buf *why)
{
    const struct kube_conversion_review review = question_review(q);
    yyjson_mut_val *webhook = yyjson_mut_doc_get_root(q->hook->doc);
    BUF(body);
    int err;

    if (review.version == NULL) {
        buf_append_str(why, "no supported conversion review versions");
        return KVS_E_INVALID;
    }
    err = kube_conversion_write(&review, &body);
    if (err == 0) {
        err =
            api_ask_start(&q->ask, q->converter->api, kube_json_get(webhook, "clientConfig"),
                          &q->hook->tls, TIMEOUT_S, rng_next(&q->converter->rng), buf_view(&body));
        if (err != 0 && err != KVS_E_NOMEM) {
            question_explain(q, why);
        }
    }
    return err;
}

static int convert_refuse(const struct convert_question *q, struct kube_status *status)
{
    kube_status_too_many(status, "too many requests are waiting for the conversion webhook",
                         "ConversionWebhook", view_str(q->hook->name));
    status->retry_after_s = 1;
    return KVS_E_INVALID;
}

static int convert_ask(struct api_converter *all, struct kube_conversion *c, struct buf *why)
{
    struct convert_question *q = question_new(all, c);
    int err = q == NULL ? KVS_E_NOMEM : question_take(q, c);

    if (err == 0 && q->hook->refs > QUESTIONS_MAX + 1) {
        err = convert_refuse(q, c->status);
    }
    if (err == KVS_E_MALFORMED) {
        buf_append_str(why, "a stored object cannot be read");
    }
    if (err == 0) {
        err = question_send(q, why);
    }
    if (err == 0) {
        list_push_back(&all->questions, &q->node);
        list_push_back(&q->waiting, &c->node);
    } else if (q != NULL) {
        question_free(q);
    }
    return err;
}

static int convert_start(struct kube_converter *self, struct kube_conversion *c)
{
    struct api_converter *all = container_of(self, struct api_converter, converter);
    struct convert_question *under_way = convert_find(all, c);
    BUF(why);
    int err;

    if (all->stopped) {
        kube_status_unavailable(c->status, view_str("the server is shutting down"));
        return KVS_E_INVALID;
    }
    if (under_way != NULL) {
        list_push_back(&under_way->waiting, &c->node);
        return 0;
    }
    err = convert_ask(all, c, &why);
    err = err == 0 ? 0 : convert_status(c->status, err, &why);
    return err;
}

/* --- lifecycle -------------------------------------------------------------------------------- */

int api_converter_new(struct kube_api *api, struct api_converter **ret_converter)
{
    struct api_converter *c = kvs_calloc(1, sizeof *c);

    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    c->converter.convert = convert_start;
    c->api = api;
    rng_init(&c->rng, clock_ns(loop_clock(api->loop)));
    list_init(&c->hooks);
    list_init(&c->questions);
    kube_registry_set_converter(api->registry, &c->converter);
    *ret_converter = c;
    return 0;
}

void api_converter_stop(struct api_converter *c)
{
    c->stopped = true;
    LIST_FOREACH(it, &c->questions)
    {
        api_ask_cut(&list_entry(it, struct convert_question, node)->ask);
    }
}

bool api_converter_is_idle(const struct api_converter *c)
{
    return list_empty(&c->questions);
}

void api_converter_free(struct api_converter *c)
{
    struct list *node;

    if (c == NULL) {
        return;
    }
    while ((node = list_pop_front(&c->hooks)) != NULL) {
        hook_unref(list_entry(node, struct convert_hook, node));
    }
    kube_registry_set_converter(c->api->registry, NULL);
    kvs_free(c);
}
