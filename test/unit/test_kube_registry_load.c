/* What loading the caches costs a store that is reached over gRPC, in keys that it visits. */
#include <stdatomic.h>
#include <stdio.h>

#include "base/view.h"
#include "kube/storage/registry/feed.h"
#include "kvstore/node.h"
#include "local_store.h"
#include "test_base.h"

/* From 10,000 keys on, a feed loads in bulk. */
enum { KEYS = 10200, TXN_KEYS = 100 };

struct mvcc_iter;

static atomic_size_t n_fetched;
static atomic_size_t n_counted;
static atomic_size_t n_abandoned; /* counts that exceeded the loop's budget, and began again */
static size_t n_yields;

/* NOLINTBEGIN: the linker's names */
int __real_mvcc_iter_next(struct mvcc_iter *it, struct kvs_kv *ret_kv);
int __wrap_mvcc_iter_next(struct mvcc_iter *it, struct kvs_kv *ret_kv);
int __real_iter_count(struct mvcc_iter *it, int64_t *ret_count);
int __wrap_iter_count(struct mvcc_iter *it, int64_t *ret_count);
bool __wrap_loop_has_connection_burst(struct loop *l);

bool __wrap_loop_has_connection_burst(struct loop *l)
{
    (void)l;
    n_yields++;
    return true;
}

int __wrap_mvcc_iter_next(struct mvcc_iter *it, struct kvs_kv *ret_kv)
{
    n_fetched++;
    return __real_mvcc_iter_next(it, ret_kv);
}

int __wrap_iter_count(struct mvcc_iter *it, int64_t *ret_count)
{
    int err = __real_iter_count(it, ret_count);

    if (err == 0) {
        n_counted += (size_t)*ret_count;
    } else {
        n_abandoned++;
    }
    return err;
}
/* NOLINTEND */

static void fill(struct kvs_client *client, const char *plural)
{
    for (unsigned first = 0; first < KEYS; first += TXN_KEYS) {
        struct kvs_op ops[TXN_KEYS];
        char keys[TXN_KEYS][64];
        const struct kvs_txn_req req = {.success = ops, .n_success = TXN_KEYS};
        const struct kvs_txn_resp *resp;

        for (unsigned i = 0; i < TXN_KEYS; i++) {
            (void)snprintf(keys[i], sizeof keys[i], "/registry/%s/a/%05u", plural, first + i);
            ops[i] =
                (struct kvs_op){.type = KVS_OP_PUT,
                                .u.put = {.key = view_str(keys[i]),
                                          .value = view_str("{\"metadata\":{\"name\":\"x\"}}")}};
        }
        assert_int_equal(kvs_txn_sync(client, &req, NULL, &resp, NULL), 0);
        kvs_resp_free(resp);
    }
}

/* As one of three members sees a client that uses them in turn. */
static void read_every_third_page(struct kvs_client *client)
{
    n_counted = 0;
    n_abandoned = 0;
    for (unsigned first = 0; first < KEYS; first += 30) {
        struct kvs_range_req req = {.range_end = view_str("/registry/events0"), .limit = 10};
        const struct kvs_range_resp *resp;
        char key[64];

        (void)snprintf(key, sizeof key, "/registry/events/a/%05u", first);
        req.key = view_str(key);
        assert_int_equal(kvs_range_sync(client, &req, NULL, &resp, NULL), 0);
        assert_int_equal(resp->count, KEYS - first);
        kvs_resp_free(resp);
    }
    assert_in_range(n_counted, 1, 2 * KEYS);
    assert_in_range(n_abandoned, 0, 1);
}

static void stop(void *loop)
{
    loop_stop(loop);
}

static void init_cache(struct kube_cache *cache, const char *plural)
{
    assert_int_equal(
        kube_cache_init(cache, kube_resource_find(view_str(""), view_str("v1"), view_str(plural)),
                        16),
        0);
}

static void ignore(struct kube_cache_wait *w)
{
    (void)w;
}

/* A burst of connections slows them down until a request waits. */
static void load_events(struct loop *loop, struct kube_feed *first)
{
    struct kube_cache cache;
    const struct kube_feed_target target = {.prefix = view_str("/registry/events/"),
                                            .cache = &cache};
    struct kube_cache_wait request = {.cb = ignore};
    struct kube_feed *feed;

    init_cache(&cache, "events");
    assert_int_equal(kube_feed_open_after(first, &target, &feed), 0);
    while (n_yields < 2 && !kube_feed_is_ready(feed)) {
        (void)loop_turn(loop, true);
    }
    assert_in_range(cache.objects.count, 1, KEYS / 2);
    kube_cache_wait(&cache, &request, 1);
    kube_feed_on_ready(feed, stop, loop);
    loop_run(loop);
    assert_int_equal(n_yields, 2);
    assert_int_equal(cache.objects.count, KEYS);
    kube_feed_close(feed, stop, loop);
    loop_run(loop);
    kube_cache_fini(&cache);
}

/* Takes over the client. */
static void load_secrets_then_events(struct kvs_client *client)
{
    struct kube_cache cache;
    const struct kube_feed_target target = {.prefix = view_str("/registry/secrets/"),
                                            .cache = &cache};
    struct kube_store *store;
    struct kube_feed *feed;
    struct loop *loop;

    assert_int_equal(loop_new(&loop), 0);
    assert_int_equal(kube_store_new(loop, client, &store), 0);
    init_cache(&cache, "secrets");
    assert_int_equal(kube_feed_open(loop, store, view_str("/registry/"), &target, 1, NULL, &feed),
                     0);
    kube_feed_on_ready(feed, stop, loop);
    loop_run(loop);
    assert_int_equal(cache.objects.count, KEYS);
    /* Two passes over each page. Events and services are not even counted. */
    assert_in_range(n_fetched, 2 * KEYS, 3 * KEYS);
    assert_in_range(n_counted, 1, 2 * KEYS);
    load_events(loop, feed);
    kube_feed_close(feed, stop, loop);
    loop_run(loop);
    kube_store_free(store);
    kube_cache_fini(&cache);
    loop_free(loop);
}

TEST(test_pages_cost_their_own_keys)
{
    struct kvs_node_options options;
    struct kvs_client_options remote;
    struct kvs_client *client;
    struct local_store s;
    char url[96];

    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", local_free_port());
    kvs_node_options_init(&options);
    options.listen_client_urls = url;
    local_store_open(&s, &options);
    local_store_attach(&s);
    kvs_client_options_init(&remote);
    remote.endpoints = url;
    assert_int_equal(kvs_client_open(&remote, &client, NULL), 0);
    fill(client, "events");
    fill(client, "secrets");
    fill(client, "services");
    read_every_third_page(client);
    n_fetched = 0;
    n_counted = 0;
    load_secrets_then_events(client);
    local_store_stop(&s);
}
