/* What makes persistent volumes valid; where their bytes are: source_check.c. */
#include <string.h>

#include "kube/object/kinds/policy/admission.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/kinds/storage/volume.h"
#include "kube/object/meta/object_meta.h"

#define INLINE_TEXT "may not be specified in the context of inline volumes"

static void check_capacity(const struct check *spec)
{
    static const char *const supported[] = {"storage"};
    struct kube_path path;
    struct check capacity;
    yyjson_mut_obj_iter it;
    yyjson_mut_val *key;
    struct buf text;

    check_enter(spec, "capacity", &path, &capacity);
    if (kube_json_is_empty(capacity.object)) {
        check_need(spec, "capacity", "");
    }
    if (kube_json_get(capacity.object, "storage") == NULL ||
        unsafe_yyjson_get_len(capacity.object) > 1) {
        buf_init(&text);
        buf_append_str(&text, "core.ResourceList");
        if (!kube_json_is_set(capacity.object)) {
            buf_append_str(&text, "(nil)");
        } else if (kube_json_write(&text, capacity.object) != 0) {
            text.failed = true;
        }
        spec->errors->failed = spec->errors->failed || text.failed;
        kube_errors_not_supported(spec->errors, &path, kube_bad_text(buf_view(&text)), supported,
                                  ARRAY_LEN(supported));
        buf_fini(&text);
    }
    it = yyjson_mut_obj_iter_with(capacity.object);
    /* More than one is an error already, and each is looked up among all. */
    while (it.idx < 16 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        check_more_than_none(&capacity, kube_json_str(key));
    }
}

static bool check_volume_affinity(const struct check *spec)
{
    struct kube_path path;
    struct kube_path required_path;
    struct check affinity;
    struct check required;

    check_enter(spec, "nodeAffinity", &path, &affinity);
    if (!kube_json_is_set(affinity.object)) {
        return false;
    }
    check_enter(&affinity, "required", &required_path, &required);
    if (kube_json_is_set(required.object)) {
        check_node_selector(&required);
    } else {
        check_need(&affinity, "required", "must specify required node constraints");
    }
    return true;
}

/* An attachment describes a volume that the cluster has no object for: little may be said of it. */
static void check_inline(const struct check *spec)
{
    static const char *const forbidden[] = {"claimRef", "capacity", "nodeAffinity",
                                            "storageClassName"};
    struct kvs_view reclaim = kube_json_get_str(spec->object, "persistentVolumeReclaimPolicy");

    for (size_t i = 0; i < ARRAY_LEN(forbidden); i++) {
        yyjson_mut_val *value = kube_json_get(spec->object, forbidden[i]);

        if (yyjson_mut_is_str(value) ? yyjson_mut_get_len(value) > 0 : !kube_json_is_empty(value)) {
            check_forbid(spec, forbidden[i], INLINE_TEXT);
        }
    }
    if (!kube_json_is_set(kube_json_get(spec->object, "csi"))) {
        check_need(spec, "csi", "has to be specified in the context of inline volumes");
    }
    if (reclaim.len > 0 && !view_equal_str(reclaim, "Retain")) {
        check_forbid(spec, "persistentVolumeReclaimPolicy",
                     "may only be Retain in the context of inline volumes");
    }
    if (kube_json_is_set(kube_json_get(spec->object, "volumeMode")) &&
        !kube_json_is(spec->object, "volumeMode", "Filesystem")) {
        check_forbid(spec, "volumeMode",
                     "may not specify volumeMode other than Filesystem in the context of inline "
                     "volumes");
    }
}

static bool is_host_root(yyjson_mut_val *spec)
{
    struct kvs_view path = kube_json_get_str(kube_json_get(spec, "hostPath"), "path");

    for (size_t i = 0; i < path.len; i++) {
        if (((const char *)path.data)[i] != '/') {
            return false;
        }
    }
    return path.len > 0;
}

static void check_own_volume(const struct check *spec, struct kvs_view name)
{
    static const char *const policies[] = {"Delete", "Recycle", "Retain"};
    bool placed;

    check_capacity(spec);
    check_one_of(spec, "persistentVolumeReclaimPolicy", policies, ARRAY_LEN(policies));
    placed = check_volume_affinity(spec);
    check_volume_source(spec, name);
    if (!placed && kube_json_is_set(kube_json_get(spec->object, "local"))) {
        check_need(spec, "nodeAffinity", "Local volume requires node affinity");
    }
    if (is_host_root(spec->object) &&
        kube_json_is(spec->object, "persistentVolumeReclaimPolicy", "Recycle")) {
        check_forbid(spec, "persistentVolumeReclaimPolicy",
                     "may not be 'recycle' for a hostPath mount of '/'");
    }
    check_name(spec, "storageClassName", kube_name_dns1123_subdomain);
    check_volume_mode(spec);
}

