#include "kube/control/controllers/storage/claim_unused.h"

#include "base/alloc.h"
#include "base/must.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/nodes/resource_claim.h"
#include "kube/control/controllers/storage/pod_claims.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/json/fields.h"

/* --- the index -------------------------------------------------------------------------------- */

struct indexing {
    struct claim_users *users;
    struct control_map *map; /* NULL: no keys are queued */
    const struct kube_item *pod;
    bool is_gone;
};

static void index_claim(struct control_sync *s, struct kvs_view claim, void *ctx)
{
    const struct indexing *x = ctx;
    void *before;
    BUF(key);

    (void)s;
    buf_printf(&key, "%.*s/%.*s", PRINT_VIEW(x->pod->namespace), PRINT_VIEW(claim));
    if (x->map != NULL) {
        control_map_key(x->map, buf_view(&key));
    }
    buf_printf(&key, "/%.*s", PRINT_VIEW(x->pod->name));
    kvs_free(kube_keymap_remove(&x->users->entries, buf_view(&key)));
    if (!x->is_gone) {
        char *entry = kvs_strndup((const char *)key.data, key.len);

        must(kube_keymap_put(&x->users->entries, view_make(entry, key.len), entry, &before));
    }
}

static void index_pod(struct indexing x)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;

    if (x.pod != NULL && pod_may_have_claims(x.pod) &&
        kube_json_read(kube_item_json(x.pod), &limits, kube_json_heap(), &doc, NULL) == 0) {
        pod_each_claim(NULL, doc->root, index_claim, &x);
        yyjson_mut_doc_free(doc);
    }
}

static void index_all(struct control_sync *s, struct claim_users *users)
{
    const struct control_filter all = {.field = NULL};
    struct kube_item **pods;
    size_t n = control_find(s, "pods", &all, &pods);

    for (size_t i = 0; i < n; i++) {
        index_pod((struct indexing){.users = users, .pod = pods[i]});
    }
    users->is_indexed = !s->edit.failed;
}

void claim_users_map_pod(struct control_map *m,
                         const struct kube_item *old,
                         const struct kube_item *now)
{
    struct claim_users *users = control_map_state(m);
    bool is_same = old != NULL && now != NULL && view_equal(old->uid, now->uid);

    if (users->is_indexed && (!is_same || now->is_deleting || pod_has_ended(now))) {
        index_pod((struct indexing){users, m, is_same ? NULL : old, true});
        index_pod((struct indexing){users, m, now, now == NULL || pod_has_ended(now)});
    }
}

void claim_users_fini(void *state)
{
    struct claim_users *users = state;
    struct kube_keymap_at at = {0, 0};
    void *entry;

    while ((entry = kube_keymap_next(&users->entries, &at, NULL)) != NULL) {
        kvs_free(entry);
    }
    kube_keymap_fini(&users->entries);
}

/* --- the condition ---------------------------------------------------------------------------- */

static bool any_runs(struct corev1_container_status_items containers)
{
    ITEMS_EACH(container, containers) {
        if (!FIELD_IS_SET(container, state, terminated) &&
            !FIELD_IS_SET(container, state, waiting)) {
            return true;
        }
    }
    return false;
}

static bool
pod_refers_to(struct control_sync *s, const struct kube_item *item, const struct kube_item *claim)
{
    struct corev1_pod pod = JSON_AS(corev1_pod, control_read(s, item));

    if (pod.json == NULL || pod_has_ended(item) ||
        (item->is_deleting && !any_runs(FIELD(pod, status, containerStatuses)) &&
         !any_runs(FIELD(pod, status, initContainerStatuses)) &&
         !any_runs(FIELD(pod, status, ephemeralContainerStatuses)))) {
        return false;
    }
    FIELD_EACH(volume, pod, spec, volumes) {
        if (view_equal(FIELD_TEXT(volume, persistentVolumeClaim, claimName), claim->name)) {
            return true;
        }
    }
    return view_equal(claim->owner.uid, item->uid); /* an ephemeral volume */
}

static bool claim_is_used(struct control_sync *s, const struct kube_item *claim)
{
    struct claim_users *users = s->state;
    struct kvs_view prefix = sync_print(s, "%.*s/", PRINT_VIEW(claim->key));
    struct kube_keymap_at at;
    struct kvs_view key;

    if (!users->is_indexed) {
        index_all(s, users);
    }
    at = kube_keymap_seek(&users->entries, prefix);
    while (kube_keymap_next(&users->entries, &at, &key) != NULL && view_has_prefix(key, prefix)) {
        struct kvs_view pod = view_skip(key, prefix.len);

        if (pod_refers_to(s, control_item(s->control, "pods", claim->namespace, pod), claim)) {
            return true;
        }
    }
    return false;
}

void claim_report_unused(struct control_sync *s, const struct kube_item *item)
{
    const struct condition used = {"Unused", "False", "PodUsingPVC",
                                   VIEW_LITERAL("A pod is currently referencing this PVC"), NULL};
    const struct condition unused = {"Unused", "True", "NoPodsUsingPVC",
                                     VIEW_LITERAL("No pods are currently referencing this PVC"),
                                     NULL};
    yyjson_mut_val *claim = control_read(s, item);
    yyjson_mut_val *status = kube_json_get(claim, "status");
    const struct condition *c;

    /* A write to a pending claim would conflict with the binder's. */
    if (item->is_deleting || !kube_json_is(status, "phase", "Bound")) {
        return;
    }
    c = claim_is_used(s, item) ? &used : &unused;
    if (!condition_is(status, c->type, c->status) &&
        (c == &used || control_knows_all(s, control_resource("pods"), item->namespace,
                                         item->revision) == CONTROL_KNOWN)) {
        condition_put(s, status, c);
        (void)control_update(s, "persistentvolumeclaims", "status", claim);
    }
}

void claim_retract_unused(struct control_sync *s, const struct kube_item *item)
{
    yyjson_mut_val *claim =
        item_mentions(item, VIEW_LITERAL("UsingPVC\"")) ? control_read(s, item) : NULL;
    yyjson_mut_val *status = kube_json_get(claim, "status");

    if (!item->is_deleting &&
        (condition_is(status, "Unused", "True") || condition_is(status, "Unused", "False"))) {
        condition_remove(status, "Unused");
        (void)control_update(s, "persistentvolumeclaims", "status", claim);
    }
}
