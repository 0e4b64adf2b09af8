/* Defaults and validation of ResourceClaims, their templates and DeviceClasses. Their CEL
 * expressions are compiled later, by kube/object/cel/device.h. */
#include "kube/object/kinds/devices/device.h"
#include "kube/object/meta/meta_validate.h"

enum { LIST_MAX = 32, SUBREQUESTS_MAX = 8, EXPRESSION_MAX = 10240 };

static void amount_default(struct kube_edit *e, yyjson_mut_val *request)
{
    if (!yyjson_mut_is_obj(request)) {
        return;
    }
    edit_default_text(e, request, "allocationMode", "ExactCount");
    if (kube_json_is(request, "allocationMode", "ExactCount") &&
        kube_json_get_int(request, "count", 0) == 0) {
        edit_int(e, request, "count", 1);
    }
}

void device_claim_default(struct kube_edit *e, yyjson_mut_val *object)
{
    JSON_EACH(request, kube_claim_requests(object)) {
        amount_default(e, kube_json_get(request, "exactly"));
        edit_each(e, request, "firstAvailable", amount_default);
    }
}

void device_template_default(struct kube_edit *e, yyjson_mut_val *object)
{
    device_claim_default(e, kube_json_get(object, "spec"));
}

static void check_selector(const struct check *c, void *ctx)
{
    struct kube_path path;
    struct check cel;

    (void)ctx;
    if (!device_has(c, "cel")) {
        check_need(c, "cel", "");
    }
    check_enter(c, "cel", &path, &cel);
    device_check_length(&cel, "expression", EXPRESSION_MAX);
}

static void check_device_toleration(const struct check *c, void *ctx)
{
    static const char *const operators[] = {"Equal", "Exists"};
    struct kvs_view value = kube_json_get_str(c->object, "value");

    (void)ctx;
    check_name(c, "key", kube_name_qualified);
    check_required_one_of(c, "operator", operators, ARRAY_LEN(operators));
    if (kube_json_is(c->object, "operator", "Equal")) {
        check_name(c, "value", kube_name_label_value);
    } else if (kube_json_is(c->object, "operator", "Exists") && value.len > 0) {
        check_say(c, "value", kube_bad_string(value), "must be empty for operator `Exists`");
    }
    device_check_effect(c);
}

static void check_exactly(const struct check *c, void *ctx)
{
    static const char *const modes[] = {"All", "ExactCount"};
    int64_t count = kube_json_get_int(c->object, "count", 0);

    (void)ctx;
    check_filled(c, "deviceClassName", "", kube_name_dns1123_subdomain);
    device_check_list(c, "selectors", LIST_MAX, NULL, check_selector, NULL);
    check_plain_choice(c, "allocationMode", modes, ARRAY_LEN(modes));
    if (count != 0 && kube_json_is(c->object, "allocationMode", "All")) {
        check_say(c, "count", kube_bad_int(count),
                  "must not be specified when allocationMode is 'All'");
    } else if (count <= 0 && kube_json_is(c->object, "allocationMode", "ExactCount")) {
        check_say(c, "count", kube_bad_int(count), "must be greater than zero");
    }
    check_each(c, "tolerations", check_device_toleration, NULL);
}

static void check_subrequest(const struct check *c, void *ctx)
{
    check_always(c, "name", kube_name_dns1123_label);
    check_exactly(c, ctx);
}

#define ONE_FORM "exactly one of `exactly` or `firstAvailable` is required"

static void check_request(const struct check *c, void *ctx)
{
    int forms =
        device_has(c, "exactly") + !kube_json_is_empty(kube_json_get(c->object, "firstAvailable"));

    check_always(c, "name", kube_name_dns1123_label);
    if (forms == 1 || device_is_before_135(c)) {
        device_check_list(c, "firstAvailable", SUBREQUESTS_MAX, "name", check_subrequest, ctx);
        device_check_if(c, "exactly", check_exactly, ctx);
    }
    if (forms == 0) {
        kube_errors_required(c->errors, c->path, ONE_FORM);
    } else if (forms > 1) {
        kube_errors_invalid(c->errors, c->path, kube_bad_text(VIEW_LITERAL("null")),
                            ONE_FORM ", but multiple fields are set");
    }
}

