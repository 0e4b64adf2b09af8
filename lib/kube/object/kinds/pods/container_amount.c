/* Validation of containers' requests and limits: resource names, quantities, claims. */
#include <stdio.h>
#include <string.h>

#include "base/among.h"
#include "base/view.h"
#include "kube/object/json/tree.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/pod/amounts.h"

static const char *const of_containers[] = {"cpu", "ephemeral-storage", "memory"};
/* Resource names that are valid for quotas but not for containers. */
static const char *const of_quotas[] = {
    "configmaps",
    "limits.cpu",
    "limits.ephemeral-storage",
    "limits.memory",
    "persistentvolumeclaims",
    "pods",
    "replicationcontrollers",
    "requests.cpu",
    "requests.ephemeral-storage",
    "requests.memory",
    "requests.storage",
    "resourcequotas",
    "secrets",
    "services",
    "services.loadbalancers",
    "services.nodeports",
    "storage",
};

static bool is_huge_pages(struct kvs_view name)
{
    return view_starts_with(name, "hugepages-");
}

/* Without a domain, or in a kubernetes.io domain. */
static bool is_native(struct kvs_view name)
{
    return memchr(name.data, '/', name.len) == NULL ||
           memmem(name.data, name.len, "kubernetes.io/", strlen("kubernetes.io/")) != NULL;
}

/* In any other domain, and still a valid name with the quota prefix "requests.". */
static bool is_extended(struct kvs_view name)
{
    struct kube_name_messages messages;
    char quota[512];
    int len = snprintf(quota, sizeof quota, "requests.%.*s", (int)(name.len < 400 ? name.len : 400),
                       (const char *)name.data);

    return !is_native(name) && !view_starts_with(name, "requests.") &&
           kube_name_qualified(view_make(quota, (size_t)len), &messages);
}

static bool is_shared(struct kvs_view name)
{
    return is_native(name) && !is_huge_pages(name);
}

static bool is_of_containers(struct kvs_view name)
{
    return is_huge_pages(name) || view_is_among(name, of_containers, ARRAY_LEN(of_containers));
}

static bool check_any_resource_name(struct kube_errors *errors,
                                    const struct kube_path *path,
                                    struct kvs_view name)
{
    struct kube_name_messages messages;

    if (!kube_name_qualified(name, &messages)) {
        kube_errors_names(errors, path, name, &messages);
        return false;
    }
    if (memchr(name.data, '/', name.len) == NULL && !is_of_containers(name) &&
        !view_is_among(name, of_quotas, ARRAY_LEN(of_quotas))) {
        kube_errors_invalid(errors, path, kube_bad_string(name),
                            "must be a standard resource type or fully qualified");
        return false;
    }
    return true;
}

void pod_check_resource_name(struct kube_errors *errors,
                             const struct kube_path *path,
                             struct kvs_view name)
{
    bool plain = memchr(name.data, '/', name.len) == NULL;

    (void)check_any_resource_name(errors, path, name);
    if (plain && !is_of_containers(name)) {
        kube_errors_invalid(errors, path, kube_bad_string(name),
                            "must be a standard resource for containers");
    } else if (!plain && !is_native(name) && !is_extended(name)) {
        kube_errors_invalid(errors, path, kube_bad_string(name),
                            "doesn't follow extended resource name standard");
    }
}

/* --- limits and requests ---------------------------------------------------------------------- */

/* One entry of `limits` or `requests`. */
struct amount {
    const struct check *resources;
    struct kube_path path;
    struct kvs_view name;
    struct kvs_view text;
    struct kube_quantity q;
};

static void say(const struct amount *a, const char *why)
{
    kube_errors_invalid(a->resources->errors, &a->path, kube_bad_string(a->text), why);
}

/* Pages of 2Mi come in multiples of 2Mi. */
static void check_pages(const struct amount *a)
{
    size_t prefix = strlen("hugepages-");
    struct kvs_view size = view_make((const char *)a->name.data + prefix, a->name.len - prefix);
    struct kube_quantity page;
    char why[512];

    if (kube_quantity_parse(size, &page, NULL) != 0 || page.nano <= 0 ||
        kube_quantity_milli(&page) % 1000 != 0 ||
        kube_quantity_value(&a->q) % kube_quantity_value(&page) != 0) {
        (void)snprintf(why, sizeof why, "%.*s is not positive integer multiple of %.*s",
                       (int)a->text.len, (const char *)a->text.data, (int)a->name.len,
                       (const char *)a->name.data);
        say(a, why);
    }
}

static void check_pod_level_name(const struct amount *a)
{
    static const char *const supported[] = {"cpu", "hugepages-", "memory"};

    if (check_any_resource_name(a->resources->errors, &a->path, a->name) &&
        !kube_amount_is_pod_level(a->name)) {
        kube_errors_not_supported(a->resources->errors, &a->path, kube_bad_string(a->name),
                                  supported, ARRAY_LEN(supported));
    }
}

static void check_amount(const struct amount *a, bool is_pod_level)
{
    if (is_pod_level) {
        check_pod_level_name(a);
    } else {
        pod_check_resource_name(a->resources->errors, &a->path, a->name);
    }
    check_quantity(a->resources->errors, &a->path, a->name, a->text);
}

