/* What the index is asked. A search goes over the bindings that concern a user: cluster-wide ones
 * first, then those of the namespace. */
#include <string.h>

#include "base/view.h"
#include "kube/access/auth/rbac_int.h"
#include "kube/object/text/quote.h"

/* Looks at one grant; true ends the search. */
typedef bool rbac_look_fn(void *ctx, const struct rbac_grant *grant);

struct rbac_search {
    const struct kube_user *user;
    rbac_look_fn *fn;
    void *ctx;
};

static bool rbac_search_subject(const struct rbac_search *s, struct name_entry *e)
{
    struct rbac_subject *subject = e == NULL ? NULL : container_of(e, struct rbac_subject, entry);

    if (subject == NULL) {
        return false;
    }
    for (struct list *it = subject->grants.next; it != &subject->grants; it = it->next) {
        if (s->fn(s->ctx, list_entry(it, struct rbac_grant, node))) {
            return true;
        }
    }
    return false;
}

static bool
rbac_search_scope(struct kube_rbac *r, const struct rbac_search *s, struct kvs_view scope)
{
    const struct kube_user *user = s->user;
    uint64_t hash = name_table_scope(scope);

    if (rbac_search_subject(s, name_table_find(&r->users, hash, scope, user->name))) {
        return true;
    }
    for (size_t i = 0; i < user->n_groups; i++) {
        if (rbac_search_subject(s, name_table_find(&r->groups, hash, scope, user->groups[i]))) {
            return true;
        }
    }
    return false;
}

static bool rbac_search(struct kube_rbac *r,
                        const struct kube_user *user,
                        struct kvs_view namespace,
                        rbac_look_fn *fn,
                        void *ctx)
{
    const struct rbac_search s = {user, fn, ctx};

    rbac_refresh(r);
    return rbac_search_scope(r, &s, view_make("", 0)) ||
           (namespace.len > 0 && rbac_search_scope(r, &s, namespace));
}

/* --- yes or no -------------------------------------------------------------------------------- */

struct rbac_question {
    struct kube_rbac *rbac;
    const struct kube_access *access;
    unsigned verb_bit;
    const struct rbac_grant *by; /* out */
};

/* Each role once, however many bindings name it. */
static bool rbac_own_rules_allow(struct rbac_role *role, const struct rbac_question *q)
{
    if (role->rules == NULL || role->asked == q->rbac->n_questions) {
        return false;
    }
    role->asked = q->rbac->n_questions;
    q->rbac->searched_bytes += role->item->json.len;
    return rbac_rules_allow(role->rules, q->access, q->verb_bit);
}

static bool rbac_role_allows(struct rbac_role *role, const struct rbac_question *q)
{
    if (role->n_selectors == 0) {
        return rbac_own_rules_allow(role, q);
    }
    for (size_t i = 0; i < role->n_parts; i++) {
        if (rbac_own_rules_allow(role->parts[i], q)) {
            return true;
        }
    }
    return false;
}

static bool rbac_grant_allows(void *ctx, const struct rbac_grant *grant)
{
    struct rbac_question *q = ctx;

    q->by = grant;
    return rbac_role_allows(grant->binding->role, q);
}

/* "namespace/name" as descriptions have it: the name first. */
static void rbac_write_name(struct buf *to, struct kvs_view name, struct kvs_view namespace)
{
    buf_append_str(to, "\"");
    buf_append_view(to, name);
    buf_append_str(to, namespace.len == 0 ? "" : "/");
    buf_append_view(to, namespace);
    buf_append_str(to, "\"");
}

static void
rbac_write_grant(const struct kube_rbac *r, const struct rbac_grant *grant, struct buf *to)
{
    const struct rbac_binding *b = grant->binding;
    const struct rbac_subject *s = grant->subject;
    struct kvs_view namespace;
    struct kvs_view name;

    buf_printf(to, "RBAC: allowed by %s ",
               b->entry.scope.len == 0 ? "ClusterRoleBinding" : "RoleBinding");
    rbac_write_name(to, b->entry.name, b->entry.scope);
    buf_printf(to, " of %s ", b->role->entry.scope.len == 0 ? "ClusterRole" : "Role");
    rbac_write_name(to, b->role->entry.name, view_make("", 0));
    if (s->table == &r->users && kube_user_service_account(s->entry.name, &namespace, &name)) {
        buf_append_str(to, " to ServiceAccount ");
        rbac_write_name(to, name, namespace);
    } else {
        buf_append_str(to, s->table == &r->users ? " to User " : " to Group ");
        rbac_write_name(to, s->entry.name, view_make("", 0));
    }
}

