/* Volumes that are directories on a node. The controller creates and deletes the objects. The
 * kubelet creates the directory for the first pod, and removes it on request before the object is
 * deleted:
 *
 *   claim + selected node --> PersistentVolume --kubelet--> directory
 *   Released --DELETE nodes/NODE/proxy/volumes/NAME--> removed --> PersistentVolume deleted
 *
 * Deleted nodes and simulated nodes have no directories to remove. */
#include "base/view.h"
#include "kube/control/controllers/storage/binder_int.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

static const struct kvs_view finalizer = VIEW_LITERAL(VOLUME_DIRECTORY_PROVISIONER);
static const char hostname[] = "kubernetes.io/hostname";

/* --- provisioning ----------------------------------------------------------------------------- */

/* Why the claim cannot get a directory; NULL if it can. */
static const char *
refusal(struct control_sync *s, const struct binder_claim *c, yyjson_mut_val *storage)
{
    yyjson_mut_val *spec = kube_json_get(c->object, "spec");
    const struct kube_item *node =
        control_item(s->control, "nodes", view_make("", 0), c->face->node);
    struct kvs_view host;

    if (c->face->attributes.len > 0) {
        return "a directory cannot have a VolumeAttributesClass";
    }
    if (c->face->is_block) {
        return VOLUME_DIRECTORY_PROVISIONER " does not support block volume provisioning";
    }
    if (kube_json_is_set(kube_json_get(spec, "dataSourceRef"))) {
        return "dataSource is not supported: new directories are empty";
    }
    if (c->face->has_selector) {
        return "claim.Spec.Selector is not supported";
    }
    if (!kube_json_is_empty(kube_json_get(storage, "mountOptions"))) {
        return "mount options are not supported";
    }
    if (c->face->node.len == 0) {
        return "the class needs volumeBindingMode WaitForFirstConsumer: a directory is local to "
               "one node";
    }
    if (node == NULL) {
        return "the selected node no longer exists";
    }
    return kube_item_label(node, view_str(hostname), &host)
               ? NULL
               : "the selected node has no label kubernetes.io/hostname";
}

bool binder_refuse_directory(struct control_sync *s,
                             struct binder_claim *c,
                             yyjson_mut_val *storage)
{
    const char *why = refusal(s, c, storage);

    if (why == NULL) {
        return false;
    }
    control_event(s, c->object, "Warning", "ProvisioningFailed",
                  "Failed to provision volume with StorageClass \"%.*s\": %s",
                  PRINT_VIEW(c->face->storage_class), why);
    if (c->face->node.len > 0) {
        s->edit.failed = kube_meta_set_annotation(s->edit.doc, c->object,
                                                  VIEW_LITERAL(VOLUME_SELECTED_NODE), NULL) != 0 ||
                         s->edit.failed;
        (void)control_update(s, "persistentvolumeclaims", NULL, c->object);
    }
    return true;
}

static void put_place(struct control_sync *s, yyjson_mut_val *spec, struct kvs_view host)
{
    yyjson_mut_val *affinity = edit_object(&s->edit, spec, "nodeAffinity");
    yyjson_mut_val *term = edit_new(&s->edit);
    yyjson_mut_val *in = edit_new(&s->edit);

    edit_text(&s->edit, in, "key", view_str(hostname));
    edit_text(&s->edit, in, "operator", VIEW_LITERAL("In"));
    edit_push(&s->edit, edit_list(&s->edit, in, "values"),
              yyjson_mut_strncpy(s->edit.doc, host.data, host.len));
    edit_append(&s->edit, term, "matchExpressions", in);
    edit_append(&s->edit, edit_object(&s->edit, affinity, "required"), "nodeSelectorTerms", term);
}

static yyjson_mut_val *make_volume(struct control_sync *s,
                                   const struct binder_claim *c,
                                   yyjson_mut_val *storage,
                                   struct kvs_view name,
                                   struct kvs_view host)
{
    struct kube_edit *e = &s->edit;
    yyjson_mut_val *wanted = kube_json_get(c->object, "spec");
    yyjson_mut_val *volume = edit_new(e);
    yyjson_mut_val *metadata = edit_object(e, volume, "metadata");
    yyjson_mut_val *notes = edit_object(e, metadata, "annotations");
    yyjson_mut_val *spec = edit_object(e, volume, "spec");
    yyjson_mut_val *path = edit_object(e, spec, "hostPath");

