#include "grpcproxy/methods.h"

/* A read may be put to another member if the first goes away. */
#define READ(name, rule)                                                                           \
    {                                                                                              \
        "/" name, RPC_UNARY, true, (rule)                                                          \
    }
#define WRITE(name, rule)                                                                          \
    {                                                                                              \
        "/" name, RPC_UNARY, false, (rule)                                                         \
    }
#define LISTEN(name, rule)                                                                         \
    {                                                                                              \
        "/" name, RPC_SERVER_STREAM, false, (rule)                                                 \
    }
/* Each request is answered, and may be put to another member, too. */
#define TALK(name, rule)                                                                           \
    {                                                                                              \
        "/" name, RPC_BIDI, true, (rule)                                                           \
    }

/* Watches are in follow.c. What is not here is unknown to the proxy: it could not tell which keys
 * are named. */
static const struct passage_method methods[] = {
    READ("etcdserverpb.KV/Range", &space_range),
    WRITE("etcdserverpb.KV/Put", &space_put),
    WRITE("etcdserverpb.KV/DeleteRange", &space_delete),
    WRITE("etcdserverpb.KV/Txn", &space_txn),
    WRITE("etcdserverpb.KV/Compact", NULL),
    WRITE("etcdserverpb.Lease/LeaseGrant", NULL),
    WRITE("etcdserverpb.Lease/LeaseRevoke", NULL),
    TALK("etcdserverpb.Lease/LeaseKeepAlive", NULL),
    READ("etcdserverpb.Lease/LeaseTimeToLive", &space_lease_ttl),
    READ("etcdserverpb.Lease/LeaseLeases", NULL),
    WRITE("etcdserverpb.Cluster/MemberAdd", NULL),
    WRITE("etcdserverpb.Cluster/MemberRemove", NULL),
    WRITE("etcdserverpb.Cluster/MemberUpdate", NULL),
    WRITE("etcdserverpb.Cluster/MemberPromote", NULL),
    WRITE("etcdserverpb.Maintenance/Alarm", NULL),
    READ("etcdserverpb.Maintenance/Status", NULL),
    WRITE("etcdserverpb.Maintenance/Defragment", NULL),
    READ("etcdserverpb.Maintenance/Hash", NULL),
    READ("etcdserverpb.Maintenance/HashKV", NULL),
    LISTEN("etcdserverpb.Maintenance/Snapshot", NULL),
    WRITE("etcdserverpb.Maintenance/MoveLeader", NULL),
    WRITE("etcdserverpb.Maintenance/Downgrade", NULL),
    WRITE("etcdserverpb.Auth/AuthEnable", NULL),
    WRITE("etcdserverpb.Auth/AuthDisable", NULL),
    READ("etcdserverpb.Auth/AuthStatus", NULL),
    READ("etcdserverpb.Auth/Authenticate", NULL),
    WRITE("etcdserverpb.Auth/UserAdd", NULL),
    READ("etcdserverpb.Auth/UserGet", NULL),
    READ("etcdserverpb.Auth/UserList", NULL),
    WRITE("etcdserverpb.Auth/UserDelete", NULL),
    WRITE("etcdserverpb.Auth/UserChangePassword", NULL),
    WRITE("etcdserverpb.Auth/UserGrantRole", NULL),
    WRITE("etcdserverpb.Auth/UserRevokeRole", NULL),
    WRITE("etcdserverpb.Auth/RoleAdd", NULL),
    READ("etcdserverpb.Auth/RoleGet", NULL),
    READ("etcdserverpb.Auth/RoleList", NULL),
    WRITE("etcdserverpb.Auth/RoleDelete", NULL),
    WRITE("etcdserverpb.Auth/RoleGrantPermission", NULL),
    WRITE("etcdserverpb.Auth/RoleRevokePermission", NULL),
    WRITE("v3lockpb.Lock/Lock", &space_lock),
    WRITE("v3lockpb.Lock/Unlock", &space_unlock),
    WRITE("v3electionpb.Election/Campaign", &space_campaign),
    WRITE("v3electionpb.Election/Proclaim", &space_proclaim),
    READ("v3electionpb.Election/Leader", &space_leader),
    LISTEN("v3electionpb.Election/Observe", &space_leader),
    WRITE("v3electionpb.Election/Resign", &space_resign),
    WRITE("kvstore.Limits/Limit", NULL),
    READ("grpc.health.v1.Health/Check", NULL),
    LISTEN("grpc.health.v1.Health/Watch", NULL),
};

/* If the proxy does not answer for itself. */
static const struct passage_method member_list = READ("etcdserverpb.Cluster/MemberList", NULL);

/* Its answers have a form of their own: not with a namespace. */
static const struct passage_method range_stream = LISTEN("etcdserverpb.KV/RangeStream", NULL);

static int methods_add(struct passage_route *route,
                       struct passage_way *way,
                       const struct passage_method *method,
                       struct rpc_server *server)
{
    *route = (struct passage_route){way, method};
    return rpc_method(server, method->path, method->kind,
                      method->kind == RPC_UNARY ? passage_unary : passage_stream, route);
}

int methods_register(struct methods *m,
                     struct passage_way *way,
                     struct roster *roster,
                     struct rpc_server *server)
{
    size_t n = 0;
    int err = 0;

    _Static_assert(ARRAY_LEN(methods) + 2 <= METHODS_MAX, "and two more");
    while (n < ARRAY_LEN(methods) && err == 0) {
        err = methods_add(&m->routes[n], way, &methods[n], server);
        n++;
    }
    if (err == 0 && roster->address[0] == '\0') {
        err = methods_add(&m->routes[n++], way, &member_list, server);
    } else if (err == 0) {
        err = rpc_method(server, member_list.path, RPC_UNARY, roster_list, roster);
    }
    if (err == 0 && way->space.prefix.len == 0) {
        err = methods_add(&m->routes[n], way, &range_stream, server);
    }
    return err;
}
