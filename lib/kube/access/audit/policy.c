#include "kube/access/audit/policy.h"

#include "base/alloc.h"
#include "base/view.h"
#include "kube/access/audit/policy_int.h"

const char *audit_level_name(enum audit_level level)
{
    static const char *const names[AUDIT_LEVEL_COUNT] = {"None", "Metadata", "Request",
                                                         "RequestResponse"};

    return names[level];
}

const char *audit_stage_name(enum audit_stage stage)
{
    static const char *const names[AUDIT_STAGE_COUNT] = {"RequestReceived", "ResponseStarted",
                                                         "ResponseComplete", "Panic"};

    return names[stage];
}

void audit_policy_free(struct audit_policy *policy)
{
    if (policy != NULL) {
        arena_fini(&policy->arena);
        kvs_free(policy);
    }
}

/* --- matching --------------------------------------------------------------------------------- */

static bool names_have(const struct audit_names *names, struct kvs_view name)
{
    for (size_t i = 0; i < names->n; i++) {
        if (view_equal(names->items[i], name)) {
            return true;
        }
    }
    return false;
}

static bool rule_takes_user(const struct audit_rule *r, const struct kube_user *user)
{
    bool in_group = r->groups.n == 0;

    if (user == NULL) {
        return r->users.n == 0 && in_group;
    }
    for (size_t i = 0; i < user->n_groups && !in_group; i++) {
        in_group = names_have(&r->groups, user->groups[i]);
    }
    return in_group && (r->users.n == 0 || names_have(&r->users, user->name));
}

/* "/healthz*" matches every path with that prefix. */
static bool path_matches(struct kvs_view pattern, struct kvs_view path)
{
    const char *text = pattern.data;
    size_t len = pattern.len;

    if (len == 0 || text[len - 1] != '*') {
        return view_equal(pattern, path);
    }
    while (len > 0 && text[len - 1] == '*') {
        len--;
    }
    return path.len >= len && (len == 0 || memcmp(path.data, text, len) == 0);
}

static bool rule_takes_path(const struct audit_rule *r, const struct kube_access *access)
{
    for (size_t i = 0; i < r->paths.n; i++) {
        if (!access->is_resource && path_matches(r->paths.items[i], access->path)) {
            return true;
        }
    }
    return false;
}

/* "pods" matches only pods, "pods/log" their logs, "pods/" plus a star all their subresources, a
 * star plus "/scale" every scale, and a star alone everything. */
static bool resource_matches(struct kvs_view pattern, const struct kube_access *access)
{
    const char *text = pattern.data;
    const char *slash = pattern.len == 0 ? NULL : memchr(text, '/', pattern.len);
    struct kvs_view resource = pattern;
    struct kvs_view sub = {"", 0};

    if (view_equal_str(pattern, "*")) {
        return true;
    }
    if (slash != NULL) {
        resource = view_make(text, (size_t)(slash - text));
        sub = view_make(slash + 1, pattern.len - resource.len - 1);
    }
    if (view_equal_str(resource, "*")) {
        return access->sub.len > 0 && view_equal(sub, access->sub);
    }
    return view_equal(resource, access->resource) &&
           (view_equal(sub, access->sub) || view_equal_str(sub, "*"));
}

static bool resources_match(const struct audit_resources *of, const struct kube_access *access)
{
    if (!view_equal(of->group, access->group)) {
        return false;
    }
    for (size_t i = 0; i < of->resources.n; i++) {
        if (resource_matches(of->resources.items[i], access) &&
            (of->names.n == 0 || names_have(&of->names, access->name))) {
            return true;
        }
    }
    return of->resources.n == 0;
}

static bool rule_takes_resource(const struct audit_rule *r, const struct kube_access *access)
{
    if (!access->is_resource ||
        (r->namespaces.n > 0 && !names_have(&r->namespaces, access->namespace))) {
        return false;
    }
    for (size_t i = 0; i < r->n_resources; i++) {
        if (resources_match(&r->resources[i], access)) {
            return true;
        }
    }
    return r->n_resources == 0;
}

static bool rule_matches(const struct audit_rule *r,
                         const struct kube_user *user,
                         const struct kube_access *access)
{
    if (!rule_takes_user(r, user) || (r->verbs.n > 0 && !names_have(&r->verbs, access->verb))) {
        return false;
    }
    if (r->namespaces.n > 0 || r->n_resources > 0) {
        return rule_takes_resource(r, access);
    }
    return r->paths.n == 0 || rule_takes_path(r, access);
}

struct audit_verdict audit_policy_judge(const struct audit_policy *policy,
                                        const struct kube_user *user,
                                        const struct kube_access *access)
{
    for (size_t i = 0; i < policy->n_rules; i++) {
        if (rule_matches(&policy->rules[i], user, access)) {
            return policy->rules[i].verdict;
        }
    }
    return (struct audit_verdict){.level = AUDIT_NONE};
}
