/* Starts all needed writes at once, then checks the caches again. */
#include "kube/api/upkeep/flow_keeper.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/upkeep/follow.h"
#include "kube/api/upkeep/writer.h"
#include "kube/access/flow/upkeep.h"
#include "kube/object/kinds/policy/flow_standard.h"
#include "kube/object/text/timestamp.h"

enum {
    SETTLE_MS = 50,    /* changes come in groups */
    RETRY_MS = 1000,   /* after a failure */
    PERIOD_MS = 60000, /* between checks of existing objects, as kube-apiserver */
};

/* Names of the field managers. */
#define PRODUCER "api-priority-and-fairness-config-producer-v1"
#define CONSUMER "api-priority-and-fairness-config-consumer-v1"

struct keeper_kind {
    struct kube_flow_keeper *keeper;
    const struct kube_resource *resource;
    struct kube_cache *cache;
    struct api_follow follow;
};

struct kube_flow_keeper {
    struct kube_registry *registry;
    struct log *log;
    struct keeper_kind levels;
    struct keeper_kind schemas;
    struct loop_timer soon;
    struct loop_timer period;
    struct loop_task closing_task;
    size_t n_writing;
    bool revises; /* existing objects are checked, too */
    bool failed;  /* one of those writes failed */
    bool closing;
    void (*complete)(void *ctx); /* NULL: it has run */
    void *complete_ctx;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

struct keeper_write {
    struct kube_writer writer;
    struct kube_flow_keeper *keeper;
};

static void keeper_free(struct kube_flow_keeper *k)
{
    void (*cb)(void *ctx) = k->close_cb;
    void *ctx = k->close_ctx;

    kvs_free(k);
    cb(ctx);
}

/* --- writing ---------------------------------------------------------------------------------- */

/* Runs after the last write of a group. */
static void keeper_rest(struct kube_flow_keeper *k)
{
    void (*complete)(void *ctx) = k->complete;

    if (--k->n_writing > 0) {
        return;
    }
    if (k->closing) {
        keeper_free(k);
        return;
    }
    if (k->failed) {
        loop_timer_start(&k->soon, RETRY_MS);
        return;
    }
    k->revises = false;
    if (complete != NULL) {
        k->complete = NULL;
        complete(k->complete_ctx);
    }
}

static void keeper_written(struct kube_writer *writer, bool ok)
{
    struct keeper_write *w = container_of(writer, struct keeper_write, writer);
    struct kube_flow_keeper *k = w->keeper;

    k->failed = k->failed || !ok;
    kvs_free(w);
    keeper_rest(k);
}

/* `object` NULL: deletes it. */
static void keeper_write(struct kube_flow_keeper *k,
                         const struct keeper_kind *kind,
                         enum kube_action action,
                         struct kvs_view name,
                         yyjson_mut_val *object)
{
    struct keeper_write *w = kvs_calloc(1, sizeof *w);
    bool is_status = action == KUBE_ACTION_PATCH;

    if (w == NULL) {
        k->failed = true;
        return;
    }
    w->keeper = k;
    w->writer = (struct kube_writer){.registry = k->registry,
                                     .log = k->log,
                                     .what = kind->resource->kind,
                                     .manager = is_status ? CONSUMER : PRODUCER,
                                     .cb = keeper_written};
    k->n_writing++;
    kube_writer_start(&w->writer, kind->resource, action,
                      is_status ? KUBE_SUB_STATUS : KUBE_SUB_NONE, name, object);
}

/* --- standard objects ------------------------------------------------------------------------- */

static yyjson_mut_doc *keeper_read(struct kube_flow_keeper *k, const struct kube_item *item)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc = NULL;

    k->failed = kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) != 0 ||
                k->failed;
    return doc;
}

static void keeper_create(struct kube_flow_keeper *k, const struct keeper_kind *kind, size_t i)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *object = doc == NULL ? NULL : kube_flow_standard_new(i, doc);

    if (object == NULL) {
        k->failed = true;
    } else {
        keeper_write(k, kind, KUBE_ACTION_CREATE, view_make("", 0), object);
    }
    yyjson_mut_doc_free(doc);
}

static void keeper_revise(struct kube_flow_keeper *k,
                          const struct keeper_kind *kind,
                          size_t i,
                          const struct kube_item *item)
{
    yyjson_mut_doc *doc = keeper_read(k, item);
    bool changed = false;

    if (doc != NULL &&
        kube_flow_standard_revise(i, doc, yyjson_mut_doc_get_root(doc), &changed) != 0) {
        k->failed = true;
    } else if (changed) {
        keeper_write(k, kind, KUBE_ACTION_UPDATE, item->name, yyjson_mut_doc_get_root(doc));
    }
    yyjson_mut_doc_free(doc);
}

static void keeper_mind_standard(struct kube_flow_keeper *k)
{
    struct kube_flow_standard s;

    for (size_t i = 0; kube_flow_standard_at(i, &s); i++) {
        const struct keeper_kind *kind =
            strcmp(s.plural, k->levels.resource->plural) == 0 ? &k->levels : &k->schemas;
        const struct kube_item *item = kube_cache_get(kind->cache, view_str(s.name));

        if (item == NULL) {
            keeper_create(k, kind, i);
        } else if (k->revises) {
            keeper_revise(k, kind, i, item);
        }
    }
}

/* --- other objects ---------------------------------------------------------------------------- */

