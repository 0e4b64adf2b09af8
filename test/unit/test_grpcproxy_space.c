/* --namespace: how keys change on their way through the gRPC proxy, and what proxies write of
 * themselves. */

#include "base/view.h"
#include "grpcproxy/roster.h"
#include "grpcproxy/space.h"
#include "rpc/etcd_pb.h"
#include "rpc/recipe_pb.h"
#include "test_base.h"

#define V(text) VIEW_LITERAL(text)

static void assert_view(struct kvs_view view, struct kvs_view expected)
{
    assert_int_equal(view.len, expected.len);
    assert_memory_equal(view.len > 0 ? view.data : "", expected.len > 0 ? expected.data : "",
                        view.len);
}

/* ---- ranges ---- */

TEST(test_ranges)
{
    static const struct {
        struct kvs_view prefix;
        struct kvs_view key, end;
        struct kvs_view new_key, new_end;
    } table[] = {
        {V("ns/"), V("a"), V(""), V("ns/a"), V("")},
        {V("ns/"), V("a"), V("b"), V("ns/a"), V("ns/b")},
        {V("ns/"), V("a"), V("\0"), V("ns/a"), V("ns0")},
        {V("ns/"), V("\0"), V("\0"), V("ns/\0"), V("ns0")},
        {V("ns/"), V(""), V("b"), V(""), V("b")}, /* refused by the cluster */
        {V("n\xff"), V("a"), V("\0"),
         V("n\xff"
           "a"),
         V("o")},
        {V("\xff\xff"), V("a"), V("\0"),
         V("\xff\xff"
           "a"),
         V("\0")},
    };

    for (size_t i = 0; i < ARRAY_LEN(table); i++) {
        struct kvs_view key = table[i].key;
        struct kvs_view end = table[i].end;
        struct space s;
        ARENA(a);

        assert_int_equal(space_init(&s, table[i].prefix, &a), 0);
        assert_int_equal(space_enter_range(&s, &a, &key, &end), 0);
        assert_view(key, table[i].new_key);
        assert_view(end, table[i].new_end);
    }
}

TEST(test_watches)
{
    struct kvs_watch_create_req all = {.key = V(""), .range_end = V("\0")};
    struct kvs_event event = {
        .kv = {.key = V("ns/a")}, .has_prev = true, .prev_kv = {.key = V("ns/a")}};
    struct space s;
    ARENA(a);

    assert_int_equal(space_init(&s, V("ns/"), &a), 0);
    assert_int_equal(space_enter_watch(&s, &a, &all), 0);
    assert_view(all.key, V("ns/\0"));
    assert_view(all.range_end, V("ns0"));
    space_leave_events(&s, &event, 1);
    assert_view(event.kv.key, V("a"));
    assert_view(event.prev_kv.key, V("a"));
}

/* ---- messages ---- */

struct fixture {
    struct arena a;
    struct space s;
};

static void fixture_init(struct fixture *f)
{
    arena_init(&f->a, 0);
    assert_int_equal(space_init(&f->s, V("ns/"), &f->a), 0);
}

/* Encodes `in`, changes it as `change` does, and decodes what came of it. */
static void pass(struct fixture *f,
                 const struct space_rule *rule,
                 const struct pb_message *message,
                 int (*change)(const struct space *s,
                               const struct space_rule *rule,
                               struct arena *a,
                               struct kvs_view message,
                               struct kvs_view *ret_message),
                 const void *in,
                 void *ret_out)
{
    struct kvs_view changed;
    BUF(b);

    pb_encode(&b, message, in);
    assert_int_equal(change(&f->s, rule, &f->a, buf_view(&b), &changed), 0);
    assert_int_equal(arena_copy(&f->a, changed, &changed), 0); /* may be `b` itself */
    assert_int_equal(pb_decode(&f->a, changed, message, ret_out), 0);
}

TEST(test_txn)
{
    struct kvs_op inner_ops[] = {{.type = KVS_OP_PUT, .u.put = {.key = V("d"), .value = V("v")}}};
    struct kvs_txn_req inner = {.success = inner_ops, .n_success = 1};
    struct kvs_compare compares[] = {{.key = V("a"), .range_end = V("\0")}};
    struct kvs_op success[] = {{.type = KVS_OP_RANGE, .u.range = {.key = V("b"), .limit = 7}},
                               {.type = KVS_OP_TXN, .u.txn = &inner}};
    struct kvs_op failure[] = {
        {.type = KVS_OP_DELETE, .u.del = {.key = V("c"), .range_end = V("d")}}};
    const struct kvs_txn_req txn = {compares, 1, success, 2, failure, 1};
    struct kvs_txn_req out;
    struct fixture f;

    fixture_init(&f);
    pass(&f, &space_txn, &etcd_pb_txn_req, space_request, &txn, &out);
    assert_view(out.compares[0].key, V("ns/a"));
    assert_view(out.compares[0].range_end, V("ns0"));
    assert_view(out.success[0].u.range.key, V("ns/b"));
    assert_int_equal(out.success[0].u.range.limit, 7);
    assert_view(out.success[1].u.txn->success[0].u.put.key, V("ns/d"));
    assert_view(out.success[1].u.txn->success[0].u.put.value, V("v"));
    assert_view(out.failure[0].u.del.key, V("ns/c"));
    assert_view(out.failure[0].u.del.range_end, V("ns/d"));
    arena_fini(&f.a);
}

