/* Validation of LimitRanges and ResourceQuotas. */
#include <stdio.h>
#include <string.h>

#include "base/among.h"
#include "base/view.h"
#include "kube/object/json/list_index.h"
#include "kube/object/kinds/lookup.h"
#include "kube/object/kinds/status.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"

/* --- names of resources ----------------------------------------------------------------------- */

static const char *const of_quotas[] = {
    "cpu",
    "memory",
    "ephemeral-storage",
    "requests.cpu",
    "requests.memory",
    "requests.storage",
    "requests.ephemeral-storage",
    "limits.cpu",
    "limits.memory",
    "limits.ephemeral-storage",
    "pods",
    "resourcequotas",
    "services",
    "replicationcontrollers",
    "secrets",
    "persistentvolumeclaims",
    "configmaps",
    "services.nodeports",
    "services.loadbalancers",
};

static bool is_of_quotas(struct kvs_view name)
{
    return view_is_among(name, of_quotas, ARRAY_LEN(of_quotas)) ||
           view_starts_with(name, "hugepages-") || view_starts_with(name, "requests.hugepages-");
}

static bool has_domain(struct kvs_view name)
{
    return name.len > 0 && memchr(name.data, '/', name.len) != NULL;
}

/* A name with a domain, or a standard one. */
static bool
check_resource_name(const struct check *map, const struct kube_path *path, struct kvs_view name)
{
    struct kube_name_messages messages;

    if (!kube_name_qualified(name, &messages)) {
        kube_errors_names(map->errors, path, name, &messages);
        return false;
    }
    if (!has_domain(name) && !is_of_quotas(name) && !view_equal_str(name, "storage")) {
        kube_errors_invalid(map->errors, path, kube_bad_string(name),
                            "must be a standard resource type or fully qualified");
        return false;
    }
    return true;
}

static void check_quota_name(const struct check *map, struct kvs_view name)
{
    struct kube_path path = kube_path_key(map->path, name);

    (void)check_resource_name(map, &path, name);
    if (!has_domain(name) && !is_of_quotas(name)) {
        kube_errors_invalid(map->errors, &path, kube_bad_string(name),
                            "must be a standard resource for quotas");
    }
}

/* A native resource, or an extended one that is still valid with the quota prefix "requests.". */
static bool is_for_containers(struct kvs_view name)
{
    static const char own[] = "kubernetes.io/";
    char asked[sizeof "requests." + 320];
    int len =
        snprintf(asked, sizeof asked, "requests.%.*s", (int)name.len, (const char *)name.data);
    struct kube_name_messages messages;

    return memmem(name.data, name.len, own, sizeof own - 1) != NULL ||
           (!view_starts_with(name, "requests.") && (size_t)len < sizeof asked &&
            kube_name_qualified(view_make(asked, (size_t)len), &messages));
}

void check_container_resource(const struct check *map, struct kvs_view name)
{
    static const char *const known[] = {"cpu", "memory", "ephemeral-storage"};
    struct kube_path path = kube_path_key(map->path, name);

    (void)check_resource_name(map, &path, name);
    if (has_domain(name)) {
        if (!is_for_containers(name)) {
            kube_errors_invalid(map->errors, &path, kube_bad_string(name),
                                "doesn't follow extended resource name standard");
        }
    } else if (!view_is_among(name, known, ARRAY_LEN(known)) &&
               !view_starts_with(name, "hugepages-")) {
        kube_errors_invalid(map->errors, &path, kube_bad_string(name),
                            "must be a standard resource for containers");
    }
}

/* --- limits ----------------------------------------------------------------------------------- */

/* Two maps of a limit, and the error if a quantity in the first is greater. */
struct limit_order {
    const char *low;
    const char *low_name;
    const char *high;
    const char *high_name;
    const char *at;    /* the field of the error */
    const char *shown; /* the map whose value it shows */
};