static void check_constraint(const struct check *c, void *requests)
{
    const char *field = device_has(c, "matchAttribute") ? "matchAttribute" : "distinctAttribute";
    struct kvs_view name = check_text_of(kube_json_get(c->object, field));
    bool has_domain = memchr(name.data, '/', name.len) != NULL;

    device_check_list(c, "requests", LIST_MAX, "", device_check_reference, requests);
    device_check_if(c, field, device_check_attribute_name, NULL);
    if (!device_has(c, field) &&
        kube_gates_is_on(c->change->gates, KUBE_GATE_DRAConsumableCapacity)) {
        kube_errors_required(c->errors, c->path,
                             "exactly one of \"matchAttribute\" or \"distinctAttribute\" is "
                             "required, but multiple fields are set");
    } else if (!device_has(c, field)) {
        check_need(c, "matchAttribute", "");
    } else if (!has_domain && !device_is_before_135(c)) {
        check_say(c, field, kube_bad_string(name),
                  "a fully qualified name must be a domain and a name separated by a slash");
    } else if (!has_domain && name.len > 0) {
        check_say(c, field, kube_bad_string(name), "must include a domain");
    }
}

static void check_spec(const struct check *spec, void *ctx)
{
    struct kube_keymap requests;
    struct kube_path path;
    struct check c;

    check_enter(spec, "devices", &path, &c);
    device_index_requests(&c, kube_json_get(c.object, "requests"), &requests);
    device_check_list(&c, "requests", LIST_MAX, "name", check_request, ctx);
    device_check_list(&c, "constraints", LIST_MAX, NULL, check_constraint, &requests);
    device_check_list(&c, "config", LIST_MAX, NULL, device_check_config, &requests);
    kube_keymap_fini(&requests);
}

static void check_template_spec(const struct check *spec, void *ctx)
{
    struct kube_path path = {0};
    struct check meta;
    struct kube_path annotations = kube_path_child(&path, "annotations");
    struct kube_path labels = kube_path_child(&path, "labels");

    check_enter(spec, "metadata", &path, &meta);
    kube_meta_validate_annotations(kube_json_get(meta.object, "annotations"), &annotations,
                                   spec->errors);
    kube_meta_validate_labels(kube_json_get(meta.object, "labels"), &labels, spec->errors);
    JSON_EACH_KEY(key, meta.object) {
        const char *name = yyjson_mut_get_str(key);

        if (strcmp(name, "labels") != 0 && strcmp(name, "annotations") != 0 &&
            kube_json_is_set(yyjson_mut_obj_iter_get_val(key))) {
            check_forbid(&meta, strcmp(name, "uid") == 0 ? "uID" : name, "cannot be set");
        }
    }
    device_check_in(spec, "spec", check_spec, ctx);
}

static void check_fixed_spec(const struct check *root, check_item_fn *fn)
{
    if (root->change->old != NULL) {
        check_immutable(root, root->change->old, "spec");
    }
    if (root->change->old == NULL || device_is_before_135(root) ||
        root->change->resource->id == KUBE_RES_RESOURCE_CLAIM_TEMPLATE) {
        device_check_in(root, "spec", fn, NULL);
    }
}

void device_claim_validate(const struct kube_change *change,
                           yyjson_mut_val *object,
                           struct kube_errors *errors)
{
    const struct check root = {.change = change, .errors = errors, .object = object};

    check_fixed_spec(&root, check_spec);
}

void device_template_validate(const struct kube_change *change,
                              yyjson_mut_val *object,
                              struct kube_errors *errors)
{
    const struct check root = {.change = change, .errors = errors, .object = object};

    check_fixed_spec(&root, check_template_spec);
}

void device_class_validate(const struct kube_change *change,
                           yyjson_mut_val *object,
                           struct kube_errors *errors)
{
    const struct check root = {.change = change, .errors = errors, .object = object};
    struct kube_name_messages messages;
    struct kube_path path;
    struct kvs_view name;
    struct check spec;

    check_enter(&root, "spec", &path, &spec);
    device_check_list(&spec, "selectors", LIST_MAX, NULL, check_selector, NULL);
    device_check_list(&spec, "config", LIST_MAX, NULL, device_check_config, NULL);
    name = kube_json_get_str(spec.object, "extendedResourceName");
    if (name.data != NULL && (!check_is_extended(name) || view_starts_with(name, "requests.") ||
                              !kube_name_qualified(name, &messages))) {
        check_say(&spec, "extendedResourceName", kube_bad_string(name),
                  "must be a valid extended resource name");
    }
}
