/* Keys are "resource.group", which is also the name of a custom resource's definition. */
#include "kube/control/controllers/migration/migrator.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/map.h"
#include "base/must.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/migration/rewrite.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/text_id.h"
#include "kube/control/runner/catalog.h"
#include "kube/object/json/fields.h"
#include "kube/object/meta/condition.h"
#include "kube/object/meta/object_meta.h"

#define MIGRATIONS  "storageversionmigrations"
#define DEFINITIONS "customresourcedefinitions"
#define MIGRATING   "StorageMigrating"
#define IS_RUNNING  "The migration is running"

enum { RETRY_S = 2, DISCOVERY_S = 60 };

/* A new leader starts at the first page, and skips what has been written since the start. */
struct progress {
    uint64_t uid;
    struct buf token;
    int64_t n_done;  /* on earlier pages */
    int64_t retry_s; /* nothing is tried before this time */
};

struct migration {
    struct control_sync *s;
    struct kvs_view key;
    yyjson_mut_val *object;
    yyjson_mut_val *status; /* a copy, to be written */
    struct progress *progress;
};

static void progress_free(struct progress *p)
{
    if (p != NULL) {
        buf_fini(&p->token);
        kvs_free(p);
    }
}

/* NULL if there is no migration. */
static struct progress *progress_of(struct map *all, struct kvs_view key, yyjson_mut_val *object)
{
    struct progress *p = map_get(all, text_id(key));

    if (p != NULL && p->uid == text_id(kube_meta_uid(object))) {
        return p;
    }
    progress_free(map_remove(all, text_id(key)));
    if (object == NULL) {
        return NULL;
    }
    p = kvs_calloc(1, sizeof *p);
    p->uid = text_id(kube_meta_uid(object));
    buf_init(&p->token);
    must(map_put(all, text_id(key), p));
    return p;
}

static void state_fini(void *state)
{
    struct progress *p;
    size_t at = 0;

    while ((p = map_next(state, &at)) != NULL) {
        progress_free(p);
    }
    map_fini(state);
}

/* --- the definition of a custom resource ------------------------------------------------------ */

/* Sets the condition, and storedVersions if `trims`, unless the definition has changed. */
static struct control_effect *definition_write(const struct migration *m,
                                               yyjson_mut_val *object,
                                               const struct condition *c,
                                               bool trims)
{
    struct apiextensionsv1_custom_resource_definition definition = {.json = object};
    struct kube_edit *e = &m->s->edit;
    yyjson_mut_val *patch = edit_new(e);
    yyjson_mut_val *status = edit_object(e, patch, "status");

    edit_text(e, edit_object(e, patch, "metadata"), "resourceVersion",
              kube_meta_resource_version(object));
    edit_copy(e, status, "conditions", FIELD(definition, status, conditions).json);
    condition_put(m->s, status, c);
    edit_int(e, condition_find(status, MIGRATING), "observedGeneration",
             kube_meta_generation(object));
    FIELD_EACH(version, definition, spec, versions) {
        if (trims && FIELD_IS_TRUE(version, storage)) {
            edit_append(e, status, "storedVersions",
                        kube_json_copy(e->doc, FIELD(version, name).json));
        }
    }
    return control_patch(m->s, DEFINITIONS, "status", VIEW_LITERAL(""), m->key, patch);
}

static struct control_effect *definition_begin(const struct migration *m)
{
    yyjson_mut_val *definition = control_get(m->s, DEFINITIONS, VIEW_LITERAL(""), m->key);
    struct condition c = {.type = MIGRATING, .status = "True", .reason = "MigrationRunning"};

    c.message =
        sync_print(m->s, "Migration %.*s is running", PRINT_VIEW(kube_meta_name(m->object)));
    return definition == NULL ? NULL : definition_write(m, definition, &c, false);
}

/* Old versions may still be stored after a failure, or if the spec has changed on the way. */
static struct control_effect *definition_end(const struct migration *m)
{
    yyjson_mut_val *definition = control_get(m->s, DEFINITIONS, VIEW_LITERAL(""), m->key);
    yyjson_mut_val *mark = kube_condition_find(definition, MIGRATING);
    struct condition c = {MIGRATING, "False", "MigrationFailed",
                          VIEW_LITERAL("The migration has failed"), NULL};
    bool trims = false;

