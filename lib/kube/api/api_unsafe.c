/* The deletion of an object that cannot be read needs a verb of its own, and is marked in the audit
 * log. */
#include "kube/api/api_unsafe.h"

#include "base/view.h"
#include "kube/api/users/decide.h"

#define VERB "unsafe-delete-ignore-read-errors"

static void unsafe_resume(struct api_call *c)
{
    int err = api_unsafe_permit(c, c->plugins.request);

    if (err != KUBE_HOOK_WAITS) {
        kube_request_go_on(c->plugins.request, err);
    }
}

int api_unsafe_permit(struct api_call *c, struct kube_request *q)
{
    struct kube_access access = c->access;
    struct api_decision decision;
    BUF(reason);
    int err;

    q->admission.audit = VIEW_LITERAL(",\"apiserver.k8s.io/unsafe-delete-ignore-read-error\":\"\"");
    access.verb = VIEW_LITERAL(VERB);
    c->plugins.request = q;
    c->go_on = unsafe_resume;
    err = api_decide(c, &c->user, &access, &reason, &decision);
    if (err == API_WAITS) {
        return KUBE_HOOK_WAITS;
    }
    c->go_on = NULL;
    if (err != 0 || decision.allowed) {
        return err;
    }
    kube_status_forbidden(&q->status, q->route->resource, q->route->name,
                          "not permitted to do \"" VERB "\", reason: %.*s",
                          PRINT_VIEW(buf_view(&reason)));
    return KVS_E_INVALID;
}

void api_unsafe_list_status(struct api_call *c, struct kvs_view key, struct kube_status *s)
{
    const struct kube_resource *r = c->route.resource;

    kube_status_sealed(s, key);
    if (!kube_gates_is_on(kube_registry_gates(c->api->registry),
                          KUBE_GATE_AllowUnsafeMalformedObjectDeletion)) {
        return;
    }
    s->reason = "StorageReadError";
    s->has_details = true;
    s->group = r->group;
    s->kind = r->plural;
    s->name = view_str("list");
    s->causes = arena_calloc(&s->arena, 1, sizeof *s->causes);
    s->n_causes = s->causes != NULL;
    if (s->causes != NULL) {
        *s->causes = (struct kube_cause){"UnexpectedServerResponse", buf_view(&s->message), key};
    }
}
