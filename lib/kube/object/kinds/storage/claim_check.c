/* Validation of PersistentVolumeClaims, and the checks that they share with volumes. */
#include <string.h>

#include "base/among.h"
#include "kube/object/kinds/policy/admission.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/kinds/storage/volume.h"
#include "kube/object/meta/object_meta.h"

static const char *const access_modes[] = {"ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce",
                                           "ReadWriteOncePod"};

/* --- shared with volumes ---------------------------------------------------------------------- */

void check_access_modes(const struct check *spec, const char *missing)
{
    struct kube_path path = kube_path_child(spec->path, "accessModes");
    yyjson_mut_val *modes = kube_json_get(spec->object, "accessModes");
    size_t n_others = 0;

    if (kube_json_is_empty(modes)) {
        kube_errors_required(spec->errors, &path, missing);
    }
    JSON_EACH(mode, modes) {
        struct kvs_view text = check_text_of(mode);

        if (!view_is_among(text, access_modes, ARRAY_LEN(access_modes))) {
            kube_errors_not_supported(spec->errors, &path, kube_bad_string(text), access_modes,
                                      ARRAY_LEN(access_modes));
        } else {
            n_others += !view_equal_str(text, "ReadWriteOncePod");
        }
    }
    if (n_others > 0 && check_list_has(modes, "ReadWriteOncePod")) {
        kube_errors_forbidden(spec->errors, &path,
                              "may not use ReadWriteOncePod with other access modes");
    }
}

void check_volume_mode(const struct check *spec)
{
    static const char *const modes[] = {"Block", "Filesystem"};

    check_choice(spec, "volumeMode", modes, ARRAY_LEN(modes));
}

void check_more_than_none(const struct check *map, struct kvs_view name)
{
    struct kube_path path = kube_path_key(map->path, name);
    struct kvs_view text = kube_json_str(kube_json_get_view(map->object, name));
    struct kube_quantity q;

    if (text.len > 0 && kube_quantity_parse(text, &q, NULL) == 0 && q.nano <= 0) {
        kube_errors_invalid(map->errors, &path, kube_bad_string(text), "must be greater than zero");
    }
}

bool check_attributes_change(const struct check *spec, yyjson_mut_val *old)
{
    yyjson_mut_val *now = kube_json_get(spec->object, ATTRIBUTES_CLASS);
    yyjson_mut_val *before = kube_json_get(old, ATTRIBUTES_CLASS);

    if ((now == NULL) == (before == NULL) && check_equal(spec, now, before)) {
        return false;
    }
    if (!check_gate(spec, KUBE_GATE_VolumeAttributesClass)) {
        check_forbid(spec, ATTRIBUTES_CLASS,
                     "update is forbidden when the VolumeAttributesClass feature gate is disabled");
    }
    return true;
}

/* --- claims ----------------------------------------------------------------------------------- */

/* Kubernetes does not look at the groups again once a claim has one. */
static bool had_source_group(const struct kube_change *change)
{
    yyjson_mut_val *old = kube_json_get(change == NULL ? NULL : change->old, "spec");

    return kube_json_is_set(kube_json_get(kube_json_get(old, "dataSourceRef"), "apiGroup"));
}

static void check_data_source(const struct check *spec, const char *name)
{
    struct kube_path path;
    struct check source;
    struct kvs_view group;

    check_enter(spec, name, &path, &source);
    if (!kube_json_is_set(source.object)) {
        return;
    }
    group = kube_json_get_str(source.object, "apiGroup");
    (void)check_required(&source, "name");
    (void)check_required(&source, "kind");
    if (group.len == 0 && !kube_json_is(source.object, "kind", "PersistentVolumeClaim")) {
        kube_errors_invalid(
            spec->errors, &path,
            kube_bad_string(check_text_of(kube_json_get(source.object, "kind"))),
            "must be 'PersistentVolumeClaim' when referencing the default apiGroup");
    }
    if (!had_source_group(spec->change)) {
        check_name(&source, "apiGroup", kube_name_dns1123_subdomain);
    }
    check_name(&source, "namespace", kube_name_dns1123_label);
}

