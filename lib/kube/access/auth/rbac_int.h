/* Inside of the index: three tables of names, for roles, bindings and subjects (users and groups
 * apart). A subject has a list of grants, one for each binding that names it; the grants are part
 * of their binding. A role is there when it exists or a binding names it. */
#ifndef KUBE_AUTH_RBAC_INT_H
#define KUBE_AUTH_RBAC_INT_H

#include "base/list.h"
#include "kube/access/auth/name_table.h"
#include "kube/access/auth/rbac.h"
#include "kube/object/select/label_selector.h"

enum { N_SOURCES = 4 };

struct rbac_role {
    struct name_entry entry; /* scope: its namespace */
    unsigned n_bindings;
    struct rbac_rules *rules; /* NULL: there is no such role */
    struct kube_item *item;   /* for its labels; NULL likewise */
    struct kube_label_selector *selectors;
    size_t n_selectors; /* > 0: an aggregated one */
    struct rbac_role **parts;
    size_t n_parts;
    uint64_t mark;  /* of the last walk that came here */
    uint64_t asked; /* the last question that it did not allow */
    char text[];
};

struct rbac_subject {
    struct name_entry entry; /* scope: that of the bindings */
    struct list grants;      /* struct rbac_grant.node */
    struct name_table *table;
    char text[];
};

struct rbac_grant {
    struct list node;
    struct rbac_subject *subject; /* NULL: of no use */
    struct rbac_binding *binding;
};

struct rbac_binding {
    struct name_entry entry;
    struct kube_item *item;
    struct rbac_role *role;
    uint64_t mark;
    size_t n_grants;
    struct rbac_grant grants[];
};

struct rbac_source {
    struct kube_cache_watch watch;
    struct kube_rbac *rbac;
    struct kube_cache *cache;
    int (*put)(struct kube_rbac *r, struct kube_item *item);
    void (*remove)(struct kube_rbac *r, const struct kube_item *item);
    bool watching;
};

struct kube_rbac {
    struct rbac_source sources[N_SOURCES];
    struct name_table roles;
    struct name_table bindings;
    struct name_table users;
    struct name_table groups;
    uint64_t mark;
    uint64_t n_questions;
    uint64_t searched_bytes;
    unsigned n_visits; /* calls that hand out rules */
    bool stale;        /* to be built again */
    bool parts_stale;  /* aggregated roles are to be put together again */
};

/* Copies `from` to `to`. */
struct kvs_view rbac_text(char *to, struct kvs_view from);

/* The object of an item, to be freed; NULL in `ret_doc` if it cannot be read. KVS_E_NOMEM. */
KVS_MUST_USE int rbac_parse(const struct kube_item *item, yyjson_mut_doc **ret_doc);

/* The role of that name, made if need be; NULL if out of memory. */
struct rbac_role *rbac_role_of(struct kube_rbac *r, struct kvs_view scope, struct kvs_view name);
/* Forgets what it is, and then the role itself, unless a binding names it. */
void rbac_role_clear(struct rbac_role *role);
void rbac_role_release(struct kube_rbac *r, struct rbac_role *role);
/* Puts aggregated roles together from what there is now. */
void rbac_aggregate(struct kube_rbac *r);

/* Before each answer: brings the index up to date, if events could not. */
void rbac_refresh(struct kube_rbac *r);

/* An object of the caches is new or has changed, or has gone. KVS_E_NOMEM. */
KVS_MUST_USE int rbac_put_role(struct kube_rbac *r, struct kube_item *item);
void rbac_remove_role(struct kube_rbac *r, const struct kube_item *item);
KVS_MUST_USE int rbac_put_binding(struct kube_rbac *r, struct kube_item *item);
void rbac_remove_binding(struct kube_rbac *r, const struct kube_item *item);
void rbac_binding_free(struct kube_rbac *r, struct rbac_binding *b);

#endif
