#include "etcd/entry.h"

#include "base/pb_wire.h"
#include "etcd/log.h"
#include "mvcc/mvcc.h"
#include "rpc/etcd_pb.h"

/* etcd raises short TTLs when it applies them: to 1.5 election timeouts, 1 s unless it was told
 * otherwise. */
#define ELECTION_TIMEOUT_MS 1000

/* etcdserverpb.InternalRaftRequest: one of these is set. */
enum {
    REQUEST_V2 = 2,
    REQUEST_PUT = 4,
    REQUEST_DELETE = 5,
    REQUEST_TXN = 6,
    REQUEST_COMPACT = 7,
    REQUEST_LEASE_GRANT = 8,
    REQUEST_LEASE_REVOKE = 9,
    REQUEST_ALARM = 10,
    REQUEST_LEASE_CHECKPOINT = 11,
    REQUEST_HEADER = 100,
};

/* Those that change users and roles. Logins and reads are in the log too. */
static const struct {
    uint32_t kind;
    enum kvs_auth_op op;
    int (*decode)(struct arena *arena, struct kvs_view body, struct kvs_auth_req *ret_req);
} auth_requests[] = {
    {1000, KVS_AUTH_ENABLE, etcd_pb_decode_auth_enable_req},
    {1011, KVS_AUTH_DISABLE, etcd_pb_decode_auth_disable_req},
    {1100, KVS_AUTH_USER_ADD, etcd_pb_decode_auth_user_add_req},
    {1101, KVS_AUTH_USER_DELETE, etcd_pb_decode_auth_user_delete_req},
    {1103, KVS_AUTH_USER_CHANGE_PASSWORD, etcd_pb_decode_auth_user_password_req},
    {1104, KVS_AUTH_USER_GRANT_ROLE, etcd_pb_decode_auth_user_grant_req},
    {1105, KVS_AUTH_USER_REVOKE_ROLE, etcd_pb_decode_auth_user_revoke_req},
    {1200, KVS_AUTH_ROLE_ADD, etcd_pb_decode_auth_role_add_req},
    {1201, KVS_AUTH_ROLE_DELETE, etcd_pb_decode_auth_role_delete_req},
    {1203, KVS_AUTH_ROLE_GRANT, etcd_pb_decode_auth_role_grant_req},
    {1204, KVS_AUTH_ROLE_REVOKE, etcd_pb_decode_auth_role_revoke_req},
};

struct request {
    uint32_t kind;
    struct kvs_view body;
    struct kvs_view header;
};

/* The old API's requests are messages of another type, bare. Their fields 2 and 5 cannot be ours:
 * that is how etcd, too, tells them apart. */
static bool request_read(struct kvs_view from, struct request *ret_request)
{
    struct pb_reader r = pb_reader_make(from);
    struct request request = {0};
    uint32_t field;
    unsigned type;

    while (r.at < r.end) {
        struct kvs_view body;

        if (!pb_read_tag(&r, &field, &type)) {
            return false;
        }
        if (field == 1) {
            if (type != PB_WIRE_VARINT || !pb_skip(&r, type)) {
                return false;
            }
            continue;
        }
        if (type != PB_WIRE_LEN || !pb_read_bytes(&r, &body)) {
            return false;
        }
        if (field == REQUEST_HEADER) {
            request.header = body;
        } else {
            request.kind = field;
            request.body = body;
        }
    }
    *ret_request = request;
    return true;
}

static int checkpoint_read(struct kvs_view from, struct lease_checkpoint *ret_checkpoint)
{
    struct pb_reader r = pb_reader_make(from);
    uint64_t numbers[3] = {0};
    uint32_t field;
    unsigned type;

    while (r.at < r.end) {
        if (!pb_read_tag(&r, &field, &type) ||
            !(field < 3 && type == PB_WIRE_VARINT ? pb_read_varint(&r, &numbers[field])
                                                  : pb_skip(&r, type))) {
            return KVS_E_DAMAGED;
        }
    }
    *ret_checkpoint = (struct lease_checkpoint){(kvs_lease_id)numbers[1], (int64_t)numbers[2]};
    return 0;
}

static int
checkpoints_read(struct kvs_view from, struct arena *arena, struct apply_lease_checkpoint *ret)
{
    struct pb_reader r = pb_reader_make(from);
    struct kvs_view item;
    uint32_t field;
    unsigned type;

    ret->items = arena_calloc(arena, APPLY_CHECKPOINTS_MAX, sizeof *ret->items);
    if (ret->items == NULL) {
        return KVS_E_NOMEM;
    }
    while (r.at < r.end) {
        if (!pb_read_tag(&r, &field, &type) || field != 1 || type != PB_WIRE_LEN ||
            !pb_read_bytes(&r, &item) || ret->n_items == APPLY_CHECKPOINTS_MAX ||
            checkpoint_read(item, &ret->items[ret->n_items++]) != 0) {
            return KVS_E_DAMAGED;
        }
    }
    return 0;
}

/* etcdserverpb.RequestHeader: id, user name, auth revision */
static bool header_read(struct kvs_view from, struct etcd_request *request)
{
    uint64_t numbers[4] = {0};

    if (!etcd_fields_read(from, 2, numbers, &request->caller.user)) {
        return false;
    }
    request->id = numbers[1];
    request->caller.kind = AUTH_CALLER_USER;
    request->caller.revision = numbers[3];
    return true;
}

