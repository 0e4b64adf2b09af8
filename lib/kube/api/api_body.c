#include "kube/api/api_body.h"

#include "kube/api/users/decide.h"

struct body_wait {
    struct api_call *call;
    void (*go)(struct api_call *c);
};

static void body_refuse(struct api_call *c, int err)
{
    struct kube_status status;

    if (err == KVS_E_CLOSED) {
        api_drop(c);
        return;
    }
    if (err == KVS_E_BUSY) {
        api_limit_refuse(c);
        return;
    }
    kube_status_init(&status);
    if (err == KVS_E_TOO_LONG) {
        kube_status_too_large(&status, API_BODY_MAX);
    } else {
        kube_status_late(&status);
    }
    api_reply_status(c, &status);
    kube_status_fini(&status);
}

static void body_arrived(struct rpc_call *call, int err)
{
    struct body_wait *w = rpc_call_user(call);

    loop_timer_stop(&w->call->timeout);
    rpc_call_on_cancel(call, NULL);
    rpc_call_set_user(call, NULL);
    if (err == 0) {
        w->go(w->call);
    } else {
        body_refuse(w->call, err);
    }
}

static void body_canceled(struct rpc_call *call)
{
    body_arrived(call, KVS_E_CLOSED);
}

/* This decision is preliminary. The one that is audited and reported is made once the call has a
 * seat. */
static void body_decide(struct api_call *c)
{
    struct api_decision decision;
    int err;

    c->go_on = body_decide;
    err = rpc_call_is_canceled(c->call) ? KVS_E_CLOSED
                                        : api_decide(c, &c->user, &c->access, NULL, &decision);
    if (err == API_WAITS) {
        return;
    }
    c->go_on = NULL;
    if (err == KVS_E_NOMEM) {
        api_fail(c);
        return;
    }
    if (err == 0 && decision.allowed) {
        err = rpc_http_read_body(c->call, body_arrived);
    } else if (err == 0) {
        rpc_http_skip_body(c->call);
    }
    if (err == RPC_BODY_PENDING) {
        rpc_call_on_cancel(c->call, body_canceled);
    } else {
        body_arrived(c->call, err);
    }
}

void api_body_read(struct api_call *c, void (*go)(struct api_call *c))
{
    struct body_wait *w;

    if (!rpc_http_has_unread_body(c->call)) {
        go(c);
        return;
    }
    w = arena_alloc(c->arena, sizeof *w);
    if (w == NULL) {
        api_fail(c);
        return;
    }
    *w = (struct body_wait){.call = c, .go = go};
    rpc_call_set_user(c->call, w);
    api_late_start(c);
    body_decide(c);
}

bool api_body_is_missing(struct api_call *c)
{
    if (!rpc_http_has_unread_body(c->call)) {
        return false;
    }
    api_limit_refuse(c);
    return true;
}