/* The value is shown as text: Go shows the inside of its Quantity. */
static void check_order(const struct check *limit, const struct limit_order *o)
{
    struct kube_path path = kube_path_child(limit->path, o->at);
    struct kube_tree_index upper;

    (void)check_index_map(limit, &upper, kube_json_get(limit->object, o->high));
    JSON_EACH_KEY(key, kube_json_get(limit->object, o->low)) {
        struct kvs_view a_text = kube_json_str(yyjson_mut_obj_iter_get_val(key));
        struct kvs_view b_text = kube_json_str(check_lookup(&upper, kube_json_str(key)));
        struct kube_path at = kube_path_key(&path, kube_json_str(key));
        struct kube_quantity a;
        struct kube_quantity b;
        char why[160];

        if (b_text.len == 0 || kube_quantity_parse(a_text, &a, NULL) != 0 ||
            kube_quantity_parse(b_text, &b, NULL) != 0 || kube_quantity_compare(&a, &b) <= 0) {
            continue;
        }
        (void)snprintf(why, sizeof why, "%s value %.*s is greater than %s value %.*s", o->low_name,
                       (int)a_text.len, (const char *)a_text.data, o->high_name, (int)b_text.len,
                       (const char *)b_text.data);
        kube_errors_invalid(limit->errors, &at,
                            kube_bad_string(strcmp(o->shown, o->low) == 0 ? a_text : b_text), why);
    }
    kube_tree_index_fini(&upper);
}

static const char *const limit_maps[] = {"max", "min", "default", "defaultRequest",
                                         "maxLimitRequestRatio"};

/* Limits of containers and pods may name only container resources. */
static void check_limit_names(const struct check *limit)
{
    bool of_containers = kube_json_is(limit->object, "type", "Pod") ||
                         kube_json_is(limit->object, "type", "Container");

    for (size_t i = 0; i < ARRAY_LEN(limit_maps); i++) {
        struct kube_path path;
        struct check map;

        check_enter(limit, limit_maps[i], &path, &map);
        JSON_EACH_KEY(key, map.object) {
            struct kvs_view name = kube_json_str(key);
            struct kube_path at = kube_path_key(&path, name);

            if (of_containers) {
                check_container_resource(&map, name);
            } else {
                (void)check_resource_name(&map, &at, name);
            }
        }
    }
}

static void check_limit_type(const struct check *limit)
{
    static const char *const types[] = {"Pod", "Container", "PersistentVolumeClaim"};
    struct kvs_view type = check_text_of(kube_json_get(limit->object, "type"));
    struct kube_path path = kube_path_child(limit->path, "type");
    struct kube_name_messages messages;

    if (!kube_name_qualified(type, &messages)) {
        kube_errors_names(limit->errors, &path, type, &messages);
    } else if (!has_domain(type) && !view_is_among(type, types, ARRAY_LEN(types))) {
        kube_errors_invalid(limit->errors, &path, kube_bad_string(type),
                            "must be a standard limit type or fully qualified");
    }
    if (check_seen(limit, "type")) {
        kube_errors_duplicate(limit->errors, &path, kube_bad_string(type));
    }
}

static double amount(yyjson_mut_val *value)
{
    struct kvs_view text = kube_json_str(value);
    struct kube_quantity q = {0};

    return text.len > 0 && kube_quantity_parse(text, &q, NULL) == 0 ? kube_quantity_float(&q) : 0;
}

/* The ratio of limit to request must be at least 1 and at most max/min. */
static void check_ratios(const struct check *limit)
{
    struct kube_tree_index mins;
    struct kube_tree_index maxes;
    struct kube_path path;
    struct check map;
    char why[160];

    (void)check_index_map(limit, &mins, kube_json_get(limit->object, "min"));
    (void)check_index_map(limit, &maxes, kube_json_get(limit->object, "max"));
    check_enter(limit, "maxLimitRequestRatio", &path, &map);
    JSON_EACH_KEY(key, map.object) {
        struct kvs_view name = kube_json_str(key);
        struct kvs_view text = kube_json_str(yyjson_mut_obj_iter_get_val(key));
        struct kube_path at = kube_path_key(&path, name);
        double ratio = amount(yyjson_mut_obj_iter_get_val(key));
        double min = amount(check_lookup(&mins, name));
        yyjson_mut_val *max = check_lookup(&maxes, name);

        if (ratio < 1) {
            (void)snprintf(why, sizeof why, "ratio %.*s is less than 1", (int)text.len,
                           (const char *)text.data);
            kube_errors_invalid(limit->errors, &at, kube_bad_string(text), why);
        }
        if (min != 0 && max != NULL && ratio > amount(max) / min) {
            (void)snprintf(why, sizeof why, "ratio %.*s is greater than max/min = %f",
                           (int)text.len, (const char *)text.data, amount(max) / min);
            kube_errors_invalid(limit->errors, &at, kube_bad_string(text), why);
        }
    }
    kube_tree_index_fini(&mins);
    kube_tree_index_fini(&maxes);
}

