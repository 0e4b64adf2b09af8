/* What quotas count, and in whom. */
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/saturate.h"
#include "base/view.h"
#include "kube/access/admission/admission_int.h"
#include "kube/access/admission/quota.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/resource_claims.h"
#include "kube/object/text/timestamp.h"
#include "kube/object/pod/held.h"
#include "kube/object/volume/attributes.h"

static const char class_suffix[] = ".storageclass.storage.k8s.io/";

static bool contains(struct kvs_view text, const char *part)
{
    return text.len > 0 && memmem(text.data, text.len, part, strlen(part)) != NULL;
}

/* --- names ------------------------------------------------------------------------------------ */

/* "nvidia.com/gpu": what is no resource of Kubernetes itself. */
static bool is_extended(struct kvs_view name)
{
    return contains(name, "/") &&
           (!contains(name, "kubernetes.io/") || contains(name, KUBE_CLASS_RESOURCE_PREFIX));
}

static bool one_of(struct kvs_view name, const char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (view_equal_str(name, names[i])) {
            return true;
        }
    }
    return false;
}

static bool pods_count(struct kvs_view name)
{
    static const char *const names[] = {
        "pods",
        "cpu",
        "memory",
        "requests.cpu",
        "requests.memory",
        "ephemeral-storage",
        "limits.cpu",
        "limits.memory",
        "requests.ephemeral-storage",
        "limits.ephemeral-storage",
    };

    return one_of(name, names, ARRAY_LEN(names)) || view_starts_with(name, "hugepages-") ||
           view_starts_with(name, "requests.hugepages-") ||
           (view_starts_with(name, "requests.") && is_extended(name));
}

static bool claims_count(struct kvs_view name)
{
    static const char *const names[] = {"persistentvolumeclaims", "requests.storage"};

    return one_of(name, names, ARRAY_LEN(names)) || contains(name, class_suffix);
}

static bool services_count(struct kvs_view name)
{
    static const char *const names[] = {"services", "services.nodeports", "services.loadbalancers"};

    return one_of(name, names, ARRAY_LEN(names));
}

/* "count/deployments.apps" */
static void count_name(const struct kube_resource *r, char *to, size_t size)
{
    (void)snprintf(to, size, "count/%s%s%s", r->plural, r->group[0] == '\0' ? "" : ".", r->group);
}

bool kube_quota_counts(const struct kube_resource *r, struct kvs_view name)
{
    char count[160];

    count_name(r, count, sizeof count);
    if (view_equal_str(name, count)) {
        return true;
    }
    if (r->id == KUBE_RES_POD) {
        return pods_count(name);
    }
    if (r->id == KUBE_RES_PERSISTENT_VOLUME_CLAIM) {
        return claims_count(name);
    }
    if (r->id == KUBE_RES_SERVICE) {
        return services_count(name);
    }
    if (r->id == KUBE_RES_RESOURCE_CLAIM) {
        return view_ends_with(name, KUBE_QUOTA_DEVICES) ||
               (view_starts_with(name, "requests.") && is_extended(name));
    }
    return kube_resource_has(r, KUBE_TRAIT_QUOTA_BY_PLURAL) && view_equal_str(name, r->plural);
}

/* --- usage ------------------------------------------------------------------------------------ */

static void usage_add(struct kube_amounts *to,
                      const char *prefix,
                      struct kvs_view name,
                      struct kube_quantity value)
{
    size_t len = strlen(prefix);
    char *text = arena_alloc(to->arena, len + name.len + 1);

    if (text == NULL) {
        to->failed = true;
        return;
    }
    memcpy(text, prefix, len);
    memcpy(text + len, name.data, name.len);
    kube_amounts_add(to, view_make(text, len + name.len), value);
}

static void usage_count(struct kube_amounts *to, const char *name, int64_t n)
{
    usage_add(to, "", view_str(name), kube_quantity_make(n, 0, KUBE_QUANTITY_DECIMAL_SI));
}

static bool is_compute(struct kvs_view name)
{
    static const char *const names[] = {"cpu", "memory", "ephemeral-storage"};

    return one_of(name, names, ARRAY_LEN(names));
}

