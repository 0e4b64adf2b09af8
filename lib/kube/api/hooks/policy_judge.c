/* Evaluates policies for a request. All matching ones run: each may warn, and the first denial is
 * returned. */
#include "kube/api/hooks/policy_int.h"

#include <string.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/api/api_audit.h"
#include "kube/api/hooks/authority.h"
#include "kube/api/hooks/policy_annotations.h"
#include "kube/object/json/lists.h"
#include "kube/object/meta/object_meta.h"
#include "kube/access/webhook/review.h"

/* One evaluation: a binding, its policy, and at most one parameter object. */
struct judgement {
    struct api_policies *policies;
    struct kube_request *q;
    const struct api_binding *binding;
    struct kube_cel_policy_input input;
    bool is_denied;     /* and the request's status says why */
    struct buf audited; /* JSON, for the audit log */
    size_t n_audited;
    struct policy_annotations annotations;
};

/* --- verdicts --------------------------------------------------------------------------------- */

static bool binding_does(const struct api_binding *binding, const char *action)
{
    return kube_json_list_has(
        kube_json_get(kube_json_get(binding->object, "spec"), "validationActions"),
        view_str(action));
}

static bool policy_ignores_failure(const struct api_binding *binding)
{
    return kube_json_is(kube_json_get(binding->policy->object, "spec"), "failurePolicy", "Ignore");
}

static void judge_warn(struct judgement *j, struct kvs_view why)
{
    struct kvs_view policy = kube_meta_name(j->binding->policy->object);
    struct kvs_view binding = kube_meta_name(j->binding->object);

    buf_printf(&j->q->warnings,
               "Validation failed for ValidatingAdmissionPolicy '%.*s' with binding '%.*s': %.*s",
               (int)policy.len, (const char *)policy.data, (int)binding.len,
               (const char *)binding.data, (int)why.len, (const char *)why.data);
    buf_append_u8(&j->q->warnings, 0);
}

/* Limit on the entries in the audit log. */
enum { AUDITED_MAX = 50 };

static void judge_audit(struct judgement *j, const struct kube_cel_finding *finding)
{
    struct buf *to = &j->audited;

    if (j->n_audited == AUDITED_MAX) {
        return;
    }
    buf_append_str(to, j->n_audited++ == 0 ? "[{\"message\":" : ",{\"message\":");
    kube_json_quote(to, finding->message);
    buf_append_str(to, ",\"policy\":");
    kube_json_quote(to, kube_meta_name(j->binding->policy->object));
    buf_append_str(to, ",\"binding\":");
    kube_json_quote(to, kube_meta_name(j->binding->object));
    buf_printf(to, ",\"expressionIndex\":%zu,\"validationActions\":", finding->index);
    if (kube_json_write(to, kube_json_get(kube_json_get(j->binding->object, "spec"),
                                          "validationActions")) != 0) {
        to->failed = true;
    }
    buf_append_str(to, "}");
}

/* Unknown reasons are "Invalid". */
static void status_set_reason(struct kube_status *status, const char *reason)
{
    static const struct {
        const char *reason;
        unsigned code;
    } reasons[] = {{"Forbidden", 403}, {"Unauthorized", 401}, {"RequestEntityTooLarge", 413}};

    status->reason = "Invalid";
    status->code = 422;
    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++) {
        if (strcmp(reason, reasons[i].reason) == 0) {
            status->reason = reasons[i].reason;
            status->code = reasons[i].code;
        }
    }
}

static int judge_deny(struct judgement *j, const char *reason, struct kvs_view why)
{
    struct kvs_view policy = kube_meta_name(j->binding->policy->object);
    struct kvs_view binding = kube_meta_name(j->binding->object);
    struct kube_status *status = &j->q->status;
    BUF(text);
    int err;

    if (j->is_denied) {
        return 0;
    }
    j->is_denied = true;
    buf_printf(&text, "ValidatingAdmissionPolicy '%.*s' with binding '%.*s' denied request: ",
               (int)policy.len, (const char *)policy.data, (int)binding.len,
               (const char *)binding.data);
    buf_append_view(&text, why);
    kube_status_forbidden(status, j->q->route->resource,
                          kube_meta_name(j->input.object != NULL ? j->input.object : j->input.old),
                          "%.*s", (int)text.len, (const char *)text.data);
    status_set_reason(status, reason);
    status->causes = arena_calloc(&status->arena, 1, sizeof *status->causes);
    err = text.failed || status->causes == NULL
              ? KVS_E_NOMEM
              : arena_copy(&status->arena, buf_view(&text), &status->causes[0].message);
    if (err == 0) {
        status->causes[0].reason = "";
        status->n_causes = 1;
    }
    return err;
}

/* Applies the binding's actions to a failed validation. */
static int judge_found(void *ctx, const struct kube_cel_finding *finding)
{
    struct judgement *j = ctx;

    if (finding->is_failure && policy_ignores_failure(j->binding)) {
        return 0;
    }
    if (finding->annotation != NULL) { /* regardless of the binding's actions */
        return finding->is_failure
                   ? judge_deny(j, finding->reason, finding->message)
                   : policy_annotations_add(&j->annotations,
                                            kube_meta_name(j->binding->policy->object),
                                            finding->annotation, finding->message);
    }
    if (binding_does(j->binding, "Warn")) {
        judge_warn(j, finding->message);
    }
    if (binding_does(j->binding, "Audit")) {
        judge_audit(j, finding);
    }
    return binding_does(j->binding, "Deny") ? judge_deny(j, finding->reason, finding->message) : 0;
}