bool kube_rbac_allows(struct kube_rbac *r,
                      const struct kube_user *user,
                      const struct kube_access *access,
                      struct buf *why)
{
    struct rbac_question q = {.rbac = r, .access = access, .verb_bit = rbac_verb_bit(access->verb)};

    r->n_questions++;
    if (!rbac_search(r, user, access->namespace, rbac_grant_allows, &q)) {
        return false;
    }
    if (why != NULL) {
        rbac_write_grant(r, q.by, why);
    }
    return true;
}

uint64_t kube_rbac_searched_bytes(const struct kube_rbac *r)
{
    return r->searched_bytes;
}

/* --- rules ------------------------------------------------------------------------------------ */

struct rbac_visit {
    struct kube_rbac *rbac;
    kube_rbac_rules_fn *fn;
    void *ctx;
};

static void rbac_role_each(const struct rbac_role *role, kube_rbac_rules_fn *fn, void *ctx)
{
    if (role->n_selectors == 0 && role->rules != NULL) {
        fn(ctx, role->rules);
    }
    for (size_t i = 0; i < role->n_parts; i++) {
        if (role->parts[i]->rules != NULL) {
            fn(ctx, role->parts[i]->rules);
        }
    }
}

/* Each binding once, also if it names the user and a group of theirs. */
static bool rbac_visit_grant(void *ctx, const struct rbac_grant *grant)
{
    struct rbac_visit *v = ctx;
    struct rbac_binding *b = grant->binding;

    if (b->mark != v->rbac->mark) {
        b->mark = v->rbac->mark;
        rbac_role_each(b->role, v->fn, v->ctx);
    }
    return false;
}

void kube_rbac_each(struct kube_rbac *r,
                    const struct kube_user *user,
                    struct kvs_view namespace,
                    kube_rbac_rules_fn *fn,
                    void *ctx)
{
    struct rbac_visit v = {.rbac = r, .fn = fn, .ctx = ctx};

    rbac_refresh(r);
    r->mark++;
    r->n_visits++;
    (void)rbac_search(r, user, namespace, rbac_visit_grant, &v);
    r->n_visits--;
}

bool kube_rbac_role(struct kube_rbac *r,
                    struct kvs_view kind,
                    struct kvs_view namespace,
                    struct kvs_view name,
                    kube_rbac_rules_fn *fn,
                    void *ctx)
{
    struct kvs_view scope = view_equal_str(kind, "ClusterRole") ? view_make("", 0) : namespace;
    struct name_entry *e;

    rbac_refresh(r);
    e = name_table_find(&r->roles, name_table_scope(scope), scope, name);
    if (e == NULL || container_of(e, struct rbac_role, entry)->item == NULL) {
        return false;
    }
    r->n_visits++;
    rbac_role_each(container_of(e, struct rbac_role, entry), fn, ctx);
    r->n_visits--;
    return true;
}

/* --- bindings of roles that are not there ----------------------------------------------------- */

struct rbac_absent {
    struct kube_rbac *rbac;
    struct buf text;
    size_t n;
};

static bool rbac_note_absent(void *ctx, const struct rbac_grant *grant)
{
    struct rbac_absent *a = ctx;
    struct rbac_role *role = grant->binding->role;

    if (role->item == NULL && role->mark != a->rbac->mark) {
        role->mark = a->rbac->mark;
        buf_printf(&a->text, "%s%srole.rbac.authorization.k8s.io ", a->n++ == 0 ? "" : ", ",
                   role->entry.scope.len == 0 ? "cluster" : "");
        kube_quote(&a->text, role->entry.name);
        buf_append_str(&a->text, " not found");
    }
    return false;
}

void kube_rbac_explain(struct kube_rbac *r,
                       const struct kube_user *user,
                       struct kvs_view namespace,
                       struct buf *to)
{
    struct rbac_absent a = {.rbac = r};

    buf_init(&a.text);
    rbac_refresh(r);
    r->mark++;
    (void)rbac_search(r, user, namespace, rbac_note_absent, &a);
    if (a.n > 0) {
        buf_printf(to, a.n > 1 ? "RBAC: [%.*s]" : "RBAC: %.*s", (int)a.text.len,
                   (const char *)a.text.data);
    }
    buf_fini(&a.text);
}