static void usage_of_requests(struct kube_amounts *to, const struct kube_amounts *requests)
{
    to->failed = to->failed || requests->failed;
    for (size_t i = 0; i < requests->n; i++) {
        const struct kube_amount *request = &requests->items[i];
        bool plain = is_compute(request->name) || view_starts_with(request->name, "hugepages-");

        if (plain) {
            usage_add(to, "", request->name, request->value);
        }
        if (plain || is_extended(request->name)) {
            usage_add(to, "requests.", request->name, request->value);
        }
    }
}

static void usage_of_limits(struct kube_amounts *to, const struct kube_amounts *limits)
{
    to->failed = to->failed || limits->failed;
    for (size_t i = 0; i < limits->n; i++) {
        if (is_compute(limits->items[i].name)) {
            usage_add(to, "limits.", limits->items[i].name, limits->items[i].value);
        }
    }
}

/* A pod that has ended, or should have long ago, takes nothing from others. */
static bool pod_is_alive(yyjson_mut_val *pod, int64_t now_s)
{
    yyjson_mut_val *status = kube_json_get(pod, "status");
    struct kvs_view deleted = kube_meta_deletion_timestamp(pod);
    struct kube_time at;
    int64_t grace_s;

    if (kube_json_is(status, "phase", "Failed") || kube_json_is(status, "phase", "Succeeded")) {
        return false;
    }
    if (deleted.len == 0 || !kube_meta_number(pod, "deletionGracePeriodSeconds", &grace_s) ||
        kube_time_parse(deleted, &at, NULL) != 0) {
        return true;
    }
    return now_s <= saturate_add(at.seconds, grace_s);
}

static void usage_of_pod(struct kube_amounts *to,
                         const struct kube_gates *gates,
                         yyjson_mut_val *pod,
                         int64_t now_s)
{
    struct kube_amounts requests;
    struct kube_amounts limits;

    if (!pod_is_alive(pod, now_s)) {
        return;
    }
    pod = kube_pod_as_held(to->arena, pod, kube_gates_minor(gates));
    to->failed = to->failed || pod == NULL;
    requests = kube_amounts_of_pod(to->arena, pod, "requests", true);
    limits = kube_amounts_of_pod(to->arena, pod, "limits", true);
    usage_count(to, "pods", 1);
    usage_of_requests(to, &requests);
    usage_of_limits(to, &limits);
}

static int64_t ports_with_node_port(yyjson_mut_val *ports)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(ports);
    yyjson_mut_val *port;
    int64_t n = 0;

    while ((port = yyjson_mut_arr_iter_next(&at)) != NULL) {
        n += kube_json_get_int(port, "nodePort", 0) != 0;
    }
    return n;
}

static void usage_of_service(struct kube_amounts *to, yyjson_mut_val *service)
{
    yyjson_mut_val *spec = kube_json_get(service, "spec");
    yyjson_mut_val *ports = kube_json_get(spec, "ports");
    yyjson_mut_val *allocate = kube_json_get(spec, "allocateLoadBalancerNodePorts");
    bool balanced = kube_json_is(spec, "type", "LoadBalancer");
    int64_t n = 0;

    if (balanced && yyjson_mut_is_false(allocate)) {
        n = ports_with_node_port(ports);
    } else if (balanced || kube_json_is(spec, "type", "NodePort")) {
        n = (int64_t)yyjson_mut_arr_size(ports);
    }
    usage_count(to, "services", 1);
    usage_count(to, "services.loadbalancers", balanced);
    usage_count(to, "services.nodeports", n);
}