static void check_data_sources(const struct check *spec)
{
    static const char *const same[] = {"apiGroup", "kind", "name"};
    yyjson_mut_val *source = kube_json_get(spec->object, "dataSource");
    yyjson_mut_val *ref = kube_json_get(spec->object, "dataSourceRef");

    check_data_source(spec, "dataSource");
    check_data_source(spec, "dataSourceRef");
    if (!kube_json_is_set(source) || !kube_json_is_set(ref)) {
        return;
    }
    if (kube_json_get_str(ref, "namespace").len > 0) {
        kube_errors_invalid(spec->errors, spec->path, kube_bad_text(view_str("spec.dataSource")),
                            "may not be specified when dataSourceRef.namespace is specified");
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(same); i++) {
        if (!check_equal(spec, kube_json_get(source, same[i]), kube_json_get(ref, same[i]))) {
            kube_errors_invalid(spec->errors, spec->path,
                                kube_bad_text(view_str("spec.dataSource")),
                                "must match dataSourceRef");
            return;
        }
    }
}

void check_claim_spec(const struct check *spec)
{
    struct kube_path path;
    struct kube_path requests_path;
    struct kube_path storage;
    struct check resources;
    struct check requests;

    check_access_modes(spec, "at least 1 access mode is required");
    check_selector(spec, "selector", false);
    check_enter(spec, "resources", &path, &resources);
    check_enter(&resources, "requests", &requests_path, &requests);
    storage = kube_path_key(&path, view_str("storage"));
    if (kube_json_get_str(requests.object, "storage").len == 0) {
        kube_errors_required(spec->errors, &storage, "");
    }
    requests.path = &path;
    check_more_than_none(&requests, view_str("storage"));
    check_name(spec, "storageClassName", kube_name_dns1123_subdomain);
    check_volume_mode(spec);
    check_data_sources(spec);
    if (check_gate(spec, KUBE_GATE_VolumeAttributesClass)) {
        check_name(spec, ATTRIBUTES_CLASS, kube_name_dns1123_subdomain);
    }
}

void claim_validate(const struct kube_change *change,
                    yyjson_mut_val *object,
                    struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};

    check_claim_spec(&spec);
}

static struct kvs_view claim_request(yyjson_mut_val *claim)
{
    yyjson_mut_val *resources = kube_json_get(kube_json_get(claim, "spec"), "resources");

    return kube_json_get_str(kube_json_get(resources, "requests"), "storage");
}

static bool is_less(struct kvs_view a_text, struct kvs_view b_text, bool or_equal)
{
    struct kube_quantity a;
    struct kube_quantity b;
    int order;

    if (kube_quantity_parse(a_text.len > 0 ? a_text : view_str("0"), &a, NULL) != 0 ||
        kube_quantity_parse(b_text.len > 0 ? b_text : view_str("0"), &b, NULL) != 0) {
        return false;
    }
    order = kube_quantity_compare(&a, &b);
    return order < 0 || (or_equal && order == 0);
}

/* A request may be lowered, but must stay above the volume's capacity. */
static bool claim_shrinks(yyjson_mut_val *claim, yyjson_mut_val *old)
{
    yyjson_mut_val *capacity = kube_json_get(kube_json_get(old, "status"), "capacity");
    struct kvs_view request = claim_request(claim);

    return is_less(request, claim_request(old), false) &&
           is_less(request, kube_json_get_str(capacity, "storage"), true);
}

