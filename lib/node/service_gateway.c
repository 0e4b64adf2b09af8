/* etcd's JSON gateway: the services for clients without gRPC, under /v3/. The paths are those of
 * the annotations in etcd's rpc.proto. */
#include "base/assert.h"
#include "base/view.h"
#include "node/service.h"
#include "node/service_caller.h"
#include "rpc/etcd_pb.h"
#include "rpc/recipe_pb.h"

#define RECIPE(http_path, method, req, resp)                                                       \
    {                                                                                              \
        (http_path),                                                                               \
        {                                                                                          \
            .path = (method), .request = &recipe_pb_##req, .response = &recipe_pb_##resp           \
        }                                                                                          \
    }
#define GATEWAY(http_path, method, req, resp)                                                      \
    {                                                                                              \
        (http_path),                                                                               \
        {                                                                                          \
            .path = "/etcdserverpb." method, .request = &etcd_pb_##req,                            \
            .response = &etcd_pb_##resp                                                            \
        }                                                                                          \
    }

static const struct {
    const char *path;
    struct rpc_json_method method;
} routes[] = {
    GATEWAY("/v3/kv/range", "KV/Range", range_req, range_resp),
    GATEWAY("/v3/kv/put", "KV/Put", put_req, put_resp),
    GATEWAY("/v3/kv/deleterange", "KV/DeleteRange", delete_req, delete_resp),
    GATEWAY("/v3/kv/txn", "KV/Txn", txn_req, txn_resp),
    GATEWAY("/v3/kv/compaction", "KV/Compact", compact_req, compact_resp),
    {"/v3/watch",
     {"/etcdserverpb.Watch/Watch", &etcd_pb_watch_req, &etcd_pb_watch_resp, .two_way = true,
      .stays_open = true}},
    GATEWAY("/v3/lease/grant", "Lease/LeaseGrant", lease_grant_req, lease_grant_resp),
    GATEWAY("/v3/lease/revoke", "Lease/LeaseRevoke", lease_revoke_req, lease_revoke_resp),
    GATEWAY("/v3/kv/lease/revoke", "Lease/LeaseRevoke", lease_revoke_req, lease_revoke_resp),
    {"/v3/lease/keepalive",
     {"/etcdserverpb.Lease/LeaseKeepAlive", &etcd_pb_lease_keepalive_req,
      &etcd_pb_lease_keepalive_resp, .two_way = true}},
    GATEWAY("/v3/lease/timetolive", "Lease/LeaseTimeToLive", lease_ttl_req, lease_ttl_resp),
    GATEWAY("/v3/kv/lease/timetolive", "Lease/LeaseTimeToLive", lease_ttl_req, lease_ttl_resp),
    GATEWAY("/v3/lease/leases", "Lease/LeaseLeases", lease_list_req, lease_list_resp),
    GATEWAY("/v3/kv/lease/leases", "Lease/LeaseLeases", lease_list_req, lease_list_resp),
    GATEWAY("/v3/cluster/member/add", "Cluster/MemberAdd", member_add_req, member_add_resp),
    GATEWAY(
        "/v3/cluster/member/remove", "Cluster/MemberRemove", member_remove_req, member_list_resp),
    GATEWAY(
        "/v3/cluster/member/update", "Cluster/MemberUpdate", member_update_req, member_list_resp),
    GATEWAY("/v3/cluster/member/list", "Cluster/MemberList", member_list_req, member_list_resp),
    GATEWAY("/v3/cluster/member/promote",
            "Cluster/MemberPromote",
            member_promote_req,
            member_list_resp),
    GATEWAY("/v3/maintenance/alarm", "Maintenance/Alarm", alarm_req, alarm_resp),
    {"/v3/limits",
     {.path = "/kvstore.Limits/Limit",
      .request = &etcd_pb_limit_req,
      .response = &etcd_pb_limit_resp}},
    GATEWAY("/v3/maintenance/status", "Maintenance/Status", status_req, status_resp),
    GATEWAY(
        "/v3/maintenance/defragment", "Maintenance/Defragment", defragment_req, defragment_resp),
    GATEWAY("/v3/maintenance/hash", "Maintenance/Hash", hash_req, hash_resp),
    GATEWAY("/v3/maintenance/hashkv", "Maintenance/HashKV", hash_kv_req, hash_kv_resp),
    GATEWAY("/v3/maintenance/snapshot", "Maintenance/Snapshot", snapshot_req, snapshot_resp),
    GATEWAY("/v3/maintenance/downgrade", "Maintenance/Downgrade", downgrade_req, downgrade_resp),
    GATEWAY("/v3/maintenance/transfer-leadership",
            "Maintenance/MoveLeader",
            move_leader_req,
            move_leader_resp),
    RECIPE("/v3/lock/lock", "/v3lockpb.Lock/Lock", lock_req, lock_resp),
    RECIPE("/v3/lock/unlock", "/v3lockpb.Lock/Unlock", unlock_req, header_resp),
    RECIPE("/v3/election/campaign", "/v3electionpb.Election/Campaign", campaign_req, campaign_resp),
    RECIPE("/v3/election/proclaim", "/v3electionpb.Election/Proclaim", proclaim_req, header_resp),
    RECIPE("/v3/election/leader", "/v3electionpb.Election/Leader", leader_req, leader_resp),
    RECIPE("/v3/election/observe", "/v3electionpb.Election/Observe", leader_req, leader_resp),
    RECIPE("/v3/election/resign", "/v3electionpb.Election/Resign", resign_req, header_resp),
    GATEWAY("/v3/auth/enable", "Auth/AuthEnable", auth_enable_req, auth_resp),
    GATEWAY("/v3/auth/disable", "Auth/AuthDisable", auth_disable_req, auth_resp),
    GATEWAY("/v3/auth/status", "Auth/AuthStatus", auth_status_req, auth_status_resp),
    GATEWAY("/v3/auth/authenticate", "Auth/Authenticate", auth_authenticate_req, auth_token_resp),
    GATEWAY("/v3/auth/user/add", "Auth/UserAdd", auth_user_add_req, auth_resp),
    GATEWAY("/v3/auth/user/get", "Auth/UserGet", auth_user_get_req, auth_user_get_resp),
    GATEWAY("/v3/auth/user/list", "Auth/UserList", auth_user_list_req, auth_user_list_resp),
    GATEWAY("/v3/auth/user/delete", "Auth/UserDelete", auth_user_delete_req, auth_resp),
    GATEWAY("/v3/auth/user/changepw", "Auth/UserChangePassword", auth_user_password_req, auth_resp),
    GATEWAY("/v3/auth/user/grant", "Auth/UserGrantRole", auth_user_grant_req, auth_resp),
    GATEWAY("/v3/auth/user/revoke", "Auth/UserRevokeRole", auth_user_revoke_req, auth_resp),
    GATEWAY("/v3/auth/role/add", "Auth/RoleAdd", auth_role_add_req, auth_resp),
    GATEWAY("/v3/auth/role/get", "Auth/RoleGet", auth_role_get_req, auth_role_get_resp),
    GATEWAY("/v3/auth/role/list", "Auth/RoleList", auth_role_list_req, auth_role_list_resp),
    GATEWAY("/v3/auth/role/delete", "Auth/RoleDelete", auth_role_delete_req, auth_resp),
    GATEWAY("/v3/auth/role/grant", "Auth/RoleGrantPermission", auth_role_grant_req, auth_resp),
    GATEWAY("/v3/auth/role/revoke", "Auth/RoleRevokePermission", auth_role_revoke_req, auth_resp),
};

