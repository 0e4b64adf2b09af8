/* Creates a VolumeAttachment for each node whose pods use a volume, if its driver requires
 * attachment. The driver's controller attaches the volume and reports the result there. Keys are
 * nodes.
 *
 *   a pod of the node claims a volume --> VolumeAttachment --(attached)--> the node's status
 *                                            --> its kubelet mounts the volume
 *
 * attacher_detach.c handles volumes that are no longer used, attacher_disks.c iSCSI and Fibre
 * Channel. */

#include "base/attr.h"
#include "base/view.h"
#include "kube/control/controllers/storage/attacher_int.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/storage/pod_claims.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/volume/disk.h"

enum { SOON_MS = 2000, RETRY_MS = 15000 };

/* --- what pods want --------------------------------------------------------------------------- */

struct wanting {
    struct kvs_view node;
    yyjson_mut_val *pod;
    struct attach_wanted *list;
};

static bool attaches(struct control_sync *s, struct kvs_view driver)
{
    yyjson_mut_val *object = control_get(s, "csidrivers", view_make("", 0), driver);
    yyjson_mut_val *required = kube_json_get(kube_json_get(object, "spec"), "attachRequired");

    return !kube_json_is_set(required) || yyjson_mut_get_bool(required);
}

static void want_volume(struct control_sync *s, struct wanting *w, yyjson_mut_val *volume)
{
    yyjson_mut_val *source = kube_json_get(kube_json_get(volume, "spec"), "csi");
    struct kvs_view driver = kube_json_get_str(source, "driver");
    struct kvs_view name = kube_meta_name(volume);
    struct attach_wanted *one = w->list;

    while (one != NULL && (one->is_disk || !view_equal(one->name, name))) {
        one = one->next;
    }
    if (one == NULL && source != NULL && attaches(s, driver)) {
        one = arena_calloc(s->arena, 1, sizeof *one);
        one->next = w->list;
        one->volume = volume;
        one->name = name;
        one->unique = attacher_unique(s, name);
        csi_attachment_id(kube_json_get_str(source, "volumeHandle"), driver, w->node, one->id);
        w->list = one;
    }
    if (one != NULL && one->n_pods < ARRAY_LEN(one->pods)) {
        one->pods[one->n_pods++] = w->pod;
    }
}

/* `volume` is the PersistentVolume of `spec`, or NULL if that is a pod's volume. */
static void
want_disk(struct control_sync *s, struct wanting *w, yyjson_mut_val *spec, yyjson_mut_val *volume)
{
    struct attach_wanted *one = w->list;
    struct kvs_view unique;

    if (!volume_is_disk(spec)) {
        return;
    }
    unique = volume_disk_name(spec, s->arena);
    while (one != NULL && !view_equal(one->unique, unique)) {
        one = one->next;
    }
    if (one == NULL) {
        one = arena_alloc(s->arena, sizeof *one);
        *one = (struct attach_wanted){.next = w->list, .is_disk = true, .unique = unique};
        w->list = one;
    }
    if (attacher_is_shareable(one)) { /* the strictest use counts */
        one->volume = volume;
        one->name = volume != NULL ? kube_meta_name(volume) : kube_json_get_str(spec, "name");
    }
    if (one->n_pods < ARRAY_LEN(one->pods)) {
        one->pods[one->n_pods++] = w->pod;
    }
}

static void want_inline(struct control_sync *s, struct wanting *w)
{
    JSON_EACH(volume, kube_json_get(kube_json_get(w->pod, "spec"), "volumes")) {
        want_disk(s, w, volume, NULL);
    }
}

static bool may_want(const struct kube_item *pod)
{
    return pod_may_have_claims(pod) || attacher_pod_may_have_disks(pod);
}

/* Retries later if the claim is not bound yet. */
static void want_claim(struct control_sync *s, struct kvs_view name, void *ctx)
{
    struct wanting *w = ctx;
    yyjson_mut_val *claim =
        control_get(s, "persistentvolumeclaims", kube_meta_namespace(w->pod), name);
    struct kvs_view bound = kube_json_get_str(kube_json_get(claim, "spec"), "volumeName");
    yyjson_mut_val *volume =
        bound.len > 0 ? control_get(s, "persistentvolumes", view_make("", 0), bound) : NULL;
    yyjson_mut_val *owner = kube_json_get(kube_json_get(volume, "spec"), "claimRef");

    if (volume != NULL && claim != NULL &&
        view_equal(kube_json_get_str(owner, "uid"), kube_meta_uid(claim))) {
        want_volume(s, w, volume);
        want_disk(s, w, kube_json_get(volume, "spec"), volume);
    } else {
        control_again(s, SOON_MS);
    }
}

