#include "kube/control/controllers/claim.h"

#include <stdio.h>
#include <string.h>

#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/object/cache/cache.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

const struct owner_kind owner_replicaset = {"apps/v1", "ReplicaSet", "replicasets", false};
const struct owner_kind owner_replicationcontroller = {"v1", "ReplicationController",
                                                       "replicationcontrollers", true};
const struct owner_kind owner_deployment = {"apps/v1", "Deployment", "deployments", false};
const struct owner_kind owner_daemonset = {"apps/v1", "DaemonSet", "daemonsets", false};
const struct owner_kind owner_statefulset = {"apps/v1", "StatefulSet", "statefulsets", false};
const struct owner_kind owner_job = {"batch/v1", "Job", "jobs", false};
const struct owner_kind owner_cronjob = {"batch/v1", "CronJob", "cronjobs", false};

yyjson_mut_val *
owner_reference(struct control_sync *s, const struct owner_kind *kind, yyjson_mut_val *owner)
{
    yyjson_mut_val *reference = edit_new(&s->edit);

    edit_text(&s->edit, reference, "apiVersion", view_str(kind->api_version));
    edit_text(&s->edit, reference, "kind", view_str(kind->kind));
    edit_text(&s->edit, reference, "name", kube_meta_name(owner));
    edit_text(&s->edit, reference, "uid", kube_meta_uid(owner));
    edit_bool(&s->edit, reference, "controller", true);
    edit_bool(&s->edit, reference, "blockOwnerDeletion", true);
    return reference;
}

/* --- adopting and releasing ------------------------------------------------------------------- */

enum { PATIENCE_MS = 10000 }; /* with references that cannot be changed */

static bool item_has_controller(const struct kube_item *item)
{
    return item->owner.uid.len > 0;
}

/* Replaces the list of owners: `reference` is added, or what names `uid` is left out. The patch
 * holds for the object as it was read. */
static void claim_patch(struct control_sync *s,
                        const char *resource,
                        const struct kube_item *item,
                        yyjson_mut_val *reference,
                        struct kvs_view uid)
{
    yyjson_mut_val *object = control_read(s, item);
    yyjson_mut_val *patch = edit_new(&s->edit);
    yyjson_mut_val *metadata = edit_object(&s->edit, patch, "metadata");
    yyjson_mut_val *owner;
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_meta_owner_references(object));

    edit_put(&s->edit, metadata, "ownerReferences", yyjson_mut_arr(s->edit.doc));
    while ((owner = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (!view_equal(kube_json_get_str(owner, "uid"), uid)) {
            edit_append(&s->edit, metadata, "ownerReferences", kube_json_copy(s->edit.doc, owner));
        }
    }
    if (reference != NULL) {
        edit_append(&s->edit, metadata, "ownerReferences", reference);
    }
    edit_text(&s->edit, metadata, "uid", item->uid);
    edit_text(&s->edit, metadata, "resourceVersion", kube_meta_resource_version(object));
    (void)control_patch(s, resource, NULL, item->namespace, item->name, patch);
}

static bool claim_looks_at(const struct claim *c, const struct kube_item *item)
{
    struct kvs_view phase = {NULL, 0};

    if (!c->is_active_only) {
        return true;
    }
    (void)kube_item_field(item, VIEW_LITERAL("status.phase"), &phase);
    return !item->is_deleting && !view_equal_str(phase, "Succeeded") &&
           !view_equal_str(phase, "Failed");
}

static bool claim_matches(const struct claim *c, const struct kube_item *item)
{
    return kube_label_selector_matches_labels(c->selector, item->labels, item->n_labels) &&
           (c->fits == NULL || c->fits(c->owner, item));
}

/* Moves what stays the owner's to the front, and counts what does not. */
static size_t claim_keep(struct control_sync *s,
                         const struct claim *c,
                         const char *resource,
                         struct kube_item **items,
                         size_t n,
                         size_t *ret_patches)
{
    size_t kept = 0;

    for (size_t i = 0; i < n; i++) {
        /* The uid alone does not make a reference the owner's. */
        if (!claim_looks_at(c, items[i]) || !view_equal_str(items[i]->owner.kind, c->kind->kind) ||
            !view_equal(items[i]->owner.name, kube_meta_name(c->owner))) {
            continue;
        }
        if (claim_matches(c, items[i])) {
            items[kept++] = items[i];
        } else if (!kube_meta_is_deleting(c->owner)) {
            claim_patch(s, resource, items[i], NULL, kube_meta_uid(c->owner));
            ++*ret_patches;
        }
    }
    return kept;
}

