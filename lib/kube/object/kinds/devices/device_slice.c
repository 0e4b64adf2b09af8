/* Defaults, validation and warnings of ResourceSlices. */
#include "kube/object/kinds/devices/device.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/warn.h"
#include "kube/object/text/semver.h"

enum {
    DEVICES_MAX = 128,
    COMPLEX_DEVICES_MAX = 64, /* with taints or counters */
    PROPERTIES_MAX = 32,
    VALUE_MAX = 64,
    TAINTS_MAX = 16,
    COUNTER_SETS_MAX = 8,
    CONSUMED_SETS_MAX = 2,
    COUNTERS_MAX = 32,
    SHOWN_KEY_MAX = 96,
};

void device_slice_prepare(struct kube_edit *e, yyjson_mut_val *object)
{
    JSON_EACH(device, kube_json_get(kube_json_get(object, "spec"), "devices")) {
        JSON_EACH(taint, kube_json_get(device, "taints")) {
            if (kube_json_get_str(taint, "timeAdded").len == 0) {
                edit_text(e, taint, "timeAdded", e->change->now);
            }
        }
    }
}

void device_slice_prepare_update(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *old)
{
    (void)old;
    device_slice_prepare(e, object);
}

/* `check_value` may be NULL; its context is `c->object`. */
static void check_map(const struct check *c,
                      const char *name,
                      check_item_fn *check_map_key,
                      check_item_fn *check_value)
{
    struct kube_path path = kube_path_child(c->path, name);

    JSON_EACH_KEY(key, kube_json_get(c->object, name)) {
        struct kube_path at = kube_path_key(&path, kube_json_str(key));
        struct check entry = {.change = c->change,
                              .errors = c->errors,
                              .path = check_since(c, 36) ? &path : &at,
                              .object = key};
        const char *text = at.name.data;

        if (at.name.len > SHOWN_KEY_MAX) {
            at.name =
                arena_printf(&c->errors->arena, "%.47s...%.46s", text, text + at.name.len - 46);
        }
        check_map_key(&entry, NULL);
        entry.path = &at;
        entry.object = yyjson_mut_obj_iter_get_val(key);
        if (check_value != NULL) {
            check_value(&entry, c->object);
        }
    }
}

static void check_attribute(const struct check *c, void *ctx)
{
    static const char one[] = "exactly one value must be specified";
    int n = device_has(c, "int") + device_has(c, "bool") + device_has(c, "string") +
            device_has(c, "version");
    struct kvs_view version = kube_json_get_str(c->object, "version");

    (void)ctx;
    device_check_length(c, "string", VALUE_MAX);
    if (version.data != NULL && !kube_semver_is_valid(version)) {
        check_say(c, "version", kube_bad_string(version),
                  "must be a string compatible with semver.org spec 2.0.0");
    }
    device_check_length(c, "version", VALUE_MAX);
    if (n == 0) {
        kube_errors_add(c->errors,
                        device_is_before_135(c) ? KUBE_ERROR_REQUIRED : KUBE_ERROR_INVALID, c->path,
                        kube_bad_string(VIEW_LITERAL("")), one);
    } else if (n > 1) {
        pod_say_json(c, NULL, c->object, one);
    }
}

static void check_capacity(const struct check *c, void *device)
{
    if (kube_json_get_bool(device, "allowMultipleAllocations")) {
        device_check_if(c, "requestPolicy", device_check_capacity_policy,
                        kube_json_get(c->object, "value"));
    } else if (device_has(c, "requestPolicy")) {
        check_forbid(c, "requestPolicy", "allowMultipleAllocations must be true");
    }
}

void device_check_taint(const struct check *c, void *ctx)
{
    (void)ctx;
    check_key(c, "key");
    check_name(c, "value", kube_name_label_value);
    (void)check_required(c, "effect");
    device_check_effect(c);
}

static void check_counter_name(const struct check *c, void *ctx)
{
    (void)ctx;
    check_item(c, kube_name_dns1123_label);
}

static void check_counter_set(const struct check *c, void *ctx)
{
    size_t n = yyjson_mut_obj_size(kube_json_get(c->object, "counters"));
    struct kube_path path = kube_path_child(c->path, "counters");

    check_filled(c, *(const char **)ctx, "", kube_name_dns1123_label);
    if (n == 0) {
        check_need(c, "counters", "");
    } else if (n > COUNTERS_MAX) {
        kube_errors_too_many(c->errors, &path, (int)n, COUNTERS_MAX);
    } else {
        check_map(c, "counters", check_counter_name, NULL);
    }
}

static void check_counter_sets(const struct check *c, const char *list, size_t max, const char *key)
{
    device_check_list(c, list, max, key, check_counter_set, (void *)&key);
}

/* --- which nodes reach a slice or a device ---------------------------------------------------- */

#define SLICE_REACH                                                                                \
    "exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required"
#define PER_DEVICE "`perDeviceNodeSelection` is set to true in the ResourceSlice spec"
#define DEVICE_REACH                                                                               \
    "exactly one of `nodeName`, `nodeSelector`, or `allNodes` is required when " PER_DEVICE

