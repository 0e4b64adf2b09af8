/* The garbage collector: what has lost its owners goes, too. By what an object is, it does one of
 * these:
 *
 *   is deleted with the finalizer "orphan"         its dependents forget it, then it may go
 *   is deleted with "foregroundDeletion"           it goes when no dependent blocks it any more
 *   names owners, and one of them is there         references to those that are not are removed
 *   names owners, none is there                    is deleted
 *   names owners, the last ones wait for it        is deleted, its own dependents first
 *
 * Whether an owner is there the caches say. That is exact if the owner's cache has seen everything
 * up to the last change of the dependent: it named somebody who existed then.
 *
 * Keys are "pods/default/web-1", or "~UID/default" for an object that has gone. */
#include "base/rcbuf.h"
#include "base/search.h"
#include "base/view.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/cleanup/dependents.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

enum { KEY_MAX = 640, UNKNOWN_KIND_MS = 30000 };

static const struct kvs_view orphan = VIEW_LITERAL("orphan");
static const struct kvs_view foreground = VIEW_LITERAL("foregroundDeletion");

/* --- owners ----------------------------------------------------------------------------------- */

enum owner_state {
    OWNER_THERE, /* or nobody can tell */
    OWNER_GONE,
    OWNER_WAITING, /* for its dependents to go */
};

static bool item_says(const struct kube_item *item, const char *text)
{
    return view_contains(kube_item_json(item), text);
}

static bool item_waits_for_dependents(const struct kube_item *item)
{
    return item->is_deleting && item_says(item, "\"foregroundDeletion\"");
}

/* "apps/v1" and a kind; NULL for what this API does not have. */
static const struct kube_resource *owner_resource(struct control *c, yyjson_mut_val *reference)
{
    const struct kube_resource *r;
    struct kvs_view version = kube_json_get_str(reference, "apiVersion");
    const char *slash = version.len == 0 ? NULL : memchr(version.data, '/', version.len);
    struct kvs_view group = view_make("", 0);

    if (slash != NULL) {
        group = view_make(version.data, (size_t)(slash - (const char *)version.data));
        version = view_make(slash + 1, version.len - group.len - 1);
    }
    r = kube_resource_by_kind(group, version, kube_json_get_str(reference, "kind"));
    for (size_t at = kube_resource_count(); r == NULL;) {
        const struct kube_resource *custom = control_next_resource(c, &at);

        if (custom == NULL) {
            break;
        }
        /* Any version of it will do. */
        if (view_equal_str(group, custom->group) && kube_json_is(reference, "kind", custom->kind)) {
            r = custom;
        }
    }
    return r;
}

static void
owner_complain(struct control_sync *s, yyjson_mut_val *object, yyjson_mut_val *reference)
{
    struct kvs_view version = kube_json_get_str(reference, "apiVersion");
    struct kvs_view kind = kube_json_get_str(reference, "kind");
    struct kvs_view name = kube_json_get_str(reference, "name");
    struct kvs_view uid = kube_json_get_str(reference, "uid");

    control_event(s, object, "Warning", "OwnerRefInvalidNamespace",
                  "ownerRef [%.*s/%.*s, namespace: , name: %.*s, uid: %.*s] does not exist in "
                  "namespace \"\"",
                  (int)version.len, (const char *)version.data, (int)kind.len,
                  (const char *)kind.data, (int)name.len, (const char *)name.data, (int)uid.len,
                  (const char *)uid.data);
}

static enum owner_state owner_look(struct control_sync *s,
                                   const struct kube_item *item,
                                   yyjson_mut_val *object,
                                   yyjson_mut_val *reference)
{
    const struct kube_resource *r = owner_resource(s->control, reference);
    struct kube_cache *cache =
        r == NULL || r->storage == NULL ? NULL : control_cache(s->control, control_name(r));
    const struct kube_item *owner;

    if (cache == NULL || cache->unserved) {
        control_again(s, UNKNOWN_KIND_MS); /* its definition may be on its way */
        return OWNER_THERE;
    }
    if (r->namespaced && item->namespace.len == 0) {
        owner_complain(s, object, reference);
        return OWNER_THERE;
    }
    owner = control_item(s->control, control_name(r),
                         r->namespaced ? item->namespace : view_make("", 0),
                         kube_json_get_str(reference, "name"));
    if (owner != NULL && view_equal(owner->uid, kube_json_get_str(reference, "uid"))) {
        return item_waits_for_dependents(owner) ? OWNER_WAITING : OWNER_THERE;
    }
    return control_has_seen(s, cache, item->revision) ? OWNER_GONE : OWNER_THERE;
}