/* What stands behind /v3, or behind the names that it had in etcd 3.2 and 3.3. False: neither. */
static bool gateway_path(struct kvs_view path, struct kvs_view *ret_rest)
{
    static const char *const prefixes[] = {"/v3/", "/v3beta/", "/v3alpha/"};

    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
        size_t len = strlen(prefixes[i]);

        if (path.len >= len && memcmp(path.data, prefixes[i], len) == 0) {
            *ret_rest = view_make((const char *)path.data + len - 1, path.len - len + 1);
            return true;
        }
    }
    return false;
}

/* NULL if there is none. */
static const struct rpc_json_method *gateway_method(struct kvs_view path)
{
    for (size_t i = 0; i < ARRAY_LEN(routes); i++) {
        if (view_equal_str(path, routes[i].path + strlen("/v3"))) {
            return &routes[i].method;
        }
    }
    return NULL;
}

/* Once the caller's login is known. */
static void gateway_go_on(void *ctx, struct rpc_call *rpc)
{
    const struct rpc_json_method *method;
    struct kvs_view path;
    bool known = gateway_path(rpc_call_path(rpc), &path);

    (void)ctx; /* the method's handler has it */
    kvs_assert(known);
    method = gateway_method(path);
    kvs_assert(method != NULL);
    if (view_equal_str(rpc_http_method(rpc), "POST")) {
        rpc_json_call(rpc, method);
    } else {
        rpc_json_socket(rpc, method);
    }
}

static bool gateway_may_be_socket(struct rpc_call *rpc, const struct rpc_json_method *method)
{
    return method != NULL && method->two_way && view_equal_str(rpc_http_method(rpc), "GET") &&
           rpc_http_wants_websocket(rpc);
}

bool service_gateway_handle(struct service *s, struct rpc_call *rpc)
{
    const struct rpc_json_method *method;
    struct kvs_view path;

    if (!node_config(s->node)->json_gateway || !gateway_path(rpc_call_path(rpc), &path) ||
        rpc_call_listener_tag(rpc) == SERVICE_METRICS_PORT) {
        return false;
    }
    method = gateway_method(path);
    if (!view_equal_str(rpc_http_method(rpc), "POST") && !gateway_may_be_socket(rpc, method)) {
        service_http_not_allowed(rpc, "POST");
        return true;
    }
    if (method == NULL) {
        return false;
    }
    /* Other methods wait by themselves (service_method). */
    if (!method->two_way || !service_hold(s, rpc, SERVICE_LAG_WAITS, gateway_go_on)) {
        gateway_go_on(s, rpc);
    }
    return true;
}