static int grant_read(struct kvs_view body, struct arena *arena, struct apply_entry *ret_entry)
{
    struct kvs_lease_grant_req *grant = &ret_entry->u.lease_grant;
    int err = etcd_pb_decode_lease_grant_req(arena, body, grant);

    /* etcd logs a TTL that is too large, and refuses it afterwards. */
    if (err == 0 &&
        lease_ttl_adjust(grant->ttl_s, lease_ttl_min_s(ELECTION_TIMEOUT_MS), &grant->ttl_s) == 0) {
        ret_entry->kind = APPLY_LEASE_GRANT;
    }
    return err;
}

static int alarm_read(struct kvs_view body, struct arena *arena, struct apply_entry *ret_entry)
{
    struct kvs_alarm_req req;
    int err = etcd_pb_decode_alarm_req(arena, body, &req);

    if (err == 0 && (req.action == KVS_ALARM_ACTIVATE || req.action == KVS_ALARM_DEACTIVATE) &&
        (req.type == KVS_ALARM_NOSPACE || req.type == KVS_ALARM_CORRUPT)) {
        ret_entry->kind = APPLY_ALARM;
        ret_entry->u.alarm =
            (struct apply_alarm){req.action == KVS_ALARM_ACTIVATE, req.type, req.member_id};
    }
    return err;
}

static size_t reads_drop(struct kvs_op *ops, size_t n)
{
    size_t kept = 0;

    for (size_t i = 0; i < n; i++) {
        if (ops[i].type != KVS_OP_RANGE) {
            ops[kept++] = ops[i];
        }
    }
    return kept;
}

/* With no client waiting, etcd drops the outermost reads before it checks anything. So neither a
 * missing permission to read nor a compacted revision stops the writes beside them. */
static int txn_read(struct kvs_view body, struct arena *arena, struct kvs_txn_req *ret_txn)
{
    int err = etcd_pb_decode_txn_req(arena, body, ret_txn);

    if (err != 0) {
        return err;
    }
    ret_txn->n_success = reads_drop(ret_txn->success, ret_txn->n_success);
    ret_txn->n_failure = reads_drop(ret_txn->failure, ret_txn->n_failure);
    return mvcc_txn_check(ret_txn, APPLY_TXN_OPS_MAX);
}

static int auth_read(const struct request *request, struct arena *arena, struct etcd_request *ret)
{
    for (size_t i = 0; i < ARRAY_LEN(auth_requests); i++) {
        if (auth_requests[i].kind == request->kind) {
            int err = auth_requests[i].decode(arena, request->body, &ret->auth);

            ret->entry.kind = APPLY_AUTH;
            ret->auth.op = auth_requests[i].op;
            return err;
        }
    }
    return 0;
}

/* A request of invalid form cannot be in the log: etcd refuses it before. */
static int entry_read(const struct request *request, struct arena *arena, struct etcd_request *ret)
{
    struct kvs_lease_revoke_req revoke;
    struct apply_entry *e = &ret->entry;
    int err;

    switch (request->kind) {
    case REQUEST_PUT:
        e->kind = APPLY_PUT;
        err = etcd_pb_decode_put_req(arena, request->body, &e->u.put);
        return err != 0 ? err : mvcc_put_check(&e->u.put);
    case REQUEST_DELETE:
        e->kind = APPLY_DELETE;
        err = etcd_pb_decode_delete_req(arena, request->body, &e->u.del);
        return err != 0 ? err : mvcc_delete_check(&e->u.del);
    case REQUEST_TXN:
        e->kind = APPLY_TXN;
        return txn_read(request->body, arena, &e->u.txn);
    case REQUEST_COMPACT:
        e->kind = APPLY_COMPACT;
        return etcd_pb_decode_compact_req(arena, request->body, &e->u.compact);
    case REQUEST_LEASE_GRANT:
        return grant_read(request->body, arena, e);
    case REQUEST_LEASE_REVOKE:
        e->kind = APPLY_LEASE_REVOKE;
        err = etcd_pb_decode_lease_revoke_req(arena, request->body, &revoke);
        e->u.lease_revoke.id = revoke.id;
        return err;
    case REQUEST_LEASE_CHECKPOINT:
        e->kind = APPLY_LEASE_CHECKPOINT;
        return checkpoints_read(request->body, arena, &e->u.lease_checkpoint);
    case REQUEST_ALARM:
        return alarm_read(request->body, arena, e);
    default:
        return auth_read(request, arena, ret);
    }
}

int etcd_entry_read(struct kvs_view data, struct arena *arena, struct etcd_request *ret_request)
{
    struct request request;
    int err;

    *ret_request = (struct etcd_request){0};
    if (!request_read(data, &request)) {
        return 0; /* v2 */
    }
    err = header_read(request.header, ret_request) ? entry_read(&request, arena, ret_request)
                                                   : KVS_E_DAMAGED;
    return err == 0 || err == KVS_E_NOMEM ? err : KVS_E_DAMAGED;
}
