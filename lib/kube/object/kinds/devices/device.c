#include "kube/object/kinds/devices/device.h"

#include <ctype.h>

enum { POOL_MAX = 253, DOMAIN_MAX = 63, IDENTIFIER_MAX = 32, RAW_MAX = 10240, CONDITIONS_MAX = 4 };

void device_check_in(const struct check *c, const char *name, check_item_fn *fn, void *ctx)
{
    struct kube_path path;
    struct check inner;

    check_enter(c, name, &path, &inner);
    fn(&inner, ctx);
}

void device_check_if(const struct check *c, const char *name, check_item_fn *fn, void *ctx)
{
    if (device_has(c, name)) {
        device_check_in(c, name, fn, ctx);
    }
}

static void check_unique(const struct check *item, void *ctx)
{
    const char *key = *(const char **)ctx;
    struct kube_path member = kube_path_child(item->path, key);
    struct kvs_view text =
        check_text_of(*key == '\0' ? item->object : kube_json_get(item->object, key));

    if (check_seen_text(item, text)) {
        kube_errors_duplicate(item->errors,
                              *key != '\0' && device_is_before_135(item) ? &member : item->path,
                              kube_bad_string(text));
    }
}

void device_check_list(const struct check *c,
                       const char *name,
                       size_t max,
                       const char *key,
                       check_item_fn *fn,
                       void *ctx)
{
    struct kube_path path = kube_path_child(c->path, name);
    size_t n = yyjson_mut_arr_size(kube_json_get(c->object, name));
    bool items = n <= max || device_is_before_135(c);

    if (items) {
        check_each(c, name, fn, ctx);
    }
    if (n > max) {
        kube_errors_too_many(c->errors, &path, (int)n, (int)max);
    }
    if (items && key != NULL) {
        check_each(c, name, check_unique, (void *)&key);
    }
}

void device_check_length(const struct check *c, const char *name, size_t max)
{
    struct kube_path path = kube_path_child(c->path, name);

    if (kube_json_get_str(c->object, name).len > max) {
        kube_errors_too_long(c->errors, &path, (int)max);
    }
}

/* --- names ------------------------------------------------------------------------------------ */

static void check_part(const struct check *c, struct kvs_view part, kube_name_fn grammar)
{
    struct kube_name_messages messages;

    if (!grammar(part, &messages)) {
        kube_errors_names(c->errors, c->path, part, &messages);
    }
}

static void check_parts(const struct check *c, kube_name_fn grammar)
{
    struct kvs_view rest = check_text_of(c->object);
    struct kvs_view part;

    while (kube_claim_split(rest, &part, &rest)) {
        check_part(c, part, grammar);
    }
    check_part(c, rest, grammar);
}

static bool has_two_slashes(struct kvs_view text)
{
    struct kvs_view part;

    return kube_claim_split(text, &part, &text) && memchr(text.data, '/', text.len) != NULL;
}

void device_check_pool_name(const struct check *c, void *ctx)
{
    size_t len = check_text_of(c->object).len;

    (void)ctx;
    if (len == 0) {
        kube_errors_required(c->errors, c->path, "");
        return;
    }
    if (len > POOL_MAX) {
        kube_errors_too_long(c->errors, c->path, POOL_MAX);
    }
    check_parts(c, kube_name_dns1123_subdomain);
}

static bool domain_of_any_case(struct kvs_view text, struct kube_name_messages *messages)
{
    char lower[POOL_MAX];

    if (text.len > sizeof lower) {
        return kube_name_dns1123_subdomain(text, messages);
    }
    for (size_t i = 0; i < text.len; i++) {
        lower[i] = (char)tolower(((const unsigned char *)text.data)[i]);
    }
    return kube_name_dns1123_subdomain(view_make(lower, text.len), messages);
}

static void check_half(const struct check *c,
                       struct kvs_view text,
                       size_t max,
                       kube_name_fn grammar,
                       const char *if_empty)
{
    if (text.len == 0 && if_empty != NULL) {
        kube_errors_add(c->errors,
                        device_is_before_135(c) ? KUBE_ERROR_REQUIRED : KUBE_ERROR_INVALID, c->path,
                        kube_bad_string(text), if_empty);
        return;
    }
    if (text.len > max) {
        kube_errors_too_long(c->errors, c->path, (int)max);
    }
    check_part(c, text, grammar);
}

void device_check_attribute_name(const struct check *c, void *ctx)
{
    const char *if_empty = device_is_before_135(c) ? "name required" : NULL;
    struct kvs_view name = check_text_of(c->object);
    struct kvs_view domain;

    (void)ctx;
    if (has_two_slashes(name)) {
        return; /* Kubernetes accepts these. */
    }
    if (kube_claim_split(name, &domain, &name)) {
        check_half(c, domain, DOMAIN_MAX, domain_of_any_case, "the domain must not be empty");
        if_empty = "the name must not be empty";
    }
    check_half(c, name, IDENTIFIER_MAX, kube_name_c_identifier, if_empty);
}

