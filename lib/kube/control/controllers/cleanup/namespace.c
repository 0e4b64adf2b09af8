/* The end of a namespace: everything in it is deleted, and when the last of it has gone, so does
 * the namespace's own finalizer, and with it the namespace.
 *
 *   deleted -> Terminating -> (5 s) -> content deleted -> (finalizers, graceful pods) -> empty
 *     -> finalized
 *
 * What remains meanwhile stands in the conditions, for whoever wonders why it takes so long, and so
 * does why it may not be deleted: often a webhook whose program has gone. */
#include "kube/control/controllers/cleanup/namespace.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/json/ring.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/schema/resource.h"

static const struct kvs_view no_namespace = VIEW_LITERAL("");

bool namespace_is_active(struct control *c, struct kvs_view namespace)
{
    const struct kube_item *item = control_item(c, "namespaces", no_namespace, namespace);
    struct kvs_view phase = {NULL, 0};

    if (item == NULL || item->is_deleting) {
        return false;
    }
    (void)kube_item_field(item, VIEW_LITERAL("status.phase"), &phase);
    return !view_equal_str(phase, "Terminating");
}

/* --- content ---------------------------------------------------------------------------------- */

/* How many of something are left: of a resource, or with a finalizer. */
struct remaining {
    struct kvs_view name;
    size_t count;
};

struct content {
    int64_t deleted_s; /* the namespace's deletionTimestamp */
    struct remaining *resources;
    size_t n_resources;
    struct remaining *finalizers;
    size_t n_finalizers;
    size_t capacity; /* of finalizers */
    size_t n_objects;
    bool is_changing;                     /* something has only now been deleted */
    bool is_partial;                      /* some cache is catching up */
    size_t n_unlisted;                    /* resources that cannot be listed */
    const struct kube_resource *unlisted; /* one of them */
};

static void content_add_finalizer(struct control_sync *s, struct content *c, struct kvs_view name)
{
    for (size_t i = 0; i < c->n_finalizers; i++) {
        if (view_equal(c->finalizers[i].name, name)) {
            c->finalizers[i].count++;
            return;
        }
    }
    if (c->n_finalizers == c->capacity) {
        size_t capacity = 2 * c->capacity + 8;
        struct remaining *grown = arena_calloc(s->arena, capacity, sizeof *grown);

        if (grown == NULL) {
            s->edit.failed = true;
            return;
        }
        if (c->n_finalizers > 0) {
            memcpy(grown, c->finalizers, c->n_finalizers * sizeof *grown);
        }
        c->finalizers = grown;
        c->capacity = capacity;
    }
    c->finalizers[c->n_finalizers++] = (struct remaining){name, 1};
}

/* The namespace may have gone and come back without its cache showing that yet. What was created
 * since its deletion is left alone until the cache has caught up. */
static bool
content_is_ours(struct control_sync *s, const struct content *c, const struct kube_item *item)
{
    struct kube_cache *namespaces = control_cache(s->control, "namespaces");

    return item->revision <= namespaces->revision ||
           kube_json_get_time(kube_meta_get(control_read(s, item)), "creationTimestamp") <
               c->deleted_s ||
           control_has_seen(s, namespaces, item->revision);
}

static void content_add(struct control_sync *s,
                        struct content *c,
                        const struct kube_resource *r,
                        struct kube_item *item)
{
    static const char member[] = "\"finalizers\"";
    struct kvs_view json;
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *finalizer;

    c->n_objects++;
    if (!item->is_deleting) {
        if (content_is_ours(s, c, item)) {
            (void)control_delete(s, control_name(r), item->namespace, item->name, item->uid, -1,
                                 "Background");
        }
        c->is_changing = true;
        return;
    }
    json = kube_item_json(item);
    if (memmem(json.data, json.len, member, sizeof member - 1) == NULL) {
        return; /* Thousands of terminating pods need not be parsed. */
    }
    iter = yyjson_mut_arr_iter_with(kube_meta_finalizers(control_read(s, item)));
    while ((finalizer = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        content_add_finalizer(s, c, kube_json_str(finalizer));
    }
}

/* Events go together, at the end. */
static bool resource_is_content(const struct kube_resource *r)
{
    return r->namespaced && !kube_resource_is_event(r);
}

/* "configmaps." and "deployments.apps", as the message has them. */
static struct kvs_view resource_title(struct control_sync *s, const struct kube_resource *r)
{
    size_t size = strlen(r->plural) + strlen(r->group) + 2;
    char *text = arena_alloc(s->arena, size);

