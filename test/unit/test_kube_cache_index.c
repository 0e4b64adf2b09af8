/* Watches by topic and pods by node: a node gets all that concerns it, and pays for no more. */
#include <stdio.h>
#include <sys/mman.h>

#include "base/rand.h"
#include "base/view.h"
#include "kube/object/cache/cache.h"
#include "test_base.h"

enum { NODES = 50, PODS = 300, STEPS = 3000 };

struct node {
    struct kube_cache_watch watch;
    char name[16];
    unsigned wakes;
    unsigned events;
    unsigned expected;
    size_t pods;
};

static struct kube_cache cache;

static void node_read(struct kube_cache_watch *w)
{
    struct node *n = container_of(w, struct node, watch);

    n->wakes++;
    while (kube_cache_watch_next(&cache, w) != NULL) {
        n->events++;
    }
}

/* From one node to another; NULL: the pod does not exist. */
static void move(size_t pod, struct node *from, struct node *to)
{
    struct kube_item *item;
    char key[32];
    char json[128];

    (void)snprintf(key, sizeof key, "a/p%zu", pod);
    if (from != NULL) {
        from->pods--;
        from->expected += from != to;
    }
    if (to == NULL) {
        assert_int_equal(kube_cache_apply_delete(&cache, view_str(key), cache.revision + 1), 0);
        return;
    }
    to->pods++;
    to->expected++;
    (void)snprintf(json, sizeof json,
                   "{\"metadata\":{\"name\":\"p%zu\"},\"spec\":{\"nodeName\":\"%s\"}}", pod,
                   to->name);
    assert_int_equal(
        kube_item_new(cache.resource, view_str(key), view_str(json), cache.revision + 1, &item), 0);
    assert_int_equal(kube_cache_apply_put(&cache, item), 0);
}

TEST(test_a_node_pays_for_its_own_pods)
{
    struct node nodes[NODES] = {0};
    struct node *places[PODS] = {0};
    struct rng rng;

    rng_init(&rng, 1);
    assert_int_equal(
        kube_cache_init(&cache, kube_resource_find(view_str(""), view_str("v1"), view_str("pods")),
                        4),
        0);
    kube_cache_loaded(&cache, 1);
    for (struct node *n = nodes; n < nodes + NODES; n++) {
        (void)snprintf(n->name, sizeof n->name, "n%d", (int)(n - nodes));
        assert_int_equal(kube_cache_watch_open(&cache, &n->watch, 1, node_read), 0);
        n->watch.topic = kube_cache_topic(view_str(n->name));
        assert_null(kube_cache_watch_next(&cache, &n->watch));
    }
    for (unsigned step = 1; step <= STEPS; step++) {
        size_t pod = rng_below(&rng, PODS);
        struct node *n = &nodes[rng_below(&rng, NODES)];
        struct node *to = rng_percent(&rng, 20) ? NULL : n;

        move(pod, places[pod], to);
        places[pod] = to;
        if (step % 10 == 0) {
            kube_cache_wake(&cache);
            assert_int_equal(kube_cache_of_node(&cache, view_str(n->name))->count, n->pods);
        }
    }
    assert_in_range(cache.window_size, 4, 16); /* sleepers hold no events back */
    kube_cache_watch_close(&nodes[0].watch);
    for (struct node *n = nodes; n < nodes + NODES; n++) {
        assert_int_equal(n->events, n->expected);
        assert_in_range(n->wakes, 1, n->expected);
        n->wakes = 0;
    }
    kube_cache_reset(&cache);
    kube_cache_wake(&cache);
    for (struct node *n = nodes + 1; n < nodes + NODES; n++) {
        assert_true(n->wakes == 1 && kube_cache_watch_expired(&cache, &n->watch));
        kube_cache_watch_close(&n->watch);
    }
    kube_cache_fini(&cache);
}

/* Every node watches all services, and every write to any resource is progress for them. */
TEST(test_progress_visits_no_watch)
{
    struct node *n =
        mmap(NULL, sizeof *n, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    assert_int_equal(kube_cache_init(&cache, kube_resource_of(KUBE_RES_SERVICE), 4), 0);
    kube_cache_loaded(&cache, 1);
    assert_int_equal(kube_cache_watch_open(&cache, &n->watch, 1, node_read), 0);
    assert_int_equal(mprotect(n, sizeof *n, PROT_NONE), 0);
    kube_cache_progress(&cache, 2);
    kube_cache_wake(&cache);
    assert_int_equal(mprotect(n, sizeof *n, PROT_READ | PROT_WRITE), 0);
    kube_cache_watch_close(&n->watch);
    kube_cache_fini(&cache);
    assert_int_equal(munmap(n, sizeof *n), 0);
}
