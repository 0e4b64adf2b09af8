/* The watch cache: what it holds, what watches see of it, when they expire. */
#include "kube/object/cache/cache.h"
#include "kube/object/cache/cache_tidy.h"
#include "kube/object/cache/definitions.h"

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/rand.h"
#include "base/view.h"

enum { WINDOW = 16, REPLAYED = 20 };

struct fixture {
    struct kube_cache cache;
    const struct kube_resource *pods;
};

static int set_up(void **state)
{
    static struct fixture f;

    f.pods = kube_resource_find(view_str(""), view_str("v1"), view_str("pods"));
    assert_int_equal(kube_cache_init(&f.cache, f.pods, WINDOW), 0);
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    kube_cache_check(&f->cache);
    kube_cache_fini(&f->cache);
    return 0;
}

static struct kube_item *
pod(struct fixture *f, const char *key, uint64_t revision, const char *node)
{
    struct kube_item *item;
    char json[256];
    const char *slash = strchr(key, '/');

    (void)snprintf(json, sizeof json,
                   "{\"metadata\":{\"name\":\"%s\",\"namespace\":\"%.*s\",\"uid\":\"u\","
                   "\"labels\":{\"b\":\"2\",\"a\":\"1\"}},\"spec\":{\"nodeName\":\"%s\"}}",
                   slash + 1, (int)(slash - key), key, node);
    assert_int_equal(kube_item_new(f->pods, view_str(key), view_str(json), revision, &item), 0);
    return item;
}

static void load(struct fixture *f, uint64_t revision)
{
    kube_cache_reset(&f->cache);
    kube_cache_loaded(&f->cache, revision);
}

static void put(struct fixture *f, const char *key, uint64_t revision)
{
    assert_int_equal(kube_cache_apply_put(&f->cache, pod(f, key, revision, "n")), 0);
}

static unsigned n_readable;

static void readable(struct kube_cache_watch *w)
{
    (void)w;
    n_readable++;
}

static void expect_event(struct fixture *f,
                         struct kube_cache_watch *w,
                         enum kube_event_type type,
                         const char *key,
                         uint64_t revision)
{
    const struct kube_event *e = kube_cache_watch_next(&f->cache, w);

    assert_non_null(e);
    assert_int_equal(e->type, type);
    assert_int_equal(e->revision, revision);
    assert_int_equal(e->item->revision, revision);
    assert_true(view_equal_str(e->item->key, key));
}

/* Texts with ' for ". */
static void quoted(const char *from, char *to, size_t size)
{
    size_t len = strlen(from);

    assert_true(len < size);
    for (size_t i = 0; i <= len; i++) {
        to[i] = from[i];
        if (from[i] == '\'') {
            to[i] = '"';
        }
    }
}

static void test_item(void **state)
{
    struct fixture *f = *state;
    struct kube_item *item = pod(f, "ns/p", 42, "node-7");
    struct kvs_view value;

    assert_true(view_equal_str(item->namespace, "ns"));
    assert_true(view_equal_str(item->name, "p"));
    assert_true(view_equal_str(kube_item_json(item),
                               "{\"metadata\":{\"name\":\"p\",\"namespace\":\"ns\",\"uid\":\"u\","
                               "\"resourceVersion\":\"42\",\"labels\":{\"b\":\"2\",\"a\":\"1\"}},"
                               "\"spec\":{\"nodeName\":\"node-7\"}}"));
    assert_true(kube_item_field(item, view_str("spec.nodeName"), &value));
    assert_true(view_equal_str(value, "node-7"));
    assert_true(kube_item_field(item, view_str("spec.hostNetwork"), &value));
    assert_true(view_equal_str(value, "false"));
    assert_false(kube_item_field(item, view_str("spec.nonsense"), &value));
    assert_int_equal(item->n_labels, 2);
    assert_true(kube_item_label(item, view_str("b"), &value));
    assert_true(view_equal_str(value, "2"));
    assert_false(kube_item_label(item, view_str("c"), &value));
    kube_item_unref(item);
}

