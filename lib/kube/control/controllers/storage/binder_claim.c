/* Syncs one claim: binds it to a volume, or reports what it is waiting for. */
#include "base/view.h"
#include "kube/control/controllers/storage/binder_int.h"
#include "kube/control/controllers/storage/pod_claims.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

static const struct kvs_view yes = VIEW_LITERAL("yes");

/* --- status ----------------------------------------------------------------------------------- */

/* Writes the status. `volume` is the spec of the claim's volume, or NULL. Returns NULL if
 * it is unchanged. */
static struct control_effect *claim_say(struct control_sync *s,
                                        const struct binder_claim *c,
                                        const char *phase,
                                        yyjson_mut_val *volume)
{
    yyjson_mut_val *before = edit_object(&s->edit, c->object, "status");
    yyjson_mut_val *status = before == NULL ? NULL : kube_json_copy(s->edit.doc, before);
    bool is_new = !kube_json_is(before, "phase", phase);

    edit_text(&s->edit, status, "phase", view_str(phase));
    edit_copy(&s->edit, status, "accessModes", kube_json_get(volume, "accessModes"));
    if (volume == NULL || is_new) { /* after binding, the resizer sets these */
        edit_copy(&s->edit, status, "capacity", kube_json_get(volume, "capacity"));
        edit_copy(&s->edit, status, "currentVolumeAttributesClassName",
                  kube_json_get(volume, "volumeAttributesClassName"));
    }
    return status_update(s, "persistentvolumeclaims", c->object, status);
}

static void claim_lose(struct control_sync *s,
                       const struct binder_claim *c,
                       const char *reason,
                       const char *text)
{
    bool was_lost = kube_json_is(kube_json_get(c->object, "status"), "phase", "Lost");

    (void)claim_say(s, c, "Lost", NULL);
    if (!was_lost) {
        control_event(s, c->object, "Warning", reason, "%s", text);
    }
}

/* --- binding ---------------------------------------------------------------------------------- */

static void
annotate(struct control_sync *s, yyjson_mut_val *object, const char *name, bool *ret_changed)
{
    struct kvs_view value;

    if (!kube_meta_annotation(object, view_str(name), &value)) {
        s->edit.failed = kube_meta_set_annotation(s->edit.doc, object, view_str(name), &yes) != 0 ||
                         s->edit.failed;
        *ret_changed = true;
    }
}

yyjson_mut_val *binder_reference(struct control_sync *s, yyjson_mut_val *claim)
{
    yyjson_mut_val *ref = edit_new(&s->edit);

    edit_text(&s->edit, ref, "kind", VIEW_LITERAL("PersistentVolumeClaim"));
    edit_text(&s->edit, ref, "namespace", kube_meta_namespace(claim));
    edit_text(&s->edit, ref, "name", kube_meta_name(claim));
    edit_text(&s->edit, ref, "uid", kube_meta_uid(claim));
    edit_text(&s->edit, ref, "apiVersion", VIEW_LITERAL("v1"));
    edit_text(&s->edit, ref, "resourceVersion", kube_meta_resource_version(claim));
    return ref;
}

/* Sets the volume's claimRef. */
static struct control_effect *
bind_volume(struct control_sync *s, const struct binder_claim *c, yyjson_mut_val *volume)
{
    yyjson_mut_val *spec = kube_json_get(volume, "spec");
    yyjson_mut_val *ref = kube_json_get(spec, "claimRef");
    bool changed = false;

    if (!kube_json_is_set(ref)) {
        annotate(s, volume, VOLUME_BOUND_BY_CONTROLLER, &changed);
    }
    if (!view_equal(kube_json_get_str(ref, "uid"), c->face->uid)) {
        edit_put(&s->edit, spec, "claimRef", binder_reference(s, c->object));
        changed = true;
    }
    return changed ? control_update(s, "persistentvolumes", NULL, volume) : NULL;
}