static int judge_once(void *ctx, yyjson_mut_val *params)
{
    struct judgement *j = ctx;

    j->input.params = params;
    return kube_cel_policy_judge(j->binding->policy->compiled, &j->input, judge_found, j);
}

/* The policy cannot be evaluated without its parameters, regardless of the binding's actions. */
static int judge_unbound(struct judgement *j, const char *why)
{
    BUF(text);

    if (policy_ignores_failure(j->binding)) {
        return 0;
    }
    buf_printf(&text, "failed to configure binding: %s", why);
    return text.failed ? KVS_E_NOMEM : judge_deny(j, "Invalid", buf_view(&text));
}

static int judge_with_params(struct judgement *j)
{
    struct policy_params each = {.q = j->q, .found = judge_once, .ctx = j};
    int err = policy_each_params(j->policies, j->binding, &each);

    return each.failure != NULL ? judge_unbound(j, each.failure) : err;
}

/* --- variables -------------------------------------------------------------------------------- */

/* The variable `request`: what webhooks get, without the objects. */
static int judge_request(struct kube_request *q,
                         const struct kube_hook_request *request,
                         const struct kube_resource *resource,
                         yyjson_mut_val **ret_request)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const struct kube_review review = {.request = request,
                                       .resource = resource,
                                       .uid = "",
                                       .namespace = q->route->namespace,
                                       .name = request->name,
                                       .user = q->user,
                                       .query = q->query,
                                       .options = q->options,
                                       .dry_run = q->dry_run};
    BUF(text);
    int err;

    err = kube_review_write(&review, &text);
    if (err == 0) {
        err = kube_json_read_into(q->doc, buf_view(&text), &limits, ret_request, NULL);
        *ret_request = kube_json_get(*ret_request, "request");
    }
    return err == 0 ? 0 : KVS_E_NOMEM;
}

/* The variable `namespaceObject`; NULL for a cluster-scoped object. */
static int
judge_namespace(struct kube_api *api, struct kube_request *q, yyjson_mut_val **ret_namespace)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    const struct kube_cache *cache = kube_registry_cache(
        api->registry, kube_resource_find(view_str(""), view_str("v1"), view_str("namespaces")));
    const struct kube_item *item =
        q->route->namespace.len == 0 ? NULL : kube_cache_get(cache, q->route->namespace);

    *ret_namespace = NULL;
    return item == NULL || kube_json_read_into(q->doc, kube_item_json(item), &limits, ret_namespace,
                                               NULL) == 0
               ? 0
               : KVS_E_NOMEM;
}

int api_policy_input(struct kube_api *api,
                     struct kube_request *q,
                     const struct kube_hook_request *request,
                     const struct kube_resource *resource,
                     struct kube_cel_policy_input *ret_input)
{
    struct kube_hook_shape shape;
    bool is_there = kube_hook_shape_of(request, resource, &shape);
    int err;

    kvs_assert(is_there);
    *ret_input =
        (struct kube_cel_policy_input){.object = shape.object,
                                       .old = shape.old,
                                       .authorizer = api_authority_new(q->hook_ctx, q, request)};
    if (ret_input->authorizer == NULL) {
        return KVS_E_NOMEM;
    }
    err = judge_request(q, request, resource, &ret_input->request);
    return err != 0 ? err : judge_namespace(api, q, &ret_input->namespace);
}

/* --- all bindings ----------------------------------------------------------------------------- */

int api_policies_judge(struct api_policies *p,
                       struct kube_request *q,
                       const struct kube_hook_request *request)
{
    struct judgement j = {.policies = p, .q = q};
    const struct kube_resource *seen = NULL; /* the version in j.input */
    int err = policies_refresh(p);

    buf_init(&j.audited);
    policy_annotations_init(&j.annotations);
    for (size_t i = 0; err == 0 && i < p->n_bindings; i++) {
        const struct api_binding *binding = &p->bindings[i];
        const struct kube_resource *r = policy_version(binding, request);

        if (r == NULL) {
            continue;
        }
        if (r != seen) {
            err = api_policy_input(p->api, q, request, r, &j.input);
            seen = r;
        }
        if (err == 0) {
            j.binding = binding;
            err = judge_with_params(&j);
        }
    }
    buf_append_str(&j.audited, j.n_audited > 0 ? "]" : "");
    err = err == 0 && j.audited.failed ? KVS_E_NOMEM : err;
    api_audit_violations(q->hook_ctx, buf_view(&j.audited));
    buf_clear(&j.audited);
    policy_annotations_write(&j.annotations, &j.audited);
    err = err == 0 && j.audited.failed ? KVS_E_NOMEM : err;
    api_audit_policy_annotations(q->hook_ctx,
                                 j.audited.failed ? view_make("", 0) : buf_view(&j.audited));
    policy_annotations_fini(&j.annotations);
    buf_fini(&j.audited);
    return err == 0 && j.is_denied ? KVS_E_INVALID : err;
}