static void check_limit(const struct check *limit, void *ctx)
{
    static const struct limit_order orders[] = {
        {"min", "min", "max", "max", "min", "min"},
        {"min", "min", "defaultRequest", "default request", "defaultRequest", "defaultRequest"},
        {"defaultRequest", "default request", "max", "max", "defaultRequest", "defaultRequest"},
        {"defaultRequest", "default request", "default", "default limit", "defaultRequest",
         "defaultRequest"},
        {"min", "min", "default", "default", "default", "min"},
        {"default", "default", "max", "max", "default", "max"},
    };

    (void)ctx;
    check_limit_type(limit);
    check_limit_names(limit);
    if (kube_json_is(limit->object, "type", "Pod")) {
        if (!kube_json_is_empty(kube_json_get(limit->object, "default"))) {
            check_forbid(limit, "default", "may not be specified when `type` is 'Pod'");
        }
        if (!kube_json_is_empty(kube_json_get(limit->object, "defaultRequest"))) {
            check_forbid(limit, "defaultRequest", "may not be specified when `type` is 'Pod'");
        }
    }
    if (kube_json_is(limit->object, "type", "PersistentVolumeClaim") &&
        kube_json_get(kube_json_get(limit->object, "min"), "storage") == NULL &&
        kube_json_get(kube_json_get(limit->object, "max"), "storage") == NULL) {
        check_need(limit, "limits",
                   "either minimum or maximum storage value is required, but neither was provided");
    }
    for (size_t i = 0; i < ARRAY_LEN(orders); i++) {
        check_order(limit, &orders[i]);
    }
    check_ratios(limit);
}

void limit_range_validate(const struct kube_change *change,
                          yyjson_mut_val *object,
                          struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};

    check_each(&spec, "limits", check_limit, NULL);
}

/* --- quotas ----------------------------------------------------------------------------------- */

#define SCOPE_TYPE "core.ResourceQuotaScope"

/* The scopes of a quota, and which resources each counts. */
static const struct {
    const char *name;
    bool counts_compute; /* cpu and memory, not only pods */
    bool has_values;     /* a selector may compare values, not only test for existence */
} scopes[] = {
    {"Terminating", true, false},           {"NotTerminating", true, false},
    {"BestEffort", false, false},           {"NotBestEffort", true, false},
    {"PriorityClass", true, true},          {"CrossNamespacePodAffinity", true, false},
    {"VolumeAttributesClass", false, true},
};

enum { SCOPE_OF_CLAIMS = ARRAY_LEN(scopes) - 1 };

static size_t scope_find(const struct check *spec, struct kvs_view name)
{
    size_t i = 0;

    while (i < ARRAY_LEN(scopes) && !view_equal_str(name, scopes[i].name)) {
        i++;
    }
    return i == SCOPE_OF_CLAIMS && !check_since(spec, 33) ? ARRAY_LEN(scopes) : i;
}

static bool scope_counts(size_t scope, struct kvs_view resource)
{
    static const char *const compute[] = {"cpu",           "memory",       "limits.cpu",
                                          "limits.memory", "requests.cpu", "requests.memory"};

    if (scope == SCOPE_OF_CLAIMS) {
        return view_equal_str(resource, "persistentvolumeclaims") ||
               view_equal_str(resource, "requests.storage");
    }
    return scope == ARRAY_LEN(scopes) || view_equal_str(resource, "pods") ||
           (scopes[scope].counts_compute && view_is_among(resource, compute, ARRAY_LEN(compute)));
}

/* How many of the quota's resources the scope does not support. */
static size_t scope_misses(const struct check *spec, size_t scope)
{
    size_t n = 0;

    JSON_EACH_KEY(key, kube_json_get(spec->object, "hard")) {
        n += is_of_quotas(kube_json_str(key)) && !scope_counts(scope, kube_json_str(key));
    }
    return n;
}

/* The same for each scope, and for an unknown one. */
static void scopes_miss(const struct check *spec, size_t ret_misses[ARRAY_LEN(scopes) + 1])
{
    for (size_t i = 0; i <= ARRAY_LEN(scopes); i++) {
        ret_misses[i] = scope_misses(spec, i);
    }
}

static void check_conflicts(const struct check *spec, const bool seen[ARRAY_LEN(scopes)])
{
    for (size_t i = 0; i < 4; i += 2) { /* The first four are two pairs. */
        if (seen[i] && seen[i + 1]) {
            check_say_list(spec, "scopes", SCOPE_TYPE, "conflicting scopes");
        }
    }
}

