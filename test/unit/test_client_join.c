/* Members in this process that join by a secret, live in memory, and report events. */
#include "local_store.h"
#include "test_base.h"

#include <poll.h>
#include <sys/stat.h>

#include "node/kvs_node.h"
#include "node/salvage.h"

#define SECRET "sixteen bytes, or more"

struct member {
    struct local_store store;
    struct kvs_node_options options;
    char address[32];
    int events[2]; /* a pipe */
};

static void member_event(void *ctx, enum kvs_node_event event, uint64_t leader_id)
{
    const struct member *m = ctx;
    const uint64_t message[] = {event, leader_id};

    if (write(m->events[1], message, sizeof message) != sizeof message) {
        abort();
    }
}

/* Skips other events, and returns the leader. */
static uint64_t member_await(struct member *m, enum kvs_node_event event)
{
    struct pollfd readable = {.fd = m->events[0], .events = POLLIN};
    uint64_t message[2] = {0};

    while (message[0] != event) {
        assert_int_equal(poll(&readable, 1, LOCAL_READY_MS), 1);
        assert_int_equal(read(m->events[0], message, sizeof message), sizeof message);
    }
    return message[1];
}

static void member_init(struct member *m, struct member *through)
{
    static unsigned host; /* an address of its own keeps the port free while a member is down */

    *m = (struct member){0};
    assert_int_equal(pipe(m->events), 0);
    (void)snprintf(m->address, sizeof m->address, "127.0.20.%u:%u", ++host, local_free_port());
    kvs_node_options_init(&m->options);
    m->options.in_memory = true;
    m->options.listen_peer_urls = m->address;
    m->options.join_urls = through->address;
    m->options.join_secret = SECRET;
    m->options.voters = 3;
    m->options.heartbeat_ms = 30;
    m->options.election_ms = 300;
    m->options.log_fn = local_log_nothing;
    m->options.event_fn = member_event;
    m->options.event_ctx = m;
}

static void member_open(struct member *m)
{
    struct kvs_error error;

    if (kvs_node_open(&m->options, &m->store.node, &error) != 0) {
        fail_msg("%s", error.msg);
    }
}

static void member_start(struct member *m)
{
    member_open(m);
    local_store_attach(&m->store);
}

static void member_close(struct member *m)
{
    kvs_client_close(m->store.client);
    kvs_node_close(m->store.node);
    m->store.client = NULL;
    assert_int_equal(member_await(m, KVS_NODE_EVENT_STOPPED), 0);
}

static void assert_refused(const struct kvs_node_options *options, int code, const char *text)
{
    struct kvs_node *node;
    struct kvs_error error = {0};
    int err = kvs_node_open(options, &node, &error);

    if (err == 0) { /* the first attempt may time out */
        assert_int_equal(kvs_node_wait_ready(node, LOCAL_READY_MS), KVS_E_STOPPED);
        err = kvs_node_wait(node, &error);
        kvs_node_close(node);
    }
    if (err != code || strstr(error.msg, text) == NULL) {
        fail_msg("%d \"%s\" instead of %d \"%s\"", err, error.msg, code, text);
    }
}

TEST(test_a_standby_serves_and_notices_a_lost_quorum)
{
    struct member m[4];

    for (size_t i = 0; i < ARRAY_LEN(m); i++) {
        member_init(&m[i], &m[i > 0 ? i - 1 : 0]);
        member_start(&m[i]);
    }
    assert_int_equal(member_await(&m[0], KVS_NODE_EVENT_LEADING), m[0].store.node->member_id);
    assert_int_not_equal(member_await(&m[3], KVS_NODE_EVENT_FOLLOWING), 0);
    assert_int_not_equal(member_await(&m[3], KVS_NODE_EVENT_QUORUM_GAINED), 0);
    assert_int_equal(local_put(m[3].store.client, "k", "v"), 2);
    for (size_t i = 0; i < 3; i++) {
        member_close(&m[i]);
    }
    assert_int_equal(member_await(&m[3], KVS_NODE_EVENT_NO_LEADER), 0);
    assert_int_equal(member_await(&m[3], KVS_NODE_EVENT_QUORUM_LOST), 0);
    member_close(&m[3]);
}

TEST(test_a_repair_is_reported)
{
    struct member a;
    struct member b;
    char file[96];

    member_init(&a, &a);
    member_init(&b, &a);
    member_start(&a);
    b.options.in_memory = false;
    local_store_open(&b.store, &b.options);
    local_store_attach(&b.store);
    (void)local_put(b.store.client, "k", "v");
    member_close(&b);
    (void)member_await(&a, KVS_NODE_EVENT_QUORUM_LOST);
    (void)snprintf(file, sizeof file, "%s/store/data.mdb", b.store.dir);
    assert_int_equal(unlink(file), 0);
    member_open(&b);
    (void)member_await(&b, KVS_NODE_EVENT_REPAIR_STARTED);
    (void)member_await(&b, KVS_NODE_EVENT_REPAIR_FINISHED);
    (void)member_await(&b, KVS_NODE_EVENT_QUORUM_GAINED);
    (void)member_await(&a, KVS_NODE_EVENT_QUORUM_GAINED);
    local_store_stop(&b.store);
    member_close(&a);
}

