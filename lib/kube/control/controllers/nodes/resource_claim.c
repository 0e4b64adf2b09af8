#include "kube/control/controllers/nodes/resource_claim.h"

#include <stdio.h>

#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/settle.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/json/ring.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/resource_claims.h"

#define CLAIMS           "resourceclaims"
#define ENTRY_ANNOTATION "resource.kubernetes.io/pod-claim-name"

/* A key is one of these letters and "namespace/name". */
enum { KEY_POD = 'p', KEY_CLAIM = 'c', KEY_DEALLOCATED = 'd' };
enum { KEY_MAX = 320, NAME_BASE_MAX = 57 };

static struct kvs_view field_of(const struct kube_item *pod, const char *name)
{
    struct kvs_view value = {NULL, 0};

    (void)kube_item_field(pod, view_str(name), &value);
    return value;
}

/* It does not run and never will. */
static bool pod_is_done(const struct kube_item *pod)
{
    struct kvs_view phase = field_of(pod, "status.phase");

    return view_equal_str(phase, "Succeeded") || view_equal_str(phase, "Failed") ||
           (pod->is_deleting && field_of(pod, "spec.nodeName").len == 0);
}

/* --- pods ------------------------------------------------------------------------------------- */

static struct kvs_view name_base(struct control_sync *s, struct kvs_view pod, struct kvs_view entry)
{
    size_t len = pod.len + entry.len + 2;

    if (len > NAME_BASE_MAX) {
        pod = view_trim(
            view_make(pod.data, pod.len * NAME_BASE_MAX < len ? 1 : pod.len * NAME_BASE_MAX / len),
            ".");
        entry.len = entry.len * NAME_BASE_MAX / len;
    }
    return sync_print(s, "%.*s-%.*s%s", PRINT_VIEW(pod), PRINT_VIEW(entry),
                      len > NAME_BASE_MAX ? "" : "-");
}

static void claim_create(struct control_sync *s, yyjson_mut_val *pod, yyjson_mut_val *entry)
{
    static const struct owner_kind pod_kind = {"v1", "Pod", "pods", false};
    static const char reason[] = "FailedResourceClaimCreation";
    struct kvs_view name = kube_json_get_str(entry, "name");
    struct kvs_view from = kube_json_get_str(entry, "resourceClaimTemplateName");
    yyjson_mut_val *template =
        control_get(s, "resourceclaimtemplates", kube_meta_namespace(pod), from);
    yyjson_mut_val *claim = kube_json_get(template, "spec");
    yyjson_mut_val *owner = owner_reference(s, &pod_kind, pod);
    yyjson_mut_val *metadata;

    if (claim == NULL) {
        control_event(s, pod, "Warning", reason,
                      "PodResourceClaim %.*s: resource claim template \"%.*s\": "
                      "resourceclaimtemplate.resource.k8s.io \"%.*s\" not found",
                      PRINT_VIEW(name), PRINT_VIEW(from), PRINT_VIEW(from));
        return;
    }
    metadata = edit_object(&s->edit, claim, "metadata");
    edit_text(&s->edit, metadata, "generateName", name_base(s, kube_meta_name(pod), name));
    edit_text(&s->edit, edit_object(&s->edit, metadata, "annotations"), ENTRY_ANNOTATION, name);
    if (kube_gates_minor(controllers_config(s)->gates) >= 35) {
        kube_json_remove(owner, "blockOwnerDeletion");
    }
    edit_append(&s->edit, metadata, "ownerReferences", owner);
    control_event_failed(
        s, control_create(s, CLAIMS, kube_meta_namespace(pod), claim), pod, reason,
        sync_print(s, "PodResourceClaim %.*s: create ResourceClaim : %%M", PRINT_VIEW(name)).data);
}

/* A map from the names of the pod's entries to the claims that were created for them. */
static yyjson_mut_val *claims_created(struct control_sync *s, const struct kube_item *pod)
{
    const struct control_filter owned = {.namespace = pod->namespace, .owner = pod->uid};
    yyjson_mut_val *created = edit_new(&s->edit);
    struct kube_item **claims;
    size_t n = control_find(s, CLAIMS, &owned, &claims);
    struct kvs_view entry;

    for (size_t i = 0; i < n; i++) {
        if (kube_meta_annotation(control_read(s, claims[i]), VIEW_LITERAL(ENTRY_ANNOTATION),
                                 &entry)) {
            edit_map(&s->edit, created, entry, claims[i]->name);
        }
    }
    return created;
}