/* The garbage collector would delete what a deleted owner adopts. So if the owner's cache is older
 * than the orphan, the API server is asked. After false, the key comes again. */
static bool
claim_owner_lives(struct control_sync *s, const struct claim *c, const struct kube_item *orphan)
{
    const struct kube_cache *owners = control_cache(s->control, c->kind->resource);
    yyjson_mut_val *live;

    if (owners->revision >= orphan->revision) {
        return true;
    }
    if (!control_get_live(s, owners->resource, orphan->namespace, kube_meta_name(c->owner),
                          &live)) {
        return false;
    }
    if (!view_equal(kube_meta_uid(live), kube_meta_uid(c->owner)) || kube_meta_is_deleting(live)) {
        control_again(s, CONTROL_SLOW_MS);
        return false;
    }
    return true;
}

/* Returns the number of orphans, or SIZE_MAX if the owner may have been deleted. */
static size_t claim_adopt(struct control_sync *s,
                          const struct claim *c,
                          const char *resource,
                          struct kube_item ***ret_items)
{
    struct control_filter filter = {
        .namespace = kube_meta_namespace(c->owner), .selector = c->selector, .is_orphan = true};
    struct kube_item **items = NULL;
    size_t n = kube_meta_is_deleting(c->owner) ? 0 : control_find(s, resource, &filter, &items);
    size_t patches = 0;

    for (size_t i = 0; i < n; i++) {
        if (!items[i]->is_deleting && claim_looks_at(c, items[i]) && claim_matches(c, items[i])) {
            if (!claim_owner_lives(s, c, items[i])) {
                return SIZE_MAX;
            }
            claim_patch(s, resource, items[i], owner_reference(s, c->kind, c->owner),
                        kube_meta_uid(c->owner));
            items[patches++] = items[i];
        }
    }
    *ret_items = items;
    return patches;
}

static void claim_join(struct control_sync *s,
                       struct kube_item ***items,
                       size_t *n,
                       struct kube_item **more,
                       size_t n_more)
{
    struct kube_item **all = arena_calloc(s->arena, *n + n_more + 1, sizeof(void *));

    if (all == NULL) {
        s->edit.failed = true;
        return;
    }
    for (size_t i = 0; i < *n + n_more; i++) {
        all[i] = i < *n ? (*items)[i] : more[i - *n];
    }
    *items = all;
    *n += n_more;
}

bool claim_find(struct control_sync *s,
                const struct claim *c,
                const char *resource,
                struct kube_item ***ret_items,
                size_t *ret_n)
{
    struct control_filter filter = {.namespace = kube_meta_namespace(c->owner),
                                    .owner = kube_meta_uid(c->owner)};
    size_t patches = 0;
    size_t n = control_find(s, resource, &filter, ret_items);
    struct kube_item **orphans;

    *ret_n = claim_keep(s, c, resource, *ret_items, n, &patches);
    n = claim_adopt(s, c, resource, &orphans);
    if (n == SIZE_MAX) {
        return false;
    }
    if (patches + n > 0 && s->stuck_ms < PATIENCE_MS) {
        if (s->stuck_ms > 0) {
            control_again(s, PATIENCE_MS - s->stuck_ms);
        }
        return false;
    }
    /* What cannot be adopted counts all the same, or it would be created a second time. */
    if (n > 0) {
        claim_join(s, ret_items, ret_n, orphans, n);
    }
    return !s->edit.failed;
}

/* --- selectors -------------------------------------------------------------------------------- */

static yyjson_mut_val *
selector_of(yyjson_mut_doc *doc, const struct owner_kind *kind, yyjson_mut_val *owner)
{
    yyjson_mut_val *selector = kube_json_get(kube_json_get(owner, "spec"), "selector");
    yyjson_mut_val *wrapped;
    yyjson_mut_val *labels;

    if (!kind->has_plain_selector || selector == NULL) {
        return selector;
    }
    wrapped = yyjson_mut_obj(doc);
    labels = kube_json_copy(doc, selector);
    if (wrapped == NULL || labels == NULL ||
        !yyjson_mut_obj_put(wrapped, yyjson_mut_str(doc, "matchLabels"), labels)) {
        return NULL;
    }
    return wrapped;
}

/* What selects everything would take all pods of the namespace: nobody can have meant that. */
static int selector_read(yyjson_mut_doc *doc,
                         const struct owner_kind *kind,
                         yyjson_mut_val *owner,
                         struct kube_label_selector *ret)
{
    int err = kube_label_selector_read(selector_of(doc, kind, owner), ret, NULL);