    if (!kube_json_is(mark, "status", "True")) {
        return NULL;
    }
    if (condition_is(m->status, "Succeeded", "True")) {
        trims =
            kube_json_get_int(mark, "observedGeneration", -1) == kube_meta_generation(definition);
        c.reason = "MigrationSucceeded";
        c.message = sync_print(
            m->s, "The migration has succeeded %s",
            trims ? "and the stored versions have been updated"
                  : "but the stored versions have not been updated due to a generation mismatch");
    }
    return definition_write(m, definition, &c, trims);
}

/* --- the status ------------------------------------------------------------------------------- */

static void
say(const struct migration *m, const char *type, const char *reason, struct kvs_view message)
{
    condition_put(m->s, m->status, &(struct condition){type, "True", reason, message, NULL});
}

static struct control_effect *write_running(const struct migration *m, struct kvs_view message)
{
    say(m, "Running", "MigrationRunning", message);
    return status_update(m->s, MIGRATIONS, m->object, m->status);
}

/* The definition comes first, so whoever has waited for the outcome can rely on storedVersions. */
static void finish(const struct migration *m)
{
    const struct condition over = {"Running", "False", "MigrationCompleted",
                                   VIEW_LITERAL("Migration completed"), NULL};
    struct control_effect *first = definition_end(m);

    condition_put(m->s, m->status, &over);
    (void)control_after(m->s, status_update(m->s, MIGRATIONS, m->object, m->status), first);
}

static void fail(const struct migration *m, struct kvs_view message)
{
    say(m, "Failed", "StorageVersionMigrationFailed", message);
    finish(m);
}

/* --- steps ------------------------------------------------------------------------------------ */

static int64_t created_s(yyjson_mut_val *object)
{
    return kube_json_get_time(kube_meta_get(object), "creationTimestamp");
}

static void retry(const struct migration *m)
{
    m->progress->retry_s = sync_now_s(m->s) + RETRY_S;
    sync_again_at(m->s, m->progress->retry_s);
}

/* The definition may have been created together with the migration. */
static void await_resource(const struct migration *m)
{
    if (sync_now_s(m->s) < created_s(m->object) + DISCOVERY_S) {
        retry(m);
    } else {
        fail(m, VIEW_LITERAL("resource does not exist in discovery"));
    }
}

static void
report_progress(const struct migration *m, const struct rewrite_page *page, int64_t total)
{
    BUF(text);

    buf_append_str(&text, IS_RUNNING);
    if (page->n_left > 0) {
        buf_printf(&text, ", %" PRId64 "/%" PRId64 " objects not yet migrated", page->n_left,
                   total);
    }
    if (page->error.len > 0) {
        buf_printf(&text, "; transient error: %.*s", PRINT_VIEW(page->error));
    }
    (void)write_running(m, buf_view(&text));
}

static void advance(const struct migration *m, const struct kube_resource *r)
{
    struct progress *p = m->progress;
    struct kvs_view since = kube_json_get_str(m->status, "resourceVersion");
    struct rewrite_page page = rewrite_page(m->s, r, buf_view(&p->token), since);
    int64_t total = p->n_done + page.n_done + page.n_left;

    if (since.len == 0 && page.version.len > 0) {
        edit_text(&m->s->edit, m->status, "resourceVersion", page.version);
    }
    if (page.outcome == REWRITE_ASKED || m->s->edit.failed) {
        return;
    }
    if (page.outcome == REWRITE_UNSERVED) {
        await_resource(m);
    } else if (page.outcome == REWRITE_REFUSED) {
        fail(m, sync_print(m->s,
                           "%" PRId64 "/%" PRId64
                           " not yet migrated. migration encountered unhandled error: %.*s",
                           page.n_left, total, PRINT_VIEW(page.error)));
    } else if (page.outcome == REWRITE_RETRY) {
        report_progress(m, &page, total);
        retry(m);
    } else if (page.next.len > 0) {
        report_progress(m, &page, total);
        p->n_done += page.n_done;
        buf_clear(&p->token);
        buf_append_view(&p->token, page.next);
        control_again(m->s, 0);
    } else {
        say(m, "Succeeded", "StorageVersionMigrationSucceeded",
            VIEW_LITERAL("Migration completed"));
        finish(m);
    }
}