/* The revision stands behind the uid, whoever wrote the value, and once. */
static void test_item_revision(void **state)
{
    static const struct {
        const char *stored;
        const char *shown;
    } cases[] = {
        {"{'kind':'Pod','metadata':{'name':'a','uid':'u','x':{'uid':'v'}},'spec':{}}",
         "{'kind':'Pod','metadata':{'name':'a','uid':'u','resourceVersion':'7','x':{'uid':'v'}},"
         "'spec':{}}"},
        {"{'metadata':{'uid':'u'}}", "{'metadata':{'uid':'u','resourceVersion':'7'}}"},
        {"{'metadata':{'uid':'u','resourceVersion':'123'},'a':1}",
         "{'metadata':{'uid':'u','resourceVersion':'7'},'a':1}"},
        {"{'metadata':{'resourceVersion':'123','name':'a','uid':'u'}}",
         "{'metadata':{'resourceVersion':'7','name':'a','uid':'u'}}"},
        {"{'metadata':{'name':'a','owners':[{'uid':'v'}]}}",
         "{'metadata':{'name':'a','resourceVersion':'7','owners':[{'uid':'v'}]}}"},
        {"{'metadata':{'name':'a','labels':{}},'spec':{'uid':'v'}}",
         "{'metadata':{'name':'a','resourceVersion':'7','labels':{}},'spec':{'uid':'v'}}"},
        {"{'spec':{'metadata':{'uid':'v'}},'metadata':{'uid':'u'}}",
         "{'spec':{'metadata':{'uid':'v'}},'metadata':{'uid':'u','resourceVersion':'7'}}"},
        {"{'kind':'\\'metadata\\':{\\'uid\\':\\'x','metadata':{'uid':'u'}}",
         "{'kind':'\\'metadata\\':{\\'uid\\':\\'x','metadata':{'uid':'u','resourceVersion':'7'}}"},
        {"{'metadata':{'uid':'u\\'v'}}", "{'metadata':{'uid':'u\\'v','resourceVersion':'7'}}"},
        {"{ 'metadata': {'uid': 'u'}}\n", "{'metadata':{'uid':'u','resourceVersion':'7'}}"},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char stored[200];
        char shown[200];
        struct kube_item *item;

        quoted(cases[i].stored, stored, sizeof stored);
        quoted(cases[i].shown, shown, sizeof shown);
        assert_int_equal(kube_item_new(f->pods, view_str("ns/a"), view_str(stored), 7, &item), 0);
        assert_int_equal(item->json.len, strlen(shown));
        assert_memory_equal(kube_item_json(item).data, shown, strlen(shown));
        kube_item_unref(item);
    }
}

static void test_item_owners(void **state)
{
    static const char json[] =
        "{\"metadata\":{\"uid\":\"me\",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\","
        "\"ownerReferences\":[{\"kind\":\"Set\",\"name\":\"n\",\"uid\":\"a\",\"controller\":true},{"
        "\"uid\":\"b\"},7]},"
        "\"status\":{\"conditions\":[{\"type\":\"Initialized\",\"status\":\"False\"},"
        "{\"type\":\"Ready\",\"status\":\"True\"}]}}";
    struct fixture *f = *state;
    struct kube_item *item = pod(f, "ns/plain", 1, "n");

    assert_int_equal(item->n_owners, 0);
    assert_false(item->is_deleting);
    assert_false(item->is_ready);
    assert_false(kube_item_is_owned_by(item, view_str("u"), false));
    kube_item_unref(item);

    assert_int_equal(kube_item_new(f->pods, view_str("ns/p"), view_str(json), 2, &item), 0);
    assert_true(view_equal_str(item->uid, "me"));
    assert_true(item->is_deleting);
    assert_true(item->is_ready);
    assert_int_equal(item->n_owners, 3); /* the last is none, and has no uid */
    assert_true(kube_item_is_owned_by(item, view_str("a"), true));
    assert_true(view_equal_str(item->owner.kind, "Set"));
    assert_true(view_equal_str(item->owner.name, "n"));
    assert_true(kube_item_is_owned_by(item, view_str("b"), false));
    assert_false(kube_item_is_owned_by(item, view_str("b"), true));
    assert_false(kube_item_is_owned_by(item, view_str("me"), false));
    kube_item_unref(item);
}

