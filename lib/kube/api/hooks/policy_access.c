/* A policy can copy its parameters into messages and objects, so its author must be allowed to read
 * them. */
#include "base/view.h"
#include "kube/api/hooks/hook_int.h"
#include "kube/api/hooks/policy_int.h"
#include "kube/api/users/decide.h"

static yyjson_mut_val *spec_field(yyjson_mut_val *object, const char *name)
{
    return kube_json_get(kube_json_get(object, "spec"), name);
}

static bool is_unchanged(const struct kube_request *q, const char *name)
{
    return spec_field(q->old, name) != NULL &&
           kube_json_equal(spec_field(q->old, name), spec_field(q->object, name));
}

/* An unknown kind needs the permission for all resources of its group; no kind, for all groups. */
static struct kube_access kind_access(const struct api_policies *p, yyjson_mut_val *kind)
{
    const struct kube_resource *r = policy_params_resource(p, kind);
    const struct kvs_view all = VIEW_LITERAL("*");
    struct kvs_view whole = kube_json_get_str(kind, "apiVersion");
    struct kube_access access = {.verb = VIEW_LITERAL("get"),
                                 .is_resource = true,
                                 .group = all,
                                 .version = all,
                                 .resource = r == NULL ? all : view_str(r->plural),
                                 .namespace = all,
                                 .name = all};

    if (whole.len > 0) {
        const char *slash = memchr(whole.data, '/', whole.len);

        access.group =
            view_make(whole.data, slash == NULL ? 0 : (size_t)(slash - (const char *)whole.data));
        access.version =
            slash == NULL ? whole : view_make(slash + 1, whole.len - access.group.len - 1);
    }
    return access;
}

static int require(struct kube_request *q,
                   const struct kube_access *access,
                   const char *field,
                   const char *what)
{
    const struct kube_path spec = kube_path_root("spec");
    const struct kube_path path = kube_path_child(&spec, field);
    struct api_decision decision;
    struct kube_errors errors;
    BUF(text);
    int err = api_decide(q->hook_ctx, q->user, access, NULL, &decision);

    if (err != 0 || decision.allowed) {
        return err;
    }
    buf_printf(&text, "user %.*s must have \"%s\" permission on %s", (int)q->user->name.len,
               (const char *)q->user->name.data, (const char *)access->verb.data, what);
    buf_append_u8(&text, 0);
    kube_errors_init(&errors);
    kube_errors_forbidden(&errors, &path, text.failed ? "" : (const char *)text.data);
    kube_status_invalid(&q->status, q->route->resource, kube_meta_name(q->object), &errors);
    kube_errors_fini(&errors);
    return KVS_E_INVALID;
}

static int check_binding(struct kube_api *api, struct kube_request *q, yyjson_mut_val *reference)
{
    struct api_policies *p = q->route->resource->id == KUBE_RES_MUTATING_ADMISSION_POLICY_BINDING
                                 ? api->hooks->mutating
                                 : api->policies;
    const struct api_policy *policy;
    struct kube_access access;

    if (policies_refresh(p) != 0) {
        return KVS_E_NOMEM;
    }
    policy = policies_find(p, kube_json_str(spec_field(q->object, "policyName")), false);
    access = kind_access(p, policy == NULL ? NULL : spec_field(policy->object, "paramKind"));
    access.namespace = kube_json_get_str(reference, "namespace");
    access.name = kube_json_get_str(reference, "name");
    access.verb = view_str(access.name.len > 0 ? "get" : "list");
    return require(q, &access, "paramRef",
                   view_equal_str(access.resource, "*")
                       ? "all resources, because the policy or its paramKind is unknown"
                       : "the object referenced by paramRef");
}

/* Only policies and webhooks from files apply to policies. */
static int access_go_on(struct kube_request *q, enum kube_hook_stage stage)
{
    const struct api_call *c = q->hook_ctx;

    return c->api->static_folders == NULL ? 0 : hook_ask(q, stage);
}

static void access_resume(struct api_call *c)
{
    struct kube_request *q = c->go_on_ctx;
    int err = api_policy_access(q, KUBE_HOOK_VALIDATE);

    if (err != KUBE_HOOK_WAITS) {
        kube_request_go_on(q, err);
    }
}

int api_policy_access(struct kube_request *q, enum kube_hook_stage stage)
{
    struct api_call *c = q->hook_ctx;
    yyjson_mut_val *kind = spec_field(q->object, "paramKind");
    yyjson_mut_val *reference = spec_field(q->object, "paramRef");
    int err = 0;

    if (stage != KUBE_HOOK_VALIDATE) {
        return access_go_on(q, stage);
    }
    c->go_on = access_resume;
    c->go_on_ctx = q;
    if (kube_json_is_set(kind) && !is_unchanged(q, "paramKind")) {
        struct kube_access access = kind_access(c->api->policies, kind);

        err = require(q, &access, "paramKind", "all objects of the referenced paramKind");
    } else if (kube_json_is_set(reference) &&
               !(is_unchanged(q, "paramRef") && is_unchanged(q, "policyName"))) {
        err = check_binding(c->api, q, reference);
    }
    if (err == API_WAITS) {
        return KUBE_HOOK_WAITS;
    }
    c->go_on = NULL;
    return err != 0 ? err : access_go_on(q, stage);
}