TEST(test_txn_response)
{
    struct kvs_kv kvs[] = {{.key = V("ns/a")}, {.key = V("ns/b")}};
    struct kvs_op_resp inner_ops[] = {
        {.type = KVS_OP_PUT, .u.put = {.has_prev = true, .prev_kv = {.key = V("ns/c")}}}};
    struct kvs_txn_resp inner = {.responses = inner_ops, .n_responses = 1};
    struct kvs_op_resp ops[] = {
        {.type = KVS_OP_RANGE, .u.range = {.kvs = kvs, .n_kvs = 2, .count = 2}},
        {.type = KVS_OP_DELETE, .u.del = {.deleted = 1, .prev_kvs = kvs, .n_prev_kvs = 1}},
        {.type = KVS_OP_TXN, .u.txn = &inner},
    };
    const struct kvs_txn_resp txn = {.succeeded = true, .responses = ops, .n_responses = 3};
    struct kvs_txn_resp out;
    struct fixture f;

    fixture_init(&f);
    pass(&f, &space_txn, &etcd_pb_txn_resp, space_response, &txn, &out);
    assert_true(out.succeeded);
    assert_view(out.responses[0].u.range.kvs[0].key, V("a"));
    assert_view(out.responses[0].u.range.kvs[1].key, V("b"));
    assert_int_equal(out.responses[0].u.range.count, 2);
    assert_view(out.responses[1].u.del.prev_kvs[0].key, V("a"));
    assert_view(out.responses[2].u.txn->responses[0].u.put.prev_kv.key, V("c"));
    arena_fini(&f.a);
}

/* A lease may have keys of others, too. */
TEST(test_lease_keys)
{
    struct kvs_view keys[] = {V("ns/a"), V("elsewhere"), V("ns/b")};
    const struct kvs_lease_ttl_resp resp = {.id = 1, .ttl_s = 5, .keys = keys, .n_keys = 3};
    struct kvs_lease_ttl_resp out;
    struct fixture f;

    fixture_init(&f);
    pass(&f, &space_lease_ttl, &etcd_pb_lease_ttl_resp, space_response, &resp, &out);
    assert_int_equal(out.ttl_s, 5);
    assert_int_equal(out.n_keys, 2);
    assert_view(out.keys[0], V("a"));
    assert_view(out.keys[1], V("b"));
    arena_fini(&f.a);
}

TEST(test_elections)
{
    const struct recipe_req proclaim = {.leader = {.name = V("e"), .key = V("e/1"), .created = 3},
                                        .has_leader = true,
                                        .value = V("v")};
    const struct recipe_resp won = {.leader = {.name = V("ns/e"), .key = V("ns/e/1"), .lease = 1}};
    struct recipe_req request;
    struct recipe_resp response;
    struct fixture f;

    fixture_init(&f);
    pass(&f, &space_proclaim, &recipe_pb_proclaim_req, space_request, &proclaim, &request);
    assert_view(request.leader.name, V("ns/e"));
    assert_view(request.leader.key, V("ns/e/1"));
    assert_view(request.value, V("v"));
    pass(&f, &space_campaign, &recipe_pb_campaign_resp, space_response, &won, &response);
    assert_view(response.leader.name, V("e"));
    assert_view(response.leader.key, V("e/1"));
    arena_fini(&f.a);
}

TEST(test_malformed)
{
    struct kvs_view out;
    struct fixture f;

    fixture_init(&f);
    assert_int_equal(space_request(&f.s, &space_put, &f.a, V("\x0a\x05short"), &out), 0);
    assert_int_equal(space_request(&f.s, &space_put, &f.a, V("\x0a\x09short"), &out),
                     KVS_E_MALFORMED);
    assert_int_equal(space_response(&f.s, &space_range, &f.a, V("\xff"), &out), KVS_E_MALFORMED);
    arena_fini(&f.a);
}

/* ---- the list of proxies ---- */

TEST(test_entries)
{
    static const char as_etcd[] =
        "{\"Op\":0,\"Addr\":\"10.0.0.1:23790\",\"Metadata\":\"{\\\"name\\\":\\\"host\\\"}\"}";
    const struct roster_entry entry = {V("10.0.0.1:23790"), V("host")};
    struct roster_entry out;
    ARENA(a);
    BUF(key);
    BUF(value);

    roster_write(&entry, "proxies", &key, &value);
    assert_view(buf_view(&key), V("proxies/10.0.0.1:23790"));
    assert_view(buf_view(&value), view_str(as_etcd));
    assert_true(roster_read(buf_view(&value), &a, &out));
    assert_view(out.address, entry.address);
    assert_view(out.name, entry.name);
    assert_false(roster_read(V("not JSON"), &a, &out));
    assert_false(roster_read(V("{\"Op\":0}"), &a, &out));
    assert_false(roster_read(V("{\"Addr\":\"a:1\",\"Metadata\":\"x\"}"), &a, &out));
}
