/* One write at a time; the caches are checked again after each. */
#include "kube/api/upkeep/registrar.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/upkeep/follow.h"
#include "kube/api/upkeep/writer.h"
#include "kube/object/json/edit.h"

/* Definitions reach the catalog a little after their cache. */
enum { SETTLE_MS = 50, RETRY_MS = 1000 };

static const char managed[] = "kube-aggregator.kubernetes.io/automanaged";

/* Priorities as in kube-apiserver; custom groups come last. */
static const struct {
    const char *group;
    int priority;
} ranks[] = {
    {"", 18000},
    {"apps", 17800},
    {"events.k8s.io", 17750},
    {"authentication.k8s.io", 17700},
    {"authorization.k8s.io", 17600},
    {"autoscaling", 17500},
    {"batch", 17400},
    {"certificates.k8s.io", 17300},
    {"networking.k8s.io", 17200},
    {"policy", 17100},
    {"rbac.authorization.k8s.io", 17000},
    {"storage.k8s.io", 16800},
    {"apiextensions.k8s.io", 16700},
    {"admissionregistration.k8s.io", 16700},
    {"scheduling.k8s.io", 16600},
    {"coordination.k8s.io", 16500},
    {"node.k8s.io", 16300},
    {"discovery.k8s.io", 16200},
    {"resource.k8s.io", 16200},
    {"flowcontrol.apiserver.k8s.io", 16100},
    {"storagemigration.k8s.io", 15800},
};

struct kube_registrar {
    struct kube_registry *registry;
    const struct kube_resource *resource;
    struct kube_cache *cache;
    struct api_follow services;
    struct api_follow definitions;
    struct loop_timer timer;
    struct loop_task closing_task;
    struct kube_writer writer;
    void (*complete)(void *ctx); /* NULL: it was called */
    void *complete_ctx;
    uint64_t start_revision;
    bool closing;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

static void registrar_free(struct kube_registrar *r)
{
    void (*cb)(void *ctx) = r->close_cb;
    void *ctx = r->close_ctx;

    kvs_free(r);
    cb(ctx);
}

/* --- missing APIServices ---------------------------------------------------------------------- */

/* No APIService is created for a group that an extension server may take over: metrics-server
 * creates its own. The group of APIServices has none either. */
static bool registrar_serves(const char *group)
{
    return strcmp(group, "metrics.k8s.io") != 0 && strcmp(group, "apiregistration.k8s.io") != 0;
}

/* `is_newer`: there are older versions of the group. */
static void registrar_create(struct kube_registrar *r,
                             const char *name,
                             const char *group,
                             const char *version,
                             bool is_newer)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct kube_edit e = {.doc = doc, .failed = doc == NULL};
    yyjson_mut_val *object = doc == NULL ? NULL : edit_new(&e);
    yyjson_mut_val *metadata = edit_object(&e, object, "metadata");
    yyjson_mut_val *spec = edit_object(&e, object, "spec");
    int priority = 1000;

    for (size_t i = 0; i < ARRAY_LEN(ranks); i++) {
        priority = strcmp(ranks[i].group, group) == 0 ? ranks[i].priority : priority;
    }
    edit_text(&e, metadata, "name", view_str(name));
    edit_text(&e, edit_object(&e, metadata, "labels"), managed,
              view_str(priority == 1000 ? "true" : "onstart"));
    edit_text(&e, spec, "group", view_str(group));
    edit_text(&e, spec, "version", view_str(version));
    edit_int(&e, spec, "groupPriorityMinimum", priority);
    edit_int(&e, spec, "versionPriority",
             priority == 1000                                     ? 100
             : group[0] == '\0'                                   ? 1
             : strcmp(group, "resource.k8s.io") == 0              ? 21
             : is_newer                                           ? 30
             : strcmp(group, "flowcontrol.apiserver.k8s.io") == 0 ? 21
                                                                  : 15);
    if (e.failed) {
        loop_timer_start(&r->timer, RETRY_MS);
    } else {
        kube_writer_start(&r->writer, r->resource, KUBE_ACTION_CREATE, KUBE_SUB_NONE,
                          view_make("", 0), object);
    }
    yyjson_mut_doc_free(doc);
}

/* True if the version had no APIService and one is being created. */
static bool
registrar_mind(struct kube_registrar *r, const char *group, const char *version, bool is_newer)
{
    char name[400];

    (void)snprintf(name, sizeof name, "%s.%s", version, group);
    if (!registrar_serves(group) || kube_cache_get(r->cache, view_str(name)) != NULL) {
        return false;
    }
    registrar_create(r, name, group, version, is_newer);
    return true;
}

static bool registrar_add(struct kube_registrar *r)
{
    const struct kube_catalog *catalog = kube_registry_catalog(r->registry);

    if (registrar_mind(r, "", "v1", false)) {
        return true;
    }
    for (size_t i = 0; i < kube_catalog_group_count(catalog); i++) {
        const struct kube_group *g = kube_catalog_group_at(catalog, i);

        for (size_t v = 0; g->versions[v] != NULL; v++) {
            if (registrar_mind(r, g->name, g->versions[v], v == 0 && g->versions[1] != NULL)) {
                return true;
            }
        }
    }
    return false;
}