    if (text == NULL) {
        s->edit.failed = true;
        return view_make(NULL, 0);
    }
    (void)snprintf(text, size, "%s.%s", r->plural, r->group);
    return view_make(text, size - 1);
}

/* Pods go first, so that none outlives its NetworkPolicy. */
static bool content_has_pods(struct control_sync *s, struct kvs_view namespace)
{
    const struct kube_cache *pods = control_cache(s->control, "pods");
    struct kube_keymap_at at = kube_cache_seek(pods, namespace);

    return kube_gates_is_on(controllers_config(s)->gates, KUBE_GATE_OrderedNamespaceDeletion) &&
           kube_cache_next(pods, &at, namespace) != NULL;
}

/* Deletes what is not being deleted yet, and counts what is still there. */
static struct content content_delete(struct control_sync *s, yyjson_mut_val *namespace)
{
    const struct control_filter filter = {.namespace = kube_meta_name(namespace)};
    struct content c = {.deleted_s =
                            kube_json_get_time(kube_meta_get(namespace), "deletionTimestamp")};
    bool only_pods = content_has_pods(s, filter.namespace);
    const struct kube_resource *r;
    size_t n_resources = 0;
    size_t at = 0;

    while (control_next_resource(s->control, &at) != NULL) {
        n_resources++;
    }
    c.resources = arena_calloc(s->arena, n_resources + 1, sizeof *c.resources);
    s->edit.failed = s->edit.failed || c.resources == NULL;
    at = 0;
    while (!s->edit.failed && (r = control_next_resource(s->control, &at)) != NULL) {
        struct kube_item **items;
        size_t n;

        if (!resource_is_content(r) || (only_pods && r->id != KUBE_RES_POD)) {
            continue;
        }
        n = control_find(s, control_name(r), &filter, &items);
        for (size_t j = 0; j < n && !s->edit.failed; j++) {
            content_add(s, &c, r, items[j]);
        }
        if (n > 0) {
            c.resources[c.n_resources++] = (struct remaining){resource_title(s, r), n};
        }
    }
    return c;
}

static void
content_note(struct content *c, const struct kube_resource *r, enum control_knowledge knowledge)
{
    c->is_partial = c->is_partial || knowledge == CONTROL_PENDING;
    if (knowledge == CONTROL_UNKNOWN) {
        c->unlisted = r;
        c->n_unlisted++;
    }
}

/* What cannot be listed may be there, and so may what a lagging cache does not show yet. */
static void
content_check(struct control_sync *s, struct content *c, const struct kube_item *namespace)
{
    size_t at = 0;
    const struct kube_resource *r;

    content_note(c, kube_resource_of(KUBE_RES_CUSTOM_RESOURCE_DEFINITION),
                 control_knows_resources(s, namespace->revision));
    while ((r = control_next_resource(s->control, &at)) != NULL) {
        if (resource_is_content(r)) {
            content_note(c, r, control_knows_all(s, r, namespace->name, namespace->revision));
        }
    }
}

/* --- a last chance ---------------------------------------------------------------------------- */

enum { GRACE_S = 5 };

/* Every namespace has these from the start. */
static bool item_comes_by_itself(const struct kube_resource *r, const struct kube_item *item)
{
    return (strcmp(r->plural, "serviceaccounts") == 0 && view_equal_str(item->name, "default")) ||
           (strcmp(r->plural, "configmaps") == 0 && view_equal_str(item->name, "kube-root-ca.crt"));
}

static bool namespace_was_used(struct control_sync *s, struct kvs_view namespace)
{
    const struct kube_resource *r;
    size_t next = 0;

    while ((r = control_next_resource(s->control, &next)) != NULL) {
        const struct kube_cache *cache;
        struct kube_keymap_at at;
        const struct kube_item *item;

        if (!resource_is_content(r)) {
            continue;
        }
        cache = control_cache(s->control, control_name(r));
        if (cache == NULL) {
            continue;
        }
        at = kube_cache_seek(cache, namespace);
        while ((item = kube_cache_next(cache, &at, namespace)) != NULL) {
            if (!item_comes_by_itself(r, item)) {
                return true;
            }
        }
    }
    return false;
}

/* Who deletes what a file lists deletes the namespace first and then, one by one, what is in it,
 * and wants to find it there. True if it is too early to begin. */
static bool namespace_waits(struct control_sync *s, struct kvs_view name, yyjson_mut_val *object)
{
    int64_t deleted_s = kube_json_get_time(kube_json_get(object, "metadata"), "deletionTimestamp");
    int64_t age_s = sync_now_s(s) - deleted_s;

    /* Clocks may differ: what seems to come from far ahead is not waited for. */
    if (age_s > GRACE_S || age_s < -GRACE_S || !namespace_was_used(s, name)) {
        return false;
    }
    sync_again_at(s, deleted_s + GRACE_S + 1);
    return true;
}

/* --- conditions ------------------------------------------------------------------------------- */

struct report_line {
    const char *type;
    const char *reason; /* if all is well */
    const char *message;
};

static const struct report_line report_lines[] = {
    {"NamespaceDeletionDiscoveryFailure", "ResourcesDiscovered",
     "All resources successfully discovered"},
    {"NamespaceDeletionGroupVersionParsingFailure", "ParsedGroupVersions",
     "All legacy kube types successfully parsed"},
    {"NamespaceDeletionContentFailure", "ContentDeleted",
     "All content successfully deleted, may be waiting on finalization"},
    {"NamespaceContentRemaining", "ContentRemoved", "All content successfully removed"},
    {"NamespaceFinalizersRemaining", "ContentHasNoFinalizers",
     "All content-preserving finalizers finished"},
};

enum { CONTENT_FAILURE = 2, CONTENT_REMAINING = 3, FINALIZERS_REMAINING = 4, N_CONDITIONS = 5 };

static int remaining_order(const void *a, const void *b)
{
    return view_compare(((const struct remaining *)a)->name, ((const struct remaining *)b)->name);
}

static void remaining_print(
    struct buf *to, struct remaining *items, size_t n, const char *between, const char *end)
{
    qsort(items, n, sizeof *items, remaining_order);
    for (size_t i = 0; i < n; i++) {
        buf_printf(to, "%s%.*s%s%zu%s", i == 0 ? "" : ", ", (int)items[i].name.len,
                   (const char *)items[i].name.data, between, items[i].count, end);
    }
}

/* True if it was different. */
static bool report_set(struct control_sync *s,
                       yyjson_mut_val *status,
                       const char *type,
                       bool is_true,
                       const char *reason,
                       struct kvs_view message)
{
    yyjson_mut_val *condition = condition_find(status, type);
    struct kvs_view value = view_str(is_true ? "True" : "False");
    bool same_value = view_equal(kube_json_get_str(condition, "status"), value);