/* --- writing ---------------------------------------------------------------------------------- */

/* A patch of the metadata of exactly this state of an object. */
static yyjson_mut_val *patch_new(struct control_sync *s, yyjson_mut_val *object)
{
    yyjson_mut_val *patch = edit_new(&s->edit);
    yyjson_mut_val *metadata = edit_object(&s->edit, patch, "metadata");

    edit_text(&s->edit, metadata, "uid", kube_meta_uid(object));
    edit_text(&s->edit, metadata, "resourceVersion", kube_meta_resource_version(object));
    return patch;
}

static struct control_effect *
patch_send(struct control_sync *s, const struct dependent *d, yyjson_mut_val *patch)
{
    return control_patch(s, control_name(d->resource), NULL, d->item->namespace, d->item->name,
                         patch);
}

/* An empty list is sent as null. */
static void patch_put_list(struct control_sync *s,
                           yyjson_mut_val *patch,
                           const char *name,
                           yyjson_mut_val *list)
{
    edit_put(&s->edit, kube_json_get(patch, "metadata"), name,
             yyjson_mut_arr_size(list) == 0 ? yyjson_mut_null(s->edit.doc) : list);
}

static struct control_effect *drop_finalizer(struct control_sync *s,
                                             const struct dependent *d,
                                             yyjson_mut_val *object,
                                             struct kvs_view name)
{
    yyjson_mut_val *patch = patch_new(s, object);
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_meta_finalizers(object));
    yyjson_mut_val *rest = yyjson_mut_arr(s->edit.doc);
    yyjson_mut_val *finalizer;

    while ((finalizer = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (!view_equal(kube_json_str(finalizer), name)) {
            (void)yyjson_mut_arr_append(rest, kube_json_copy(s->edit.doc, finalizer));
        }
    }
    patch_put_list(s, patch, "finalizers", rest);
    return patch_send(s, d, patch);
}

/* The dependent forgets one owner. */
static struct control_effect *
drop_reference(struct control_sync *s, const struct dependent *d, struct kvs_view uid)
{
    yyjson_mut_val *object = control_read(s, d->item);
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_meta_owner_references(object));
    yyjson_mut_val *rest = yyjson_mut_arr(s->edit.doc);
    yyjson_mut_val *patch = patch_new(s, object);
    yyjson_mut_val *reference;

    while ((reference = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (!view_equal(kube_json_get_str(reference, "uid"), uid)) {
            (void)yyjson_mut_arr_append(rest, kube_json_copy(s->edit.doc, reference));
        }
    }
    patch_put_list(s, patch, "ownerReferences", rest);
    return patch_send(s, d, patch);
}

/* --- an object that waits --------------------------------------------------------------------- */

static void queue_dependent(struct control_sync *s, const struct dependent *d)
{
    char key[KEY_MAX];
    int len = snprintf(key, sizeof key, "%s/%.*s", control_name(d->resource), (int)d->item->key.len,
                       (const char *)d->item->key.data);

    if (len > 0 && (size_t)len < sizeof key) {
        control_queue(s, view_make(key, (size_t)len));
    }
}

static bool is_known(struct control_sync *s,
                     yyjson_mut_val *object,
                     const struct kube_resource *r,
                     enum control_knowledge knowledge)
{
    if (knowledge == CONTROL_UNKNOWN) {
        control_event(s, object, "Warning", "DependentsUnknown",
                      "Deletion is blocked: %s cannot be listed", control_name(r));
    }
    return knowledge == CONTROL_KNOWN;
}

/* False while a dependent may be missing from the caches. One that is missed by orphaning is
 * deleted, so then the built-in caches have to be up to date, too. */
