#include "kube/access/auth/policy.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/access/auth/policy_int.h"
#include "kube/object/meta/object_meta.h"

enum { CONTROLLERS = 1 }; /* the table whose roles have accounts of their own */

/* --- the n-th --------------------------------------------------------------------------------- */

static size_t policy_rules_of(const struct policy_table *t, size_t first)
{
    size_t n = 1;

    while (first + n < t->n && t->rules[first + n].role == NULL) {
        n++;
    }
    return n;
}

/* The n-th role of a table; false, with `n` less by their number, if there are not as many. */
static bool policy_role_at(size_t table, size_t *n, struct policy_item *ret_item)
{
    const struct policy_table *t = &policy_roles[table];

    for (size_t i = 0; i < t->n; i += policy_rules_of(t, i)) {
        if ((*n)-- == 0) {
            *ret_item =
                (struct policy_item){.kind = POLICY_ROLE,
                                     .namespace = t->namespace,
                                     .prefix = table == CONTROLLERS ? CONTROLLER_PREFIX : "",
                                     .name = t->rules[i].role,
                                     .rules = &t->rules[i],
                                     .n_rules = policy_rules_of(t, i)};
            return true;
        }
    }
    return false;
}

bool policy_find(size_t n, struct policy_item *ret_item)
{
    for (size_t i = 0; policy_roles[i].rules != NULL; i++) {
        if (policy_role_at(i, &n, ret_item)) {
            return true;
        }
    }
    for (const struct policy_aggregate *a = policy_aggregates; a->role != NULL; a++) {
        if (n-- == 0) {
            *ret_item = (struct policy_item){.kind = POLICY_AGGREGATE,
                                             .namespace = "",
                                             .prefix = "",
                                             .name = a->role,
                                             .aggregate = a};
            return true;
        }
    }
    for (const struct policy_binding *b = policy_bindings; b->name != NULL; b++) {
        if (n-- == 0) {
            *ret_item = (struct policy_item){.kind = POLICY_BINDING,
                                             .namespace = b->namespace,
                                             .prefix = "",
                                             .name = b->name,
                                             .binding = b};
            return true;
        }
    }
    if (!policy_role_at(CONTROLLERS, &n, ret_item)) {
        return false;
    }
    ret_item->kind = POLICY_CONTROLLER_BINDING;
    return true;
}

static bool policy_is_role(const struct policy_item *item)
{
    return item->kind == POLICY_ROLE || item->kind == POLICY_AGGREGATE;
}

bool kube_policy_at(size_t n, struct kube_policy_name *ret_name)
{
    struct policy_item item;
    bool cluster;

    if (!policy_find(n, &item)) {
        return false;
    }
    cluster = item.namespace[0] == '\0';
    ret_name->gate = KUBE_GATE_NONE;
    for (const struct policy_optional_role *r = policy_optional_roles; r->role != NULL; r++) {
        if (strcmp(r->role, item.name) == 0) {
            ret_name->gate = r->gate;
        }
    }
    ret_name->namespace = item.namespace;
    ret_name->resource = policy_is_role(&item) ? (cluster ? "clusterroles" : "roles")
                                               : (cluster ? "clusterrolebindings" : "rolebindings");
    (void)snprintf(ret_name->name, sizeof ret_name->name, "%s%s", item.prefix, item.name);
    return true;
}

/* --- rules as JSON ------------------------------------------------------------------------------
 *
 * Values that could not be made are NULL, and adding them fails: one look at the end is enough. */

/* ["pods","services"] of "pods services"; "core" is "". */
static yyjson_mut_val *policy_list(yyjson_mut_doc *doc, const char *texts)
{
    yyjson_mut_val *list = yyjson_mut_arr(doc);

    while (*texts != '\0') {
        size_t len = strcspn(texts, " ");
        bool core = len == 4 && memcmp(texts, "core", 4) == 0;

        if (!yyjson_mut_arr_add_strn(doc, list, texts, core ? 0 : len)) {
            return NULL;
        }
        texts += len + (texts[len] == ' ');
    }
    return list;
}

static yyjson_mut_val *policy_rule_json(yyjson_mut_doc *doc, const struct policy_rule *rule)
{
    yyjson_mut_val *r = yyjson_mut_obj(doc);
    bool ok = yyjson_mut_obj_add_val(doc, r, "verbs", policy_list(doc, rule->verbs));

    if (rule->groups == NULL) {
        ok = ok &&
             yyjson_mut_obj_add_val(doc, r, "nonResourceURLs", policy_list(doc, rule->resources));
    } else {
        ok = ok && yyjson_mut_obj_add_val(doc, r, "apiGroups", policy_list(doc, rule->groups)) &&
             yyjson_mut_obj_add_val(doc, r, "resources", policy_list(doc, rule->resources));
    }
    if (rule->names != NULL) {
        ok = ok && yyjson_mut_obj_add_val(doc, r, "resourceNames", policy_list(doc, rule->names));
    }
    return ok ? r : NULL;
}

