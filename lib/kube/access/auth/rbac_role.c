/* Roles in the index, and those that are put together from others by their labels. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/access/auth/rbac_int.h"

struct kvs_view rbac_text(char *to, struct kvs_view from)
{
    if (from.len > 0) {
        memcpy(to, from.data, from.len);
    }
    return view_make(to, from.len);
}

int rbac_parse(const struct kube_item *item, yyjson_mut_doc **ret_doc)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    int err;

    *ret_doc = NULL;
    err = kube_json_read(kube_item_json(item), &limits, kube_json_heap(), ret_doc, NULL);
    return err == KVS_E_NOMEM ? err : 0; /* the cache has read it before */
}

/* --- roles ------------------------------------------------------------------------------------ */

struct rbac_role *rbac_role_of(struct kube_rbac *r, struct kvs_view scope, struct kvs_view name)
{
    struct name_entry *e = name_table_find(&r->roles, name_table_scope(scope), scope, name);
    struct rbac_role *role;

    if (e != NULL) {
        return container_of(e, struct rbac_role, entry);
    }
    role = kvs_calloc(1, sizeof *role + scope.len + name.len);
    if (role == NULL) {
        return NULL;
    }
    role->entry.scope = rbac_text(role->text, scope);
    role->entry.name = rbac_text(role->text + scope.len, name);
    if (name_table_add(&r->roles, &role->entry) != 0) {
        kvs_free(role);
        return NULL;
    }
    return role;
}

void rbac_role_clear(struct rbac_role *role)
{
    for (size_t i = 0; i < role->n_selectors; i++) {
        kube_label_selector_fini(&role->selectors[i]);
    }
    kvs_free(role->selectors);
    kvs_free(role->parts);
    kvs_free(role->rules);
    kube_item_unref(role->item);
    role->selectors = NULL;
    role->n_selectors = 0;
    role->parts = NULL;
    role->n_parts = 0;
    role->rules = NULL;
    role->item = NULL;
}

void rbac_role_release(struct kube_rbac *r, struct rbac_role *role)
{
    if (role->n_bindings == 0 && role->item == NULL) {
        name_table_remove(&r->roles, &role->entry);
        kvs_free(role);
    }
}

/* aggregationRule.clusterRoleSelectors; one that says nothing sensible selects nothing. */
static int rbac_role_read_selectors(struct rbac_role *role, yyjson_mut_val *object)
{
    yyjson_mut_val *list =
        kube_json_get(kube_json_get(object, "aggregationRule"), "clusterRoleSelectors");
    size_t n = yyjson_mut_arr_size(list);
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *value;

    if (n == 0) {
        return 0;
    }
    role->selectors = kvs_calloc(n, sizeof *role->selectors);
    if (role->selectors == NULL) {
        return KVS_E_NOMEM;
    }
    (void)yyjson_mut_arr_iter_init(list, &iter);
    while ((value = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        int err = kube_label_selector_read(value, &role->selectors[role->n_selectors], NULL);

        if (err == KVS_E_NOMEM) {
            return err;
        }
        role->n_selectors += err == 0;
    }
    return 0;
}

int rbac_put_role(struct kube_rbac *r, struct kube_item *item)
{
    struct rbac_role *role = rbac_role_of(r, item->namespace, item->name);
    yyjson_mut_doc *doc;
    yyjson_mut_val *object;
    int err;

    if (role == NULL) {
        return KVS_E_NOMEM;
    }
    r->parts_stale = r->parts_stale || item->namespace.len == 0;
    rbac_role_clear(role);
    role->item = kube_item_ref(item);
    err = rbac_parse(item, &doc);
    if (err != 0) {
        return err;
    }
    object = yyjson_mut_doc_get_root(doc);
    role->rules = rbac_rules_read(kube_json_get(object, "rules"));
    err = role->rules == NULL ? KVS_E_NOMEM : rbac_role_read_selectors(role, object);
    yyjson_mut_doc_free(doc);
    return err;
}

void rbac_remove_role(struct kube_rbac *r, const struct kube_item *item)
{
    struct name_entry *e =
        name_table_find(&r->roles, name_table_scope(item->namespace), item->namespace, item->name);

    if (e != NULL) {
        struct rbac_role *role = container_of(e, struct rbac_role, entry);

        r->parts_stale = r->parts_stale || item->namespace.len == 0;
        rbac_role_clear(role);
        rbac_role_release(r, role);
    }
}

/* --- aggregated roles ------------------------------------------------------------------------- */

static bool rbac_role_selects(const struct rbac_role *role, const struct rbac_role *other)
{
    for (size_t i = 0; i < role->n_selectors; i++) {
        if (kube_label_selector_matches_labels(&role->selectors[i], other->item->labels,
                                               other->item->n_labels)) {
            return true;
        }
    }
    return false;
}

static int rbac_role_add_part(struct rbac_role *role, struct rbac_role *part)
{
    struct rbac_role **parts =
        kvs_realloc(role->parts, (role->n_parts + 1) * sizeof(struct rbac_role *));

    if (parts == NULL) {
        return KVS_E_NOMEM;
    }
    role->parts = parts;
    role->parts[role->n_parts++] = part;
    return 0;
}

/* What `role` selects becomes part of `whole`; of an aggregated one, what that selects. Each role
 * is visited once, so the depth is bounded by the number of aggregated roles. */
static int rbac_collect(struct kube_rbac *r, struct rbac_role *whole, const struct rbac_role *role)
{
    struct name_entry *e = NULL;
    int err = 0;

    while (err == 0 && (e = name_table_next(&r->roles, e)) != NULL) {
        struct rbac_role *other = container_of(e, struct rbac_role, entry);

        if (e->scope.len > 0 || other->item == NULL || other->mark == r->mark ||
            !rbac_role_selects(role, other)) {
            continue;
        }
        other->mark = r->mark;
        err = other->n_selectors > 0 ? rbac_collect(r, whole, other)
                                     : rbac_role_add_part(whole, other);
    }
    return err;
}

void rbac_aggregate(struct kube_rbac *r)
{
    struct name_entry *e = NULL;

    r->parts_stale = false;
    while ((e = name_table_next(&r->roles, e)) != NULL) {
        struct rbac_role *role = container_of(e, struct rbac_role, entry);

        if (role->n_selectors == 0) {
            continue;
        }
        role->n_parts = 0;
        role->mark = ++r->mark;
        if (rbac_collect(r, role, role) != 0) {
            r->parts_stale = true; /* with what there is until there is memory */
        }
    }
}