static struct attach_wanted *wanted_on(struct control_sync *s, struct kvs_view node)
{
    const struct control_filter here = {.field = "spec.nodeName", .value = node};
    struct wanting w = {.node = node};
    struct kube_item **pods;
    size_t n = control_find(s, "pods", &here, &pods);

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        if (may_want(pods[i]) && !pod_has_ended(pods[i])) {
            w.pod = control_read(s, pods[i]);
            pod_each_claim(s, w.pod, want_claim, &w);
            want_inline(s, &w);
        }
    }
    return w.list;
}

static void tell_pods(struct control_sync *s,
                      const struct attach_wanted *w,
                      bool warning,
                      const char *reason,
                      const char *text)
{
    for (size_t i = 0; i < w->n_pods; i++) {
        control_event(s, w->pods[i], warning ? "Warning" : "Normal", reason, "%s", text);
    }
}

/* --- attaching -------------------------------------------------------------------------------- */

/* Pods of another node that use the volume, separated by commas. */
static struct kvs_view
users_on(struct control_sync *s, struct kvs_view node, yyjson_mut_val *volume)
{
    yyjson_mut_val *owner = kube_json_get(kube_json_get(volume, "spec"), "claimRef");
    const struct control_filter there = {.namespace = kube_json_get_str(owner, "namespace"),
                                         .field = "spec.nodeName",
                                         .value = node};
    struct kvs_view names = VIEW_LITERAL("");
    struct kube_item **pods;
    size_t n = control_find(s, "pods", &there, &pods);

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        if (pod_names_claim(s, pods[i], kube_json_get_str(owner, "name"))) {
            names = sync_print(s, "%.*s%s%.*s", PRINT_VIEW(names), names.len > 0 ? ", " : "",
                               PRINT_VIEW(pods[i]->name));
        }
    }
    return names;
}

bool attacher_is_shareable(const struct attach_wanted *w)
{
    yyjson_mut_val *modes = kube_json_get(kube_json_get(w->volume, "spec"), "accessModes");

    JSON_EACH(mode, modes) {
        if (view_equal_str(kube_json_str(mode), "ReadWriteMany") ||
            view_equal_str(kube_json_str(mode), "ReadOnlyMany")) {
            return true;
        }
    }
    return w->volume == NULL;
}

/* True if it is in the cache, or was created too recently to be there. */
static bool exists(struct control_sync *s, const struct attachment *a)
{
    return a->revision == 0
               ? s->steady_ns - a->ordered_ns < ORDERED_NS
               : control_item(s->control, "volumeattachments", view_make("", 0), a->name) != NULL;
}

/* The attachment to another node, if the volume allows only one node; else NULL. */
static const struct attachment *elsewhere(struct control_sync *s, const struct attach_wanted *w)
{
    const struct attacher *state = s->state;
    struct kube_keymap_at at = {0, 0};
    const struct attachment *a;

    while (!attacher_is_shareable(w) &&
           (a = kube_keymap_next(&state->attachments, &at, NULL)) != NULL) {
        if (view_equal(a->volume, w->name) && !view_equal_str(a->name, w->id) && exists(s, a)) {
            return a;
        }
    }
    return NULL;
}

void attacher_tell_refusal(struct control_sync *s,
                           const struct attach_wanted *w,
                           struct kvs_view other)
{
    struct kvs_view users = users_on(s, other, w->volume);
    struct kvs_view text =
        users.len > 0
            ? sync_print(s,
                         "Multi-Attach error for volume \"%.*s\" Volume is already used by pod(s) "
                         "%.*s",
                         PRINT_VIEW(w->name), PRINT_VIEW(users))
            : sync_print(s,
                         "Multi-Attach error for volume \"%.*s\" Volume is already exclusively "
                         "attached to one node and can't be attached to another",
                         PRINT_VIEW(w->name));

    if (!s->edit.failed) {
        tell_pods(s, w, true, "FailedAttachVolume", text.data);
    }
}

static void attach(struct control_sync *s, const struct attach_wanted *w, struct kvs_view node)
{
    yyjson_mut_val *source = kube_json_get(kube_json_get(w->volume, "spec"), "csi");
    const struct attachment *other = elsewhere(s, w);
    yyjson_mut_val *object = edit_new(&s->edit);
    yyjson_mut_val *spec = edit_object(&s->edit, object, "spec");

    if (other != NULL) {
        if (attacher_wait(s->state, node)) {
            attacher_tell_refusal(s, w, other->node);
        }
        control_again(s, RETRY_MS);
        return;
    }
    edit_text(&s->edit, edit_object(&s->edit, object, "metadata"), "name", view_str(w->id));
    edit_text(&s->edit, spec, "attacher", kube_json_get_str(source, "driver"));
    edit_text(&s->edit, edit_object(&s->edit, spec, "source"), "persistentVolumeName", w->name);
    edit_text(&s->edit, spec, "nodeName", node);
    control_event_failed(
        s, control_create(s, "volumeattachments", view_make("", 0), object), w->pods[0],
        "FailedAttachVolume",
        sync_print(s, "AttachVolume.Attach failed for volume \"%.*s\" : %%M", PRINT_VIEW(w->name))
            .data);
    attacher_order(s->state, w->id, node, w->name, s->steady_ns);
}

