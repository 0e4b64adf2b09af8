/* Volumes, claims and classes of storage: defaults, and the status of new ones. */
#include "kube/object/kinds/strategy_int.h"

void volume_default(struct kube_edit *e, yyjson_mut_val *volume)
{
    yyjson_mut_val *spec = edit_object(e, volume, "spec");
    yyjson_mut_val *host_path = kube_json_get(spec, "hostPath");

    edit_default_text(e, edit_object(e, volume, "status"), "phase", "Pending");
    edit_default_text(e, spec, "persistentVolumeReclaimPolicy", "Retain");
    edit_default_pointer(e, spec, "volumeMode", "Filesystem");
    if (yyjson_mut_is_obj(host_path)) {
        edit_default_pointer(e, host_path, "type", "");
    }
}

void volume_prepare_create(struct kube_edit *e, yyjson_mut_val *volume)
{
    yyjson_mut_val *status = edit_object(e, volume, "status");

    edit_default_text(e, status, "phase", "Pending");
    if (e->change->now.len > 0) {
        edit_text(e, status, "lastPhaseTransitionTime", e->change->now);
    }
}

/* Since when it has been in its phase, unless who changes that says so himself. */
void volume_prepare_update(struct kube_edit *e, yyjson_mut_val *volume, yyjson_mut_val *old)
{
    static const char since[] = "lastPhaseTransitionTime";
    yyjson_mut_val *status = kube_json_get(volume, "status");
    yyjson_mut_val *before = kube_json_get(old, "status");
    struct kvs_view given = kube_json_get_str(status, since);

    if (status == NULL) {
        return;
    }
    if (view_equal(kube_json_get_str(status, "phase"), kube_json_get_str(before, "phase"))) {
        if (given.len == 0) {
            edit_copy(e, status, since, kube_json_get(before, since));
        }
    } else if (given.len == 0 || view_equal(given, kube_json_get_str(before, since))) {
        edit_text(e, status, since, e->change->now);
    }
}

void claim_spec_default(struct kube_edit *e, yyjson_mut_val *spec)
{
    edit_default_pointer(e, spec, "volumeMode", "Filesystem");
}

void claim_default(struct kube_edit *e, yyjson_mut_val *claim)
{
    claim_spec_default(e, edit_object(e, claim, "spec"));
    edit_default_text(e, edit_object(e, claim, "status"), "phase", "Pending");
}

/* --- where a claim's first bytes come from ---------------------------------------------------- */

/* The older of two members for it knows claims and snapshots only. */
static bool source_is_old(yyjson_mut_val *source)
{
    struct kvs_view group = kube_json_get_str(source, "apiGroup");

    return (group.len == 0 && kube_json_is(source, "kind", "PersistentVolumeClaim")) ||
           (view_equal_str(group, "snapshot.storage.k8s.io") &&
            kube_json_is(source, "kind", "VolumeSnapshot"));
}

/* Clients set one of the two and read either. */
static void sources_fill(struct kube_edit *e, yyjson_mut_val *spec)
{
    yyjson_mut_val *source = kube_json_get(spec, "dataSource");
    yyjson_mut_val *ref = kube_json_get(spec, "dataSourceRef");

    if (kube_json_is_set(source) && !kube_json_is_set(ref)) {
        edit_copy(e, spec, "dataSourceRef", source);
    } else if (kube_json_is_set(ref) && !kube_json_is_set(source) &&
               kube_json_get_str(ref, "namespace").len == 0) {
        edit_copy(e, spec, "dataSource", ref);
        (void)yyjson_mut_obj_remove_key(kube_json_get(spec, "dataSource"), "namespace");
    }
}

static void sources_drop(yyjson_mut_val *spec)
{
    if (!kube_json_is_set(kube_json_get(spec, "dataSourceRef")) &&
        !source_is_old(kube_json_get(spec, "dataSource"))) {
        (void)yyjson_mut_obj_remove_key(spec, "dataSource");
    }
}

void claim_prepare_create(struct kube_edit *e, yyjson_mut_val *claim)
{
    yyjson_mut_val *spec = kube_json_get(claim, "spec");

    edit_default_text(e, edit_object(e, claim, "status"), "phase", "Pending");
    sources_drop(spec);
    sources_fill(e, spec);
}

void claim_prepare_update(struct kube_edit *e, yyjson_mut_val *claim, yyjson_mut_val *old)
{
    yyjson_mut_val *spec = kube_json_get(claim, "spec");
    yyjson_mut_val *old_spec = kube_json_get(old, "spec");

    if (!kube_json_is_set(kube_json_get(old_spec, "dataSource")) &&
        !kube_json_is_set(kube_json_get(old_spec, "dataSourceRef"))) {
        sources_drop(spec);
    }
    sources_fill(e, spec);
    sources_fill(e, old_spec);
}

/* --- classes and drivers ---------------------------------------------------------------------- */

void storage_class_default(struct kube_edit *e, yyjson_mut_val *object)
{
    edit_default_pointer(e, object, "reclaimPolicy", "Delete");
    edit_default_pointer(e, object, "volumeBindingMode", "Immediate");
}

void csi_driver_default(struct kube_edit *e, yyjson_mut_val *driver)
{
    yyjson_mut_val *spec = edit_object(e, driver, "spec");

    edit_default_bool(e, spec, "attachRequired", true);
    edit_default_bool(e, spec, "podInfoOnMount", false);
    edit_default_bool(e, spec, "storageCapacity", false);
    edit_default_bool(e, spec, "requiresRepublish", false);
    edit_default_bool(e, spec, "seLinuxMount", false);
    if (kube_gates_is_on(e->change->gates, KUBE_GATE_VolumeLimitScaling)) {
        edit_default_bool(e, spec, "preventPodSchedulingIfMissing", false);
    }
    edit_default_pointer(e, spec, "fsGroupPolicy", "ReadWriteOnceWithFSType");
    edit_default_list(e, spec, "volumeLifecycleModes", "Persistent");
}
