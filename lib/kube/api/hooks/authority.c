#include "kube/api/hooks/authority.h"

#include <stdio.h>

#include "base/view.h"
#include "kube/api/users/decide.h"

/* KVS_E_NOMEM. */
static int authority_account(struct arena *arena,
                             const struct kube_cel_check *check,
                             struct kube_user *ret_user)
{
    static const char prefix[] = KUBE_SERVICE_ACCOUNT_USER;
    size_t len = sizeof prefix + check->account_namespace.len + check->account.len + 1;
    char *name = arena_alloc(arena, len);
    const struct kvs_view *groups = kube_user_account_groups(arena, check->account_namespace);

    if (name == NULL || groups == NULL) {
        return KVS_E_NOMEM;
    }
    (void)snprintf(name, len, "%s%.*s:%.*s", prefix, (int)check->account_namespace.len,
                   (const char *)check->account_namespace.data, (int)check->account.len,
                   (const char *)check->account.data);
    *ret_user = (struct kube_user){.name = view_str(name), .groups = groups, .n_groups = 3};
    return 0;
}

static int authority_ask(struct api_call *c,
                         const struct kube_cel_check *check,
                         struct buf *reason,
                         struct api_decision *ret_decision)
{
    const struct kube_access access = {.verb = check->verb,
                                       .is_resource = check->is_resource,
                                       .path = check->path,
                                       .group = check->group,
                                       .version = VIEW_LITERAL("*"),
                                       .resource = check->resource,
                                       .sub = check->sub,
                                       .namespace = check->namespace,
                                       .name = check->name,
                                       .fields = check->fields,
                                       .labels = check->labels};
    struct kube_user user = c->user;
    int err = check->account.len == 0 ? 0 : authority_account(c->arena, check, &user);

    return err != 0 ? err : api_decide(c, &user, &access, reason, ret_decision);
}

static void authority_decide(void *ctx,
                             const struct kube_cel_check *check,
                             struct arena *arena,
                             struct kube_cel_decision *ret_decision)
{
    struct api_decision decision = {.allowed = false};
    struct api_call *c = ctx;
    BUF(reason);
    int err;

    err = authority_ask(c, check, &reason, &decision);
    if (err == API_WAITS) {
        c->go_on = NULL; /* a call waits for one thing at a time */
    }
    ret_decision->error = decision.error == NULL ? view_make("", 0) : view_str(decision.error);
    if (err != 0 || arena_copy(arena, buf_view(&reason), &ret_decision->reason) != 0) {
        ret_decision->error = VIEW_LITERAL("no authorization decision is available");
    } else {
        ret_decision->allowed = decision.allowed;
    }
}

const struct kube_cel_authorizer *api_authority_new(struct api_call *c,
                                                    struct kube_request *q,
                                                    const struct kube_hook_request *request)
{
    struct kube_cel_authorizer *a = arena_calloc(q->arena, 1, sizeof *a);

    if (a != NULL) {
        a->decide = authority_decide;
        a->ctx = c;
        a->request = (struct kube_cel_check){.is_resource = true,
                                             .group = view_str(request->resource->group),
                                             .resource = view_str(request->resource->plural),
                                             .sub = view_str(request->subresource),
                                             .namespace = q->route->namespace,
                                             .name = request->name};
    }
    return a;
}
