/* A program with the headers of a later release, in which every sized struct has grown. */
#include "local_store.h"

#include <string.h>

#include "test_base.h"

#define GROWN(type)                                                                                \
    struct {                                                                                       \
        struct type known;                                                                         \
        uint64_t later;                                                                            \
    }

static void expect_refusal(int err, const struct kvs_error *error, const char *name)
{
    assert_int_equal(err, KVS_E_UNSUPPORTED);
    assert_non_null(strstr(error->msg, name));
    assert_non_null(strstr(error->msg, "needs a newer libkvstore"));
}

TEST(node_and_restore_options)
{
    GROWN(kvs_node_options) o = {.later = 1};
    GROWN(kvs_restore_options) how = {.known.size = sizeof how, .later = 1};
    struct kvs_error e;
    struct kvs_node *node;

    kvs_node_options_init_sized(&o.known, sizeof o);
    o.known.in_memory = true;
    o.known.log_level = KVS_LOG_ERROR;
    assert_int_equal(kvs_node_open(&o.known, &node, &e), 0);
    kvs_node_close(node);
    expect_refusal(kvs_snapshot_restore_as("", &o.known, &how.known, &e), &e, "restore_options");
    how.later = 0;
    o.later = 1;
    expect_refusal(kvs_snapshot_restore_as("", &o.known, &how.known, &e), &e, "node_options");
    expect_refusal(kvs_node_open(&o.known, &node, &e), &e, "node_options");
}

TEST(client_options)
{
    GROWN(kvs_client_options) o = {.later = 1};
    struct kvs_client *client;
    struct kvs_error e;

    kvs_client_options_init_sized(&o.known, sizeof o);
    assert_int_equal(kvs_client_open(&o.known, &client, &e), 0); /* only a call would connect */
    kvs_client_close(client);
    o.later = 1;
    expect_refusal(kvs_client_open(&o.known, &client, &e), &e, "client_options");
}

TEST(call_options)
{
    GROWN(kvs_call_options) o = {.known = {.size = sizeof o, .timeout_ms = LOCAL_READY_MS}};
    const struct kvs_put_req put = {.key = VIEW_LITERAL("k")};
    const struct kvs_put_resp *resp;
    struct local_store s;
    struct kvs_error e;

    local_store_start(&s);
    assert_int_equal(kvs_put_sync(s.client, &put, &o.known, &resp, &e), 0);
    kvs_resp_free(resp);
    o.later = 1;
    expect_refusal(kvs_put_sync(s.client, &put, &o.known, &resp, &e), &e, "call_options");
    assert_int_equal(kvs_put(s.client, &put, &o.known, NULL, NULL), KVS_E_UNSUPPORTED);
    assert_int_equal(kvs_snapshot(s.client, &o.known, NULL, NULL, NULL), KVS_E_UNSUPPORTED);
    assert_int_equal(kvs_lock_acquire(s.client, put.key, 1, put.key, &o.known, NULL, NULL),
                     KVS_E_UNSUPPORTED);
    local_store_stop(&s);
}
