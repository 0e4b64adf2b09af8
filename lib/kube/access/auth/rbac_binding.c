/* Bindings in the index, and whom they name. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/access/auth/rbac_int.h"

static struct rbac_subject *
rbac_subject_of(struct name_table *table, struct kvs_view scope, struct kvs_view name)
{
    struct name_entry *e = name_table_find(table, name_table_scope(scope), scope, name);
    struct rbac_subject *s;

    if (e != NULL) {
        return container_of(e, struct rbac_subject, entry);
    }
    s = kvs_calloc(1, sizeof *s + scope.len + name.len);
    if (s == NULL) {
        return NULL;
    }
    s->entry.scope = rbac_text(s->text, scope);
    s->entry.name = rbac_text(s->text + scope.len, name);
    s->table = table;
    list_init(&s->grants);
    if (name_table_add(table, &s->entry) != 0) {
        kvs_free(s);
        return NULL;
    }
    return s;
}

/* A service account is the user of that name; without a namespace it is of the binding's. */
static struct rbac_subject *
rbac_account(struct kube_rbac *r, struct kvs_view scope, yyjson_mut_val *subject)
{
    struct kvs_view namespace = kube_json_get_str(subject, "namespace");
    struct kvs_view name = kube_json_get_str(subject, "name");
    struct rbac_subject *s = NULL;
    struct buf user;

    buf_init(&user);
    buf_append_str(&user, KUBE_SERVICE_ACCOUNT_USER);
    buf_append_view(&user, namespace.len == 0 ? scope : namespace);
    buf_append_str(&user, ":");
    buf_append_view(&user, name);
    if (!user.failed) {
        s = rbac_subject_of(&r->users, scope, buf_view(&user));
    }
    buf_fini(&user);
    return s;
}

static int rbac_grant(struct kube_rbac *r, struct rbac_binding *b, yyjson_mut_val *subject)
{
    struct kvs_view kind = kube_json_get_str(subject, "kind");
    struct kvs_view name = kube_json_get_str(subject, "name");
    struct rbac_grant *g = &b->grants[b->n_grants];

    if (view_equal_str(kind, "User")) {
        g->subject = rbac_subject_of(&r->users, b->entry.scope, name);
    } else if (view_equal_str(kind, "Group")) {
        g->subject = rbac_subject_of(&r->groups, b->entry.scope, name);
    } else if (view_equal_str(kind, "ServiceAccount")) {
        g->subject = rbac_account(r, b->entry.scope, subject);
    } else {
        return 0;
    }
    if (g->subject == NULL) {
        return KVS_E_NOMEM;
    }
    g->binding = b;
    list_push_back(&g->subject->grants, &g->node);
    b->n_grants++;
    return 0;
}

void rbac_binding_free(struct kube_rbac *r, struct rbac_binding *b)
{
    for (size_t i = 0; i < b->n_grants; i++) {
        struct rbac_subject *s = b->grants[i].subject;

        list_remove(&b->grants[i].node);
        if (list_empty(&s->grants)) {
            name_table_remove(s->table, &s->entry);
            kvs_free(s);
        }
    }
    if (b->role != NULL) {
        b->role->n_bindings--;
        rbac_role_release(r, b->role);
    }
    name_table_remove(&r->bindings, &b->entry);
    kube_item_unref(b->item);
    kvs_free(b);
}

void rbac_remove_binding(struct kube_rbac *r, const struct kube_item *item)
{
    struct name_entry *e = name_table_find(&r->bindings, name_table_scope(item->namespace),
                                           item->namespace, item->name);

    if (e != NULL) {
        rbac_binding_free(r, container_of(e, struct rbac_binding, entry));
    }
}

static int rbac_bind(struct kube_rbac *r, struct rbac_binding *b, yyjson_mut_val *object)
{
    yyjson_mut_val *ref = kube_json_get(object, "roleRef");
    bool cluster = kube_json_is(ref, "kind", "ClusterRole");
    struct kvs_view scope = cluster ? view_make("", 0) : b->entry.scope;
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *subject;
    int err = 0;

    b->role = rbac_role_of(r, scope, kube_json_get_str(ref, "name"));
    if (b->role == NULL) {
        return KVS_E_NOMEM;
    }
    b->role->n_bindings++;
    (void)yyjson_mut_arr_iter_init(kube_json_get(object, "subjects"), &iter);
    while (err == 0 && (subject = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        err = rbac_grant(r, b, subject);
    }
    return err;
}

int rbac_put_binding(struct kube_rbac *r, struct kube_item *item)
{
    struct rbac_binding *b;
    yyjson_mut_doc *doc;
    yyjson_mut_val *object;
    size_t n;
    int err;

    rbac_remove_binding(r, item);
    err = rbac_parse(item, &doc);
    if (err != 0) {
        return err;
    }
    object = yyjson_mut_doc_get_root(doc);
    n = yyjson_mut_arr_size(kube_json_get(object, "subjects"));
    b = kvs_calloc(1, sizeof *b + n * sizeof b->grants[0]);
    if (b != NULL) {
        b->entry.scope = item->namespace;
        b->entry.name = item->name;
    }
    if (b == NULL || name_table_add(&r->bindings, &b->entry) != 0) {
        kvs_free(b);
        err = KVS_E_NOMEM;
    } else {
        b->item = kube_item_ref(item);
        err = rbac_bind(r, b, object);
    }
    yyjson_mut_doc_free(doc);
    return err;
}
