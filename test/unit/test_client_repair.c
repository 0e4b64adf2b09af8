/* Two members in this process. One repairs its store, and its embedded client goes on. */
#include "local_store.h"
#include "test_base.h"

#include <fcntl.h>
#include <sys/stat.h>

static const char needle[] = "a-value-that-will-be-damaged";

struct member {
    struct local_store store;
    struct kvs_node_options options;
    char url[32];
    char file[96];
};

struct pair {
    struct member a;
    struct member b;
    char cluster[80];
};

static void member_first_open(struct member *m, const char *name, const char *cluster)
{
    kvs_node_options_init(&m->options);
    m->options.name = name;
    m->options.listen_peer_urls = m->url;
    m->options.initial_advertise_peer_urls = m->url;
    m->options.initial_cluster = cluster;
    m->options.heartbeat_ms = 30;
    m->options.election_ms = 300;
    local_store_open(&m->store, &m->options);
    (void)snprintf(m->file, sizeof m->file, "%s/store/data.mdb", m->store.dir);
}

static void member_close(struct member *m)
{
    kvs_client_close(m->store.client);
    kvs_node_close(m->store.node);
    m->store.client = NULL;
    m->store.node = NULL;
}

static void member_open(struct member *m)
{
    assert_int_equal(kvs_node_open(&m->options, &m->store.node, NULL), 0);
    assert_int_equal(kvs_client_open_node(m->store.node, &m->store.client, NULL), 0);
}

static int setup(void **state)
{
    struct pair *p = calloc(1, sizeof *p);

    assert_non_null(p);
    /* Addresses of their own: the ports have to stay free while a member is down. */
    (void)snprintf(p->a.url, sizeof p->a.url, "http://127.0.19.1:%u", local_free_port());
    (void)snprintf(p->b.url, sizeof p->b.url, "http://127.0.19.2:%u", local_free_port());
    (void)snprintf(p->cluster, sizeof p->cluster, "a=%s,b=%s", p->a.url, p->b.url);
    member_first_open(&p->a, "a", p->cluster);
    member_first_open(&p->b, "b", p->cluster);
    local_store_attach(&p->a.store);
    local_store_attach(&p->b.store);
    (void)local_put(p->a.store.client, "needle", needle);
    *state = p;
    return 0;
}

static int teardown(void **state)
{
    struct pair *p = *state;

    local_store_stop(&p->a.store);
    local_store_stop(&p->b.store);
    free(p);
    return 0;
}

static void flip_needles(const char *path)
{
    int fd = open(path, O_RDWR | O_CLOEXEC);
    struct stat st = {0};
    char *bytes;

    assert_true(fd >= 0 && fstat(fd, &st) == 0);
    bytes = malloc((size_t)st.st_size + 1);
    assert_non_null(bytes);
    assert_int_equal(pread(fd, bytes, (size_t)st.st_size, 0), st.st_size);
    for (off_t at = 0; at + (off_t)sizeof needle <= st.st_size; at++) {
        if (memcmp(bytes + at, needle, sizeof needle - 1) == 0) {
            assert_int_equal(pwrite(fd, "b", 1, at), 1);
        }
    }
    free(bytes);
    assert_int_equal(close(fd), 0);
}

static int get_needle(struct member *m, bool serializable)
{
    const struct kvs_range_req req = {.key = VIEW_LITERAL("needle"), .serializable = serializable};
    const struct kvs_range_resp *resp;
    int err = kvs_range_sync(m->store.client, &req, NULL, &resp, NULL);

    if (err == 0) {
        assert_int_equal(resp->n_kvs, 1);
        assert_true(view_equal_str(resp->kvs[0].value, needle));
        kvs_resp_free(resp);
    }
    return err;
}

TEST_WITH(test_calls_and_watches_go_on_after_a_repair, setup, teardown)
{
    const struct kvs_watch_create_req req = {.key = VIEW_LITERAL("w"), .start_revision = 1};
    struct pair *p = *state;
    struct kvs_watch_reader *reader;
    const struct kvs_watch_resp *resp;
    kvs_revision revision;
    int err;

    assert_int_equal(get_needle(&p->b, false), 0);
    member_close(&p->a); /* writes the store */
    member_open(&p->a);
    assert_int_equal(kvs_node_wait_ready(p->a.store.node, LOCAL_READY_MS), 0);
    assert_int_equal(kvs_watch_reader_open(p->a.store.client, &req, 0, &reader), 0);
    assert_int_equal(kvs_watch_reader_next(reader, LOCAL_READY_MS, &resp, NULL), 0);
    assert_true(resp->created);
    kvs_resp_free(resp);
    member_close(&p->b);

    do { /* again if a migration has replaced the file meanwhile */
        flip_needles(p->a.file);
        err = get_needle(&p->a, true);
    } while (err == 0);
    assert_true(err == KVS_E_DAMAGED || err == KVS_E_UNAVAILABLE); /* the scrub may be first */
    while (kvs_node_wait_ready(p->a.store.node, 0) == 0) {
        assert_int_equal(get_needle(&p->a, true), KVS_E_UNAVAILABLE);
    }
    assert_int_equal(get_needle(&p->a, true), KVS_E_UNAVAILABLE);

    member_open(&p->b);
    assert_int_equal(kvs_node_wait_ready(p->a.store.node, LOCAL_READY_MS), 0);
    assert_int_equal(get_needle(&p->a, false), 0);
    revision = local_put(p->a.store.client, "w", "v");
    for (size_t n_events = 0; n_events == 0; kvs_resp_free(resp)) {
        assert_int_equal(kvs_watch_reader_next(reader, LOCAL_READY_MS, &resp, NULL), 0);
        n_events = resp->n_events;
        assert_true(n_events == 0 || resp->events[0].kv.mod_revision == revision);
    }
    kvs_watch_reader_close(reader);
}

TEST_WITH(test_a_waiting_repair_can_be_stopped, setup, teardown)
{
    struct pair *p = *state;

    member_close(&p->a);
    member_close(&p->b);
    assert_int_equal(unlink(p->a.file), 0);
    member_open(&p->a);
    assert_int_equal(get_needle(&p->a, true), KVS_E_UNAVAILABLE);
    assert_int_equal(kvs_node_wait_ready(p->a.store.node, 1), KVS_E_TIMEOUT);
    kvs_node_stop(p->a.store.node);
    assert_int_equal(kvs_node_wait(p->a.store.node, NULL), 0);
    assert_int_equal(get_needle(&p->a, true), KVS_E_STOPPED);
}
