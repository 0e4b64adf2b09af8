#include "kube/access/auth/escalation.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/access/auth/missing.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/quote.h"

struct escalation {
    struct kube_authorizer *authorizer;
    const struct kube_user *user;
    const struct kube_resource *resource;
    struct kvs_view namespace;
    struct kvs_view name;
    struct kube_status *status;
    struct arena arena;
    struct rbac_missing missing;
    uint64_t searched_bytes; /* of the index, when the check began */
    struct buf held;         /* uintptr_t, sorted: the rules of the roles that the user has */
    int err;
};

/* The work is the product of the permissions granted and the rules held. */
#define SEARCHED_BYTES_MAX ((uint64_t)128 << 20)

/* --- what the user has ------------------------------------------------------------------------ */

static bool escalation_has(void *ctx, const struct kube_access *permission)
{
    struct escalation *e = ctx;

    return kube_rbac_allows(kube_authorizer_rbac(e->authorizer), e->user, permission, NULL);
}

/* Beyond the limit nothing more is reported as missing, and the check fails. */
static bool escalation_has_or_gives_up(void *ctx, const struct kube_access *permission)
{
    struct escalation *e = ctx;

    if (kube_rbac_searched_bytes(kube_authorizer_rbac(e->authorizer)) - e->searched_bytes >
        SEARCHED_BYTES_MAX) {
        e->missing.too_many = true;
        return true;
    }
    return escalation_has(e, permission);
}

static int address_order(const void *a, const void *b)
{
    return (*(const uintptr_t *)a > *(const uintptr_t *)b) -
           (*(const uintptr_t *)a < *(const uintptr_t *)b);
}

static void escalation_hold(void *ctx, const struct rbac_rules *rules)
{
    uintptr_t address = (uintptr_t)rules;

    buf_append(ctx, &address, sizeof address);
}

static void escalation_look(void *ctx, const struct rbac_rules *rules)
{
    struct escalation *e = ctx;

    if (e->err == 0) {
        e->err = rbac_missing_add(&e->missing, &e->arena, rules, e->namespace,
                                  escalation_has_or_gives_up, e);
    }
}

/* Most parts of an aggregated role such as edit are also parts of the one who grants it. */
static void escalation_look_unless_held(void *ctx, const struct rbac_rules *rules)
{
    struct escalation *e = ctx;
    uintptr_t address = (uintptr_t)rules;

    if (e->held.len == 0 || bsearch(&address, e->held.data, e->held.len / sizeof address,
                                    sizeof address, address_order) == NULL) {
        escalation_look(e, rules);
    }
}

/* False if there is no such role. */
static bool
escalation_look_at_role(struct escalation *e, struct kvs_view kind, struct kvs_view name)
{
    struct kube_rbac *rbac = kube_authorizer_rbac(e->authorizer);
    bool exists;

    buf_init(&e->held);
    kube_rbac_each(rbac, e->user, e->namespace, escalation_hold, &e->held);
    if (e->held.len > 0) {
        qsort(e->held.data, e->held.len / sizeof(uintptr_t), sizeof(uintptr_t), address_order);
    }
    exists = kube_rbac_role(rbac, kind, e->namespace, name, escalation_look_unless_held, e);
    buf_fini(&e->held);
    return exists;
}

static int escalation_refuse(struct escalation *e)
{
    struct buf text;

    buf_init(&text);
    buf_append_str(&text, "user ");
    kube_quote(&text, e->user->name);
    buf_append_str(&text, " (groups=[");
    for (size_t i = 0; i < e->user->n_groups; i++) {
        buf_append_str(&text, i == 0 ? "" : " ");
        kube_quote(&text, e->user->groups[i]);
    }
    buf_append_str(&text, "]) is attempting to grant RBAC permissions not currently held:\n");
    rbac_missing_write(&e->missing, &text);
    if (e->missing.too_many) {
        buf_append_str(&text, "\nand more that are not listed");
    }
    if (!text.failed) {
        kube_status_forbidden(e->status, e->resource, e->name, "%.*s", (int)text.len,
                              (const char *)text.data);
    }
    e->err = text.failed ? KVS_E_NOMEM : KVS_E_INVALID;
    buf_fini(&text);
    return e->err;
}

static int escalation_result(struct escalation *e)
{
    if (e->err != 0) {
        return e->err;
    }
    return e->missing.n > 0 || e->missing.too_many ? escalation_refuse(e) : 0;
}

static bool escalation_may(const struct escalation *e,
                           const char *verb,
                           const char *resource,
                           struct kvs_view namespace,
                           struct kvs_view name)
{
    const struct kube_access access = {.verb = view_str(verb),
                                       .is_resource = true,
                                       .group = view_str(e->resource->group),
                                       .version = VIEW_LITERAL("*"),
                                       .resource = view_str(resource),
                                       .namespace = namespace,
                                       .name = name};

    return kube_authorize(e->authorizer, e->user, &access, NULL);
}

/* --- changes that give nothing ---------------------------------------------------------------- */

