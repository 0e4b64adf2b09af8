/* Reconciles definitions, one request at a time:
 *
 *     look --names are missing----> its status is written ---------.
 *      ^  `--it is being deleted--> its objects are deleted, or,    |
 *      |                            if none is left, the definition |
 *      `---------the cache has seen that, or the timer--------------'
 *
 * Definitions take turns, because the objects of a deleted one may have finalizers that are never
 * removed. */
#include "kube/api/upkeep/definer.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/checksum.h"
#include "base/view.h"
#include "kube/api/upkeep/definition_status.h"
#include "kube/api/upkeep/writer.h"
#include "kube/object/custom/custom.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/condition.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/timestamp.h"

enum { RETRY_MS = 200 };

struct kube_definer {
    struct kube_registry *registry;
    struct log *log;
    const struct kube_resource *definitions;
    struct kube_cache *cache;
    struct kube_cache_watch watch;
    bool is_watching;
    uint64_t seen; /* definitions up to this revision are reconciled */
    size_t next;   /* index of the next definition to reconcile */
    struct loop_timer timer;
    struct loop_task closing_task;
    bool closing;
    void (*close_cb)(void *ctx);
    void *close_ctx;
    struct kube_writer writer;
    struct kube_definition_writer status;
};

static void definer_look(struct kube_definer *d);

static void definer_free(struct kube_definer *d)
{
    void (*cb)(void *ctx) = d->close_cb;
    void *ctx = d->close_ctx;

    kvs_free(d);
    cb(ctx);
}

static void definer_went_on(struct kube_definer *d, bool ok)
{
    if (d->closing) {
        definer_free(d);
    } else if (ok) {
        definer_look(d);
    } else {
        loop_timer_start(&d->timer, RETRY_MS);
    }
}

static void definer_written(struct kube_writer *w, bool ok)
{
    definer_went_on(container_of(w, struct kube_definer, writer), ok);
}

static void definer_has_status(struct kube_definition_writer *w, bool ok)
{
    definer_went_on(container_of(w, struct kube_definer, status), ok);
}

/* --- names ------------------------------------------------------------------------------------ */

/* The name that another resource of the group already uses; NULL: no conflict. */
static const char *definer_taken(const struct kube_resource *other, yyjson_mut_val *names)
{
    const char *list = other->short_names;
    struct kvs_view taken;

    if (kube_json_is(names, "kind", other->kind)) {
        return "Kind";
    }
    if (kube_json_is(names, "listKind", other->custom->list_kind)) {
        return "ListKind";
    }
    if (kube_json_is(names, "singular", other->singular) ||
        kube_json_is(names, "singular", other->plural)) {
        return "Singular";
    }
    while (view_next_item(&list, &taken)) {
        JSON_EACH(name, kube_json_get(names, "shortNames")) {
            if (view_equal(kube_json_str(name), taken)) {
                return "ShortNames";
            }
        }
    }
    return NULL;
}

static const char *definer_conflict(const struct kube_definer *d, yyjson_mut_val *spec)
{
    const struct kube_catalog *catalog = kube_registry_catalog(d->registry);
    yyjson_mut_val *names = kube_json_get(spec, "names");

    for (size_t i = kube_resource_count(); i < kube_catalog_count(catalog); i++) {
        const struct kube_resource *other = kube_catalog_at(catalog, i);

        if (kube_json_is(spec, "group", other->group) &&
            !kube_json_is(names, "plural", other->plural)) {
            const char *what = definer_taken(other, names);

            if (what != NULL) {
                return what;
            }
        }
    }
    return NULL;
}

/* Sets the accepted names and conditions; false if nothing changes. */
static bool definer_name(struct kube_definer *d, struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *status = edit_object(e, object, "status");
    const char *conflict = definer_conflict(d, spec);
    struct kube_condition accepted = {.type = "NamesAccepted",
                                      .status = "True",
                                      .reason = "NoConflicts",
                                      .message = VIEW_LITERAL("no conflicts found")};
    struct kube_condition established = {.type = "Established",
                                         .status = "True",
                                         .reason = "InitialNamesAccepted",
                                         .message =
                                             VIEW_LITERAL("the initial names have been accepted")};
    const struct clock *clock = loop_clock(kube_registry_loop(d->registry));
    char now[KUBE_TIME_TEXT_MAX];
    char reason[32];
    struct kvs_view at = view_make(
        now, kube_time_print(
                 (struct kube_time){.seconds = (int64_t)(clock->wall_ns(clock->ctx) / 1000000000)},
                 now));
    bool is_named =
        kube_json_equal(kube_json_get(status, "acceptedNames"), kube_json_get(spec, "names"));

    if (conflict != NULL) {
        (void)snprintf(reason, sizeof reason, "%sConflict", conflict);
        accepted.status = "False";
        accepted.reason = reason;
        accepted.message = VIEW_LITERAL("another resource of the group has one of the names");
        established.status = "False";
        established.reason = "NotAccepted";
        established.message = VIEW_LITERAL("not all names are accepted");
    }
    if (kube_condition_is_true(object, "NamesAccepted") == (conflict == NULL) &&
        kube_condition_find(object, "NamesAccepted") != NULL && (is_named || conflict != NULL)) {
        return false;
    }
    if (conflict == NULL) {
        edit_copy(e, status, "acceptedNames", kube_json_get(spec, "names"));
    }
    if (kube_condition_set(e->doc, object, &accepted, at) != 0) {
        e->failed = true;
    }
    /* A resource that was served once stays available under its old names. */
    if ((conflict == NULL || !kube_condition_is_true(object, "Established")) &&
        kube_condition_set(e->doc, object, &established, at) != 0) {
        e->failed = true;
    }
    return true;
}

