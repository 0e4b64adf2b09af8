/* What the stored roles and bindings lack of the policy: added again, nothing taken away. */
#include <stdio.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/access/auth/missing.h"
#include "kube/access/auth/policy.h"
#include "kube/access/auth/policy_int.h"
#include "kube/object/meta/object_meta.h"

static bool policy_has(void *ctx, const struct kube_access *permission)
{
    return rbac_rules_allow(ctx, permission, rbac_verb_bit(permission->verb));
}

static bool policy_add_texts(yyjson_mut_doc *doc,
                             yyjson_mut_val *rule,
                             const char *member,
                             const struct kvs_view *texts,
                             size_t n)
{
    yyjson_mut_val *list = yyjson_mut_arr(doc);

    for (size_t i = 0; i < n; i++) {
        if (!yyjson_mut_arr_append(list, yyjson_mut_strncpy(doc, texts[i].data, texts[i].len))) {
            return false;
        }
    }
    return yyjson_mut_obj_add_val(doc, rule, member, list);
}

static bool
policy_add_lack(yyjson_mut_doc *doc, yyjson_mut_val *rules, const struct rbac_lack *lack)
{
    const struct kube_access *a = &lack->of;
    yyjson_mut_val *rule = yyjson_mut_obj(doc);
    char text[160];
    struct kvs_view resource;
    bool ok = policy_add_texts(doc, rule, "verbs", lack->verbs, lack->n_verbs);

    if (!a->is_resource) {
        return ok && policy_add_texts(doc, rule, "nonResourceURLs", &a->path, 1) &&
               yyjson_mut_arr_append(rules, rule);
    }
    (void)snprintf(text, sizeof text, "%.*s%s%.*s", (int)a->resource.len,
                   (const char *)a->resource.data, a->sub.len == 0 ? "" : "/", (int)a->sub.len,
                   a->sub.len == 0 ? "" : (const char *)a->sub.data);
    resource = view_str(text);
    ok = ok && policy_add_texts(doc, rule, "apiGroups", &a->group, 1) &&
         policy_add_texts(doc, rule, "resources", &resource, 1);
    if (a->name.len > 0) {
        ok = ok && policy_add_texts(doc, rule, "resourceNames", &a->name, 1);
    }
    return ok && yyjson_mut_arr_append(rules, rule);
}

static int
policy_add_missing(yyjson_mut_doc *doc, yyjson_mut_val *object, const struct rbac_missing *missing)
{
    yyjson_mut_val *rules = kube_json_get(object, "rules");

    if (!yyjson_mut_is_arr(rules)) {
        rules = yyjson_mut_arr(doc);
        if (rules == NULL || !yyjson_mut_obj_put(object, yyjson_mut_str(doc, "rules"), rules)) {
            return KVS_E_NOMEM;
        }
    }
    for (size_t i = 0; i < missing->n; i++) {
        if (!policy_add_lack(doc, rules, &missing->at[i])) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

static int policy_reconcile_rules(const struct kube_gates *gates,
                                  const struct policy_item *item,
                                  yyjson_mut_doc *doc,
                                  yyjson_mut_val *object,
                                  bool *ret_changed)
{
    yyjson_mut_val *list = policy_rules_json(doc, gates, item);
    struct rbac_rules *wanted = list == NULL ? NULL : rbac_rules_read(list);
    struct rbac_rules *there = rbac_rules_read(kube_json_get(object, "rules"));
    struct rbac_missing missing = {0};
    struct arena arena;
    int err = KVS_E_NOMEM;

    arena_init(&arena, 0);
    if (wanted != NULL && there != NULL) {
        err = rbac_missing_add(&missing, &arena, wanted, view_make("", 0), policy_has, there);
    }
    if (err == 0 && missing.n > 0) {
        *ret_changed = true;
        err = policy_add_missing(doc, object, &missing);
    }
    arena_fini(&arena);
    kvs_free(wanted);
    kvs_free(there);
    return err;
}

static bool policy_list_has(yyjson_mut_val *list, yyjson_mut_val *wanted)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *value;

    (void)yyjson_mut_arr_iter_init(list, &iter);
    while ((value = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (kube_json_equal(value, wanted)) {
            return true;
        }
    }
    return false;
}

/* Adds the items of `wanted` to the list `member` of `object`. */
static int policy_reconcile_list(yyjson_mut_doc *doc,
                                 yyjson_mut_val *object,
                                 const char *member,
                                 yyjson_mut_val *wanted,
                                 bool *ret_changed)
{
    yyjson_mut_val *list = kube_json_get(object, member);
    yyjson_mut_val *value;

    if (wanted == NULL) {
        return KVS_E_NOMEM;
    }
    if (!yyjson_mut_is_arr(list)) {
        *ret_changed = *ret_changed || yyjson_mut_arr_size(wanted) > 0;
        return yyjson_mut_obj_put(object, yyjson_mut_str(doc, member), wanted) ? 0 : KVS_E_NOMEM;
    }
    while ((value = yyjson_mut_arr_remove_first(wanted)) != NULL) {
        if (!policy_list_has(list, value)) {
            *ret_changed = true;
            if (!yyjson_mut_arr_append(list, value)) {
                return KVS_E_NOMEM;
            }
        }
    }
    return 0;
}

static int policy_reconcile_aggregate(const struct policy_item *item,
                                      yyjson_mut_doc *doc,
                                      yyjson_mut_val *object,
                                      bool *ret_changed)
{
    yyjson_mut_val *wanted = policy_aggregation(doc, item->aggregate);
    yyjson_mut_val *rule = kube_json_get(object, "aggregationRule");

    if (wanted == NULL) {
        return KVS_E_NOMEM;
    }
    if (!yyjson_mut_is_obj(rule)) {
        *ret_changed = true;
        return yyjson_mut_obj_put(object, yyjson_mut_str(doc, "aggregationRule"), wanted)
                   ? 0
                   : KVS_E_NOMEM;
    }
    return policy_reconcile_list(doc, rule, "clusterRoleSelectors",
                                 kube_json_get(wanted, "clusterRoleSelectors"), ret_changed);
}

int kube_policy_reconcile(size_t n,
                          const struct kube_gates *gates,
                          yyjson_mut_doc *doc,
                          yyjson_mut_val *object,
                          bool *ret_changed,
                          bool *ret_replace)
{
    struct policy_item item;
    struct kvs_view update;
    yyjson_mut_val *ref;
    bool found = policy_find(n, &item);
    int err;

    kvs_assert(found);
    *ret_changed = false;
    *ret_replace = false;
    if (kube_meta_annotation(object, VIEW_LITERAL(AUTOUPDATE), &update) &&
        view_equal_str(update, "false")) {
        return 0;
    }
    err = policy_mark(&item, doc, object, ret_changed);
    if (err != 0) {
        return err;
    }
    if (item.kind == POLICY_AGGREGATE) {
        return policy_reconcile_aggregate(&item, doc, object, ret_changed);
    }
    if (item.kind == POLICY_ROLE) {
        return policy_reconcile_rules(gates, &item, doc, object, ret_changed);
    }
    ref = policy_role_ref(doc, &item);
    if (ref == NULL) {
        return KVS_E_NOMEM;
    }
    *ret_replace = !kube_json_equal(kube_json_get(object, "roleRef"), ref);
    return policy_reconcile_list(doc, object, "subjects", policy_subjects(doc, &item), ret_changed);
}