static bool policy_add_rules(yyjson_mut_doc *doc,
                             yyjson_mut_val *list,
                             const struct policy_rule *rules,
                             size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!yyjson_mut_arr_append(list, policy_rule_json(doc, &rules[i]))) {
            return false;
        }
    }
    return true;
}

static bool policy_add_role(yyjson_mut_doc *doc,
                            const struct kube_gates *gates,
                            yyjson_mut_val *list,
                            const struct policy_item *item)
{
    unsigned minor = kube_gates_minor(gates);
    bool ok = policy_add_rules(doc, list, item->rules, item->n_rules);

    for (const struct policy_optional_rule *r = policy_optional_rules; r->rule.role != NULL; r++) {
        if (strcmp(r->rule.role, item->name) == 0 && kube_gates_is_on(gates, r->gate) &&
            minor >= r->since && (r->until == 0 || minor <= r->until)) {
            ok = ok && policy_add_rules(doc, list, &r->rule, 1);
        }
    }
    return ok;
}

static struct policy_item policy_cluster_role(const char *name)
{
    struct policy_item item;
    size_t n = 0;

    while (policy_find(n, &item) &&
           !(item.kind == POLICY_ROLE && item.prefix[0] == '\0' && strcmp(item.name, name) == 0)) {
        n++;
    }
    kvs_assert(item.kind == POLICY_ROLE && strcmp(item.name, name) == 0);
    return item;
}

/* The rules that an aggregated role has at first: in the order of the names of its parts. */
static bool policy_add_parts(yyjson_mut_doc *doc,
                             const struct kube_gates *gates,
                             yyjson_mut_val *list,
                             const char *from)
{
    char own[64];
    struct policy_item item;
    bool ok = true;
    bool own_added = false;

    (void)snprintf(own, sizeof own, "system:aggregate-to-%s", from);
    item = policy_cluster_role(own);
    for (const struct policy_aggregate *a = policy_aggregates; a->role != NULL && ok; a++) {
        if (a->into == NULL || strcmp(a->into, from) != 0) {
            continue;
        }
        if (strcmp(own, a->role) < 0) {
            ok = policy_add_role(doc, gates, list, &item);
            own_added = true;
        }
        ok = ok && policy_add_parts(doc, gates, list, a->from);
    }
    ok = ok && (own_added || policy_add_role(doc, gates, list, &item));
    for (const struct policy_part *p = policy_parts; p->role != NULL && ok; p++) {
        if (strcmp(p->into, from) == 0) {
            item = policy_cluster_role(p->role);
            ok = policy_add_role(doc, gates, list, &item);
        }
    }
    return ok;
}

yyjson_mut_val *policy_rules_json(yyjson_mut_doc *doc,
                                  const struct kube_gates *gates,
                                  const struct policy_item *item)
{
    yyjson_mut_val *list = yyjson_mut_arr(doc);
    bool ok = item->kind == POLICY_AGGREGATE
                  ? policy_add_parts(doc, gates, list, item->aggregate->from)
                  : policy_add_role(doc, gates, list, item);

    return ok ? list : NULL;
}

struct rbac_rules *kube_policy_rules(const char *cluster_role, const struct kube_gates *gates)
{
    struct policy_item item = policy_cluster_role(cluster_role);
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *list = doc == NULL ? NULL : policy_rules_json(doc, gates, &item);
    struct rbac_rules *rules = list == NULL ? NULL : rbac_rules_read(list);

    yyjson_mut_doc_free(doc);
    return rules;
}

/* --- objects ---------------------------------------------------------------------------------- */

/* aggregationRule: {clusterRoleSelectors: [{matchLabels: {.../aggregate-to-edit: "true"}}]} */
yyjson_mut_val *policy_aggregation(yyjson_mut_doc *doc, const struct policy_aggregate *a)
{
    yyjson_mut_val *rule = yyjson_mut_obj(doc);
    yyjson_mut_val *selector = yyjson_mut_obj(doc);
    yyjson_mut_val *labels = yyjson_mut_obj(doc);
    yyjson_mut_val *list = yyjson_mut_arr(doc);
    char key[96];

    (void)snprintf(key, sizeof key, "%s%s", AGGREGATE_TO, a->from);
    return yyjson_mut_obj_add(labels, yyjson_mut_strcpy(doc, key), yyjson_mut_str(doc, "true")) &&
                   yyjson_mut_obj_add_val(doc, selector, "matchLabels", labels) &&
                   yyjson_mut_arr_append(list, selector) &&
                   yyjson_mut_obj_add_val(doc, rule, "clusterRoleSelectors", list)
               ? rule
               : NULL;
}

