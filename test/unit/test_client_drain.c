/* Writes that wait for a slow store when the node is told to stop: they are answered. LMDB's syncs
 * are ours, since its library calls the program's fdatasync. */
#include "local_store.h"
#include "test_base.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/syscall.h>

enum { LARGE = 6, VALUE_BYTES = 1400000, SMALL = 20, HELD_MS = 1000 };

static atomic_bool held;

/* Of `held`, and of how many writes have been answered. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;

static void tell_change(void)
{
    (void)pthread_mutex_lock(&lock);
    (void)pthread_cond_broadcast(&changed);
    (void)pthread_mutex_unlock(&lock);
}

static bool is_store(int fd)
{
    char link[64];
    char path[256];
    ssize_t len;

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    len = readlink(link, path, sizeof path - 1);
    path[len > 0 ? len : 0] = '\0';
    return strstr(path, "data.mdb") != NULL;
}

KVS_API int fdatasync(int fd)
{
    (void)pthread_mutex_lock(&lock);
    while (atomic_load(&held) && is_store(fd)) {
        (void)pthread_cond_wait(&changed, &lock);
    }
    (void)pthread_mutex_unlock(&lock);
    return (int)syscall(SYS_fdatasync, fd);
}

struct writes {
    atomic_uint answered;
    atomic_uint failed;
};

static void on_put(void *ctx, const struct kvs_error *error, const struct kvs_put_resp *resp)
{
    struct writes *w = ctx;

    (void)resp;
    if (error->code != 0) {
        (void)fprintf(stderr, "put: %s\n", error->msg);
        atomic_fetch_add(&w->failed, 1);
    }
    atomic_fetch_add(&w->answered, 1);
    tell_change();
}

static void put(struct kvs_client *client, struct writes *w, unsigned n, size_t len)
{
    char *value = calloc(1, len);

    assert_non_null(value);
    for (unsigned i = 0; i < n; i++) {
        const struct kvs_put_req req = {.key = view_make(&i, sizeof i),
                                        .value = view_make(value, len)};

        assert_int_equal(kvs_put(client, &req, NULL, on_put, w), 0);
    }
    free(value);
}

static void await(struct writes *w, unsigned n)
{
    (void)pthread_mutex_lock(&lock);
    while (atomic_load(&w->answered) < n) {
        (void)pthread_cond_wait(&changed, &lock);
    }
    (void)pthread_mutex_unlock(&lock);
    assert_int_equal(atomic_load(&w->failed), 0);
}

/* An answer that needs no store: the server has read all that was sent before. */
static void ask(struct kvs_client *client)
{
    const struct kvs_range_req req = {.key = view_str("x"), .serializable = true};
    const struct kvs_range_resp *resp;
    struct kvs_error error;

    assert_int_equal(kvs_range_sync(client, &req, NULL, &resp, &error), 0);
    kvs_resp_free(resp);
}

TEST(test_waiting_writes_are_answered)
{
    struct kvs_node_options options;
    struct kvs_client_options remote;
    struct writes large = {0};
    struct writes small = {0};
    struct local_store s;
    char url[64];

    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", local_free_port());
    kvs_node_options_init(&options);
    options.listen_client_urls = url;
    options.election_ms = 50000; /* a write's own deadline is no matter here */
    local_store_open(&s, &options);
    assert_int_equal(kvs_node_wait_ready(s.node, LOCAL_READY_MS), 0);
    kvs_client_options_init(&remote);
    remote.endpoints = url;
    remote.call_timeout_ms = LOCAL_READY_MS;
    assert_int_equal(kvs_client_open(&remote, &s.client, NULL), 0);

    /* More than may wait for the store, in two parts that each fit. */
    atomic_store(&held, true);
    put(s.client, &large, LARGE, VALUE_BYTES);
    await(&large, LARGE);
    put(s.client, &large, LARGE, VALUE_BYTES);
    await(&large, 2 * LARGE);
    put(s.client, &small, SMALL, 1);
    ask(s.client);
    assert_int_equal(atomic_load(&small.answered), 0); /* or nothing is tested */
    kvs_node_stop(s.node);
    (void)usleep(HELD_MS * 1000); /* the slowness itself */
    atomic_store(&held, false);
    tell_change();
    await(&small, SMALL);
    local_store_stop(&s);
}