/* True if the names needed reconciling. */
static bool definer_mind_names(struct kube_definer *d, const struct kube_item *item)
{
    yyjson_doc *from =
        yyjson_read_opts((char *)item->json.bytes->data, item->json.len, 0, kube_json_heap(), NULL);
    yyjson_mut_doc *doc = from == NULL ? NULL : kube_json_new(kube_json_heap());
    struct kube_edit e = {.doc = doc};
    yyjson_mut_val *old = doc == NULL ? NULL : kube_definition_outline(doc, from);
    yyjson_mut_val *outline = old == NULL ? NULL : kube_json_copy(doc, old);
    int err = outline == NULL ? KVS_E_NOMEM : 0;
    bool minded = err != 0 || definer_name(d, &e, outline);

    if (minded) {
        err = err != 0 || e.failed
                  ? KVS_E_NOMEM
                  : kube_definition_write(&d->status, item, from, doc, old, outline);
    }
    if (err != 0) {
        loop_timer_start(&d->timer, RETRY_MS);
    }
    yyjson_mut_doc_free(doc);
    yyjson_doc_free(from);
    return minded;
}

/* --- deletion --------------------------------------------------------------------------------- */

/* The resource in a version that is served; NULL: there are no objects. */
static const struct kube_resource *definer_resource(struct kube_definer *d, yyjson_mut_val *spec)
{
    const struct kube_catalog *catalog = kube_registry_catalog(d->registry);

    for (size_t i = kube_resource_count(); i < kube_catalog_count(catalog); i++) {
        const struct kube_resource *r = kube_catalog_at(catalog, i);

        if (kube_json_is(spec, "group", r->group) &&
            kube_json_is(kube_json_get(spec, "names"), "plural", r->plural)) {
            return r;
        }
    }
    return NULL;
}

/* False if all remaining objects wait for their finalizers. */
static bool definer_has_to_delete(const struct kube_cache *cache)
{
    struct kube_keymap_at at = kube_cache_seek(cache, view_make(NULL, 0));
    const struct kube_item *item;

    while ((item = kube_cache_next(cache, &at, view_make(NULL, 0))) != NULL) {
        if (!item->is_deleting) {
            return true;
        }
    }
    return false;
}

static void definer_end(struct kube_definer *d, yyjson_mut_val *object)
{
    const struct kube_resource *r = definer_resource(d, kube_json_get(object, "spec"));
    const struct kube_cache *cache = r == NULL ? NULL : kube_registry_cache(d->registry, r);

    if (cache != NULL &&
        (!cache->loaded || (cache->objects.count > 0 && !definer_has_to_delete(cache)))) {
        loop_timer_start(&d->timer, RETRY_MS);
    } else if (cache != NULL && cache->objects.count > 0) {
        kube_writer_start(&d->writer, r, KUBE_ACTION_DELETECOLLECTION, KUBE_SUB_NONE,
                          view_make("", 0), NULL);
    } else {
        (void)kube_meta_remove_finalizer(object, view_str(KUBE_DEFINITIONS_FINALIZER));
        kube_writer_start(&d->writer, d->definitions, KUBE_ACTION_UPDATE, KUBE_SUB_NONE,
                          kube_meta_name(object), object);
    }
}

/* --- reconciling ------------------------------------------------------------------------------ */

/* True if the definition is being deleted, and has to wait for its objects. */
static bool definer_mind_end(struct kube_definer *d, const struct kube_item *item)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *object;
    yyjson_mut_doc *doc;
    bool minded;

    if (kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) != 0) {
        loop_timer_start(&d->timer, RETRY_MS); /* stored JSON is valid, so this is out of memory */
        return true;
    }
    object = yyjson_mut_doc_get_root(doc);
    minded = kube_meta_has_finalizer(object, view_str(KUBE_DEFINITIONS_FINALIZER));
    if (minded) {
        definer_end(d, object);
    }
    yyjson_mut_doc_free(doc);
    return minded;
}