    if (same_value && view_equal(kube_json_get_str(condition, "message"), message)) {
        return false;
    }
    if (condition == NULL) {
        condition = edit_new(&s->edit);
        edit_text(&s->edit, condition, "type", view_str(type));
        edit_append(&s->edit, status, "conditions", condition);
    }
    edit_text(&s->edit, condition, "status", value);
    if (!same_value) {
        edit_time(&s->edit, condition, "lastTransitionTime", sync_now_s(s));
    }
    edit_text(&s->edit, condition, "reason", view_str(reason));
    edit_text(&s->edit, condition, "message", message);
    return true;
}

/* True if the status has changed. */
static bool
namespace_report(struct control_sync *s, yyjson_mut_val *status, struct content *content)
{
    struct buf text;
    bool changed = false;

    for (size_t i = 0; i < N_CONDITIONS; i++) {
        const struct report_line *c = &report_lines[i];

        buf_init(&text);
        if (i == CONTENT_FAILURE && s->refusal.len > 0) {
            buf_printf(&text, "Failed to delete all resource types, 1 remaining: %.*s",
                       (int)s->refusal.len, (const char *)s->refusal.data);
            changed |=
                report_set(s, status, c->type, true, "ContentDeletionFailed", buf_view(&text));
        } else if (i == CONTENT_FAILURE && content->n_unlisted > 0) {
            buf_printf(&text,
                       "Failed to delete all resource types, %zu remaining: %s cannot be listed",
                       content->n_unlisted, control_name(content->unlisted));
            changed |=
                report_set(s, status, c->type, true, "ContentDeletionFailed", buf_view(&text));
        } else if (i == CONTENT_REMAINING && content->n_resources > 0) {
            buf_append_str(&text, "Some resources are remaining: ");
            remaining_print(&text, content->resources, content->n_resources, " has ",
                            " resource instances");
            changed |= report_set(s, status, c->type, true, "SomeResourcesRemain", buf_view(&text));
        } else if (i == FINALIZERS_REMAINING && content->n_finalizers > 0) {
            buf_append_str(&text, "Some content in the namespace has finalizers remaining: ");
            remaining_print(&text, content->finalizers, content->n_finalizers, " in ",
                            " resource instances");
            changed |=
                report_set(s, status, c->type, true, "SomeFinalizersRemain", buf_view(&text));
        } else {
            changed |= report_set(s, status, c->type, false, c->reason, view_str(c->message));
        }
        s->edit.failed = s->edit.failed || text.failed;
        buf_fini(&text);
    }
    return changed;
}

/* --- the namespace ---------------------------------------------------------------------------- */

/* Nobody follows events here, and nothing comes after in a namespace that ends: its events are
 * deleted before it is let go. */
static struct control_effect *namespace_delete_events(struct control_sync *s, struct kvs_view name)
{
    struct control_effect *e = NULL;
    struct buf path;