/* --- the node's status ------------------------------------------------------------------------ */

void attacher_tell_success(struct control_sync *s, const struct attach_wanted *w)
{
    tell_pods(
        s, w, false, "SuccessfulAttachVolume",
        sync_print(s, "AttachVolume.Attach succeeded for volume \"%.*s\" ", PRINT_VIEW(w->name))
            .data);
}

void attacher_list(struct control_sync *s, yyjson_mut_val *list, struct kvs_view unique)
{
    yyjson_mut_val *entry = edit_new(&s->edit);

    edit_text(&s->edit, entry, "name", unique);
    edit_text(&s->edit, entry, "devicePath", VIEW_LITERAL(""));
    edit_push(&s->edit, list, entry);
}

/* True if the volume may be mounted. The success event is recorded only once. */
static bool is_attached(struct control_sync *s, const struct attach_wanted *w, yyjson_mut_val *node)
{
    const struct kube_item *item =
        control_item(s->control, "volumeattachments", view_make("", 0), view_str(w->id));
    const struct attachment *a = item != NULL ? attacher_read(s->state, item) : NULL;

    if (a == NULL || a->is_deleting) {
        return false;
    }
    if (a->is_attached && !volume_is_listed(node, "volumesAttached", w->unique)) {
        attacher_tell_success(s, w);
    } else if (!a->is_attached && a->error.len > 0) {
        tell_pods(s, w, true, "FailedAttachVolume",
                  sync_print(s, "AttachVolume.Attach failed for volume \"%.*s\" : %.*s",
                             PRINT_VIEW(w->name), PRINT_VIEW(a->error))
                      .data);
    }
    return a->is_attached;
}

/* True if the node lists a volume that is neither wanted nor in use. The kubelet may have mounted
 * it since, so it is only detached if the Node has not changed. */
static bool has_idle_volume(const struct attach_wanted *wanted, yyjson_mut_val *node)
{
    JSON_EACH(volume, kube_json_get(kube_json_get(node, "status"), "volumesAttached")) {
        struct kvs_view name = kube_json_get_str(volume, "name");
        const struct attach_wanted *w = wanted;

        while (w != NULL && !view_equal(w->unique, name)) {
            w = w->next;
        }
        if (w == NULL && !volume_is_listed(node, "volumesInUse", name)) {
            return true;
        }
    }
    return false;
}

/* Lists only volumes that pods use: the kubelet must not mount one that is about to be detached. */
static struct control_effect *list_attached(struct control_sync *s,
                                            const struct attach_wanted *wanted,
                                            struct kvs_view node,
                                            yyjson_mut_val *object)
{
    yyjson_mut_val *before = kube_json_get(kube_json_get(object, "status"), "volumesAttached");
    yyjson_mut_val *after = yyjson_mut_arr(s->edit.doc);
    yyjson_mut_val *patch = edit_new(&s->edit);

    for (const struct attach_wanted *w = wanted; w != NULL; w = w->next) {
        if (!w->is_disk && !control_is_pending(s, view_str(w->id)) && is_attached(s, w, object)) {
            attacher_list(s, after, w->unique);
        }
    }
    if ((attacher_list_disks(s, wanted, node, object, after) || has_idle_volume(wanted, object)) &&
        object != NULL) {
        edit_text(&s->edit, edit_object(&s->edit, patch, "metadata"), "resourceVersion",
                  kube_json_get_str(kube_meta_get(object), "resourceVersion"));
    }
    if (object == NULL || kube_json_equal(before, after) ||
        (kube_json_is_empty(before) && kube_json_is_empty(after))) {
        return NULL;
    }
    edit_put(&s->edit, edit_object(&s->edit, patch, "status"), "volumesAttached", after);
    return control_patch(s, "nodes", "status", view_make("", 0), node, patch);
}

/* --- one node --------------------------------------------------------------------------------- */

static bool is_wanted(const struct attach_wanted *wanted, const struct attachment *a)
{
    while (wanted != NULL && !view_equal_str(a->name, wanted->id)) {
        wanted = wanted->next;
    }
    return wanted != NULL;
}