static bool dependents_are_known(struct control_sync *s,
                                 const struct dependent *d,
                                 yyjson_mut_val *object,
                                 bool is_orphaning)
{
    size_t at = is_orphaning ? 0 : kube_resource_count();
    const struct kube_resource *r;
    bool known = true;

    if (is_orphaning && !is_known(s, object, kube_resource_of(KUBE_RES_CUSTOM_RESOURCE_DEFINITION),
                                  control_knows_resources(s, d->item->revision))) {
        return false;
    }
    while ((r = control_next_resource(s->control, &at)) != NULL) {
        if (kube_resource_is_event(r) || (d->item->namespace.len > 0 && !r->namespaced)) {
            continue;
        }
        known = is_known(s, object, r,
                         control_knows_all(s, r, d->item->namespace, d->item->revision)) &&
                known;
    }
    return known;
}

static void
orphan_dependents(struct control_sync *s, const struct dependent *d, yyjson_mut_val *object)
{
    struct dependent *dependents;
    size_t n = dependents_find(s, d->item->namespace, d->item->uid, &dependents);
    struct control_effect **dropped = arena_calloc(s->arena, n + 1, sizeof(void *));
    struct control_effect *last;

    if (dropped == NULL) {
        s->edit.failed = true;
        return;
    }
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        dropped[i] = drop_reference(s, &dependents[i], d->item->uid);
    }
    if (!dependents_are_known(s, d, object, true)) {
        return;
    }
    last = drop_finalizer(s, d, object, orphan);
    for (size_t i = 0; i < n; i++) {
        (void)control_after(s, last, dropped[i]);
    }
}

static bool
dependent_blocks(struct control_sync *s, const struct dependent *d, struct kvs_view owner)
{
    yyjson_mut_arr_iter iter =
        yyjson_mut_arr_iter_with(kube_meta_owner_references(control_read(s, d->item)));
    yyjson_mut_val *reference;

    while ((reference = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (view_equal(kube_json_get_str(reference, "uid"), owner) &&
            kube_json_get_bool(reference, "blockOwnerDeletion")) {
            return true;
        }
    }
    return false;
}

/* All of them are deleted at once; the owner waits only for those that block it. */
static void
delete_dependents(struct control_sync *s, const struct dependent *d, yyjson_mut_val *object)
{
    struct dependent *dependents;
    size_t n = dependents_find(s, d->item->namespace, d->item->uid, &dependents);
    size_t blocking = 0;

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        blocking += dependent_blocks(s, &dependents[i], d->item->uid);
        if (!dependents[i].item->is_deleting) {
            queue_dependent(s, &dependents[i]);
        }
    }
    if (blocking == 0 && !s->edit.failed && dependents_are_known(s, d, object, false)) {
        drop_finalizer(s, d, object, foreground);
    }
}

/* --- an object with owners -------------------------------------------------------------------- */

