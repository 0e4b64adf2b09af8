/* Matches requests against flow schemas. A wildcard is always the only item of its list. */
#include "base/view.h"
#include "kube/access/flow/flow_int.h"

static bool texts_have(const struct flow_texts *texts, struct kvs_view text)
{
    if (texts->any) {
        return true;
    }
    for (size_t i = 0; i < texts->n; i++) {
        if (view_equal(texts->items[i], text)) {
            return true;
        }
    }
    return false;
}

/* "pods", "pods/log" */
static bool texts_have_resource(const struct flow_texts *texts, const struct kube_access *a)
{
    size_t len = a->resource.len;

    if (texts->any || a->sub.len == 0) {
        return texts_have(texts, a->resource);
    }
    for (size_t i = 0; i < texts->n; i++) {
        const struct kvs_view *t = &texts->items[i];
        const char *data = t->data;

        if (t->len == len + 1 + a->sub.len && memcmp(data, a->resource.data, len) == 0 &&
            data[len] == '/' && memcmp(data + len + 1, a->sub.data, a->sub.len) == 0) {
            return true;
        }
    }
    return false;
}

/* "/healthz" also matches the paths below it; a trailing "*" changes nothing. */
static bool texts_have_path(const struct flow_texts *texts, struct kvs_view path)
{
    if (texts_have(texts, path)) {
        return true;
    }
    for (size_t i = 0; i < texts->n; i++) {
        struct kvs_view t = texts->items[i];
        const char *data = t.data;

        t.len -= t.len > 0 && data[t.len - 1] == '*';
        t.len -= t.len > 0 && data[t.len - 1] == '/';
        if (path.len > t.len && memcmp(path.data, data, t.len) == 0 &&
            ((const char *)path.data)[t.len] == '/') {
            return true;
        }
    }
    return false;
}

static bool subject_is(const struct flow_subject *s, const struct kube_user *user)
{
    struct kvs_view namespace;
    struct kvs_view name;

    switch (s->kind) {
    case FLOW_SUBJECT_USER:
        return s->any || view_equal(s->name, user->name);
    case FLOW_SUBJECT_GROUP:
        for (size_t i = 0; i < user->n_groups && !s->any; i++) {
            if (view_equal(s->name, user->groups[i])) {
                return true;
            }
        }
        return s->any;
    case FLOW_SUBJECT_ACCOUNT:
        return kube_user_service_account(user->name, &namespace, &name) &&
               view_equal(s->namespace, namespace) && (s->any || view_equal(s->name, name));
    }
    return false;
}

static bool rules_know(const struct flow_rules *rules, const struct kube_user *user)
{
    for (size_t i = 0; i < rules->n_subjects; i++) {
        if (subject_is(&rules->subjects[i], user)) {
            return true;
        }
    }
    return false;
}

static bool rule_means_resource(const struct flow_rule *rule, const struct kube_access *a)
{
    return texts_have(&rule->verbs, a->verb) && texts_have_resource(&rule->resources, a) &&
           texts_have(&rule->groups, a->group) &&
           (a->namespace.len == 0 ? rule->cluster_scope
                                  : texts_have(&rule->namespaces, a->namespace));
}

static bool rules_mean(const struct flow_rules *rules, const struct kube_access *a)
{
    const struct flow_rule *list = a->is_resource ? rules->resources : rules->paths;
    size_t n = a->is_resource ? rules->n_resources : rules->n_paths;

    for (size_t i = 0; i < n; i++) {
        if (a->is_resource
                ? rule_means_resource(&list[i], a)
                : texts_have(&list[i].verbs, a->verb) && texts_have_path(&list[i].paths, a->path)) {
            return true;
        }
    }
    return false;
}

bool schema_matches(const struct flow_schema *s,
                    const struct kube_user *user,
                    const struct kube_access *access)
{
    for (size_t i = 0; i < s->n_rules; i++) {
        if (rules_know(&s->rules[i], user) && rules_mean(&s->rules[i], access)) {
            return true;
        }
    }
    return false;
}
