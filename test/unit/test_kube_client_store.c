/* A client that works on the store without an API server. */
#include "base/alloc.h"
#include "kube/storage/client/client_store.h"
#include "local_store.h"
#include "test_base.h"

static struct loop *loop;
static bool is_done;
static _Thread_local size_t countdown; /* to the allocation that fails; the store's never do */

static void *failing_realloc(void *ctx, void *old, size_t size)
{
    (void)ctx;
    return countdown > 0 && --countdown == 0 ? NULL : realloc(old, size);
}

static void plain_free(void *ctx, void *memory)
{
    (void)ctx;
    free(memory);
}

static void done(void *ctx)
{
    (void)ctx;
    is_done = true;
}

static void answered(struct kube_call *call)
{
    done(call);
}

static void wait_for_callback(void)
{
    while (!is_done) {
        (void)loop_turn(loop, true);
    }
    is_done = false;
}

static unsigned get(struct kube_client *client, const char *path)
{
    struct kube_call call = {.cb = answered, .method = "GET", .path = view_str(path)};

    assert_int_equal(kube_client_call(client, &call), 0);
    assert_false(is_done);
    wait_for_callback();
    assert_int_equal(call.status, 0);
    return call.code;
}

/* Each allocation fails in one attempt. The store stays usable for the next. */
static struct kube_registry *open_after_failures(const struct kube_registry_options *options)
{
    for (size_t n = 1;; n++) {
        struct kube_registry *registry = NULL;
        int err;

        countdown = n;
        err = kube_registry_open(options, &registry);
        if (countdown > 0) {
            countdown = 0;
            assert_int_equal(err, 0);
            return registry;
        }
        if (err == 0) {
            kube_registry_close(registry, done, NULL);
            wait_for_callback();
        } else {
            assert_int_equal(err, KVS_E_NOMEM);
        }
    }
}

TEST(test_a_client_of_a_loaded_registry)
{
    static const struct kvs_allocator failing = {failing_realloc, plain_free, NULL};
    struct kube_registry_options options = {.clock = clock_system(), .serves = true};
    struct kube_registry *registry;
    struct kube_client *client;
    struct kvs_client *own;
    struct local_store s;

    kvs_alloc_set(&failing);
    local_store_start(&s);
    (void)local_put(s.client, "/registry/namespaces/a", "{\"metadata\":{\"name\":\"a\"}}");
    assert_int_equal(loop_new(&loop), 0);
    options.loop = loop;
    assert_int_equal(kvs_client_open_node(s.node, &own, NULL), 0);
    assert_int_equal(kube_store_new(loop, own, &options.store), 0);
    registry = open_after_failures(&options);
    kube_registry_on_ready(registry, done, NULL);
    wait_for_callback();

    assert_int_equal(kube_client_open_store(registry, NULL, "test", &client), 0);
    kube_client_on_ready(client, done, NULL);
    assert_false(is_done);
    wait_for_callback();
    assert_true(kube_client_is_ready(client));
    assert_int_equal(get(client, "/api/v1/namespaces/a"), 200);
    assert_int_equal(get(client, "/api/v1/unknown/a"), 404);

    kube_client_close(client, done, NULL);
    wait_for_callback();
    kube_registry_close(registry, done, NULL);
    wait_for_callback();
    kube_store_free(options.store);
    loop_free(loop);
    local_store_stop(&s);
}
