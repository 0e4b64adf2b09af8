/* The deletion of an object that cannot be read, for which the client has to ask with an option.
 * Nothing is known about its finalizers or what it has allocated, and admission is skipped. */
#include "base/view.h"
#include "kube/storage/registry/registry_int.h"

static int unsafe_refuse(struct kube_request *q,
                         const struct kube_resource *type,
                         struct kvs_view name,
                         const char *const *reasons,
                         size_t n)
{
    const struct kube_path path = kube_path_root(KUBE_OPTION_UNSAFE_DELETE);
    struct kube_errors errors;
    int err;

    kube_errors_init(&errors);
    for (size_t i = 0; i < n; i++) {
        if (reasons[i] != NULL) {
            kube_errors_invalid(&errors, &path, kube_bad_bool(true), reasons[i]);
        }
    }
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&q->status, type, name, &errors);
    }
    kube_errors_fini(&errors);
    return err;
}

bool request_may_be_unsafe(const struct kube_request *q)
{
    return (q->route->action == KUBE_ACTION_DELETE ||
            q->route->action == KUBE_ACTION_DELETECOLLECTION) &&
           kube_gates_is_on(&q->registry->gates, KUBE_GATE_AllowUnsafeMalformedObjectDeletion);
}

bool request_is_unsafe(const struct kube_request *q)
{
    return request_may_be_unsafe(q) &&
           (q->options != NULL ? kube_json_get_bool(q->options, KUBE_OPTION_UNSAFE_DELETE)
                               : q->query->is_unsafe);
}

static const char *unsafe_conflict(const struct kube_request *q,
                                   const char *member,
                                   bool is_in_query,
                                   const char *text)
{
    return is_in_query || kube_json_get(q->options, member) != NULL ? text : NULL;
}

#define CONFLICT(member, is_in_query)                                                              \
    unsafe_conflict(q, member, is_in_query, "cannot be set together with ." member)

int request_check_unsafe(struct kube_request *q)
{
    static const struct kube_resource options = {.group = "meta.k8s.io", .kind = "DeleteOptions"};
    const char *const reasons[] = {
        q->route->action == KUBE_ACTION_DELETECOLLECTION
            ? "is not allowed with DELETECOLLECTION, try again after removing the option"
            : NULL,
        kube_gates_minor(&q->registry->gates) >= 37 ? NULL : CONFLICT("dryRun", q->dry_run),
        CONFLICT("propagationPolicy", q->query->propagation_policy.data != NULL),
        CONFLICT("orphanDependents", q->query->says_orphan),
        CONFLICT("gracePeriodSeconds", q->query->grace_period_s >= 0),
        CONFLICT("preconditions", false)};

    return unsafe_refuse(q, &options, view_str(""), reasons, ARRAY_LEN(reasons));
}

int request_permit_unsafe(struct kube_request *q)
{
    int err;

    if (q->permit_unsafe == NULL) {
        kube_status_forbidden(&q->status, q->route->resource, q->route->name,
                              "only an API server deletes objects that cannot be read");
        return KVS_E_INVALID;
    }
    err = q->permit_unsafe(q);
    return err == KUBE_HOOK_WAITS ? REQUEST_WAITING : err;
}

int request_delete_unsafely(struct kube_request *q)
{
    static const char *const reason =
        "is exclusively used to delete corrupt object(s), try again by removing this option";
    const struct kube_resource type = {.group = q->route->resource->group,
                                       .kind = q->route->resource->plural};

    if (q->unreadable == 0 && kube_gates_minor(&q->registry->gates) >= 37) {
        kube_status_conflict(
            &q->status, q->route->resource, q->route->name,
            "unsafe deletion is not allowed because the object is decodable from storage");
        return KVS_E_INVALID;
    }
    if (q->unreadable == 0) {
        return unsafe_refuse(q, &type, q->route->name, &reason, 1);
    }
    q->gone = true;
    return 0;
}