/* Members of the metadata that the garbage collector and the server change. */
static bool escalation_is_upkeep(struct kvs_view name)
{
    static const char *const names[] = {"ownerReferences", "finalizers", "managedFields",
                                        "resourceVersion", "generation"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (view_equal_str(name, names[i])) {
            return true;
        }
    }
    return false;
}

/* Each member of `a` is in `b` as well and equal, but for upkeep and what `skip` names. */
static bool escalation_within(yyjson_mut_val *a, yyjson_mut_val *b, const char *skip)
{
    yyjson_mut_obj_iter iter;
    yyjson_mut_val *key;

    (void)yyjson_mut_obj_iter_init(a, &iter);
    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        struct kvs_view name = kube_json_str(key);
        yyjson_mut_val *other = kube_json_get_view(b, name);

        if (!escalation_is_upkeep(name) && !view_equal_str(name, skip) &&
            (other == NULL || !kube_json_equal(yyjson_mut_obj_iter_get_val(key), other))) {
            return false;
        }
    }
    return true;
}

bool kube_escalation_only_upkeep(yyjson_mut_val *object, yyjson_mut_val *old)
{
    yyjson_mut_val *a = kube_meta_get(object);
    yyjson_mut_val *b = kube_meta_get(old);

    return old != NULL && escalation_within(object, old, "metadata") &&
           escalation_within(old, object, "metadata") && escalation_within(a, b, "") &&
           escalation_within(b, a, "");
}

/* --- roles and bindings ----------------------------------------------------------------------- */

static const struct kvs_view all[] = {VIEW_LITERAL("*")};

/* A role that takes up others can come to allow anything. */
static int escalation_check_aggregate(struct escalation *e)
{
    const struct kube_access everything[] = {
        {.verb = all[0],
         .is_resource = true,
         .group = all[0],
         .version = all[0],
         .resource = all[0],
         .every_name = true},
        {.verb = all[0], .path = all[0]},
    };

    if (escalation_has(e, &everything[0]) && escalation_has(e, &everything[1])) {
        return 0;
    }
    kube_status_forbidden(e->status, e->resource, e->name,
                          "must have cluster-admin privileges to use the aggregationRule");
    return KVS_E_INVALID;
}

static bool role_aggregates(yyjson_mut_val *role)
{
    return !kube_json_is_empty(
        kube_json_get(kube_json_get(role, "aggregationRule"), "clusterRoleSelectors"));
}

static int escalation_check_role(struct escalation *e,
                                 struct kvs_view name_in_url,
                                 yyjson_mut_val *object,
                                 yyjson_mut_val *old)
{
    struct rbac_rules *rules;
    int err;

    if (escalation_may(e, "escalate", e->resource->plural, e->namespace, name_in_url)) {
        return 0;
    }
    rules = rbac_rules_read(kube_json_get(object, "rules"));
    if (rules == NULL) {
        return KVS_E_NOMEM;
    }
    escalation_look(e, rules);
    err = escalation_result(e);
    kvs_free(rules);
    if (err == 0 && (role_aggregates(object) || role_aggregates(old))) {
        err = escalation_check_aggregate(e);
    }
    return err;
}

static int escalation_check_binding(struct escalation *e, yyjson_mut_val *object)
{
    yyjson_mut_val *ref = kube_json_get(object, "roleRef");
    struct kvs_view kind = kube_json_get_str(ref, "kind");
    struct kvs_view name = kube_json_get_str(ref, "name");
    bool cluster = view_equal_str(kind, "ClusterRole");
    const struct kube_resource role = {
        .group = e->resource->group, .plural = cluster ? "clusterrole" : "role", .kind = ""};

    if (escalation_may(e, "bind", cluster ? "clusterroles" : "roles", e->namespace, name)) {
        return 0;
    }
    if (!escalation_look_at_role(e, kind, name)) {
        kube_status_not_found(e->status, &role, name);
        return KVS_E_INVALID;
    }
    return escalation_result(e);
}

int kube_escalation_check(struct kube_authorizer *a,
                          const struct kube_user *user,
                          const struct kube_resource *resource,
                          struct kvs_view namespace,
                          struct kvs_view name_in_url,
                          yyjson_mut_val *object,
                          yyjson_mut_val *old,
                          struct kube_status *status)
{
    struct escalation e = {.authorizer = a,
                           .user = user,
                           .resource = resource,
                           .namespace = namespace,
                           .name = kube_meta_name(object),
                           .status = status};
    bool role = resource->id == KUBE_RES_ROLE || resource->id == KUBE_RES_CLUSTER_ROLE;
    int err;

    if (resource->custom != NULL || strcmp(resource->group, "rbac.authorization.k8s.io") != 0 ||
        kube_user_in(user, KUBE_GROUP_MASTERS) || kube_escalation_only_upkeep(object, old)) {
        return 0;
    }
    arena_init(&e.arena, 0);
    e.searched_bytes = kube_rbac_searched_bytes(kube_authorizer_rbac(a));
    err = role ? escalation_check_role(&e, name_in_url, object, old)
               : escalation_check_binding(&e, object);
    arena_fini(&e.arena);
    return err;
}
