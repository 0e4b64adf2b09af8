/* The admission plugin OwnerReferencesPermissionEnforcement. Changing an object's owners can get it
 * deleted, and blockOwnerDeletion holds up the owner's deletion: both need that permission. */
#include "kube/api/users/decide.h"
#include "kube/api/api_plugins.h"
#include "kube/object/meta/object_meta.h"

enum { BLOCKING_MAX = 100 }; /* each is looked up among the old ones, and may cost a webhook call */

static yyjson_mut_val *owners_of(yyjson_mut_val *object)
{
    return kube_json_get(kube_json_get(object, "metadata"), "ownerReferences");
}

static int owners_forbid(struct kube_request *q, const char *text, struct kvs_view reason)
{
    kube_status_forbidden(&q->status, q->route->resource, kube_meta_name(q->object), "%s%.*s", text,
                          (int)reason.len, reason.len == 0 ? "" : (const char *)reason.data);
    return KVS_E_INVALID;
}

static int owners_require(struct api_call *c,
                          struct kube_request *q,
                          const struct kube_access *access,
                          const char *refusal)
{
    struct api_decision decision;
    BUF(reason);
    int err;

    err = api_decide(c, &c->user, access, &reason, &decision);
    if (err == 0 && !decision.allowed) {
        buf_printf(&reason, ", %s", decision.error == NULL ? "<nil>" : decision.error);
        err = owners_forbid(q, refusal, buf_view(&reason));
    }
    return err;
}

static bool was_blocking(yyjson_mut_val *before, yyjson_mut_val *owner)
{
    JSON_EACH(item, before) {
        if (view_equal(kube_json_get_str(item, "uid"), kube_json_get_str(owner, "uid"))) {
            return kube_json_get_bool(item, "blockOwnerDeletion");
        }
    }
    return false;
}

/* NULL: there is no such kind. */
static const struct kube_resource *owner_resource(struct api_call *c, yyjson_mut_val *owner)
{
    const struct kube_catalog *catalog = kube_registry_catalog(c->api->registry);
    struct kvs_view whole = kube_json_get_str(owner, "apiVersion");
    const char *slash = whole.len == 0 ? NULL : memchr(whole.data, '/', whole.len);
    struct kvs_view group =
        view_make(whole.data, slash == NULL ? 0 : (size_t)(slash - (const char *)whole.data));
    struct kvs_view version =
        slash == NULL ? whole : view_make(slash + 1, whole.len - group.len - 1);

    for (size_t i = 0; i < kube_catalog_count(catalog); i++) {
        const struct kube_resource *r = kube_catalog_at(catalog, i);

        if (kube_json_is(owner, "kind", r->kind) && view_equal_str(group, r->group) &&
            view_equal_str(version, r->version)) {
            return r;
        }
    }
    return NULL;
}

static int owner_check_blocking(struct api_call *c, struct kube_request *q, yyjson_mut_val *owner)
{
    const struct kube_resource *r = owner_resource(c, owner);
    struct kube_access access = {.verb = VIEW_LITERAL("update"),
                                 .is_resource = true,
                                 .group = VIEW_LITERAL("*"),
                                 .version = VIEW_LITERAL("*"),
                                 .resource = VIEW_LITERAL("*"),
                                 .sub = VIEW_LITERAL("finalizers"),
                                 .name = VIEW_LITERAL("*")};
    struct api_decision anything;
    int err = api_decide(c, &c->user, &access, NULL, &anything);

    if (err != 0 || anything.allowed) {
        return err;
    }
    if (r == NULL) {
        return owners_forbid(q,
                             "cannot set blockOwnerDeletion in this case because cannot find "
                             "RESTMapping for Kind ",
                             kube_json_get_str(owner, "kind"));
    }
    access.group = view_str(r->group);
    access.version = view_str(r->version);
    access.resource = view_str(r->plural);
    access.namespace = r->namespaced ? c->route.namespace : VIEW_LITERAL("");
    access.name = kube_json_get_str(owner, "name");
    return owners_require(c, q, &access,
                          "cannot set blockOwnerDeletion if an ownerReference refers to a resource "
                          "you can't set finalizers on: ");
}

static int owners_check_update(struct api_call *c, struct kube_request *q)
{
    struct kube_access access = c->access;

    access.verb = VIEW_LITERAL("delete");
    return owners_require(c, q, &access, "cannot set an ownerRef on a resource you can't delete: ");
}

int api_owners_check(struct api_call *c, struct kube_request *q)
{
    yyjson_mut_val *owners = owners_of(q->object);
    yyjson_mut_val *before = owners_of(q->old);
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(owners);
    yyjson_mut_val *owner;
    size_t n_blocking = 0;
    int err;

    if (at.max == yyjson_mut_arr_size(before) && (at.max == 0 || kube_json_equal(owners, before))) {
        return 0;
    }
    err = q->old == NULL ? 0 : owners_check_update(c, q);
    while (err == 0 && (owner = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (!kube_json_get_bool(owner, "blockOwnerDeletion")) {
            continue;
        }
        if (++n_blocking > BLOCKING_MAX) {
            err =
                owners_forbid(q, "more than 100 owners have blockOwnerDeletion", VIEW_LITERAL(""));
        } else if (!was_blocking(before, owner)) {
            err = owner_check_blocking(c, q, owner);
        }
    }
    return err;
}
