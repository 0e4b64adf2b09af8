/* Users and roles of a node in this process, whose program may do everything. */
#include "client/embedded_call_int.h"

static void auth_cb(struct node_auth *a)
{
    struct node_call *c = container_of(a, struct node_call, u.auth);

    *(struct kvs_auth_resp *)c->resp = a->resp;
    call_return(c, a->status);
}

static int auth_start(struct node_call *c, struct node *n)
{
    const struct auth_caller process = {.kind = AUTH_CALLER_PROCESS};

    c->u.auth = (struct node_auth){.cb = auth_cb,
                                   .req = *(const struct kvs_auth_req *)c->req,
                                   .arena = client_resp_arena(c->resp)};
    return call_later(c, node_auth(n, &process, &c->u.auth));
}

const struct call_type embedded_auth_type = {auth_start, NULL, NULL};