static void usage_of_claim(struct kube_amounts *to, yyjson_mut_val *claim)
{
    yyjson_mut_val *spec = kube_json_get(claim, "spec");
    yyjson_mut_val *requests = kube_json_get(kube_json_get(spec, "resources"), "requests");
    yyjson_mut_val *given = kube_json_get(kube_json_get(claim, "status"), "allocatedResources");
    struct kvs_view class = admit_claim_class(claim);
    struct kube_quantity size;
    struct kube_quantity allocated;
    bool has_size = kube_quantity_parse(kube_json_get_str(requests, "storage"), &size, NULL) == 0;
    struct buf prefix;
    const char *text;

    /* A request can be lowered after an expansion; the volume stays as large. */
    if (has_size &&
        kube_quantity_parse(kube_json_get_str(given, "storage"), &allocated, NULL) == 0 &&
        kube_quantity_compare(&allocated, &size) > 0) {
        size = allocated;
    }
    usage_count(to, "persistentvolumeclaims", 1);
    if (has_size) {
        usage_add(to, "", view_str("requests.storage"), size);
    }
    if (class.len == 0) {
        return;
    }
    buf_init(&prefix);
    buf_append_view(&prefix, class);
    buf_append_str(&prefix, class_suffix);
    buf_append_u8(&prefix, 0);
    text = (const char *)prefix.data;
    if (prefix.failed) {
        to->failed = true;
    } else {
        usage_add(to, text, view_str("persistentvolumeclaims"),
                  kube_quantity_make(1, 0, KUBE_QUANTITY_DECIMAL_SI));
        if (has_size) {
            usage_add(to, text, view_str("requests.storage"), size);
        }
    }
    buf_fini(&prefix);
}

/* The most devices of a class that an exact request or a subrequest can get. */
static int64_t devices_asked(yyjson_mut_val *request, const char *class)
{
    return kube_json_is(request, "deviceClassName", class)
               ? kube_json_get_int(request, "count", KUBE_CLAIM_DEVICES_MAX)
               : 0;
}

/* Adds the class that `asker` names. Of a prioritized list, its largest alternative counts. */
static void usage_of_class(struct kube_amounts *to, yyjson_mut_val *claim, yyjson_mut_val *asker)
{
    const char *class = kube_json_get_str(asker, "deviceClassName").data;
    struct kube_quantity sum = {0};
    struct kvs_view rest;

    for (size_t i = 0; class != NULL && i < to->n; i++) {
        if (view_cut_prefix(to->items[i].name, class, &rest) &&
            view_equal_str(rest, KUBE_QUOTA_DEVICES)) {
            return;
        }
    }
    if (class == NULL) {
        return;
    }
    JSON_EACH(request, kube_claim_requests(claim)) {
        int64_t most = devices_asked(kube_json_get(request, "exactly"), class);

        JSON_EACH(sub, kube_json_get(request, "firstAvailable")) {
            most = devices_asked(sub, class) > most ? devices_asked(sub, class) : most;
        }
        sum.nano += kube_quantity_make(most, 0, KUBE_QUANTITY_DECIMAL_SI).nano;
    }
    usage_add(to, class, view_str(KUBE_QUOTA_DEVICES), sum);
}

static void usage_of_devices(struct kube_amounts *to, yyjson_mut_val *claim)
{
    JSON_EACH(request, kube_claim_requests(claim)) {
        usage_of_class(to, claim, kube_json_get(request, "exactly"));
        JSON_EACH(sub, kube_json_get(request, "firstAvailable")) {
            usage_of_class(to, claim, sub);
        }
    }
}

struct kube_amounts kube_quota_usage(struct arena *arena,
                                     const struct kube_gates *gates,
                                     const struct kube_resource *r,
                                     yyjson_mut_val *object,
                                     int64_t now_s)
{
    struct kube_amounts usage = kube_amounts_make(arena);
    char count[160];

    count_name(r, count, sizeof count);
    usage_count(&usage, count, 1);
    if (r->id == KUBE_RES_POD) {
        usage_of_pod(&usage, gates, object, now_s);
    } else if (r->id == KUBE_RES_SERVICE) {
        usage_of_service(&usage, object);
    } else if (r->id == KUBE_RES_PERSISTENT_VOLUME_CLAIM) {
        usage_of_claim(&usage, object);
    } else if (r->id == KUBE_RES_RESOURCE_CLAIM) {
        usage_of_devices(&usage, object);
    } else if (kube_resource_has(r, KUBE_TRAIT_QUOTA_BY_PLURAL)) {
        usage_count(&usage, r->plural, 1);
    }
    kube_amounts_sort(&usage);
    return usage;
}

/* --- scopes ----------------------------------------------------------------------------------- */

static bool terms_look_elsewhere(yyjson_mut_val *terms, const char *inner)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(terms);
    yyjson_mut_val *term;

    while ((term = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (inner != NULL) {
            term = kube_json_get(term, inner);
        }
        if (!kube_json_is_empty(kube_json_get(term, "namespaces")) ||
            kube_json_is_set(kube_json_get(term, "namespaceSelector"))) {
            return true;
        }
    }
    return false;
}

