/* Lists of resources: "secrets", "deployments.apps", and with a wildcard "*." (the core), "*.apps"
 * and "*.*". */
#include <string.h>

#include "base/view.h"
#include "kube/storage/encryption/config_int.h"

void config_split(struct kvs_view name, struct seal_rule *to)
{
    const char *dot = name.len == 0 ? NULL : memchr(name.data, '.', name.len);
    size_t len = dot == NULL ? name.len : (size_t)(dot - (const char *)name.data);

    to->resource = view_make(name.data, len);
    to->group = dot == NULL ? view_str("") : view_make(dot + 1, name.len - len - 1);
}

static bool resources_has_capital(struct kvs_view name)
{
    for (size_t i = 0; i < name.len; i++) {
        char c = ((const char *)name.data)[i];

        if (c >= 'A' && c <= 'Z') {
            return true;
        }
    }
    return false;
}

/* Stored values that are not API objects. */
static bool resources_is_inner(struct kvs_view name)
{
    return view_equal_str(name, "apiserveripinfo") ||
           view_equal_str(name, "serviceipallocations") ||
           view_equal_str(name, "servicenodeportallocations");
}

/* Returns an error text, or NULL. */
static const char *resources_judge(struct kvs_view name)
{
    struct seal_rule rule;

    config_split(name, &rule);
    if (rule.resource.len == 0) {
        return "the resource name is missing";
    }
    if (resources_has_capital(name)) {
        return "resource name should not contain capital letters";
    }
    if (view_equal_str(name, "*")) {
        return "use '*.' to encrypt all the resources from core API group or *.* to encrypt all "
               "resources";
    }
    if (resources_is_inner(name)) {
        return "resources which do not have REST API/s cannot be encrypted";
    }
    if (view_equal_str(rule.group, "events.k8s.io")) {
        return "'*.events.k8s.io' objects are stored using the 'events' API group in etcd. Use "
               "'events' instead in the config file";
    }
    if (view_equal_str(rule.group, "extensions")) {
        return "'extensions' group has been removed and cannot be used for encryption";
    }
    if (view_equal_str(rule.group, "*") && !view_equal_str(rule.resource, "*")) {
        return "encrypting the same resource across groups is not supported";
    }
    return NULL;
}

static bool resources_overlap(struct kvs_view a, struct kvs_view b)
{
    struct seal_rule one;
    struct seal_rule other;

    config_split(a, &one);
    config_split(b, &other);
    return view_equal_str(a, "*.*") || view_equal_str(b, "*.*") ||
           (view_equal(one.group, other.group) &&
            (view_equal_str(one.resource, "*") || view_equal_str(other.resource, "*")));
}

/* Checks for overlap with earlier names in the list. */
static const char *resources_compare(const struct kvs_view *names, size_t i)
{
    for (size_t other = 0; other < i; other++) {
        if (view_equal(names[i], names[other])) {
            return "the same resource cannot be specified multiple times";
        }
        if (resources_overlap(names[i], names[other])) {
            return "using overlapping resources such as 'secrets' and '*.' in the same resource "
                   "list is not allowed as they will be masked";
        }
    }
    return NULL;
}

void config_check_resources(struct config_reader *r,
                            const struct kvs_view *names,
                            size_t n,
                            const struct kube_path *at)
{
    for (size_t i = 0; i < n; i++) {
        struct kube_path path = kube_path_index(at, i);
        const char *wrong = resources_judge(names[i]);

        if (wrong == NULL) {
            wrong = resources_compare(names, i);
        }
        if (wrong != NULL) {
            kube_errors_invalid(&r->errors, &path, kube_bad_string(names[i]), wrong);
        }
    }
}