/* One of "User:alice": its kind before the first colon. */
static yyjson_mut_val *policy_subject(yyjson_mut_doc *doc, const char *text, size_t len)
{
    yyjson_mut_val *s = yyjson_mut_obj(doc);
    size_t kind = strcspn(text, ":");
    bool account = kind == strlen("ServiceAccount") && memcmp(text, "ServiceAccount", kind) == 0;
    bool ok = yyjson_mut_obj_add_strncpy(doc, s, "kind", text, kind);

    if (!account) {
        ok = ok && yyjson_mut_obj_add_str(doc, s, "apiGroup", RBAC_GROUP);
    }
    ok = ok && yyjson_mut_obj_add_strncpy(doc, s, "name", text + kind + 1, len - kind - 1);
    if (account) {
        ok = ok && yyjson_mut_obj_add_str(doc, s, "namespace", "kube-system");
    }
    return ok ? s : NULL;
}

yyjson_mut_val *policy_subjects(yyjson_mut_doc *doc, const struct policy_item *item)
{
    yyjson_mut_val *list = yyjson_mut_arr(doc);
    char account[96];
    const char *at = account;

    if (item->kind == POLICY_BINDING) {
        at = item->binding->subjects;
    } else {
        (void)snprintf(account, sizeof account, "ServiceAccount:%s", item->name);
    }
    while (*at != '\0') {
        size_t len = strcspn(at, " ");

        if (!yyjson_mut_arr_append(list, policy_subject(doc, at, len))) {
            return NULL;
        }
        at += len + (at[len] == ' ');
    }
    return list;
}

yyjson_mut_val *policy_role_ref(yyjson_mut_doc *doc, const struct policy_item *item)
{
    yyjson_mut_val *ref = yyjson_mut_obj(doc);
    const char *kind = item->namespace[0] == '\0' ? "ClusterRole" : "Role";
    char name[96];

    (void)snprintf(name, sizeof name, "%s%s", item->prefix,
                   item->kind == POLICY_BINDING ? item->binding->role : item->name);
    return yyjson_mut_obj_add_str(doc, ref, "apiGroup", RBAC_GROUP) &&
                   yyjson_mut_obj_add_str(doc, ref, "kind", kind) &&
                   yyjson_mut_obj_add_strcpy(doc, ref, "name", name)
               ? ref
               : NULL;
}

/* Labels and annotations that are not there yet. */
int policy_mark(const struct policy_item *item,
                yyjson_mut_doc *doc,
                yyjson_mut_val *object,
                bool *ret_changed)
{
    static const char aggregate_role[] = "system:aggregate-to-";
    const struct kvs_view on = VIEW_LITERAL("true");
    const struct kvs_view defaults = VIEW_LITERAL("rbac-defaults");
    const char *into = item->kind == POLICY_AGGREGATE ? item->aggregate->into : NULL;
    struct kvs_view found;
    char label[96];
    int err = 0;

    if (strncmp(item->name, aggregate_role, sizeof aggregate_role - 1) == 0) {
        into = item->name + sizeof aggregate_role - 1;
    }
    for (const struct policy_part *p = policy_parts; p->role != NULL; p++) {
        into = strcmp(item->name, p->role) == 0 ? p->into : into;
    }
    (void)snprintf(label, sizeof label, "%s%s", AGGREGATE_TO, into == NULL ? "" : into);
    if (!kube_meta_annotation(object, VIEW_LITERAL(AUTOUPDATE), &found)) {
        *ret_changed = true;
        err = kube_meta_set_annotation(doc, object, VIEW_LITERAL(AUTOUPDATE), &on);
    }
    if (err == 0 && !kube_meta_label(object, VIEW_LITERAL(BOOTSTRAPPING), &found)) {
        *ret_changed = true;
        err = kube_meta_set_label(doc, object, VIEW_LITERAL(BOOTSTRAPPING), &defaults);
    }
    if (err == 0 && into != NULL && !kube_meta_label(object, view_str(label), &found)) {
        *ret_changed = true;
        err = kube_meta_set_label(doc, object, view_str(label), &on);
    }
    return err;
}

yyjson_mut_val *kube_policy_build(size_t n, const struct kube_gates *gates, yyjson_mut_doc *doc)
{
    yyjson_mut_val *object = yyjson_mut_obj(doc);
    struct kube_policy_name name;
    struct policy_item item;
    bool changed;
    bool ok;

    if (!policy_find(n, &item) || !kube_policy_at(n, &name)) {
        return NULL;
    }
    ok = object != NULL && kube_meta_set_text(doc, object, "name", view_str(name.name)) == 0 &&
         kube_meta_set_text(doc, object, "namespace", view_str(name.namespace)) == 0 &&
         policy_mark(&item, doc, object, &changed) == 0;
    if (item.kind == POLICY_AGGREGATE) {
        ok = ok && yyjson_mut_obj_add_val(doc, object, "aggregationRule",
                                          policy_aggregation(doc, item.aggregate));
    }
    if (policy_is_role(&item)) {
        ok = ok &&
             yyjson_mut_obj_add_val(doc, object, "rules", policy_rules_json(doc, gates, &item));
    } else {
        ok = ok && yyjson_mut_obj_add_val(doc, object, "subjects", policy_subjects(doc, &item)) &&
             yyjson_mut_obj_add_val(doc, object, "roleRef", policy_role_ref(doc, &item));
    }
    return ok ? object : NULL;
}