void check_volume_spec(const struct check *spec, struct kvs_view name, bool is_inline)
{
    check_access_modes(spec, "");
    if (is_inline) {
        check_inline(spec);
        check_volume_source(spec, name);
    } else {
        check_own_volume(spec, name);
    }
    if (kube_json_is_set(kube_json_get(spec->object, ATTRIBUTES_CLASS)) &&
        check_gate(spec, KUBE_GATE_VolumeAttributesClass)) {
        check_filled(spec, ATTRIBUTES_CLASS, "an empty string is disallowed",
                     kube_name_dns1123_subdomain);
        if (!kube_json_is_set(kube_json_get(spec->object, "csi"))) {
            check_need(spec, "csi", "has to be specified when using " ATTRIBUTES_CLASS);
        }
    }
}

/* The annotation that came before the member is known to some sources only. */
static void check_mount_options(const struct check *spec, yyjson_mut_val *object)
{
    static const char key[] = "volume.beta.kubernetes.io/mount-options";
    static const char *const able[] = {"gcePersistentDisk",
                                       "awsElasticBlockStore",
                                       "glusterfs",
                                       "nfs",
                                       "rbd",
                                       "quobyte",
                                       "iscsi",
                                       "cinder",
                                       "cephfs",
                                       "azureFile",
                                       "vsphereVolume",
                                       "azureDisk",
                                       "photonPersistentDisk"};
    yyjson_mut_val *annotations = kube_json_get(kube_json_get(object, "metadata"), "annotations");
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path path = kube_path_child(&metadata, "annotations");
    struct kube_path at = kube_path_child(&path, key);

    for (size_t i = 0; i < ARRAY_LEN(able); i++) {
        if (kube_json_is_set(kube_json_get(spec->object, able[i]))) {
            return;
        }
    }
    if (kube_json_get(annotations, key) != NULL) {
        kube_errors_forbidden(spec->errors, &at,
                              "may not specify mount options for this volume type");
    }
}

void volume_validate(const struct kube_change *change,
                     yyjson_mut_val *object,
                     struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};

    check_volume_spec(&spec, kube_meta_name(object), false);
    check_mount_options(&spec, object);
}

/* Where the bytes are stays, but for a secret that was not needed at first. */
static bool source_is_kept(const struct check *spec, yyjson_mut_val *old)
{
    static const char later[] = "controllerExpandSecretRef";
    yyjson_mut_val *csi = kube_json_get(spec->object, "csi");
    yyjson_mut_val *old_csi = kube_json_get(old, "csi");
    const char *name;

    for (size_t i = 0; (name = volume_source_name(i)) != NULL; i++) {
        yyjson_mut_val *source = kube_json_get(spec->object, name);

        if (source != NULL && source == csi && old_csi != NULL &&
            !kube_json_is_set(kube_json_get(old_csi, later))) {
            source = kube_json_copy(spec->change->doc, csi);
            spec->errors->failed = spec->errors->failed || source == NULL;
            (void)yyjson_mut_obj_remove_key(source, later);
        }
        if (!check_equal(spec, source, kube_json_get(old, name))) {
            return false;
        }
    }
    return true;
}

void volume_validate_update(const struct kube_change *change,
                            yyjson_mut_val *object,
                            yyjson_mut_val *old_object,
                            struct kube_errors *errors)
{
    struct kube_path spec_path = kube_path_root("spec");
    struct kube_path source = kube_path_child(&spec_path, "persistentvolumesource");
    struct check spec = {
        .change = change, .errors = errors, .object = kube_json_get(object, "spec")};
    yyjson_mut_val *old = kube_json_get(old_object, "spec");

    if (!source_is_kept(&spec, old)) {
        kube_errors_forbidden(errors, &source,
                              "spec.persistentvolumesource is immutable after creation");
    }
    check_immutable(&spec, old, "volumeMode");
    if (kube_json_is_set(kube_json_get(old, "nodeAffinity"))) {
        check_immutable(&spec, old, "nodeAffinity");
    }
    spec.path = &spec_path;
    if (check_attributes_change(&spec, old) &&
        !kube_json_is_set(kube_json_get(spec.object, ATTRIBUTES_CLASS))) {
        check_forbid(&spec, ATTRIBUTES_CLASS, "update from non-nil value to nil is forbidden");
    }
}