/* A resource that cannot be overcommitted must have a request equal to its limit. */
static void check_against_limit(const struct amount *request, struct kvs_view limit)
{
    const struct check *resources = request->resources;
    bool shared = is_shared(request->name);
    struct kube_quantity q;
    int order;

    if (limit.len == 0) {
        if (!shared) {
            check_need(resources, "limits", "Limit must be set for non overcommitable resources");
        }
        return;
    }
    if (kube_quantity_parse(limit, &q, NULL) != 0) {
        return;
    }
    order = kube_quantity_compare(&request->q, &q);
    if (shared ? order > 0 : order != 0) {
        pod_say(resources, "requests", kube_bad_string(request->text),
                "must be %s %.*s limit of %.*s", shared ? "less than or equal to" : "equal to",
                (int)request->name.len, (const char *)request->name.data, (int)limit.len,
                (const char *)limit.data);
    }
}

struct found {
    bool is_pod_level;
    bool pages;
    bool cpu_or_memory;
};

/* `name` is the field name of `list`. If `limits` is given, `list` holds the requests. */
static void check_amounts(const struct check *resources,
                          const char *name,
                          yyjson_mut_val *list,
                          struct kube_tree_index *limits,
                          struct found *found)
{
    struct kube_path path = kube_path_child(resources->path, name);

    JSON_EACH_KEY(key, list) {
        struct amount a = {.resources = resources,
                           .path = kube_path_key(&path, kube_json_str(key)),
                           .name = kube_json_str(key),
                           .text = kube_json_str(yyjson_mut_obj_iter_get_val(key))};

        if (kube_quantity_parse(a.text, &a.q, NULL) != 0) {
            continue; /* Decoding has refused it. */
        }
        check_amount(&a, found->is_pod_level);
        if (limits != NULL) {
            struct kube_tree_slot *limit = kube_tree_index_find(limits, a.name);

            check_against_limit(&a, limit == NULL ? view_str("")
                                                  : kube_json_str(kube_tree_slot_value(limit)));
        }
        if (is_huge_pages(a.name)) {
            found->pages = true;
            check_pages(&a);
        }
        found->cpu_or_memory = found->cpu_or_memory || view_equal_str(a.name, "cpu") ||
                               view_equal_str(a.name, "memory");
    }
}

static void say_pages_alone(const struct check *resources, const struct found *found)
{
    if (found->pages && !found->cpu_or_memory) {
        kube_errors_forbidden(resources->errors, resources->path,
                              "HugePages require cpu or memory");
    }
}

void pod_check_overhead(const struct check *overhead)
{
    struct found found = {0};

    check_amounts(overhead, "limits", overhead->object, NULL, &found);
    say_pages_alone(overhead, &found);
}

/* --- claims ----------------------------------------------------------------------------------- */

static void say_no_claim(const struct check *claim, const struct pod_rules *rules)
{
    struct kube_keymap_at at = kube_keymap_seek(&rules->claims, view_str(""));
    struct kvs_view name;
    const char *between = ": ";
    BUF(why);

    buf_append_str(&why, "must be one of the names in pod.spec.resourceClaims");
    if (rules->claims.count == 0) {
        buf_append_str(&why, " which is empty");
    }
    while (kube_keymap_next(&rules->claims, &at, &name) != NULL) {
        buf_append_str(&why, between);
        buf_append_view(&why, name);
        between = ", ";
    }
    buf_append_u8(&why, 0);
    if (why.failed) {
        claim->errors->failed = true;
    } else {
        kube_errors_add(claim->errors, KUBE_ERROR_NOT_FOUND, claim->path,
                        kube_bad_string(pod_text(claim->object, "name")), (const char *)why.data);
    }
}

/* Either a whole claim or some of its requests: never both, and no duplicates. */
static void check_claim_once(const struct check *claim)
{
    struct kvs_view name = pod_text(claim->object, "name");
    struct kvs_view request = pod_text(claim->object, "request");
    char whole[300];
    char part[600];

    (void)snprintf(whole, sizeof whole, "%.*s/", (int)name.len, (const char *)name.data);
    (void)snprintf(part, sizeof part, "%s%.*s", whole, (int)request.len,
                   (const char *)request.data);
    if (kube_keymap_get(claim->seen, name) != NULL) {
        kube_errors_duplicate(claim->errors, claim->path, kube_bad_string(name));
    } else if (request.len > 0) {
        check_name(claim, "request", kube_name_dns1123_label);
        if (check_seen_text(claim, view_str(part))) {
            kube_errors_duplicate(claim->errors, claim->path, kube_bad_string(view_str(part)));
        }
        (void)check_seen_text(claim, view_str(whole));
    } else {
        if (kube_keymap_get(claim->seen, view_str(whole)) != NULL) {
            kube_errors_duplicate(claim->errors, claim->path, kube_bad_string(name));
        }
        (void)check_seen_text(claim, name);
    }
}

static void check_claim(const struct check *claim, void *ctx)
{
    const struct pod_rules *rules = ctx;
    struct kvs_view name = pod_text(claim->object, "name");

    if (name.len == 0) {
        kube_errors_required(claim->errors, claim->path, "");
        return;
    }
    check_claim_once(claim);
    if (kube_keymap_get(&rules->claims, name) == NULL) {
        say_no_claim(claim, rules);
    }
}

void pod_check_resources(const struct check *resources, const struct pod_rules *rules)
{
    struct kube_tree_index limits;
    struct found found = {.is_pod_level = resources->path->parent == rules->spec->path};

    if (kube_tree_index_init(&limits, kube_json_get(resources->object, "limits")) != 0) {
        resources->errors->failed = true;
        return;
    }
    check_amounts(resources, "limits", kube_json_get(resources->object, "limits"), NULL, &found);
    check_amounts(resources, "requests", kube_json_get(resources->object, "requests"), &limits,
                  &found);
    kube_tree_index_fini(&limits);
    say_pages_alone(resources, &found);
    check_each(resources, "claims", check_claim, (void *)(uintptr_t)rules);
}