/* Sets the claim's volumeName. Once that is stored, updates the status. */
static struct control_effect *
bind_claim(struct control_sync *s, struct binder_claim *c, yyjson_mut_val *volume)
{
    struct kvs_view name = kube_meta_name(volume);
    bool changed = false;

    if (!view_equal(c->face->volume, name)) {
        edit_text(&s->edit, kube_json_get(c->object, "spec"), "volumeName", name);
        annotate(s, c->object, VOLUME_BOUND_BY_CONTROLLER, &changed);
        changed = true;
    }
    annotate(s, c->object, VOLUME_BIND_COMPLETED, &changed);
    return changed ? control_update(s, "persistentvolumeclaims", NULL, c->object)
                   : claim_say(s, c, "Bound", kube_json_get(volume, "spec"));
}

static void claim_bind(struct control_sync *s, struct binder_claim *c, const struct kube_item *item)
{
    yyjson_mut_val *volume = control_read(s, item);

    if (volume != NULL) {
        struct control_effect *reserved = bind_volume(s, c, volume);

        (void)control_after(s, bind_claim(s, c, volume), reserved);
    }
}

/* --- no volume yet ---------------------------------------------------------------------------- */

/* A claim without a class gets the default class, even one that is created later. */
static bool claim_take_class(struct control_sync *s, struct binder_claim *c)
{
    static const struct kvs_view mark = VIEW_LITERAL("storageclass.kubernetes.io/is-default-class");
    const struct control_filter all = {.field = NULL};
    yyjson_mut_val *chosen = NULL;
    struct kube_item **classes;
    size_t n = c->face->has_class ? 0 : control_find(s, "storageclasses", &all, &classes);

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        yyjson_mut_val *storage = control_read(s, classes[i]);
        struct kvs_view value;

        /* Choose the newest; UTC times sort as text. */
        if (kube_meta_annotation(storage, mark, &value) && view_equal_str(value, "true") &&
            (chosen == NULL || view_compare(kube_meta_text(storage, "creationTimestamp"),
                                            kube_meta_text(chosen, "creationTimestamp")) > 0)) {
            chosen = storage;
        }
    }
    if (chosen == NULL || s->edit.failed) {
        return false;
    }
    edit_text(&s->edit, kube_json_get(c->object, "spec"), "storageClassName",
              kube_meta_name(chosen));
    (void)control_update(s, "persistentvolumeclaims", NULL, c->object);
    return true;
}

/* Names of the pods that want the claim and have no node, separated by commas. */
static struct kvs_view
claim_consumers(struct control_sync *s, const struct binder_claim *c, size_t *ret_n)
{
    const struct control_filter here = {
        .namespace = c->face->namespace, .field = "spec.nodeName", .value = VIEW_LITERAL("")};
    struct kvs_view names = VIEW_LITERAL("");
    struct kube_item **pods;
    size_t n = control_find(s, "pods", &here, &pods);

    *ret_n = 0;
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct kvs_view phase = VIEW_LITERAL("");

        (void)kube_item_field(pods[i], VIEW_LITERAL("status.phase"), &phase);
        if (!view_equal_str(phase, "Succeeded") && !view_equal_str(phase, "Failed") &&
            pod_names_claim(s, pods[i], c->face->name)) {
            names = sync_print(s, "%.*s%s%.*s", PRINT_VIEW(names), names.len > 0 ? "," : "",
                               PRINT_VIEW(pods[i]->name));
            ++*ret_n;
        }
    }
    return names;
}

static void claim_say_delayed(struct control_sync *s, const struct binder_claim *c)
{
    size_t n;
    struct kvs_view pods = claim_consumers(s, c, &n);

    if (n == 0) {
        control_event(s, c->object, "Normal", "WaitForFirstConsumer",
                      "waiting for first consumer to be created before binding");
    } else {
        control_event(s, c->object, "Normal", "WaitForPodScheduled",
                      "waiting for pod%s %.*s to be scheduled", n == 1 ? "" : "s",
                      PRINT_VIEW(pods));
    }
}

static bool class_waits(struct control_sync *s, struct kvs_view name)
{
    yyjson_mut_val *storage =
        name.len == 0 ? NULL : control_get(s, "storageclasses", view_make("", 0), name);

    return kube_json_is(storage, "volumeBindingMode", "WaitForFirstConsumer");
}

/* With WaitForFirstConsumer, the claim waits for the scheduler to select a node. False if the claim
 * is no longer waiting. */