/* The class may be set once, also from the annotation, which may then be removed. */
static bool claim_keeps_class(const struct check *spec, yyjson_mut_val *claim, yyjson_mut_val *old)
{
    static const char key[] = "volume.beta.kubernetes.io/storage-class";
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path annotations = kube_path_child(&metadata, "annotations");
    struct kube_path path = kube_path_child(&annotations, key);
    yyjson_mut_val *class = kube_json_get(spec->object, "storageClassName");
    yyjson_mut_val *old_class = kube_json_get(spec->old, "storageClassName");
    yyjson_mut_val *note = kube_json_get(kube_meta_annotations(claim), key);
    yyjson_mut_val *old_note = kube_json_get(kube_meta_annotations(old), key);
    bool is_filled = old_class == NULL && class != NULL &&
                     (old_note == NULL || check_equal(spec, class, old_note));

    if (!view_equal(check_text_of(note), check_text_of(old_note)) && !(is_filled && note == NULL)) {
        kube_errors_invalid(spec->errors, &path, kube_bad_string(check_text_of(note)),
                            CHECK_IMMUTABLE);
    }
    return is_filled || check_equal(spec, class, old_class);
}

/* A bound claim may request another size. */
static bool claim_keeps_resources(const struct check *spec, bool is_bound)
{
    struct kube_edit e = {.doc = spec->change->doc};
    yyjson_mut_val *old = kube_json_get(spec->old, "resources");
    yyjson_mut_val *now = kube_json_get(spec->object, "resources");

    if (is_bound && kube_json_get(now, "requests") != NULL) {
        now = kube_json_copy(e.doc, now);
        edit_copy(&e, kube_json_get(now, "requests"), "storage",
                  kube_json_get(kube_json_get(old, "requests"), "storage"));
        spec->errors->failed = spec->errors->failed || e.failed || now == NULL;
    }
    return check_equal(spec, now, old);
}

/* A bound claim may request another class, and withdraw a request until a class is applied. */
static bool claim_keeps_attributes(const struct check *spec, yyjson_mut_val *old_status)
{
    yyjson_mut_val *class = kube_json_get(spec->object, ATTRIBUTES_CLASS);

    if (!check_attributes_change(spec, spec->old)) {
        return true;
    }
    if (yyjson_mut_get_len(class) == 0 &&
        kube_json_is_set(kube_json_get(old_status, "currentVolumeAttributesClassName"))) {
        check_forbid(spec, ATTRIBUTES_CLASS,
                     class == NULL ? "update to nil is forbidden when "
                                     "status.currentVolumeAttributesClassName is not nil"
                                   : "update to empty string is forbidden when "
                                     "status.currentVolumeAttributesClassName is not nil");
    }
    return kube_json_is(old_status, "phase", "Bound");
}

void claim_validate_update(const struct kube_change *change,
                           yyjson_mut_val *object,
                           yyjson_mut_val *old_object,
                           struct kube_errors *errors)
{
    static const char *const fixed[] = {"accessModes", "selector", "volumeMode", "dataSource",
                                        "dataSourceRef"};
    struct kube_path path = kube_path_root("spec");
    struct kube_path storage = kube_path_child(&path, "resources.requests.storage");
    yyjson_mut_val *old = kube_json_get(old_object, "spec");
    struct check spec = {.change = change,
                         .errors = errors,
                         .path = &path,
                         .object = kube_json_get(object, "spec"),
                         .old = old};
    bool same = claim_keeps_class(&spec, object, old_object) &&
                claim_keeps_resources(
                    &spec, kube_json_is(kube_json_get(old_object, "status"), "phase", "Bound"));

    if (kube_json_get_str(old, "volumeName").len > 0) {
        same = same && check_equal(&spec, kube_json_get(spec.object, "volumeName"),
                                   kube_json_get(old, "volumeName"));
    }
    for (size_t i = 0; i < ARRAY_LEN(fixed); i++) {
        same = same && check_equal(&spec, kube_json_get(spec.object, fixed[i]),
                                   kube_json_get(old, fixed[i]));
    }
    if (!claim_keeps_attributes(&spec, kube_json_get(old_object, "status")) || !same) {
        kube_errors_forbidden(errors, &path,
                              "spec is immutable after creation except resources.requests and "
                              "volumeAttributesClassName for bound claims");
    }
    if (claim_shrinks(object, old_object)) {
        kube_errors_forbidden(errors, &storage, "field can not be less than status.capacity");
    }
    /* Upstream reports this error without the "spec" prefix. */
    spec.path = NULL;
    check_immutable(&spec, old, "volumeMode");
}