/* A repair needs the file, and a running member writes it only at its next tick. */
TEST(test_the_members_are_saved_when_a_member_stops)
{
    struct member a;
    struct kvs_view url = view_str("https://127.0.20.250:1");
    const struct kvs_member_add_req req = {.peer_urls = &url, .n_peer_urls = 1, .is_learner = true};
    const struct kvs_member_add_resp *resp;
    char wal[96];
    BUF(file);

    member_init(&a, &a);
    a.options.in_memory = false;
    a.options.heartbeat_ms = 100;
    a.options.election_ms = 1000;
    local_store_open(&a.store, &a.options);
    local_store_attach(&a.store);
    assert_int_equal(kvs_member_add_sync(a.store.client, &req, NULL, &resp, NULL), 0);
    kvs_resp_free(resp);
    member_close(&a);
    (void)snprintf(wal, sizeof wal, "%s/wal", a.store.dir);
    assert_int_equal(kvs_node_members_read(wal, &file), 0);
    assert_non_null(memmem(file.data, file.len, url.data, url.len));
    assert_int_equal(tree_remove(a.store.dir), 0);
}

TEST(test_a_waiting_joiner_can_be_stopped_or_refused)
{
    struct member a;
    struct member b;

    member_init(&a, &a);
    member_init(&b, &a);
    b.options.join_secret = SECRET "!";
    member_open(&b);
    assert_int_equal(kvs_node_wait_ready(b.store.node, 1), KVS_E_TIMEOUT);
    kvs_node_stop(b.store.node);
    assert_int_equal(kvs_node_wait(b.store.node, NULL), 0);
    member_close(&b);

    member_open(&b);
    member_open(&a);
    assert_int_equal(kvs_node_wait(b.store.node, NULL), KVS_E_PERMISSION);
    member_close(&b);
    assert_refused(&b.options, KVS_E_PERMISSION, "same join secret");
    b.options.listen_peer_urls = a.address;
    b.options.join_urls = b.address;
    assert_refused(&b.options, KVS_E_ADDRESS, "in use");
    member_close(&a);
}

#define ASSERT_INVALID(m, field, value, text)                                                      \
    do {                                                                                           \
        struct kvs_node_options changed = (m).options;                                             \
        changed.field = (value);                                                                   \
        assert_refused(&changed, KVS_E_INVALID, text);                                             \
    } while (0)

TEST(test_bad_options)
{
    struct member m;

    member_init(&m, &m);
    ASSERT_INVALID(m, join_secret, NULL, "needs a join secret");
    ASSERT_INVALID(m, join_secret, "", "at least 16");
    ASSERT_INVALID(m, listen_peer_urls, NULL, "needs a peer address");
    ASSERT_INVALID(m, listen_peer_urls, "http://127.0.0.1:0", "https://HOST:PORT");
    ASSERT_INVALID(m, initial_advertise_peer_urls, "0.0.0.0:1", "cannot connect");
    ASSERT_INVALID(m, initial_cluster, "a=b", "--initial-cluster");
    ASSERT_INVALID(m, auto_tls.peer, true, "peer certificates");
    ASSERT_INVALID(m, voters, 4, "--voters");
    ASSERT_INVALID(m, wal_dir, "/dev/null/wal", "excludes");
    ASSERT_INVALID(m, in_memory, false, "no data directory");
}

TEST(test_a_store_of_its_own_becomes_a_founder)
{
    struct member a;
    struct member b;

    member_init(&a, &a);
    member_init(&b, &a);
    local_store_start(&a.store);
    assert_int_equal(local_put(a.store.client, "k", "v"), 2);
    kvs_client_close(a.store.client);
    kvs_node_close(a.store.node);
    a.options.in_memory = false;
    a.options.data_dir = a.store.dir;
    assert_refused(&a.options, KVS_E_INVALID, "--force-new-cluster");
    a.options.force_new_cluster = true;
    member_start(&a);
    member_start(&b);
    assert_int_equal(local_put(b.store.client, "k", "w"), 3);
    local_store_stop(&a.store);
    member_close(&b);
}

TEST(test_memory_is_private_and_nothing_stays)
{
    static char large[1024 * 1024]; /* more than a segment of the log */
    struct memory_dir abandoned;
    struct memory_dir used;
    struct kvs_node_options options;
    struct local_store s[2];
    struct stat st;

    assert_int_equal(memory_dir_create(&abandoned, NULL), 0);
    assert_int_equal(mkdirat(abandoned.fd, "wal", 0700), 0);
    assert_int_equal(close(abandoned.fd), 0); /* as the kernel does for a killed process */
    memset(large, 'x', sizeof large - 1);
    kvs_node_options_init(&options);
    options.in_memory = true;
    options.log_fn = local_log_nothing;
    for (size_t i = 0; i < ARRAY_LEN(s); i++) {
        assert_int_equal(kvs_node_open(&options, &s[i].node, NULL), 0);
        local_store_attach(&s[i]);
        assert_int_equal(local_put(s[i].client, "k", large), 2);
    }
    for (size_t i = 0; i < ARRAY_LEN(s); i++) {
        used = s[i].node->memory;
        assert_int_equal(stat(used.path, &st), 0);
        assert_int_equal(st.st_mode & 0777, 0700);
        kvs_client_close(s[i].client);
        kvs_node_close(s[i].node);
        assert_int_equal(stat(used.path, &st), -1);
    }
    assert_int_equal(stat(abandoned.path, &st), -1);
}
