/* The parts of a ResourceClaim's status need their own permissions: resourceclaims/binding for the
 * allocation and its users, and resourceclaims/driver for each driver's device status. */
#include "kube/api/api_plugins.h"
#include "kube/api/users/decide.h"
#include "kube/object/pod/resource_claims.h"

static bool differs(yyjson_mut_val *a, yyjson_mut_val *b)
{
    return a == NULL || b == NULL ? a != b : !kube_json_equal(a, b);
}

static yyjson_mut_val *only_item(yyjson_mut_val *object, const char *name)
{
    yyjson_mut_val *list = kube_json_get(object, name);

    return yyjson_mut_arr_size(list) == 1 ? yyjson_mut_arr_get_first(list) : NULL;
}

/* The user is a service account with a token for the one node that the claim is allocated on. */
static bool is_on_node_of(const struct kube_user *user, yyjson_mut_val *claim)
{
    yyjson_mut_val *term =
        only_item(kube_json_get(kube_claim_allocation(claim), "nodeSelector"), "nodeSelectorTerms");
    yyjson_mut_val *field = only_item(term, "matchFields");
    struct kvs_view node = kube_json_str(only_item(field, "values"));
    struct kvs_view namespace;
    struct kvs_view name;

    if (node.len == 0 || !kube_json_is(field, "operator", "In") ||
        !kube_json_is_empty(kube_json_get(term, "matchExpressions")) ||
        !kube_user_service_account(user->name, &namespace, &name)) {
        return false;
    }
    for (size_t i = 0; i < user->n_extra; i++) {
        if (view_equal_str(user->extra[i].key, "authentication.kubernetes.io/node-name")) {
            return user->extra[i].n_values == 1 && view_equal(user->extra[i].values[0], node);
        }
    }
    return false;
}

static int refuse(struct api_call *c,
                  struct kube_request *q,
                  const struct kube_access *access,
                  struct kvs_view verbs)
{
    bool of_driver = access->name.len > 0;
    struct kube_path path = kube_path_root(of_driver ? "status.devices" : "status.allocation");
    struct kube_errors errors;
    BUF(why);

    buf_printf(&why,
               "changing %s requires resource=\"resourceclaims/%.*s\", verb=\"%.*s\" permission: "
               "resourceclaims.resource.k8s.io ",
               of_driver ? "status.devices" : "status.allocation or status.reservedFor",
               PRINT_VIEW(access->sub), PRINT_VIEW(verbs));
    if (of_driver) {
        buf_printf(&why, "\"%.*s\" ", PRINT_VIEW(access->name));
    }
    buf_append_str(&why, "is forbidden: ");
    kube_access_refusal(access, &c->user, &why);
    buf_append_u8(&why, 0);
    kube_errors_init(&errors);
    kube_errors_forbidden(&errors, &path, why.failed ? "" : (const char *)why.data);
    kube_status_invalid(&q->status, q->route->resource, q->route->name, &errors);
    kube_errors_fini(&errors);
    return KVS_E_INVALID;
}

static int binding_check(struct api_call *c, struct kube_request *q)
{
    struct kube_access access = c->access;
    struct api_decision decision;
    int err;

    access.sub = VIEW_LITERAL("binding");
    access.namespace = access.name = VIEW_LITERAL("");
    err = api_decide(c, &c->user, &access, NULL, &decision);
    return err != 0 || decision.allowed ? err : refuse(c, q, &access, access.verb);
}

static int driver_check(struct api_call *c, struct kube_request *q, struct kvs_view driver)
{
    bool is_patch = view_equal_str(c->access.verb, "patch");
    const char *anywhere = is_patch ? "arbitrary-node:patch" : "arbitrary-node:update";
    const char *local = is_patch ? "associated-node:patch" : "associated-node:update";
    bool is_local = is_on_node_of(&c->user, q->object);
    struct kube_access access = c->access;
    struct api_decision decision;
    int err;

    access.sub = VIEW_LITERAL("driver");
    access.name = driver;
    access.verb = view_str(anywhere);
    err = api_decide(c, &c->user, &access, NULL, &decision);
    if (err == 0 && !decision.allowed && is_local) {
        access.verb = view_str(local);
        err = api_decide(c, &c->user, &access, NULL, &decision);
    }
    if (err != 0 || decision.allowed) {
        return err;
    }
    return refuse(
        c, q, &access,
        arena_printf(q->arena, "[%s%s%s]", is_local ? local : "", is_local ? " " : "", anywhere));
}

/* Checks the drivers of the devices whose status in `claim` is not in `other`. */
static int drivers_check(struct api_call *c,
                         struct kube_request *q,
                         yyjson_mut_val *claim,
                         yyjson_mut_val *other)
{
    yyjson_mut_val *others = kube_json_get(kube_json_get(other, "status"), "devices");
    int err = 0;

    JSON_EACH(device, kube_json_get(kube_json_get(claim, "status"), "devices")) {
        if (err == 0 && differs(device, kube_claim_find_device(others, device))) {
            err = driver_check(c, q, kube_json_get_str(device, "driver"));
        }
    }
    return err;
}

int api_claims_check(struct api_call *c, struct kube_request *q)
{
    int err = 0;

    if (differs(kube_claim_allocation(q->object), kube_claim_allocation(q->old)) ||
        differs(kube_claim_users(q->object), kube_claim_users(q->old))) {
        err = binding_check(c, q);
    }
    if (err != 0 || kube_claim_allocation(q->object) == NULL) {
        return err;
    }
    err = drivers_check(c, q, q->object, q->old);
    return err != 0 ? err : drivers_check(c, q, q->old, q->object);
}