/* Earlier releases kept amounts as they were typed, also such as no client can read. */
static void test_item_of_an_earlier_release(void **state)
{
    static const char *const texts[][2] = {
        {"{'kind':'Pod','apiVersion':'v1','metadata':{'name':'p','uid':'u'"
         "},'spec':{'containers':[{'name':'c','resources':{'limits':{"
         "'cpu':'0.5','memory':'100mi'}}}]},'status':{}}",
         "{'limits':{'cpu':'500m','memory':'0'}}"},
        {"{'kind':'Pod','apiVersion':'v1','metadata':{'name':'p','uid':'u'"
         "},'spec':{'containers':[{'name':'c','resources':{'limits':{"
         "'cpu':'1.2.3'}},'tty':1}]}}",
         "{'limits':{'cpu':'1.2.3'}}"}, /* wrong elsewhere: left alone */
        {"{'kind':'PodTemplate','apiVersion':'v1','metadata':{'name':'p','uid':'u'},"
         "'template':{'metadata':{'creationTimestamp':null},'spec':{'containers':null}}}",
         "'template':{'metadata':{'creationTimestamp':null},"},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct kube_item *item;
        char stored[512];
        char want[64];

        quoted(texts[i][0], stored, sizeof stored);
        quoted(texts[i][1], want, sizeof want);
        assert_int_equal(kube_item_new(f->pods, view_str("ns/p"), view_str(stored), 3, &item), 0);
        assert_non_null(memmem(kube_item_json(item).data, item->json.len, want, strlen(want)));
        assert_int_equal(item->revision, 3);
        kube_item_unref(item);
    }
}

static void test_item_malformed(void **state)
{
    static const char *const bad[] = {"", "{", "[]", "{}", "{\"metadata\":1}", "nul"};
    struct fixture *f = *state;
    struct kube_item *item;

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(kube_item_new(f->pods, view_str("a/b"), view_str(bad[i]), 1, &item),
                         KVS_E_MALFORMED);
    }
}

static void test_events_in_order(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch w;

    load(f, 10);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 10, readable), 0);
    n_readable = 0;
    put(f, "ns/a", 11);
    put(f, "ns/a", 13);
    assert_int_equal(kube_cache_apply_delete(&f->cache, view_str("ns/a"), 15), 0);
    assert_int_equal(n_readable, 0); /* never from inside */
    kube_cache_wake(&f->cache);
    assert_int_equal(n_readable, 1);
    expect_event(f, &w, KUBE_EVENT_ADDED, "ns/a", 11);
    expect_event(f, &w, KUBE_EVENT_MODIFIED, "ns/a", 13);
    expect_event(f, &w, KUBE_EVENT_DELETED, "ns/a", 15);
    assert_null(kube_cache_watch_next(&f->cache, &w));
    assert_false(kube_cache_watch_expired(&f->cache, &w));
    assert_null(kube_cache_get(&f->cache, view_str("ns/a")));
    kube_cache_watch_close(&w);
}

/* For who no longer sees it: what it was, at the revision at which it went. */
static void test_last_seen(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch w;
    struct kube_event *e;
    struct kube_item *last;
    struct kube_item *again;
    struct kvs_view node;

    load(f, 10);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 10, readable), 0);
    assert_int_equal(kube_cache_apply_put(&f->cache, pod(f, "ns/a", 11, "first")), 0);
    assert_int_equal(kube_cache_apply_put(&f->cache, pod(f, "ns/a", 12, "second")), 0);
    assert_int_equal(kube_cache_apply_delete(&f->cache, view_str("ns/a"), 13), 0);
    (void)kube_cache_watch_next(&f->cache, &w);
    for (uint64_t revision = 12; revision <= 13; revision++) {
        e = kube_cache_watch_next(&f->cache, &w);
        assert_int_equal(kube_cache_last_seen(&f->cache, e, &last), 0);
        assert_int_equal(kube_cache_last_seen(&f->cache, e, &again), 0);
        assert_ptr_equal(last, again);
        assert_int_equal(last->revision, revision);
        assert_true(kube_item_field(last, view_str("spec.nodeName"), &node));
        assert_true(view_equal_str(node, revision == 12 ? "first" : "second"));
        kube_cache_check(&f->cache);
    }
    kube_cache_watch_close(&w);
}