/* Two that wait for each other would do so for ever. True if a patch was ordered. */
static bool unblock_circle(struct control_sync *s,
                           const struct dependent *d,
                           yyjson_mut_val *object,
                           const struct dependent *dependents,
                           size_t n)
{
    yyjson_mut_val *references;
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *reference;
    yyjson_mut_val *patch;
    size_t waiting = 0;
    bool blocks = false;

    while (waiting < n && !item_waits_for_dependents(dependents[waiting].item)) {
        waiting++;
    }
    if (waiting == n) {
        return false;
    }
    references = kube_json_copy(s->edit.doc, kube_meta_owner_references(object));
    iter = yyjson_mut_arr_iter_with(references);
    while ((reference = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        blocks = blocks || kube_json_get_bool(reference, "blockOwnerDeletion");
        edit_bool(&s->edit, reference, "blockOwnerDeletion", false);
    }
    if (!blocks) {
        return false;
    }
    patch = patch_new(s, object);
    patch_put_list(s, patch, "ownerReferences", references);
    patch_send(s, d, patch);
    return true;
}

/* An object that changes all the time is never as the cache shows it. It is enough that it
 * still has the same owners. False if that is not so. */
static bool delete_restless(struct control_sync *s,
                            const struct dependent *d,
                            yyjson_mut_val *object,
                            const char *how)
{
    const struct kube_item *item = d->item;
    yyjson_mut_val *live;

    if (!control_get_live(s, d->resource, item->namespace, item->name, &live)) {
        return true;
    }
    if (live == NULL ||
        !kube_json_equal(kube_meta_owner_references(live), kube_meta_owner_references(object))) {
        return false;
    }
    (void)control_delete(s, control_name(d->resource), item->namespace, item->name, item->uid, -1,
                         how);
    return true;
}

static void delete_object(struct control_sync *s,
                          const struct dependent *d,
                          yyjson_mut_val *object,
                          bool owner_waits)
{
    const char *how = "Background";
    struct dependent *dependents;
    size_t n;

    if (kube_meta_has_finalizer(object, orphan)) {
        how = "Orphan";
    } else if (kube_meta_has_finalizer(object, foreground)) {
        how = "Foreground";
    }
    if (owner_waits) {
        n = dependents_find(s, d->item->namespace, d->item->uid, &dependents);
        how = n > 0 ? "Foreground" : how;
        if (unblock_circle(s, d, object, dependents, n)) {
            return; /* the change brings the key back */
        }
    }
    if (control_is_stuck(s) && s->refusal.len == 0 && delete_restless(s, d, object, how)) {
        return;
    }
    (void)control_delete_unchanged(s, control_name(d->resource), d->item, how);
}

static void check_owners(struct control_sync *s, const struct dependent *d, yyjson_mut_val *object)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_meta_owner_references(object));
    yyjson_mut_val *kept = yyjson_mut_arr(s->edit.doc);
    yyjson_mut_val *reference;
    yyjson_mut_val *patch;
    size_t n_lost = 0;
    bool owner_waits = false;

    while ((reference = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        enum owner_state state = owner_look(s, d->item, object, reference);

        if (state == OWNER_THERE) {
            (void)yyjson_mut_arr_append(kept, kube_json_copy(s->edit.doc, reference));
        } else {
            n_lost++;
            owner_waits = owner_waits || state == OWNER_WAITING;
        }
    }
    if (n_lost == 0 || s->edit.failed) {
        return;
    }
    if (yyjson_mut_arr_size(kept) == 0) {
        delete_object(s, d, object, owner_waits);
        return;
    }
    patch = patch_new(s, object);
    patch_put_list(s, patch, "ownerReferences", kept);
    patch_send(s, d, patch);
}

/* --- keys ------------------------------------------------------------------------------------- */

static void garbage_object(struct control_sync *s, const struct dependent *d)
{
    yyjson_mut_val *object = control_read(s, d->item);

    if (s->edit.failed) {
        return;
    }
    if (!d->item->is_deleting) {
        check_owners(s, d, object);
    } else if (kube_meta_has_finalizer(object, orphan)) {
        orphan_dependents(s, d, object);
    } else if (kube_meta_has_finalizer(object, foreground)) {
        delete_dependents(s, d, object);
    }
}

/* "~UID/namespace": something has gone. */
static void garbage_gone(struct control_sync *s, struct kvs_view key)
{
    struct dependent *dependents;
    struct kvs_view namespace;
    struct kvs_view uid;
    size_t n;

    control_split_key(view_make((const char *)key.data + 1, key.len - 1), &uid, &namespace);
    n = dependents_find(s, namespace, uid, &dependents);
    for (size_t i = 0; i < n; i++) {
        queue_dependent(s, &dependents[i]);
    }
}

static void garbage_sync(struct control_sync *s, struct kvs_view key)
{
    struct dependent d = {0};
    struct kvs_view plural;
    struct kvs_view rest;
    struct kvs_view namespace;
    struct kvs_view name;

    if (key.len > 0 && *(const char *)key.data == '~') {
        garbage_gone(s, key);
        return;
    }
    control_split_key(key, &plural, &rest);
    control_split_key(rest, &namespace, &name);
    d.resource = control_find_resource(s->control, plural);
    d.item = d.resource == NULL
                 ? NULL
                 : control_item(s->control, control_name(d.resource), namespace, name);
    if (d.item != NULL) {
        garbage_object(s, &d);
    }
}