/* A claim is created in one sync and recorded in the next, so a restart creates no second one. */
static void entry_fill(struct control_sync *s,
                       yyjson_mut_val *pod,
                       yyjson_mut_val *entry,
                       yyjson_mut_val *created)
{
    struct kvs_view name = kube_json_get_str(entry, "name");
    yyjson_mut_val *claim = kube_json_get_view(created, name);
    yyjson_mut_val *statuses;
    yyjson_mut_val *status;

    if (claim == NULL) {
        claim_create(s, pod, entry);
        return;
    }
    statuses = edit_list(&s->edit, edit_object(&s->edit, pod, "status"), "resourceClaimStatuses");
    status = kube_claim_find(statuses, "name", name);
    if (status == NULL) {
        status = edit_new(&s->edit);
        edit_text(&s->edit, status, "name", name);
        edit_push(&s->edit, statuses, status);
    }
    edit_copy(&s->edit, status, "resourceClaimName", claim);
}

/* For pods that got their node without the scheduler. */
static void
claim_reserve(struct control_sync *s, yyjson_mut_val *claim, const struct kube_item *pod)
{
    yyjson_mut_val *user;

    if (kube_claim_allocation(claim) == NULL ||
        kube_claim_find(kube_claim_users(claim), "uid", pod->uid) != NULL) {
        return;
    }
    user = edit_new(&s->edit);
    edit_text(&s->edit, user, "resource", VIEW_LITERAL("pods"));
    edit_text(&s->edit, user, "name", pod->name);
    edit_text(&s->edit, user, "uid", pod->uid);
    edit_append(&s->edit, kube_json_get(claim, "status"), "reservedFor", user);
    (void)control_update(s, CLAIMS, "status", claim);
}

static void pod_sync(struct control_sync *s, const struct kube_item *item)
{
    yyjson_mut_val *pod = control_read(s, item);
    yyjson_mut_val *created = NULL;

    JSON_EACH(entry, kube_json_get(kube_json_get(pod, "spec"), "resourceClaims")) {
        struct kvs_view name;
        bool is_named = kube_claim_name_of(pod, entry, &name);
        const struct kube_item *claim =
            name.len == 0 ? NULL : control_item(s->control, CLAIMS, item->namespace, name);

        if (is_named && name.len == 0) {
            continue;
        }
        if (kube_json_get(entry, "resourceClaimTemplateName") != NULL &&
            (claim == NULL || !view_equal(claim->owner.uid, item->uid))) {
            if (is_named &&
                !control_has_seen(s, control_cache(s->control, CLAIMS), item->revision)) {
                return;
            }
            created = created != NULL ? created : claims_created(s, item);
            entry_fill(s, pod, entry, created);
        } else if (field_of(item, "spec.nodeName").len > 0) {
            claim_reserve(s, control_read(s, claim), item);
        }
    }
    if (created != NULL) {
        (void)settle_update(s, "pods", "status", item, pod);
    }
}

/* --- claims ----------------------------------------------------------------------------------- */

/* A pod that the cache lacks may be new, until the cache is as recent as the claim. */
static bool
user_has_ended(struct control_sync *s, const struct kube_item *claim, yyjson_mut_val *user)
{
    const struct kube_item *pod =
        control_item(s->control, "pods", claim->namespace, kube_json_get_str(user, "name"));

    if (pod != NULL && view_equal(pod->uid, kube_json_get_str(user, "uid"))) {
        return pod_is_done(pod);
    }
    return control_has_seen(s, control_cache(s->control, "pods"), claim->revision);
}

static void claim_unprotect(struct control_sync *s, yyjson_mut_val *claim)
{
    if (kube_claim_allocation(claim) == NULL &&
        kube_meta_remove_finalizer(claim, VIEW_LITERAL(KUBE_CLAIM_FINALIZER))) {
        (void)control_update(s, CLAIMS, NULL, claim);
    }
}

static void claim_sync(struct control_sync *s, const struct kube_item *item)
{
    yyjson_mut_val *claim = control_read(s, item);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_claim_users(claim));
    const struct kube_item *owner;
    yyjson_mut_val *user;
    bool changed = false;
    bool is_unused;

    while ((user = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_claim_user_is_pod(user) && user_has_ended(s, item, user)) {
            ring_remove_item(&it);
            changed = true;
        }
    }
    is_unused = kube_json_is_empty(kube_claim_users(claim));
    /* Without the finalizer, the allocation is not the scheduler's. */
    if (is_unused && (changed || item->is_deleting) && kube_claim_allocation(claim) != NULL &&
        kube_meta_has_finalizer(claim, VIEW_LITERAL(KUBE_CLAIM_FINALIZER))) {
        kube_json_remove(kube_json_get(claim, "status"), "allocation");
        changed = true;
    }
    if (changed) {
        (void)control_update(s, CLAIMS, "status", claim);
    } else if (item->is_deleting) {
        claim_unprotect(s, claim);
    } else if (is_unused && view_equal_str(item->owner.kind, "Pod")) {
        /* If the pod is gone, the garbage collector deletes the claim. */
        owner = control_item(s->control, "pods", item->namespace, item->owner.name);
        if (owner != NULL && view_equal(owner->uid, item->owner.uid) && pod_is_done(owner)) {
            (void)control_delete_unchanged(s, CLAIMS, item, NULL);
        }
    }
}