    edit_text(e, metadata, "name", name);
    edit_text(e, notes, VOLUME_PROVISIONED_BY, VIEW_LITERAL(VOLUME_DIRECTORY_PROVISIONER));
    edit_text(e, notes, VOLUME_BOUND_BY_CONTROLLER, VIEW_LITERAL("yes"));
    edit_text(e, notes, VOLUME_SELECTED_NODE, c->face->node);
    edit_copy(
        e, edit_object(e, spec, "capacity"), "storage",
        kube_json_get(kube_json_get(kube_json_get(wanted, "resources"), "requests"), "storage"));
    edit_copy(e, spec, "accessModes", kube_json_get(wanted, "accessModes"));
    edit_text(e, spec, "storageClassName", c->face->storage_class);
    edit_copy(e, spec, "persistentVolumeReclaimPolicy", kube_json_get(storage, "reclaimPolicy"));
    edit_text(e, path, "path", sync_print(s, VOLUME_DIRECTORIES "/%.*s", PRINT_VIEW(name)));
    edit_text(e, path, "type", VIEW_LITERAL("DirectoryOrCreate"));
    put_place(s, spec, host);
    edit_put(e, spec, "claimRef", binder_reference(s, c->object));
    if (kube_json_is(storage, "reclaimPolicy", "Delete") &&
        kube_meta_add_finalizer(e->doc, volume, finalizer) != 0) {
        e->failed = true;
    }
    return volume;
}

void binder_make_directory(struct control_sync *s, struct binder_claim *c, yyjson_mut_val *storage)
{
    struct kvs_view name = sync_print(s, "pvc-%.*s", PRINT_VIEW(c->face->uid));
    const struct kube_item *node =
        control_item(s->control, "nodes", view_make("", 0), c->face->node);
    struct kvs_view host = {NULL, 0};
    struct control_effect *made;

    if (control_item(s->control, "persistentvolumes", view_make("", 0), name) != NULL) {
        return; /* the claim's next sync binds it */
    }
    (void)kube_item_label(node, view_str(hostname), &host);
    made = control_create(s, "persistentvolumes", view_make("", 0),
                          make_volume(s, c, storage, name, host));
    control_event_done(s, made, c->object, "ProvisioningSucceeded",
                       "Successfully provisioned volume %N using " VOLUME_DIRECTORY_PROVISIONER);
    control_event_failed(s, made, c->object, "ProvisioningFailed",
                         "Error creating the PersistentVolume: %M");
}

/* --- removing --------------------------------------------------------------------------------- */

bool binder_is_directory(yyjson_mut_val *volume)
{
    struct kvs_view by = {NULL, 0};

    return kube_meta_annotation(volume, VIEW_LITERAL(VOLUME_PROVISIONED_BY), &by) &&
           view_equal(by, finalizer);
}

bool binder_keep_directory(struct control_sync *s, yyjson_mut_val *volume)
{
    bool has = kube_meta_has_finalizer(volume, finalizer);
    bool wants =
        kube_json_is(kube_json_get(volume, "spec"), "persistentVolumeReclaimPolicy", "Delete");

    if (has == wants || (wants && kube_meta_is_deleting(volume))) {
        return false;
    }
    if (!wants) {
        (void)kube_meta_remove_finalizer(volume, finalizer);
    } else if (kube_meta_add_finalizer(s->edit.doc, volume, finalizer) != 0) {
        s->edit.failed = true;
    }
    (void)control_update(s, "persistentvolumes", NULL, volume);
    return true;
}

/* True if the node exists and has a real kubelet to remove the directory. */
static bool node_has_files(struct control_sync *s, struct kvs_view name)
{
    static const char fake[] = "fakeRuntime:";
    yyjson_mut_val *node = control_get(s, "nodes", view_make("", 0), name);
    struct kvs_view runtime = kube_json_get_str(
        kube_json_get(kube_json_get(node, "status"), "nodeInfo"), "containerRuntimeVersion");

    return node != NULL &&
           (runtime.len < sizeof fake || memcmp(runtime.data, fake, sizeof fake - 1) != 0);
}

void binder_remove_directory(struct control_sync *s, yyjson_mut_val *volume)
{
    struct kvs_view name = kube_meta_name(volume);
    struct kvs_view node = {NULL, 0};
    struct control_effect *last = NULL;

    (void)kube_meta_annotation(volume, VIEW_LITERAL(VOLUME_SELECTED_NODE), &node);
    if (node_has_files(s, node)) {
        struct kvs_view path = sync_print(s, "/api/v1/nodes/%.*s/proxy/volumes/%.*s",
                                          PRINT_VIEW(node), PRINT_VIEW(name));

        if (!s->edit.failed) {
            /* Changes nothing, and fails if the volume has been retained or claimed meanwhile. */
            last = control_update(s, "persistentvolumes", NULL, volume);
            last = control_after(s, control_request(s, "DELETE", path.data, NULL), last);
        }
    }
    if (kube_meta_remove_finalizer(volume, finalizer)) {
        last = control_after(s, control_update(s, "persistentvolumes", NULL, volume), last);
    }
    if (!kube_meta_is_deleting(volume)) {
        (void)control_after(s,
                            control_delete(s, "persistentvolumes", view_make("", 0), name,
                                           kube_meta_uid(volume), -1, NULL),
                            last);
    }
}