/* --- changes ---------------------------------------------------------------------------------- */

static void map_object(struct control_map *m, const char *plural, struct kvs_view key)
{
    char text[KEY_MAX];
    int len = snprintf(text, sizeof text, "%s/%.*s", plural, (int)key.len, (const char *)key.data);

    if (len > 0 && (size_t)len < sizeof text) {
        control_map_key(m, view_make(text, (size_t)len));
    }
}

static void map_gone(struct control_map *m, const struct kube_item *old)
{
    char text[KEY_MAX];
    int len;

    len = snprintf(text, sizeof text, "~%.*s/%.*s", (int)old->uid.len, (const char *)old->uid.data,
                   (int)old->namespace.len,
                   old->namespace.len == 0 ? "" : (const char *)old->namespace.data);
    if (len > 0 && (size_t)len < sizeof text) {
        control_map_key(m, view_make(text, (size_t)len));
    }
}

/* The owner by what the reference says; NULL if it is not there. */
static const struct kube_item *map_owner_item(struct control_map *m,
                                              const struct kube_item *item,
                                              const struct kube_item_owner *owner,
                                              const struct kube_resource **ret_resource)
{
    struct control *c = control_map_control(m);
    const struct kube_resource *r;
    size_t at = 0;

    while ((r = control_next_resource(c, &at)) != NULL) {
        const struct kube_item *found =
            view_equal_str(owner->kind, r->kind)
                ? control_item(c, control_name(r),
                               r->namespaced ? item->namespace : view_make("", 0), owner->name)
                : NULL;

        if (found != NULL && view_equal(found->uid, owner->uid)) {
            *ret_resource = r;
            return found;
        }
    }
    return NULL;
}

/* The dependent is looked at if an owner is missing or going, the owner if it waits for this. */
static void map_owners(struct control_map *m, const struct kube_item *item, bool is_gone)
{
    const struct kube_resource *r = control_map_resource(m);
    const struct kube_resource *owner_r = NULL;

    for (size_t i = 0; i < item->n_owners; i++) {
        const struct kube_item *owner = map_owner_item(m, item, &item->owners[i], &owner_r);

        if (owner != NULL && item_waits_for_dependents(owner)) {
            map_object(m, control_name(owner_r), owner->key);
        }
        if (!is_gone && (owner == NULL || item_waits_for_dependents(owner))) {
            map_object(m, control_name(r), item->key);
        }
    }
}

static bool owners_are_equal(const struct kube_item *a, const struct kube_item *b)
{
    bool equal = a->n_owners == b->n_owners;

    for (size_t i = 0; equal && i < a->n_owners; i++) {
        equal = view_equal(a->owners[i].uid, b->owners[i].uid);
    }
    return equal;
}

static void
garbage_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct dependents *dependents = control_map_state(m);
    const struct kube_resource *r = control_map_resource(m);

    if (kube_resource_is_event(r)) {
        return; /* they own nothing, belong to nobody, and end by themselves */
    }
    dependents_change(dependents, old, now);
    if (now == NULL) {
        if (dependents_are_possible(dependents, old->uid)) {
            map_gone(m, old);
        }
        map_owners(m, old, true);
        return;
    }
    if (now->is_deleting &&
        (item_says(now, "\"foregroundDeletion\"") || item_says(now, "\"orphan\""))) {
        map_object(m, control_name(r), now->key);
    }
    if (old != NULL && !owners_are_equal(old, now)) {
        map_owners(m, old, true); /* a former owner may have been waiting for it */
    }
    map_owners(m, now, false);
}

static void garbage_fini(void *state)
{
    dependents_fini(state);
}

static const struct control_watch garbage_watches[] = {
    {"*", garbage_map},
    {NULL, NULL},
};

const struct controller controller_garbage = {
    .name = "garbage-collector-controller",
    .watches = garbage_watches,
    .sync = garbage_sync,
    .state_size = sizeof(struct dependents),
    .state_fini = garbage_fini,
};