static void test_start_in_the_past(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch w;

    load(f, 10);
    put(f, "ns/a", 11);
    put(f, "ns/b", 12);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 9, readable), KVS_E_COMPACTED);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 13, readable), KVS_E_FUTURE_REV);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 11, readable), 0);
    expect_event(f, &w, KUBE_EVENT_ADDED, "ns/b", 12);
    kube_cache_watch_close(&w);
}

static void test_slow_watch_expires(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch w;

    f->cache.patience = 0;
    load(f, 1);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 1, readable), 0);
    for (uint64_t i = 0; i < WINDOW; i++) {
        put(f, "ns/a", 2 + i);
    }
    assert_false(kube_cache_watch_expired(&f->cache, &w));
    put(f, "ns/a", 2 + WINDOW);
    assert_true(kube_cache_watch_expired(&f->cache, &w));
    assert_null(kube_cache_watch_next(&f->cache, &w));
    kube_cache_watch_close(&w);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 1, readable), KVS_E_COMPACTED);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 2, readable), 0);
    expect_event(f, &w, KUBE_EVENT_MODIFIED, "ns/a", 3);
    kube_cache_watch_close(&w);
}

/* In a burst nobody has to list again; when all have read it, the window is what it was. */
static void test_window_grows_for_who_is_behind(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch w;
    struct kube_cache_watch quick;

    load(f, 1);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 1, readable), 0);
    assert_int_equal(kube_cache_watch_open(&f->cache, &quick, 1, readable), 0);
    for (uint64_t i = 0; i < 10 * WINDOW; i++) {
        put(f, "ns/a", 2 + i);
        assert_non_null(kube_cache_watch_next(&f->cache, &quick));
    }
    kube_cache_check(&f->cache);
    for (uint64_t i = 0; i < 10 * WINDOW; i++) {
        expect_event(f, &w, i == 0 ? KUBE_EVENT_ADDED : KUBE_EVENT_MODIFIED, "ns/a", 2 + i);
    }
    for (uint64_t i = 0; i < 10 * WINDOW; i++) {
        kube_cache_progress(&f->cache, 1000 + i);
        kube_cache_check(&f->cache);
    }
    assert_int_equal(f->cache.end - f->cache.first, WINDOW);
    assert_true(f->cache.window_size <= 4 * WINDOW);
    kube_cache_watch_close(&w);
    kube_cache_watch_close(&quick);
}

static void test_window_is_allocated_as_it_fills(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch w;

    kube_cache_fini(&f->cache);
    assert_int_equal(kube_cache_init(&f->cache, f->pods, 256), 0);
    load(f, 1);
    assert_true(f->cache.window_size < 256);
    for (uint64_t i = 0; i < 300; i++) {
        put(f, "ns/a", 2 + i);
    }
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 301 - 257, readable), KVS_E_COMPACTED);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 301 - 256, readable), 0);
    for (uint64_t i = 1; i <= 256; i++) {
        expect_event(f, &w, KUBE_EVENT_MODIFIED, "ns/a", 301 - 256 + i);
    }
    kube_cache_watch_close(&w);
}

/* A client that does not read costs no more than that. */
static void test_patience_ends(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch w;

    load(f, 1);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 1, readable), 0);
    put(f, "ns/a", 2);
    f->cache.patience = 3 * WINDOW * kube_cache_get(&f->cache, view_str("ns/a"))->json.len;
    for (uint64_t i = 1; !kube_cache_watch_expired(&f->cache, &w); i++) {
        assert_true(i <= 8 * WINDOW);
        put(f, "ns/a", 2 + i);
    }
    assert_int_equal(f->cache.window_size, 4 * WINDOW);
    kube_cache_watch_close(&w);
}