    buf_init(&path);
    buf_append_str(&path, "/api/v1/namespaces/");
    buf_append_view(&path, name);
    buf_append_str(&path, "/events");
    buf_append_u8(&path, 0);
    if (path.failed) {
        s->edit.failed = true;
    } else {
        e = control_request(s, "DELETE", (const char *)path.data, NULL);
    }
    buf_fini(&path);
    return e;
}

static void namespace_finalize(struct control_sync *s, yyjson_mut_val *object)
{
    yyjson_mut_val *list = kube_json_get(kube_json_get(object, "spec"), "finalizers");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *finalizer;
    bool found = false;

    while ((finalizer = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (view_equal_str(kube_json_str(finalizer), "kubernetes")) {
            ring_remove_item(&iter);
            found = true;
        }
    }
    if (found) {
        struct control_effect *emptied = namespace_delete_events(s, kube_meta_name(object));

        (void)control_after(s, control_update(s, "namespaces", "finalize", object), emptied);
    }
}

/* What remains is told while it goes, but not with each pod that goes. */
enum { REPORT_EVERY_MS = 100 };

struct namespace_state {
    uint64_t reported_ms; /* the last time for any */
};

static bool namespace_may_report(struct control_sync *s, const struct content *content)
{
    struct namespace_state *state = s->state;
    uint64_t now_ms = s->steady_ns / 1000000;

    if (content->is_changing && s->refusal.len == 0 && !control_is_stuck(s)) {
        return false; /* the next look comes when it has been done */
    }
    if (state != NULL && now_ms - state->reported_ms < REPORT_EVERY_MS) {
        control_again(s, REPORT_EVERY_MS - (now_ms - state->reported_ms));
        return false;
    }
    return true;
}

static void namespace_sync(struct control_sync *s, struct kvs_view name)
{
    const struct kube_item *item = control_item(s->control, "namespaces", no_namespace, name);
    struct namespace_state *state = s->state;
    yyjson_mut_val *object;
    yyjson_mut_val *status;
    struct content content;
    bool changed;

    if (item == NULL || !item->is_deleting) {
        return;
    }
    object = control_read(s, item);
    if (s->edit.failed || namespace_waits(s, name, object)) {
        return;
    }
    content = content_delete(s, object);
    if (content.n_objects == 0) {
        content_check(s, &content, item);
    }
    if (s->edit.failed || content.is_partial) {
        return;
    }
    if (content.n_objects == 0 && content.n_unlisted == 0) {
        namespace_finalize(s, object);
        return;
    }
    status = edit_object(&s->edit, object, "status");
    changed = !kube_json_is(status, "phase", "Terminating");
    edit_text(&s->edit, status, "phase", VIEW_LITERAL("Terminating"));
    if (namespace_may_report(s, &content) && namespace_report(s, status, &content)) {
        changed = true;
        if (state != NULL) {
            state->reported_ms = s->steady_ns / 1000000;
        }
    }
    if (changed) {
        (void)control_update(s, "namespaces", "status", object);
    }
}

/* Something in a namespace that is to go has changed: what remains may be less. */
static void
namespace_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_item *item = now == NULL ? old : now;
    const struct kube_item *namespace;

    if (item->namespace.len == 0) {
        if (strcmp(control_map_resource(m)->plural, "namespaces") == 0 && now != NULL &&
            now->is_deleting) {
            control_map_key(m, now->name);
        }
        return;
    }
    namespace = control_item(control_map_control(m), "namespaces", no_namespace, item->namespace);
    if (namespace != NULL && namespace->is_deleting) {
        control_map_key(m, item->namespace);
    }
}

static const struct control_watch namespace_watches[] = {
    {"*", namespace_map},
    {NULL, NULL},
};

const struct controller controller_namespace = {
    .name = "namespace-controller",
    .watches = namespace_watches,
    .sync = namespace_sync,
    .may_overlap = true,
    .state_size = sizeof(struct namespace_state),
};