void device_index_name(const struct check *c, struct kube_keymap *names, struct kvs_view name)
{
    void *before;

    if (name.data == NULL || kube_keymap_put(names, name, names, &before) != 0) {
        c->errors->failed = true;
    }
}

void device_index_requests(const struct check *c, yyjson_mut_val *requests, struct kube_keymap *ret)
{
    kube_keymap_init(ret);
    JSON_EACH(request, requests) {
        struct kvs_view name = check_text_of(kube_json_get(request, "name"));

        device_index_name(c, ret, name);
        JSON_EACH(sub, name.len > POOL_MAX ? NULL : kube_json_get(request, "firstAvailable")) {
            device_index_name(c, ret,
                              arena_printf(&c->errors->arena, "%.*s/%.*s", PRINT_VIEW(name),
                                           PRINT_VIEW(kube_json_get_str(sub, "name"))));
        }
    }
}

void device_check_reference(const struct check *c, void *ctx)
{
    struct kvs_view name = check_text_of(c->object);

    if (!has_two_slashes(name)) {
        check_parts(c, kube_name_dns1123_label);
    }
    if (kube_keymap_get(ctx, name) == NULL) {
        kube_errors_invalid(c->errors, c->path, kube_bad_string(name),
                            "must be the name of a request in the claim or the name of a request "
                            "and a subrequest separated by '/'");
    }
}

/* --- parts of several kinds ------------------------------------------------------------------- */

void device_check_raw(const struct check *c, void *ctx)
{
    BUF(text);

    (void)ctx;
    if (!kube_json_is_set(c->object)) {
        kube_errors_required(c->errors, c->path, "");
    } else if (kube_json_write(&text, c->object) != 0 || text.failed) {
        c->errors->failed = true;
    } else if (text.len > RAW_MAX) {
        kube_errors_too_long(c->errors, c->path, RAW_MAX);
    } else if (!yyjson_mut_is_obj(c->object)) {
        kube_errors_invalid(c->errors, c->path, kube_bad_string(VIEW_LITERAL("<value omitted>")),
                            "must be a valid JSON object");
    }
}

void device_check_config(const struct check *c, void *ctx)
{
    struct kube_path path;
    struct check opaque;

    if (ctx != NULL) {
        device_check_list(c, "requests", KUBE_CLAIM_DEVICES_MAX, "", device_check_reference, ctx);
    }
    if (!device_has(c, "opaque")) {
        check_need(c, "opaque", "");
        return;
    }
    check_enter(c, "opaque", &path, &opaque);
    check_driver_name(&opaque, "driver");
    device_check_in(&opaque, "parameters", device_check_raw, NULL);
}

void device_check_node_selector(const struct check *c, void *ctx)
{
    (void)ctx;
    check_node_selector(c);
}

void device_check_effect(const struct check *c)
{
    static const char *const effects[] = {"NoExecute", "NoSchedule", "None"};

    check_one_of(c, "effect", effects, device_is_before_135(c) ? 2 : 3);
}

static void check_condition_type(const struct check *c, void *ctx)
{
    (void)ctx;
    check_item(c, kube_name_qualified);
}

static void check_condition_once(const struct check *c, void *others)
{
    struct kvs_view type = check_text_of(c->object);

    check_item_once(c);
    JSON_EACH(other, yyjson_mut_arr_size(others) <= CONDITIONS_MAX ? others : NULL) {
        if (view_equal(kube_json_str(other), type)) {
            kube_errors_invalid(c->errors, c->path, kube_bad_string(type),
                                "bindingFailureConditions must not overlap with bindingConditions");
            return;
        }
    }
}

void device_check_binding_conditions(const struct check *c)
{
    static const char ready[] = "bindingConditions";
    static const char failed[] = "bindingFailureConditions";
    bool has_ready = !kube_json_is_empty(kube_json_get(c->object, ready));
    bool has_failed = !kube_json_is_empty(kube_json_get(c->object, failed));

    device_check_list(c, ready, CONDITIONS_MAX, NULL, check_condition_type, NULL);
    device_check_list(c, failed, CONDITIONS_MAX, NULL, check_condition_type, NULL);
    check_each(c, ready, check_condition_once, NULL);
    check_each(c, failed, check_condition_once, kube_json_get(c->object, ready));
    if (has_ready != has_failed) {
        check_say(c, has_ready ? failed : ready, kube_bad_text(VIEW_LITERAL("null")),
                  has_ready ? "bindingFailureConditions are required to use bindingConditions"
                            : "bindingConditions are required to use bindingFailureConditions");
    }
}