/* True if the field counts as set. */
static bool check_reach_field(const struct check *c, const char *name, bool of_slice)
{
    struct kube_path path;
    struct check field;
    yyjson_mut_val *terms;

    check_enter(c, name, &path, &field);
    if (yyjson_mut_is_false(field.object)) {
        check_say(c, name, kube_bad_bool(false), "must be either unset or set to true");
        return false;
    }
    if (yyjson_mut_equals_str(field.object, "")) {
        check_say(c, name, kube_bad_string(VIEW_LITERAL("")),
                  of_slice ? "must be either unset or set to a non-empty string"
                           : "must not be empty");
        return false;
    }
    check_name(c, name, kube_name_dns1123_subdomain);
    if (yyjson_mut_is_obj(field.object)) {
        check_node_selector(&field);
        terms = kube_json_get(field.object, "nodeSelectorTerms");
        if (of_slice && yyjson_mut_arr_size(terms) != 1) {
            pod_say_json(&field, "nodeSelectorTerms", terms,
                         "must have exactly one node selector term");
        }
    }
    return kube_json_is_set(field.object);
}

static void check_reach(const struct check *c, bool of_slice)
{
    static const char *const fields[] = {"nodeName", "nodeSelector", "allNodes",
                                         "perDeviceNodeSelection"};
    BUF(set);
    size_t n = 0;

    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (check_reach_field(c, fields[i], of_slice)) {
            buf_printf(&set, "%s`%s`", n++ == 0 ? "{" : ", ", fields[i]);
        }
    }
    buf_append_u8(&set, '}');
    if (n == 0) {
        kube_errors_required(c->errors, c->path, of_slice ? SLICE_REACH : DEVICE_REACH);
    } else if (n > 1) {
        kube_errors_invalid(c->errors, c->path, kube_bad_string(buf_view(&set)),
                            of_slice ? SLICE_REACH ", but multiple fields are set" : DEVICE_REACH);
    }
}

/* --- the slice -------------------------------------------------------------------------------- */

static void check_device(const struct check *c, void *spec)
{
    size_t n = yyjson_mut_obj_size(kube_json_get(c->object, "attributes")) +
               yyjson_mut_obj_size(kube_json_get(c->object, "capacity"));

    check_always(c, "name", kube_name_dns1123_label);
    if (n > PROPERTIES_MAX) {
        kube_errors_invalid(c->errors, c->path, kube_bad_int((int64_t)n),
                            "the total number of attributes and capacities must not exceed 32");
    }
    check_map(c, "attributes", device_check_attribute_name, check_attribute);
    check_map(c, "capacity", device_check_attribute_name, check_capacity);
    device_check_list(c, "taints", TAINTS_MAX, NULL, device_check_taint, NULL);
    check_counter_sets(c, "consumesCounters", CONSUMED_SETS_MAX, "counterSet");
    if (kube_json_get_bool(spec, "perDeviceNodeSelection")) {
        check_reach(c, false);
    } else if (device_has(c, "nodeName") || device_has(c, "nodeSelector") ||
               device_has(c, "allNodes")) {
        kube_errors_invalid(
            c->errors, c->path, kube_bad_text(VIEW_LITERAL("null")),
            "`nodeName`, `nodeSelector` and `allNodes` can only be set if " PER_DEVICE);
    }
    device_check_binding_conditions(c);
}

static void check_pool(const struct check *c, void *ctx)
{
    int64_t slices = kube_json_get_int(c->object, "resourceSliceCount", 0);
    int64_t generation = kube_json_get_int(c->object, "generation", 0);

    device_check_in(c, "name", device_check_pool_name, ctx);
    if (slices <= 0) {
        check_say(c, "resourceSliceCount", kube_bad_int(slices), "must be greater than zero");
    }
    if (generation < 0) {
        check_say(c, "generation", kube_bad_int(generation),
                  "must be greater than or equal to zero");
    }
    if (c->old != NULL) {
        check_immutable(c, c->old, "name");
    }
}

static size_t devices_max(const struct check *spec)
{
    JSON_EACH(device, device_is_before_135(spec) ? NULL : kube_json_get(spec->object, "devices")) {
        if (!kube_json_is_empty(kube_json_get(device, "taints")) ||
            !kube_json_is_empty(kube_json_get(device, "consumesCounters"))) {
            return COMPLEX_DEVICES_MAX;
        }
    }
    return DEVICES_MAX;
}

void device_slice_validate(const struct kube_change *change,
                           yyjson_mut_val *object,
                           struct kube_errors *errors)
{
    const struct check root = {
        .change = change, .errors = errors, .object = object, .old = change->old};
    struct kube_path path;
    struct check spec;

    check_enter(&root, "spec", &path, &spec);
    check_driver_name(&spec, "driver");
    device_check_in(&spec, "pool", check_pool, NULL);
    if (spec.old != NULL) {
        check_immutable(&spec, spec.old, "driver");
        check_immutable(&spec, spec.old, "nodeName");
    }
    check_reach(&spec, true);
    if (!device_is_before_135(&spec) && device_has(&spec, "sharedCounters") &&
        device_has(&spec, "devices")) {
        check_say(&root, "spec", kube_bad_string(VIEW_LITERAL("")),
                  "only one of `sharedCounters` or `devices` is allowed");
    }
    device_check_list(&spec, "devices", devices_max(&spec), "name", check_device, spec.object);
    check_counter_sets(&spec, "sharedCounters", COUNTER_SETS_MAX, "name");
}

void device_slice_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    struct kvs_view driver = kube_json_get_str(kube_json_get(object, "spec"), "driver");
    struct kube_path spec = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec, "driver");
    struct kube_name_messages messages;

    if (kube_gates_minor(change->gates) >= 35 && !kube_name_dns1123_subdomain(driver, &messages)) {
        warn_quoting(out, &path, "driver names should be lowercase;", driver,
                     " contains uppercase characters");
    }
}