static void test_history_has_a_limit_in_bytes(void **state)
{
    enum { OBJECT_BYTES = 20 << 20 };
    static const char head[] = "{\"metadata\":{\"uid\":\"u\"},\"a\":\"";
    struct fixture *f = *state;
    char *text = kvs_malloc(OBJECT_BYTES);
    struct kube_cache_watch w;

    assert_non_null(text);
    memset(text, 'x', OBJECT_BYTES);
    memcpy(text, head, sizeof head - 1);
    text[OBJECT_BYTES - 2] = '"';
    text[OBJECT_BYTES - 1] = '}';
    load(f, 1);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 1, readable), 0);
    for (uint64_t i = 0; i < 6; i++) {
        struct kube_item *item;

        assert_int_equal(kube_item_new(f->cache.resource, view_str("ns/a"),
                                       view_make(text, OBJECT_BYTES), 2 + i, &item),
                         0);
        assert_int_equal(kube_cache_apply_put(&f->cache, item), 0);
    }
    assert_true(f->cache.old_bytes < (size_t)4 * OBJECT_BYTES);
    assert_true(kube_cache_watch_expired(&f->cache, &w));
    kube_cache_check(&f->cache);
    kube_cache_watch_close(&w);
    kvs_free(text);
}

/* A client that has listed many objects is as far behind as that took. */
static void test_window_grows_with_the_objects(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch w;
    char key[16];

    f->cache.window_grows = true;
    load(f, 1);
    for (uint64_t i = 0; i < 16 * WINDOW; i++) {
        (void)snprintf(key, sizeof key, "ns/o%02u", (unsigned)i);
        put(f, key, 2 + i);
    }
    assert_int_equal(f->cache.window_size, 4 * WINDOW);
    kube_cache_check(&f->cache);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 1 + 14 * WINDOW, readable), 0);
    (void)snprintf(key, sizeof key, "ns/o%02u", 14 * WINDOW);
    expect_event(f, &w, KUBE_EVENT_ADDED, key, 2 + 14 * WINDOW);
    kube_cache_watch_close(&w);
}

static void test_reset_expires(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch other;
    struct kube_cache_watch w;

    load(f, 1);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 1, readable), 0);
    n_readable = 0;
    kube_cache_reset(&f->cache);
    kube_cache_wake(&f->cache);
    assert_int_equal(n_readable, 1);
    assert_true(kube_cache_watch_expired(&f->cache, &w));
    assert_int_equal(kube_cache_watch_open(&f->cache, &other, 1, readable), KVS_E_FUTURE_REV);
    w.waiting = true; /* as the scheduler waits for the new list */
    kube_cache_loaded(&f->cache, 5);
    kube_cache_wake(&f->cache);
    assert_int_equal(n_readable, 2);
    kube_cache_watch_close(&w);
}

struct waiter {
    struct kube_cache_wait wait;
    unsigned order;
};

static unsigned n_waited;

static void waited(struct kube_cache_wait *w)
{
    container_of(w, struct waiter, wait)->order = ++n_waited;
}

static void test_waiters(void **state)
{
    struct fixture *f = *state;
    struct waiter w[4] = {0};
    static const uint64_t revisions[4] = {7, 5, 9, 6};

    load(f, 4);
    n_waited = 0;
    for (size_t i = 0; i < 4; i++) {
        w[i].wait.cb = waited;
        kube_cache_wait(&f->cache, &w[i].wait, revisions[i]);
    }
    assert_int_equal(kube_cache_wanted(&f->cache), 9);
    kube_cache_wake(&f->cache);
    assert_int_equal(n_waited, 0);
    put(f, "ns/a", 6);
    kube_cache_wake(&f->cache);
    assert_int_equal(n_waited, 2);
    assert_int_equal(w[1].order, 1);
    assert_int_equal(w[3].order, 2);
    kube_cache_wait_cancel(&w[2].wait);
    kube_cache_progress(&f->cache, 20);
    kube_cache_wake(&f->cache);
    assert_int_equal(n_waited, 3);
    assert_int_equal(w[0].order, 3);
    assert_int_equal(kube_cache_wanted(&f->cache), 0);
}

