/* etcdserverpb.Auth: users, roles, logins. All calls are alike: decode, ask the node, encode. */
#include "node/service_unary.h"

/* X(name, operation, method, request, response) */
#define AUTH_METHODS(X)                                                                            \
    X(enable, ENABLE, "AuthEnable", auth_enable_req, auth_resp)                                    \
    X(disable, DISABLE, "AuthDisable", auth_disable_req, auth_resp)                                \
    X(status, STATUS, "AuthStatus", auth_status_req, auth_status_resp)                             \
    X(authenticate, AUTHENTICATE, "Authenticate", auth_authenticate_req, auth_token_resp)          \
    X(user_add, USER_ADD, "UserAdd", auth_user_add_req, auth_resp)                                 \
    X(user_get, USER_GET, "UserGet", auth_user_get_req, auth_user_get_resp)                        \
    X(user_list, USER_LIST, "UserList", auth_user_list_req, auth_user_list_resp)                   \
    X(user_delete, USER_DELETE, "UserDelete", auth_user_delete_req, auth_resp)                     \
    X(user_change_password, USER_CHANGE_PASSWORD, "UserChangePassword", auth_user_password_req,    \
      auth_resp)                                                                                   \
    X(user_grant_role, USER_GRANT_ROLE, "UserGrantRole", auth_user_grant_req, auth_resp)           \
    X(user_revoke_role, USER_REVOKE_ROLE, "UserRevokeRole", auth_user_revoke_req, auth_resp)       \
    X(role_add, ROLE_ADD, "RoleAdd", auth_role_add_req, auth_resp)                                 \
    X(role_get, ROLE_GET, "RoleGet", auth_role_get_req, auth_role_get_resp)                        \
    X(role_list, ROLE_LIST, "RoleList", auth_role_list_req, auth_role_list_resp)                   \
    X(role_delete, ROLE_DELETE, "RoleDelete", auth_role_delete_req, auth_resp)                     \
    X(role_grant, ROLE_GRANT, "RoleGrantPermission", auth_role_grant_req, auth_resp)               \
    X(role_revoke, ROLE_REVOKE, "RoleRevokePermission", auth_role_revoke_req, auth_resp)

static const struct {
    const struct pb_message *request;
    const struct pb_message *response;
} messages[KVS_AUTH_OP_COUNT] = {
#define X(name, op, method, req, resp) [KVS_AUTH_##op] = {&etcd_pb_##req, &etcd_pb_##resp},
    AUTH_METHODS(X)
#undef X
};

static void auth_fail(struct service_call *c, int err)
{
    const char *text = err == KVS_E_NOT_CAPABLE ? c->u.auth.write.result.limit : NULL;

    if (text != NULL) {
        rpc_fail(c->rpc, (enum rpc_status)kvs_err_grpc_status(err), text);
    } else {
        service_fail(c, err);
    }
}

static void auth_done(struct node_auth *a)
{
    struct service_call *c = container_of(a, struct service_call, u.auth);
    struct buf b;

    if (a->status != 0) {
        auth_fail(c, a->status);
        return;
    }
    buf_init(&b);
    pb_encode(&b, messages[a->req.op].response, &a->resp);
    service_reply_buf(c, &b);
}

static void auth_handle(struct service *s, struct rpc_call *rpc, enum kvs_auth_op op)
{
    struct service_call *c = service_call_new(s, rpc);
    struct node_auth *a;
    int err;

    if (c == NULL) {
        return;
    }
    a = &c->u.auth;
    if (!service_decoded(c, pb_decode(rpc_call_arena(rpc), rpc_call_request(rpc),
                                      messages[op].request, &a->req))) {
        return;
    }
    a->req.op = op;
    a->arena = rpc_call_arena(rpc);
    a->cb = auth_done;
    rpc_call_set_writes(rpc, node_auth_is_change(op));
    err = node_auth(s->node, &c->caller, a);
    if (err != 0) {
        auth_fail(c, err);
    }
}

#define X(name, op, method, req, resp)                                                             \
    static void name##_handle(void *ctx, struct rpc_call *rpc)                                     \
    {                                                                                              \
        auth_handle(ctx, rpc, KVS_AUTH_##op);                                                      \
    }
AUTH_METHODS(X)
#undef X

int service_auth_register(struct service *s)
{
    static const struct {
        const char *path;
        rpc_handler handler;
    } methods[] = {
#define X(name, op, method, req, resp) {"/etcdserverpb.Auth/" method, name##_handle},
        AUTH_METHODS(X)
#undef X
    };

    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        int err = service_method(s, methods[i].path, RPC_UNARY, methods[i].handler);

        if (err != 0) {
            return err;
        }
    }
    return 0;
}