    if (err == 0 && (ret->nothing || kube_label_selector_is_everything(ret))) {
        kube_label_selector_fini(ret);
        err = KVS_E_INVALID;
    }
    return err;
}

bool claim_selector(struct control_sync *s,
                    const struct owner_kind *kind,
                    yyjson_mut_val *owner,
                    struct kube_label_selector *ret_selector)
{
    int err = selector_read(s->edit.doc, kind, owner, ret_selector);

    s->edit.failed = s->edit.failed || err == KVS_E_NOMEM;
    return err == 0;
}

/* --- from changes to keys --------------------------------------------------------------------- */

bool claim_labels_equal(const struct kube_item *a, const struct kube_item *b)
{
    if (a->n_labels != b->n_labels) {
        return false;
    }
    for (size_t i = 0; i < a->n_labels; i++) {
        if (!view_equal(a->labels[i].key, b->labels[i].key) ||
            !view_equal(a->labels[i].value, b->labels[i].value)) {
            return false;
        }
    }
    return true;
}

/* False if an owner surely does not select an object: there may be thousands of owners, and reading
 * each for every new object is too much. A label that is selected stands in the owner's text. */
static bool owner_may_select(const struct kube_item *owner, const struct kube_item *item)
{
    struct kvs_view json = kube_item_json(owner);
    char text[512];

    if (memmem(json.data, json.len, "\"matchExpressions\"", strlen("\"matchExpressions\"")) !=
        NULL) {
        return true;
    }
    for (size_t i = 0; i < item->n_labels; i++) {
        const struct kube_label *label = &item->labels[i];
        int len = snprintf(text, sizeof text, "\"%.*s\":\"%.*s\"", PRINT_VIEW(label->key),
                           PRINT_VIEW(label->value));

        if (len < 0 || (size_t)len >= sizeof text ||
            memmem(json.data, json.len, text, (size_t)len) != NULL) {
            return true;
        }
    }
    return false;
}

static bool owner_selects(const struct owner_kind *kind,
                          const struct kube_item *owner,
                          const struct kube_item *item)
{
    struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct kube_label_selector selector;
    yyjson_mut_doc *doc = NULL;
    bool selects = false;

    if (kube_json_read(kube_item_json(owner), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return true; /* No memory: a look too many does no harm. */
    }
    if (selector_read(doc, kind, yyjson_mut_doc_get_root(doc), &selector) == 0) {
        selects = kube_label_selector_matches_labels(&selector, item->labels, item->n_labels);
        kube_label_selector_fini(&selector);
    }
    yyjson_mut_doc_free(doc);
    return selects;
}

static void
map_adopters(struct control_map *m, const struct owner_kind *kind, const struct kube_item *item)
{
    struct kube_cache *owners = control_cache(control_map_control(m), kind->resource);
    struct kvs_view prefix = view_make(item->key.data, item->namespace.len + 1);
    struct kube_keymap_at at = kube_keymap_seek(&owners->objects, prefix);
    struct kube_item *owner;

    while ((owner = kube_keymap_next(&owners->objects, &at, NULL)) != NULL &&
           view_equal(owner->namespace, item->namespace)) {
        if (owner_may_select(owner, item) && owner_selects(kind, owner, item)) {
            control_map_key(m, owner->key);
        }
    }
}

void claim_map(struct control_map *m,
               const struct owner_kind *kind,
               const struct kube_item *old,
               const struct kube_item *now)
{
    control_map_owner(m, kind->kind, old, now);
    /* An owner may be waiting for its adoption, or count it although that is refused. */
    if (old != NULL && !old->is_deleting && old->n_labels > 0 && !item_has_controller(old) &&
        (now == NULL || now->is_deleting || now->is_ready != old->is_ready)) {
        map_adopters(m, kind, old);
    }
    if (now == NULL || now->is_deleting || now->n_labels == 0 || item_has_controller(now)) {
        return;
    }
    if (old == NULL || item_has_controller(old) || !claim_labels_equal(old, now)) {
        map_adopters(m, kind, now);
    }
}

struct kube_item *
claim_controller(struct control *c, const struct owner_kind *kind, const struct kube_item *item)
{
    struct kube_item *owner = NULL;

    if (view_equal_str(item->owner.kind, kind->kind)) {
        owner = control_item(c, kind->resource, item->namespace, item->owner.name);
    }
    return owner != NULL && view_equal(owner->uid, item->owner.uid) ? owner : NULL;
}