/* A short list comes in one piece, so the gap and the new list are noticed together. */
static void test_definitions_after_a_gap(void **state)
{
    struct fixture *f = *state;
    struct kube_definitions_follow follow;

    assert_int_equal(kube_definitions_follow_open(&follow, &f->cache, NULL), 0);
    for (uint64_t revision = 4; revision < 6; revision++) {
        kube_cache_reset(&f->cache);
        kube_cache_loaded(&f->cache, revision);
        kube_cache_wake(&f->cache);
        assert_true(follow.is_watching);
        assert_false(kube_cache_watch_expired(&f->cache, &follow.watch));
    }
    kube_definitions_follow_stop(&follow);
    kube_definitions_follow_free(&follow);
}

static void test_old_events_go(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch w;

    f->cache.window_least = 1024;
    load(f, 1);
    for (uint64_t revision = 2; revision <= 500; revision++) {
        put(f, "a/p", revision);
        put(f, "a/q", revision);
    }
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 200, readable), 0);
    kube_cache_age(&f->cache, 150);
    assert_int_equal(f->cache.since, 150);
    kube_cache_age(&f->cache, 500);
    assert_int_equal(kube_cache_watch_next(&f->cache, &w)->revision, 201);
    kube_cache_watch_close(&w);
    kube_cache_age(&f->cache, 500);
    assert_int_equal(f->cache.since, 450);
    assert_int_equal(f->cache.window_size, 256);
    assert_int_equal(f->cache.floor, 0);
    put(f, "a/p", 501);
    kube_cache_age(&f->cache, 500);
    assert_int_equal(f->cache.floor, 451); /* half of that revision is left */
}

/* Takes up to `most` events. */
static void replay(struct fixture *f, struct kube_cache_watch *w, uint64_t *seen, unsigned most)
{
    const struct kube_event *e;

    for (unsigned i = 0; i < most && (e = kube_cache_watch_next(&f->cache, w)) != NULL; i++) {
        char name[16] = {0};
        unsigned which;

        memcpy(name, e->item->name.data, e->item->name.len);
        which = (unsigned)strtoul(name, NULL, 10);
        assert_true(which < REPLAYED);
        assert_int_equal(e->type == KUBE_EVENT_ADDED, seen[which] == 0);
        seen[which] = e->type == KUBE_EVENT_DELETED ? 0 : e->revision;
    }
    assert_false(kube_cache_watch_expired(&f->cache, w));
}

/* Random changes; a watcher that replays events has what the cache has. */
static void test_replay_is_the_cache(void **state)
{
    struct fixture *f = *state;
    struct kube_cache_watch w;
    uint64_t seen[REPLAYED] = {0};
    struct rng rng;
    char key[16];

    rng_init(&rng, 99);
    load(f, 1);
    assert_int_equal(kube_cache_watch_open(&f->cache, &w, 1, readable), 0);
    for (uint64_t revision = 2; revision < 4000; revision++) {
        unsigned which = (unsigned)rng_below(&rng, REPLAYED);

        (void)snprintf(key, sizeof key, "ns/%u", which);
        if (rng_percent(&rng, 60)) {
            put(f, key, revision);
        } else {
            assert_int_equal(kube_cache_apply_delete(&f->cache, view_str(key), revision), 0);
        }
        replay(f, &w, seen, (unsigned)rng_below(&rng, 4));
        if (f->cache.end - w.next > WINDOW - 2) {
            replay(f, &w, seen, UINT_MAX); /* never so slow that it expires */
        }
    }
    replay(f, &w, seen, UINT_MAX);
    kube_cache_watch_close(&w);
    for (unsigned i = 0; i < REPLAYED; i++) {
        const struct kube_item *item;

        (void)snprintf(key, sizeof key, "ns/%u", i);
        item = kube_cache_get(&f->cache, view_str(key));
        assert_int_equal(seen[i], item == NULL ? 0 : item->revision);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_item, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_item_revision, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_item_owners, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_item_of_an_earlier_release, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_item_malformed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_events_in_order, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_last_seen, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_start_in_the_past, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_slow_watch_expires, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_window_grows_for_who_is_behind, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_window_is_allocated_as_it_fills, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_patience_ends, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_history_has_a_limit_in_bytes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_window_grows_with_the_objects, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_old_events_go, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_reset_expires, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_waiters, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_definitions_after_a_gap, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_replay_is_the_cache, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