/* Attachments with other names were created manually and are left alone. */
static bool is_ours(struct control_sync *s, const struct attachment *a)
{
    yyjson_mut_val *volume = control_get(s, "persistentvolumes", view_make("", 0), a->volume);
    yyjson_mut_val *source = kube_json_get(kube_json_get(volume, "spec"), "csi");
    char id[CSI_ID_BYTES];

    if (source == NULL) {
        return a->name.len == CSI_ID_BYTES - 1 && memcmp(a->name.data, "csi-", 4) == 0;
    }
    csi_attachment_id(kube_json_get_str(source, "volumeHandle"),
                      kube_json_get_str(source, "driver"), a->node, id);
    return view_equal_str(a->name, id);
}

/* While the node's list is being written, nobody knows what it has, so nothing is taken from it. */
static const struct kvs_view listing = VIEW_LITERAL("volumesAttached");

static void attacher_sync(struct control_sync *s, struct kvs_view key)
{
    const struct kube_cache *cache = control_cache(s->control, "volumeattachments");
    const struct kube_item *node = control_item(s->control, "nodes", view_make("", 0), key);
    const struct attach_wanted *wanted = node != NULL ? wanted_on(s, key) : NULL;
    const struct attacher *state = s->state;
    bool is_listing = control_is_pending(s, listing);
    struct control_effect *listed;
    yyjson_mut_val *object;
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *item;

    if (s->edit.failed || (wanted == NULL && cache->objects.count == 0 && state->holds.count == 0 &&
                           !attacher_node_may_have_disks(node))) {
        return;
    }
    object = control_read(s, node);
    listed = is_listing ? NULL : list_attached(s, wanted, key, object);
    control_subject(listed, listing);
    while ((item = kube_keymap_next(&cache->objects, &at, NULL)) != NULL && !s->edit.failed) {
        struct attachment *a = attacher_read(s->state, item);

        if (a == NULL) {
            s->edit.failed = true;
        } else if (view_equal(a->node, key) && is_wanted(wanted, a)) {
            a->unwanted_ns = 0;
        } else if (view_equal(a->node, key) && !is_listing && is_ours(s, a)) {
            control_subject(control_after(s, attacher_detach(s, node, object, a), listed), a->name);
        }
    }
    for (const struct attach_wanted *w = wanted; w != NULL && !s->edit.failed; w = w->next) {
        if (!w->is_disk && control_item(s->control, "volumeattachments", view_make("", 0),
                                        view_str(w->id)) == NULL) {
            attach(s, w, key);
        }
    }
}

/* --- changes ---------------------------------------------------------------------------------- */

static void map_node_of(struct control_map *m, const struct kube_item *pod)
{
    struct kvs_view node = {NULL, 0};

    if (pod != NULL && kube_item_field(pod, VIEW_LITERAL("spec.nodeName"), &node) && node.len > 0) {
        control_map_key(m, node);
    }
}

/* Ignores pod updates that change neither its node nor whether it has ended. */
static void
attacher_map_pod(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    static const struct kvs_view name = VIEW_LITERAL("spec.nodeName");
    struct kvs_view before = {NULL, 0};
    struct kvs_view after = {NULL, 0};

    if (!may_want(now != NULL ? now : old)) {
        return;
    }
    if (old != NULL && now != NULL) {
        (void)kube_item_field(old, name, &before);
        (void)kube_item_field(now, name, &after);
        if (view_equal(before, after) && pod_has_ended(old) == pod_has_ended(now)) {
            return;
        }
    }
    map_node_of(m, old);
    map_node_of(m, now);
}

static void attacher_map_attachment(struct control_map *m,
                                    const struct kube_item *old,
                                    const struct kube_item *now)
{
    struct attacher *state = control_map_state(m);
    const struct attachment *a = attacher_read(state, now != NULL ? now : old);

    if (a != NULL) {
        control_map_key(m, a->node);
    }
    if (now == NULL) {
        attacher_wake(m);
        attacher_forget(state, old->name);
    }
}

/* Whether its volumes need attachments may have changed. */
static void
attacher_map_driver(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_cache *nodes = control_cache(control_map_control(m), "nodes");
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *node;

    (void)old;
    (void)now;
    while ((node = kube_keymap_next(&nodes->objects, &at, NULL)) != NULL) {
        control_map_key(m, node->key);
    }
}

static const struct control_watch attacher_watches[] = {
    {"nodes", control_map_self},
    {"pods", attacher_map_pod},
    {"volumeattachments", attacher_map_attachment},
    {"persistentvolumeclaims", control_map_none},
    {"persistentvolumes", control_map_none},
    {"csidrivers", attacher_map_driver},
    {NULL, NULL},
};

const struct controller controller_attacher = {
    .name = "attachdetach-controller",
    .watches = attacher_watches,
    .sync = attacher_sync,
    .may_overlap = true,
    .state_size = sizeof(struct attacher),
    .state_fini = attacher_fini,
};