/* True if the definition needed a change. The others wait until it is written. */
static bool definer_mind(struct kube_definer *d, const struct kube_item *item)
{
    return item->is_deleting ? definer_mind_end(d, item) : definer_mind_names(d, item);
}

/* Uses the catalog's copy, so that thousands of definitions need not be parsed again. */
static bool definer_is_settled(const struct kube_definer *d, const struct kube_item *item)
{
    const struct kube_catalog *catalog = kube_registry_catalog(d->registry);

    for (size_t i = kube_resource_count(); i < kube_catalog_count(catalog); i++) {
        const struct kube_resource *r = kube_catalog_at(catalog, i);

        if (!item->is_deleting && view_equal_str(item->name, r->custom->name)) {
            return kube_defined_of(r)->is_named &&
                   kube_defined_of(r)->checksum ==
                       checksum64(kube_item_json(item).data, item->json.len, 0);
        }
    }
    return false;
}

/* Finds a definition in [begin, end) that needs a change. */
static bool definer_find(struct kube_definer *d, size_t begin, size_t end)
{
    struct kube_keymap_at at = kube_cache_seek(d->cache, view_make(NULL, 0));
    const struct kube_item *item;

    for (size_t i = 0;
         i < end && (item = kube_cache_next(d->cache, &at, view_make(NULL, 0))) != NULL; i++) {
        if (i >= begin && item->revision > d->seen && !definer_is_settled(d, item) &&
            definer_mind(d, item)) {
            d->next = i + 1;
            return true;
        }
    }
    return false;
}

static void definer_look(struct kube_definer *d)
{
    if (!d->writer.busy && !d->status.busy && !d->closing && d->cache->loaded &&
        !definer_find(d, d->next, SIZE_MAX) && !definer_find(d, 0, d->next)) {
        d->seen = d->cache->revision;
    }
}

static void definer_readable(struct kube_cache_watch *w)
{
    struct kube_definer *d = container_of(w, struct kube_definer, watch);
    const struct kube_event *e;

    while ((e = kube_cache_watch_next(d->cache, w)) != NULL) {
        if (e->type == KUBE_EVENT_DELETED) {
            d->seen = 0; /* another definition may get its names now */
        }
    }
    if (kube_cache_watch_expired(d->cache, w)) {
        loop_timer_start(&d->timer, RETRY_MS);
    }
    definer_look(d);
}

static void definer_follow(struct kube_definer *d)
{
    if (d->is_watching && !kube_cache_watch_expired(d->cache, &d->watch)) {
        return;
    }
    if (d->is_watching) {
        kube_cache_watch_close(&d->watch);
    }
    d->seen = 0;
    d->is_watching =
        kube_cache_watch_open(d->cache, &d->watch, d->cache->revision, definer_readable) == 0;
    if (d->is_watching) {
        definer_readable(&d->watch);
    } else {
        loop_timer_start(&d->timer, RETRY_MS);
    }
}

static void definer_tick(struct loop_timer *t)
{
    struct kube_definer *d = container_of(t, struct kube_definer, timer);

    definer_follow(d);
    definer_look(d);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

int kube_definer_open(struct kube_registry *registry,
                      struct log *log,
                      struct kube_definer **ret_definer)
{
    struct kube_definer *d = kvs_calloc(1, sizeof *d);

    if (d == NULL) {
        return KVS_E_NOMEM;
    }
    d->registry = registry;
    d->log = log;
    d->definitions = kube_resource_find(view_str("apiextensions.k8s.io"), view_str("v1"),
                                        view_str("customresourcedefinitions"));
    d->cache = kube_registry_cache(registry, d->definitions);
    d->writer = (struct kube_writer){.registry = registry,
                                     .log = log,
                                     .what = "a custom resource definition",
                                     .cb = definer_written};
    d->status = (struct kube_definition_writer){
        .registry = registry, .cache = d->cache, .cb = definer_has_status};
    loop_timer_init(kube_registry_loop(registry), &d->timer, definer_tick);
    definer_follow(d);
    *ret_definer = d;
    return 0;
}

static void definer_closed(struct loop_task *t)
{
    definer_free(container_of(t, struct kube_definer, closing_task));
}

void kube_definer_close(struct kube_definer *d, void (*cb)(void *ctx), void *ctx)
{
    kvs_assert(!d->closing);
    d->closing = true;
    d->writer.closing = true;
    d->close_cb = cb;
    d->close_ctx = ctx;
    loop_timer_stop(&d->timer);
    if (d->is_watching) {
        kube_cache_watch_close(&d->watch);
    }
    if (kube_definition_writer_stop(&d->status) && !d->writer.busy) { /* else they free it */
        loop_task_init(&d->closing_task, definer_closed);
        loop_task_post(kube_registry_loop(d->registry), &d->closing_task);
    }
}