/* --- keys ------------------------------------------------------------------------------------- */

static struct kvs_view key_of(yyjson_mut_val *object, struct buf *key)
{
    struct storagemigrationv1_storage_version_migration migration = {.json = object};

    buf_clear(key);
    buf_append_view(key, FIELD_TEXT(migration, spec, resource, resource));
    buf_append_u8(key, '.');
    buf_append_view(key, FIELD_TEXT(migration, spec, resource, group));
    return buf_view(key);
}

static bool has_outcome(yyjson_mut_val *object)
{
    return kube_condition_is_true(object, "Succeeded") || kube_condition_is_true(object, "Failed");
}

/* The one that runs, or else the oldest that waits; NULL if there is neither. */
static yyjson_mut_val *find_migration(struct control_sync *s, struct kvs_view key)
{
    const struct control_filter all = {.field = NULL};
    struct kube_item **items;
    size_t n = control_find(s, MIGRATIONS, &all, &items);
    yyjson_mut_val *next = NULL;
    BUF(text);

    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *object = control_read(s, items[i]);

        if (!view_equal(key_of(object, &text), key)) {
            continue;
        }
        if (kube_condition_is_true(object, "Running")) {
            return object;
        }
        if (!has_outcome(object) && (next == NULL || created_s(object) < created_s(next))) {
            next = object;
        }
    }
    return next;
}

static const struct kube_resource *find_resource(const struct migration *m)
{
    const struct kube_catalog *catalog = control_catalog(m->s->control);
    struct storagemigrationv1_storage_version_migration migration = {.json = m->object};

    for (size_t i = 0; i < kube_catalog_count(catalog); i++) {
        const struct kube_resource *r = kube_catalog_at(catalog, i);

        if (field_is(FIELD(migration, spec, resource, resource), r->plural) &&
            field_is(FIELD(migration, spec, resource, group), r->group) &&
            (r->custom == NULL || r->custom->is_preferred)) {
            return r;
        }
    }
    return NULL;
}

static void migrator_sync(struct control_sync *s, struct kvs_view key)
{
    struct migration m = {.s = s, .key = key, .object = find_migration(s, key)};
    yyjson_mut_val *status = kube_json_get(m.object, "status");
    const struct kube_resource *r;

    m.progress = progress_of(s->state, key, m.object);
    if (m.progress == NULL) {
        return;
    }
    m.status = status == NULL ? edit_new(&s->edit) : kube_json_copy(s->edit.doc, status);
    r = find_resource(&m);
    if (has_outcome(m.object)) {
        finish(&m);
    } else if (sync_now_s(s) < m.progress->retry_s) {
        sync_again_at(s, m.progress->retry_s);
    } else if (r == NULL) {
        await_resource(&m);
    } else if (r->storage == NULL) {
        fail(&m, sync_print(s,
                            "resource \"%s/%s, Resource=%s\" does not support discovery "
                            "operations: [update patch list]",
                            r->group, r->version, r->plural));
    } else if (kube_condition_is_true(m.object, "Running")) {
        advance(&m, r);
    } else {
        struct control_effect *first = definition_begin(&m);

        (void)control_after(s, write_running(&m, VIEW_LITERAL(IS_RUNNING)), first);
    }
}

static void
map_migration(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct kvs_view json = kube_item_json(now != NULL ? now : old);
    yyjson_mut_doc *doc;
    BUF(key);

    if (kube_json_read(json, &limits, kube_json_heap(), &doc, NULL) == 0) {
        control_map_key(m, key_of(doc->root, &key));
        yyjson_mut_doc_free(doc);
    }
}

static const struct control_watch watches[] = {
    {MIGRATIONS, map_migration},
    {DEFINITIONS, control_map_none},
    {NULL, NULL},
};

const struct controller controller_migrator = {
    .name = "storage-version-migrator-controller",
    .watches = watches,
    .sync = migrator_sync,
    .state_size = sizeof(struct map),
    .state_fini = state_fini,
    .syncs_max = 2, /* leaves most calls to the other controllers */
};