/* --- obsolete APIServices --------------------------------------------------------------------- */

/* "VERSION.GROUP" */
static bool registrar_knows(struct kube_registrar *r, struct kvs_view name)
{
    const char *at = name.data;
    const char *dot = memchr(at, '.', name.len);
    size_t len = dot == NULL ? name.len : (size_t)(dot - at);
    struct kvs_view version = view_make(at, len);
    const struct kube_group *g;

    if (dot == NULL || len + 1 == name.len) {
        return true; /* "v1." */
    }
    g = kube_catalog_group_find(kube_registry_catalog(r->registry),
                                view_make(dot + 1, name.len - len - 1));
    for (size_t v = 0; g != NULL && g->versions[v] != NULL; v++) {
        if (view_equal_str(version, g->versions[v])) {
            return true;
        }
    }
    return false;
}

/* A built-in version that was registered after the start belongs to another server, which would
 * register it again. */
static bool registrar_manages(const struct kube_registrar *r, const struct kube_item *item)
{
    for (size_t i = 0; i < item->n_labels; i++) {
        if (view_equal_str(item->labels[i].key, managed)) {
            return item->revision <= r->start_revision ||
                   !view_equal_str(item->labels[i].value, "onstart");
        }
    }
    return false;
}

static bool registrar_remove(struct kube_registrar *r)
{
    struct kube_keymap_at at = kube_cache_seek(r->cache, view_make(NULL, 0));
    const struct kube_item *item;

    while ((item = kube_cache_next(r->cache, &at, view_make(NULL, 0))) != NULL) {
        if (!item->is_deleting && registrar_manages(r, item) && !registrar_knows(r, item->name)) {
            kube_writer_start(&r->writer, r->resource, KUBE_ACTION_DELETE, KUBE_SUB_NONE,
                              item->name, NULL);
            return true;
        }
    }
    return false;
}

/* --- reconciling ------------------------------------------------------------------------------ */

static void registrar_look(struct loop_timer *t)
{
    struct kube_registrar *r = container_of(t, struct kube_registrar, timer);

    void (*complete)(void *ctx) = r->complete;

    if (r->writer.busy || r->closing || !r->cache->loaded || registrar_add(r) ||
        registrar_remove(r)) {
        return;
    }
    r->complete = NULL;
    if (complete != NULL) {
        complete(r->complete_ctx);
    }
}

static void registrar_written(struct kube_writer *w, bool ok)
{
    struct kube_registrar *r = container_of(w, struct kube_registrar, writer);

    if (r->closing) {
        registrar_free(r);
    } else {
        loop_timer_start(&r->timer, ok ? 0 : RETRY_MS);
    }
}

/* A cache has changed. The registrar's own writes already lead to another check. */
static void registrar_wake(struct kube_registrar *r)
{
    if (!r->writer.busy && !r->timer.active) {
        loop_timer_start(&r->timer, SETTLE_MS);
    }
}

static void registrar_services(struct api_follow *f)
{
    registrar_wake(container_of(f, struct kube_registrar, services));
}

static void registrar_definitions(struct api_follow *f)
{
    registrar_wake(container_of(f, struct kube_registrar, definitions));
}

/* --- lifecycle -------------------------------------------------------------------------------- */

int kube_registrar_open(struct kube_registry *registry,
                        struct log *log,
                        void (*complete)(void *ctx),
                        void *ctx,
                        struct kube_registrar **ret_registrar)
{
    struct kube_registrar *r = kvs_calloc(1, sizeof *r);

    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    r->registry = registry;
    r->complete = complete;
    r->complete_ctx = ctx;
    r->resource = kube_resource_find(view_str("apiregistration.k8s.io"), view_str("v1"),
                                     view_str("apiservices"));
    r->cache = kube_registry_cache(registry, r->resource);
    r->start_revision = r->cache->revision;
    r->writer = (struct kube_writer){
        .registry = registry, .log = log, .what = "an APIService", .cb = registrar_written};
    loop_timer_init(kube_registry_loop(registry), &r->timer, registrar_look);
    api_follow_open(&r->services, registry, r->cache, registrar_services);
    api_follow_open(
        &r->definitions, registry,
        kube_registry_cache(registry,
                            kube_resource_find(view_str("apiextensions.k8s.io"), view_str("v1"),
                                               view_str("customresourcedefinitions"))),
        registrar_definitions);
    loop_timer_start(&r->timer, 0);
    *ret_registrar = r;
    return 0;
}

static void registrar_closed(struct loop_task *t)
{
    registrar_free(container_of(t, struct kube_registrar, closing_task));
}

void kube_registrar_close(struct kube_registrar *r, void (*cb)(void *ctx), void *ctx)
{
    kvs_assert(!r->closing);
    r->closing = true;
    r->writer.closing = true;
    r->close_cb = cb;
    r->close_ctx = ctx;
    loop_timer_stop(&r->timer);
    api_follow_close(&r->services);
    api_follow_close(&r->definitions);
    if (!r->writer.busy) { /* otherwise its callback frees it */
        loop_task_init(&r->closing_task, registrar_closed);
        loop_task_post(kube_registry_loop(r->registry), &r->closing_task);
    }
}
