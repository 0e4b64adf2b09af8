/* Dynamic provisioning: by external provisioners, which watch for claims that name them, or by
 * binder_directory.c. */
#include "base/attr.h"
#include "base/view.h"
#include "kube/control/controllers/storage/binder_int.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

/* Names the provisioner in both the current annotation and the older beta one. */
static void name_provisioner(struct control_sync *s, struct binder_claim *c, struct kvs_view name)
{
    static const struct kvs_view marks[] = {
        VIEW_LITERAL("volume.beta.kubernetes.io/storage-provisioner"),
        VIEW_LITERAL("volume.kubernetes.io/storage-provisioner")};
    bool changed = false;

    for (size_t i = 0; i < ARRAY_LEN(marks); i++) {
        struct kvs_view old;

        if (!kube_meta_annotation(c->object, marks[i], &old) || !view_equal(old, name)) {
            s->edit.failed =
                kube_meta_set_annotation(s->edit.doc, c->object, marks[i], &name) != 0 ||
                s->edit.failed;
            changed = true;
        }
    }
    if (changed) {
        (void)control_update(s, "persistentvolumeclaims", NULL, c->object);
    }
}

void binder_provision(struct control_sync *s, struct binder_claim *c)
{
    static const char own[] = "kubernetes.io/"; /* former in-tree provisioners */
    yyjson_mut_val *storage =
        control_get(s, "storageclasses", view_make("", 0), c->face->storage_class);
    struct kvs_view by = kube_json_get_str(storage, "provisioner");
    bool is_directory;

    if (s->edit.failed) {
        return;
    }
    if (storage == NULL) {
        control_event(s, c->object, "Warning", "ProvisioningFailed",
                      "storageclass.storage.k8s.io \"%.*s\" not found",
                      PRINT_VIEW(c->face->storage_class));
        return;
    }
    if (by.len >= sizeof own && memcmp(by.data, own, sizeof own - 1) == 0) {
        control_event(s, c->object, "Warning", "ProvisioningFailed",
                      "no volume plugin matched name: %.*s", PRINT_VIEW(by));
        return;
    }
    is_directory = view_equal_str(by, VOLUME_DIRECTORY_PROVISIONER);
    if (is_directory && binder_refuse_directory(s, c, storage)) {
        return;
    }
    name_provisioner(s, c, by);
    if (is_directory) {
        binder_make_directory(s, c, storage);
        return;
    }
    control_event(s, c->object, "Normal", "ExternalProvisioning",
                  "Waiting for a volume to be created either by the external provisioner '%.*s' or "
                  "manually by the system administrator. If volume creation is delayed, please "
                  "verify that the provisioner is running and correctly registered.",
                  PRINT_VIEW(by));
}
