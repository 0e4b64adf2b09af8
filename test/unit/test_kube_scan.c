/* Reading a cache in pieces: as of one revision, while it changes, and at no price for what is not
 * looked at. */
#include "kube/storage/registry/scan.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/rand.h"
#include "base/view.h"
#include "test_base.h"

enum { PODS = 3000, PIECE = 100 };

struct fixture {
    struct kube_cache cache;
    uint64_t revision;
};

static size_t n_allocations;

static void *counting_realloc(void *ctx, void *old, size_t size)
{
    (void)ctx;
    n_allocations++;
    return realloc(old, size);
}

static void counting_free(void *ctx, void *memory)
{
    (void)ctx;
    free(memory);
}

static void put(struct fixture *f, unsigned number)
{
    struct kube_item *item;
    char key[32];
    char json[128];

    (void)snprintf(key, sizeof key, "%s/p%05u", number % 3 == 0 ? "a" : "b", number);
    (void)snprintf(json, sizeof json, "{\"metadata\":{\"name\":\"p%05u\",\"uid\":\"u\"}}", number);
    assert_int_equal(
        kube_item_new(f->cache.resource, view_str(key), view_str(json), ++f->revision, &item), 0);
    assert_int_equal(kube_cache_apply_put(&f->cache, item), 0);
}

static void drop(struct fixture *f, unsigned number)
{
    char key[32];

    (void)snprintf(key, sizeof key, "%s/p%05u", number % 3 == 0 ? "a" : "b", number);
    assert_int_equal(kube_cache_apply_delete(&f->cache, view_str(key), ++f->revision), 0);
}

static int set_up(void **state)
{
    static const struct kvs_allocator counting = {counting_realloc, counting_free, NULL};
    static struct fixture f;

    kvs_alloc_set(&counting);
    f.revision = 1;
    assert_int_equal(
        kube_cache_init(&f.cache,
                        kube_resource_find(view_str(""), view_str("v1"), view_str("pods")), 16),
        0);
    kube_cache_loaded(&f.cache, 1);
    for (unsigned i = 0; i < PODS; i++) {
        put(&f, i);
    }
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    kube_cache_check(&f->cache);
    kube_cache_fini(&f->cache);
    kvs_alloc_set(NULL);
    return 0;
}

/* Every object that was there, once, at its revision of then, whatever happens between pieces. */
TEST_WITH(test_as_of_its_beginning, set_up, tear_down)
{
    static const struct kube_filter everything;
    struct fixture *f = *state;
    struct kube_scan scan;
    struct kube_item *item;
    struct rng rng;
    unsigned n = 0;

    rng_init(&rng, 3);
    assert_int_equal(kube_scan_open(&scan, &f->cache, &everything, view_str("")), 0);
    assert_int_equal(kube_scan_left(&scan), PODS);
    while (!scan.ended) {
        size_t budget = PIECE;
        unsigned before = n;

        while ((item = kube_scan_next(&scan, &budget)) != NULL) {
            assert_true(item->revision <= scan.revision);
            n++;
        }
        assert_true(n - before <= PIECE);
        assert_int_equal(kube_scan_left(&scan), PODS - n);
        assert_int_equal(kube_scan_hold(&scan), 0);
        for (unsigned i = 0; i < PIECE; i++) {
            unsigned which = (unsigned)rng_below(&rng, 2 * PODS);

            if (rng_percent(&rng, 50)) {
                put(f, which);
            } else {
                drop(f, which);
            }
        }
    }
    assert_int_equal(n, PODS);
    kube_scan_close(&scan);
}

/* All who read between two changes share what they read. */
TEST_WITH(test_snapshots_are_shared, set_up, tear_down)
{
    static const struct kube_filter everything;
    struct fixture *f = *state;
    struct kube_scan scans[100];
    size_t before;

    for (size_t i = 0; i < 100; i++) {
        before = n_allocations;
        assert_int_equal(kube_scan_open(&scans[i], &f->cache, &everything, view_str("")), 0);
        assert_int_equal(kube_scan_hold(&scans[i]), 0);
        assert_true(i == 0 || n_allocations == before);
    }
    for (size_t i = 0; i < 100; i++) {
        kube_scan_close(&scans[i]);
    }
}

/* A namespace costs what is in it. */
TEST_WITH(test_an_empty_namespace_costs_nothing, set_up, tear_down)
{
    const struct kube_filter filter = {.namespace = view_str("ab")}; /* between the others */
    struct fixture *f = *state;
    struct kube_scan scan;
    size_t budget = PIECE;
    size_t before = n_allocations;

    assert_int_equal(kube_scan_open(&scan, &f->cache, &filter, view_str("")), 0);
    assert_null(kube_scan_next(&scan, &budget));
    assert_true(scan.ended);
    assert_int_equal(kube_scan_hold(&scan), 0);
    assert_int_equal(budget, PIECE);
    assert_int_equal(n_allocations, before);
    assert_int_equal(f->cache.n_read, 0);
    kube_scan_close(&scan);
}