static void keeper_sweep(struct kube_flow_keeper *k, const struct keeper_kind *kind)
{
    const struct kvs_view all = {"", 0};
    struct kube_keymap_at at = kube_cache_seek(kind->cache, all);
    const struct kube_item *item;

    while ((item = kube_cache_next(kind->cache, &at, all)) != NULL) {
        yyjson_mut_doc *doc = keeper_read(k, item);

        if (doc != NULL &&
            kube_flow_is_left_over(kind->resource->plural, yyjson_mut_doc_get_root(doc))) {
            keeper_write(k, kind, KUBE_ACTION_DELETE, item->name, NULL);
        }
        yyjson_mut_doc_free(doc);
    }
}

static void keeper_judge(struct kube_flow_keeper *k, const struct kube_item *item)
{
    const struct clock *clock = clock_system();
    yyjson_mut_doc *doc = keeper_read(k, item);
    yyjson_mut_val *schema = yyjson_mut_doc_get_root(doc);
    struct kvs_view level = kube_json_get_str(
        kube_json_get(kube_json_get(schema, "spec"), "priorityLevelConfiguration"), "name");
    yyjson_mut_val *status;
    bool no_memory = false;
    char text[KUBE_TIME_TEXT_MAX];
    struct kvs_view now;

    if (doc == NULL) {
        return;
    }
    now = view_make(
        text, kube_time_print(
                  (struct kube_time){(int64_t)(clock->wall_ns(clock->ctx) / 1000000000), 0}, text));
    status = kube_flow_dangling(doc, schema, kube_cache_get(k->levels.cache, level) != NULL, now,
                                &no_memory);
    k->failed = k->failed || no_memory;
    if (status != NULL) {
        keeper_write(k, &k->schemas, KUBE_ACTION_PATCH, item->name, status);
    }
    yyjson_mut_doc_free(doc);
}

static void keeper_judge_all(struct kube_flow_keeper *k)
{
    const struct kvs_view all = {"", 0};
    struct kube_keymap_at at = kube_cache_seek(k->schemas.cache, all);
    const struct kube_item *item;

    while ((item = kube_cache_next(k->schemas.cache, &at, all)) != NULL) {
        keeper_judge(k, item);
    }
}

/* --- scheduling ------------------------------------------------------------------------------- */

static void keeper_look(struct loop_timer *t)
{
    struct kube_flow_keeper *k = container_of(t, struct kube_flow_keeper, soon);

    if (k->n_writing > 0 || kube_registry_loaded(k->registry) != KUBE_LOADED_ALL) {
        loop_timer_start(&k->soon, SETTLE_MS);
        return;
    }
    k->failed = false;
    k->n_writing = 1; /* one for this function */
    keeper_mind_standard(k);
    if (k->revises) {
        keeper_sweep(k, &k->levels);
        keeper_sweep(k, &k->schemas);
    }
    keeper_judge_all(k);
    keeper_rest(k);
}

static void keeper_changed(struct api_follow *f)
{
    struct kube_flow_keeper *k = container_of(f, struct keeper_kind, follow)->keeper;

    if (!k->soon.active) {
        loop_timer_start(&k->soon, SETTLE_MS);
    }
}

static void keeper_is_due(struct loop_timer *t)
{
    struct kube_flow_keeper *k = container_of(t, struct kube_flow_keeper, period);

    k->revises = true;
    keeper_changed(&k->levels.follow);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static void keeper_follow(struct kube_flow_keeper *k, struct keeper_kind *kind, const char *plural)
{
    kind->keeper = k;
    kind->resource = kube_resource_find(view_str("flowcontrol.apiserver.k8s.io"), view_str("v1"),
                                        view_str(plural));
    kind->cache = kube_registry_cache(k->registry, kind->resource);
    api_follow_open(&kind->follow, k->registry, kind->cache, keeper_changed);
}

int kube_flow_keeper_open(struct kube_registry *registry,
                          struct log *log,
                          void (*complete)(void *ctx),
                          void *ctx,
                          struct kube_flow_keeper **ret_keeper)
{
    struct kube_flow_keeper *k = kvs_calloc(1, sizeof *k);

    if (k == NULL) {
        return KVS_E_NOMEM;
    }
    k->registry = registry;
    k->log = log;
    k->complete = complete;
    k->complete_ctx = ctx;
    k->revises = true;
    keeper_follow(k, &k->levels, "prioritylevelconfigurations");
    keeper_follow(k, &k->schemas, "flowschemas");
    loop_timer_init(kube_registry_loop(registry), &k->soon, keeper_look);
    loop_timer_init(kube_registry_loop(registry), &k->period, keeper_is_due);
    loop_timer_start(&k->soon, 1);
    loop_timer_start_repeat(&k->period, PERIOD_MS, PERIOD_MS);
    *ret_keeper = k;
    return 0;
}

static void keeper_closed(struct loop_task *t)
{
    keeper_free(container_of(t, struct kube_flow_keeper, closing_task));
}

void kube_flow_keeper_close(struct kube_flow_keeper *k, void (*cb)(void *ctx), void *ctx)
{
    kvs_assert(!k->closing);
    k->closing = true;
    k->complete = NULL;
    k->close_cb = cb;
    k->close_ctx = ctx;
    loop_timer_stop(&k->soon);
    loop_timer_stop(&k->period);
    api_follow_close(&k->levels.follow);
    api_follow_close(&k->schemas.follow);
    if (k->n_writing == 0) {
        loop_task_init(&k->closing_task, keeper_closed);
        loop_task_post(kube_registry_loop(k->registry), &k->closing_task);
    }
}