static void check_scopes(const struct check *spec)
{
    enum { SAID_MAX = 32 }; /* each error quotes the whole list */
    bool seen[ARRAY_LEN(scopes) + 1] = {false};
    size_t misses[ARRAY_LEN(scopes) + 1];
    size_t said = 0;

    scopes_miss(spec, misses);
    JSON_EACH(item, kube_json_get(spec->object, "scopes")) {
        size_t scope = scope_find(spec, check_text_of(item));

        if (scope == ARRAY_LEN(scopes) && said++ < SAID_MAX) {
            check_say_list(spec, "scopes", SCOPE_TYPE, "unsupported scope");
        }
        for (size_t n = misses[scope]; n > 0 && said++ < SAID_MAX; n--) {
            check_say_list(spec, "scopes", SCOPE_TYPE, "unsupported scope applied to resource");
        }
        seen[scope] = true;
    }
    check_conflicts(spec, seen);
}

static void check_scope_operator(const struct check *at, size_t scope)
{
    struct kvs_view op = check_text_of(kube_json_get(at->object, "operator"));
    bool has_values = !kube_json_is_empty(kube_json_get(at->object, "values"));

    if (scope < ARRAY_LEN(scopes) && !scopes[scope].has_values && !view_equal_str(op, "Exists")) {
        check_say(at, "operator", kube_bad_string(op),
                  "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, "
                  "ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, "
                  "ResourceQuotaScopeNotBestEffort or "
                  "ResourceQuotaScopeCrossNamespacePodAffinity");
    }
    if (view_equal_str(op, "In") || view_equal_str(op, "NotIn")) {
        if (!has_values) {
            check_need(at, "values",
                       "must be at least one value when `operator` is 'In' or 'NotIn' for scope "
                       "selector");
        }
    } else if (view_equal_str(op, "Exists") || view_equal_str(op, "DoesNotExist")) {
        if (has_values) {
            check_say_list(at, "values", "string",
                           "must be no value when `operator` is 'Exist' or 'DoesNotExist' for "
                           "scope selector");
        }
    } else {
        check_say(at, "operator", kube_bad_string(op), "not a valid selector operator");
    }
}

/* Errors of all expressions are reported at the list. */
static void check_scope_selector(const struct check *spec)
{
    struct kube_path path;
    struct check selector;
    struct kube_path list;
    bool seen[ARRAY_LEN(scopes) + 1] = {false};
    size_t misses[ARRAY_LEN(scopes) + 1];

    scopes_miss(spec, misses);
    check_enter(spec, "scopeSelector", &path, &selector);
    list = kube_path_child(&path, "matchExpressions");
    JSON_EACH(item, kube_json_get(selector.object, "matchExpressions")) {
        struct check at = {.errors = spec->errors, .path = &list, .object = item};
        struct kvs_view name = check_text_of(kube_json_get(item, "scopeName"));
        size_t scope = scope_find(spec, name);

        if (scope == ARRAY_LEN(scopes)) {
            check_say(&at, "scopeName", kube_bad_string(name), "unsupported scope");
        }
        for (size_t n = misses[scope]; n > 0 && spec->errors->count < KUBE_ERRORS_MAX; n--) {
            kube_errors_invalid(spec->errors, &list, kube_bad_string(name),
                                "unsupported scope applied to resource");
        }
        check_scope_operator(&at, scope);
        seen[scope] = true;
    }
    check_conflicts(spec, seen);
}

void quota_check_status(const struct check *status, yyjson_mut_val *quota)
{
    (void)quota;
    check_quantities(status, "hard", check_quota_name);
    check_quantities(status, "used", check_quota_name);
}

void quota_validate(const struct kube_change *change,
                    yyjson_mut_val *object,
                    struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};

    check_quantities(&spec, "hard", check_quota_name);
    check_scopes(&spec);
    check_scope_selector(&spec);
}

static bool has_all(yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(b);
    struct kube_list_index index;
    yyjson_mut_val *item;
    bool has = true;

    kube_list_index_init(&index, a, NULL);
    while (has && (item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        has = kube_list_index_find(&index, item) != NULL;
    }
    kube_list_index_fini(&index);
    return has;
}

void quota_validate_update(const struct kube_change *change,
                           yyjson_mut_val *object,
                           yyjson_mut_val *old,
                           struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    yyjson_mut_val *now = kube_json_get(spec.object, "scopes");
    yyjson_mut_val *before = kube_json_get(kube_json_get(old, "spec"), "scopes");

    if (!has_all(now, before) || !has_all(before, now)) {
        check_say_list(&spec, "scopes", SCOPE_TYPE, CHECK_IMMUTABLE);
    }
}