static bool claim_find_volume(struct control_sync *s, struct binder_claim *c)
{
    bool waits = class_waits(s, c->face->storage_class);
    const struct kube_item *volume = binder_choose(s, c->face, waits);

    if (volume != NULL) {
        claim_bind(s, c, volume);
        return false;
    }
    if (s->edit.failed || claim_take_class(s, c)) {
        return false;
    }
    if (waits && c->face->node.len == 0) {
        claim_say_delayed(s, c);
    } else if (c->face->storage_class.len > 0) {
        binder_provision(s, c);
        return true;
    } else {
        control_event(s, c->object, "Normal", "FailedBinding",
                      "no persistent volumes available for this claim and no storage class is set");
    }
    (void)claim_say(s, c, "Pending", NULL);
    return true;
}

/* --- a volume by name ------------------------------------------------------------------------- */

static bool claim_ask_for(struct control_sync *s, struct binder_claim *c)
{
    const struct kube_item *item =
        control_item(s->control, "persistentvolumes", view_make("", 0), c->face->volume);
    const struct volume_face *volume = item == NULL ? NULL : binder_face(s->state, item);
    const char *why;

    if (item != NULL && volume == NULL) {
        s->edit.failed = true;
        return false;
    }
    if (volume != NULL && volume->has_claim && !volume_is_of(volume, c->face)) {
        control_event(s, c->object, "Warning", "FailedBinding",
                      "volume \"%.*s\" already bound to a different claim.",
                      PRINT_VIEW(volume->name));
    } else if (volume != NULL) {
        why = volume->has_claim ? NULL : volume_refuses(volume, c->face);
        if (why == NULL) {
            claim_bind(s, c, item);
            return false;
        }
        if (volume->is_deleting) {
            why = (const char *)sync_print(s, "%s \"%.*s\"", why, PRINT_VIEW(volume->name)).data;
        }
        control_event(s, c->object, "Warning", "VolumeMismatch",
                      "Cannot bind to requested volume \"%.*s\": %s", PRINT_VIEW(volume->name),
                      why);
    }
    (void)claim_say(s, c, "Pending", NULL);
    return true;
}

/* --- bound ------------------------------------------------------------------------------------ */

static void claim_check(struct control_sync *s, struct binder_claim *c)
{
    const struct kube_item *item =
        c->face->volume.len == 0
            ? NULL
            : control_item(s->control, "persistentvolumes", view_make("", 0), c->face->volume);
    const struct volume_face *volume = item == NULL ? NULL : binder_face(s->state, item);

    if (item != NULL && volume == NULL) {
        s->edit.failed = true;
    } else if (c->face->volume.len == 0) {
        claim_lose(s, c, "ClaimLost",
                   "Bound claim has lost reference to PersistentVolume. Data on the volume is "
                   "lost!");
    } else if (volume == NULL) {
        claim_lose(s, c, "ClaimLost",
                   "Bound claim has lost its PersistentVolume. Data on the volume is lost!");
    } else if (!volume->has_claim || view_equal(volume->claim_uid, c->face->uid)) {
        claim_bind(s, c, item);
    } else {
        claim_lose(s, c, "ClaimMisbound",
                   "Two claims are bound to the same volume, this one is bound incorrectly");
    }
}

/* Syncs an unbound claim. */
static void claim_seek(struct control_sync *s, struct kvs_view key, struct binder_claim *c)
{
    bool waits = c->face->volume.len > 0 ? claim_ask_for(s, c) : claim_find_volume(s, c);

    if (!waits) {
        return;
    }
    binder_wait(s->state, key, c->face);
    c->face = NULL;
    control_again(s, BINDER_PERIOD_MS);
}

void binder_claim_sync(struct control_sync *s, struct kvs_view key)
{
    struct binder_claim c;
    struct kvs_view namespace;
    struct kvs_view name;

    binder_forget_claim(s->state, key);
    control_split_key(key, &namespace, &name);
    c.item = control_item(s->control, "persistentvolumeclaims", namespace, name);
    c.object = control_read(s, c.item);
    c.face = c.object == NULL ? NULL : binder_read_claim(c.item);
    if (c.face == NULL) {
        s->edit.failed = s->edit.failed || c.object != NULL;
        return;
    }
    if (c.face->is_bound) {
        claim_check(s, &c);
    } else if (!c.face->is_deleting) {
        claim_seek(s, key, &c);
    }
    claim_face_free(c.face);
}