/* Its affinity looks at pods of other namespaces, which costs the scheduler. */
static bool pod_looks_elsewhere(yyjson_mut_val *spec)
{
    static const char *const kinds[] = {"podAffinity", "podAntiAffinity"};

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        yyjson_mut_val *kind = kube_json_get(kube_json_get(spec, "affinity"), kinds[i]);

        if (terms_look_elsewhere(
                kube_json_get(kind, "requiredDuringSchedulingIgnoredDuringExecution"), NULL) ||
            terms_look_elsewhere(
                kube_json_get(kind, "preferredDuringSchedulingIgnoredDuringExecution"),
                "podAffinityTerm")) {
            return true;
        }
    }
    return false;
}

static bool list_has(yyjson_mut_val *values, struct kvs_view text)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(values);
    yyjson_mut_val *value;

    while ((value = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (view_equal(kube_json_str(value), text)) {
            return true;
        }
    }
    return false;
}

/* `rule`: {operator, values}, as in a selector of labels. */
static bool class_matches(struct kvs_view class, yyjson_mut_val *rule)
{
    bool listed = class.len > 0 && list_has(kube_json_get(rule, "values"), class);

    if (kube_json_is(rule, "operator", "In")) {
        return listed;
    }
    if (kube_json_is(rule, "operator", "NotIn")) {
        return !listed;
    }
    return kube_json_is(rule, "operator", "DoesNotExist") ? class.len == 0 : class.len > 0;
}

/* `rule` NULL: the scope exists. */
static bool pod_is_in_scope(yyjson_mut_val *pod, struct kvs_view scope, yyjson_mut_val *rule)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    bool ends = yyjson_mut_is_int(kube_json_get(spec, "activeDeadlineSeconds"));
    bool best_effort = kube_json_is(kube_json_get(pod, "status"), "qosClass", "BestEffort");

    if (view_equal_str(scope, "Terminating")) {
        return ends;
    }
    if (view_equal_str(scope, "NotTerminating")) {
        return !ends;
    }
    if (view_equal_str(scope, "BestEffort")) {
        return best_effort;
    }
    if (view_equal_str(scope, "NotBestEffort")) {
        return !best_effort;
    }
    if (view_equal_str(scope, "PriorityClass")) {
        return class_matches(kube_json_get_str(spec, "priorityClassName"), rule);
    }
    return view_equal_str(scope, "CrossNamespacePodAffinity") && pod_looks_elsewhere(spec);
}

static bool is_in_scope(const struct kube_resource *r,
                        yyjson_mut_val *object,
                        struct kvs_view scope,
                        yyjson_mut_val *rule)
{
    struct kvs_view classes[VOLUME_ATTRIBUTES_MAX];
    size_t n;

    if (r->id != KUBE_RES_PERSISTENT_VOLUME_CLAIM ||
        !view_equal_str(scope, "VolumeAttributesClass")) {
        return r->id == KUBE_RES_POD && pod_is_in_scope(object, scope, rule);
    }
    n = volume_attributes_classes(object, classes);
    for (size_t i = 0; i < n; i++) {
        if (class_matches(classes[i], rule)) {
            return true;
        }
    }
    return n == 0 && class_matches(view_str(""), rule);
}

bool kube_quota_selects(yyjson_mut_val *quota,
                        const struct kube_resource *r,
                        yyjson_mut_val *object)
{
    yyjson_mut_val *spec = kube_json_get(quota, "spec");
    yyjson_mut_val *rules = kube_json_get(kube_json_get(spec, "scopeSelector"), "matchExpressions");
    yyjson_mut_arr_iter scopes = yyjson_mut_arr_iter_with(kube_json_get(spec, "scopes"));
    yyjson_mut_arr_iter selectors = yyjson_mut_arr_iter_with(rules);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&scopes)) != NULL) {
        if (!is_in_scope(r, object, kube_json_str(item), NULL)) {
            return false;
        }
    }
    while ((item = yyjson_mut_arr_iter_next(&selectors)) != NULL) {
        if (!is_in_scope(r, object, kube_json_get_str(item, "scopeName"), item)) {
            return false;
        }
    }
    return true;
}