static void key_sync(struct control_sync *s, struct kvs_view key)
{
    char kind = *(const char *)key.data;
    const struct kube_item *item = kube_cache_get(
        control_cache(s->control, kind == KEY_POD ? "pods" : CLAIMS), view_skip(key, 1));

    if (item == NULL) {
        return;
    }
    if (kind == KEY_CLAIM) {
        claim_sync(s, item);
    } else if (kind == KEY_DEALLOCATED) {
        claim_unprotect(s, control_read(s, item));
    } else if (!item->is_deleting && !pod_is_done(item)) {
        pod_sync(s, item);
    }
}

/* --- changes ---------------------------------------------------------------------------------- */

static void
map_key(struct control_map *m, char kind, struct kvs_view namespace, struct kvs_view name)
{
    char key[KEY_MAX];

    (void)snprintf(key, sizeof key, "%c%.*s/%.*s", kind, PRINT_VIEW(namespace), PRINT_VIEW(name));
    control_map_key(m, view_str(key));
}

/* Queues the pods or claims of a namespace that contain `text`. */
static void
map_mentioning(struct control_map *m, char kind, struct kvs_view namespace, struct kvs_view text)
{
    const struct kube_cache *cache =
        control_cache(control_map_control(m), kind == KEY_POD ? "pods" : CLAIMS);
    struct kube_keymap_at at = kube_cache_seek(cache, namespace);
    const struct kube_item *item;

    while ((item = kube_cache_next(cache, &at, namespace)) != NULL) {
        if (item_mentions(item, text)) {
            map_key(m, kind, namespace, item->name);
        }
    }
}

static void map_claim_of(struct control_map *m, const struct kube_item *pod, yyjson_mut_val *entry)
{
    if (kube_json_get(entry, "resourceClaimName") != NULL) {
        map_key(m, KEY_CLAIM, pod->namespace, kube_json_get_str(entry, "resourceClaimName"));
    }
}

static void map_claims_of(struct control_map *m, const struct kube_item *item)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;
    yyjson_mut_val *status;

    if (kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) != 0) {
        map_mentioning(m, KEY_CLAIM, item->namespace, item->uid);
        return;
    }
    status = kube_json_get(doc->root, "status");
    JSON_EACH(entry, kube_json_get(kube_json_get(doc->root, "spec"), "resourceClaims")) {
        map_claim_of(m, item, entry);
    }
    JSON_EACH(entry, kube_json_get(status, "resourceClaimStatuses")) {
        map_claim_of(m, item, entry);
    }
    map_claim_of(m, item, kube_json_get(status, "extendedResourceClaimStatus"));
    yyjson_mut_doc_free(doc);
}

static void map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_item *pod = now != NULL ? now : old;

    if (!item_mentions(pod, VIEW_LITERAL("\"resourceClaim"))) {
        return;
    }
    if (now == NULL || pod_is_done(pod)) {
        map_claims_of(m, pod);
    } else {
        map_key(m, KEY_POD, pod->namespace, pod->name);
    }
}

/* The scheduler adds the finalizer before the allocation, so only a claim that has just lost its
 * allocation loses the finalizer. */
static void
map_claim(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kvs_view allocation = VIEW_LITERAL("\"status\":{\"allocation\":");
    const struct kube_item *claim = now != NULL ? now : old;
    bool was_allocated = item_mentions(old, allocation);
    bool is_allocated = item_mentions(now, allocation);

    if (was_allocated && !is_allocated) {
        map_key(m, KEY_DEALLOCATED, claim->namespace, claim->name);
    }
    map_key(m, KEY_CLAIM, claim->namespace, claim->name);
    if (view_equal_str(claim->owner.kind, "Pod")) {
        map_key(m, KEY_POD, claim->namespace, claim->owner.name);
    } else if (old != NULL && is_allocated && !was_allocated) {
        map_mentioning(m, KEY_POD, claim->namespace, claim->name);
    }
}

static void
map_template(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (old == NULL) {
        map_mentioning(m, KEY_POD, now->namespace, now->name);
    }
}

static const struct control_watch watches[] = {
    {"pods", map_pod},
    {CLAIMS, map_claim},
    {"resourceclaimtemplates", map_template},
    {NULL, NULL},
};

const struct controller controller_resource_claim = {
    .name = "resource_claim",
    .watches = watches,
    .sync = key_sync,
    .may_overlap = true,
};
