/* A cache that compresses its old versions shows watches the same as one that does not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/rand.h"
#include "base/view.h"
#include "counted_heap.h"
#include "kube/object/cache/cache_tidy.h"

enum { WINDOW = 128, KEYS = 12 };

static struct kube_cache cold;
static struct kube_cache plain;
static struct rng rng;

static int set_up(void **state)
{
    const struct kube_resource *pods =
        kube_resource_find(view_str(""), view_str("v1"), view_str("pods"));

    (void)state;
    rng_init(&rng, 48);
    assert_int_equal(kube_cache_init(&cold, pods, WINDOW), 0);
    assert_int_equal(kube_cache_init(&plain, pods, WINDOW), 0);
    kube_cache_loaded(&cold, 1);
    kube_cache_loaded(&plain, 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    kube_cache_fini(&cold);
    kube_cache_fini(&plain);
    assert_int_equal(alloc_blocks, 0);
    return 0;
}

static void change_one(struct kube_cache *c, unsigned which, uint64_t revision, bool deletes)
{
    struct kube_item *item;
    char json[1024];
    char key[32];

    (void)snprintf(key, sizeof key, "ns/p-%u", which);
    if (deletes) {
        assert_int_equal(kube_cache_apply_delete(c, view_str(key), revision), 0);
        return;
    }
    (void)snprintf(json, sizeof json,
                   "{\"metadata\":{\"name\":\"p-%u\",\"namespace\":\"ns\",\"uid\":\"u\","
                   "\"annotations\":{\"long\":\"%0700u\"}},\"spec\":{\"nodeName\":\"n\"}}",
                   which, (unsigned)revision);
    assert_int_equal(kube_item_new(c->resource, view_str(key), view_str(json), revision, &item), 0);
    assert_int_equal(kube_cache_apply_put(c, item), 0);
}

/* Some revisions change two objects, as a transaction does. */
static void change(uint64_t n_revisions)
{
    while (n_revisions-- > 0) {
        uint64_t revision = cold.revision + 1;
        unsigned which = (unsigned)rng_below(&rng, KEYS);

        for (unsigned end = which + 1 + rng_percent(&rng, 20); which < end; which++) {
            bool deletes = rng_percent(&rng, 25);

            change_one(&cold, which, revision, deletes);
            change_one(&plain, which, revision, deletes);
        }
    }
    kube_cache_age(&cold, cold.revision);
    kube_cache_age(&plain, plain.revision);
    kube_cache_check(&cold);
}

static void expect_same_item(const struct kube_item *a, const struct kube_item *b)
{
    assert_true(a == NULL || b == NULL ? a == b
                                       : a->revision == b->revision && view_equal(a->key, b->key) &&
                                             view_equal(kube_item_json(a), kube_item_json(b)));
}

static void expect_same_events(uint64_t revision)
{
    struct kube_cache_watch a;
    struct kube_cache_watch b;
    struct kube_event *wanted;

    assert_int_equal(cold.since, plain.since);
    assert_int_equal(kube_cache_watch_open(&cold, &a, revision, NULL), 0);
    assert_int_equal(kube_cache_watch_open(&plain, &b, revision, NULL), 0);
    while ((wanted = kube_cache_watch_next(&plain, &b)) != NULL) {
        struct kube_event *e = kube_cache_watch_next(&cold, &a);
        struct kube_item *last[2] = {NULL, NULL};

        assert_int_equal(e->type, wanted->type);
        expect_same_item(e->item, wanted->item);
        expect_same_item(e->prev, wanted->prev);
        if (e->type != KUBE_EVENT_ADDED) {
            assert_int_equal(kube_cache_last_seen(&cold, e, &last[0]), 0);
            assert_int_equal(kube_cache_last_seen(&plain, wanted, &last[1]), 0);
            expect_same_item(last[0], last[1]);
        }
    }
    assert_null(kube_cache_watch_next(&cold, &a));
    kube_cache_watch_close(&a);
    kube_cache_watch_close(&b);
    kube_cache_check(&cold);
}

static void test_random_histories(void **state)
{
    unsigned n_compressed = 0;

    (void)state;
    for (int round = 0; round < 500; round++) {
        change(rng_below(&rng, rng_percent(&rng, 20) ? 200 : 40));
        for (uint64_t ticks = rng_below(&rng, 2) * 20; ticks > 0; ticks--) {
            n_compressed += kube_cache_compress(&cold, cold.revision);
        }
        if (rng_percent(&rng, 50)) {
            expect_same_events(cold.since + rng_below(&rng, cold.revision - cold.since + 1));
        }
    }
    assert_in_range(n_compressed, 100, 500);
}

static void test_memory_returns(void **state)
{
    size_t n_blocks;

    (void)state;
    change(200);
    n_blocks = alloc_blocks;
    assert_true(kube_cache_compress(&cold, cold.revision));
    expect_same_events(cold.revision); /* this watch needs none of them */
    assert_in_range(alloc_blocks, 0, n_blocks - 150);
    assert_false(kube_cache_compress(&cold, cold.revision));
}

static void test_what_is_in_use_stays(void **state)
{
    struct kube_cache_watch w;

    (void)state;
    change(200);
    assert_false(kube_cache_compress(&cold, cold.revision - 10));
    assert_int_equal(kube_cache_watch_open(&cold, &w, cold.revision - 10, NULL), 0);
    assert_false(kube_cache_compress(&cold, cold.revision));
    kube_cache_watch_close(&w);
    assert_true(kube_cache_compress(&cold, cold.revision));
    expect_same_events(cold.since);
    assert_false(kube_cache_compress(&cold, cold.revision));
}

/* An expired watch can read again once its events are prepended. */
static void test_prepending_expands(void **state)
{
    (void)state;
    change(200);
    assert_true(kube_cache_compress(&cold, cold.revision));
    cold.floor = 0;
    assert_true(kube_cache_prepend(&cold, cold.since - 1, NULL, 0));
    assert_null(cold.cold);
}

static void test_each_allocation_fails(void **state)
{
    struct kube_cache_watch w;
    size_t n = 0;
    int err;

    (void)state;
    change(200);
    do {
        alloc_countdown = ++n;
    } while (!kube_cache_compress(&cold, cold.revision));
    n = 0;
    do {
        alloc_countdown = ++n;
        err = kube_cache_watch_open(&cold, &w, cold.since, NULL);
        kube_cache_check(&cold);
    } while (err == KVS_E_NOMEM);
    alloc_countdown = 0;
    assert_int_equal(err, 0);
    assert_in_range(n, 100, 10000);
    kube_cache_watch_close(&w);
    expect_same_events(cold.since);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_random_histories, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_memory_returns, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_what_is_in_use_stays, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_prepending_expands, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_each_allocation_fails, set_up, tear_down),
    };

    counted_heap_use();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
