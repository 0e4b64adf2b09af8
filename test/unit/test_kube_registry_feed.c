/* The feed of the watch caches against an etcd that answers as it is told: one that says how far it
 * is before it has sent what was until then, as etcd before 3.4.25 and 3.5.8 does. */
#include "client_script.h"

#include "kube/storage/registry/feed.h"
#include "kube/storage/registry/progress.h"
#include "test_base.h"

#define KEY "/registry/configmaps/ns/a"
#define OBJECT                                                                                     \
    "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"a\",\"namespace\":"    \
    "\"ns\"}}"
#define CREATED                                                                                    \
    {                                                                                              \
        .header = {.revision = 5}, .created = true                                                 \
    }
#define SAYS(n)                                                                                    \
    {                                                                                              \
        .header = {.revision = (n)}, .watch_id = -1                                                \
    }

static struct kvs_event written = {
    .kv = {.key = VIEW_LITERAL(KEY), .value = VIEW_LITERAL(OBJECT), .mod_revision = 7}};
#define SENDS                                                                                      \
    {                                                                                              \
        .header = {.revision = 7}, .events = &written, .n_events = 1                               \
    }

static const struct kvs_range_resp nothing = {.header = {.revision = 5}};

enum { LATE_MS = 30000 };

struct feeding {
    struct script *script;
    struct loop *loop;
    struct kube_store *store;
    struct kube_cache cache;
    struct kube_feed_target target;
    struct kube_feed *feed;
    struct kube_cache_wait wait;
    struct loop_timer late;
    bool is_late;
    bool had_object;     /* when the cache said that it had everything */
    bool was_ready_with; /* likewise, when the feed was ready for the first time */
};

static bool feeding_has_object(const struct feeding *f)
{
    return kube_cache_get(&f->cache, view_str("ns/a")) != NULL;
}

static void feeding_waited(struct kube_cache_wait *w)
{
    struct feeding *f = container_of(w, struct feeding, wait);

    f->had_object = feeding_has_object(f);
    loop_stop(f->loop);
}

static void feeding_late(struct loop_timer *t)
{
    struct feeding *f = container_of(t, struct feeding, late);

    f->is_late = true;
    loop_stop(f->loop);
}

/* As a list does that wants to have everything up to `revision`. */
static void feeding_wait(struct feeding *f, uint64_t revision)
{
    f->wait.cb = feeding_waited;
    kube_cache_wait(&f->cache, &f->wait, revision);
    kube_feed_hurry(f->feed);
    loop_timer_start(&f->late, LATE_MS);
    loop_run(f->loop);
    loop_timer_stop(&f->late);
    assert_false(f->is_late);
}

static void feeding_start(struct feeding *f, struct script *s)
{
    const struct kube_resource *r =
        kube_resource_find(view_str(""), view_str("v1"), view_str("configmaps"));

    *f = (struct feeding){.script = s};
    script_start(s);
    assert_int_equal(loop_new(&f->loop), 0);
    loop_timer_init(f->loop, &f->late, feeding_late);
    assert_int_equal(kube_store_new(f->loop, script_client(s->endpoint), &f->store), 0);
    assert_int_equal(kube_cache_init(&f->cache, r, 16), 0);
    f->target =
        (struct kube_feed_target){.prefix = view_str("/registry/configmaps/"), .cache = &f->cache};
    assert_int_equal(
        kube_feed_open(f->loop, f->store, view_str("/registry/"), &f->target, 1, NULL, &f->feed),
        0);
}

static void feeding_closed(void *ctx)
{
    loop_stop(ctx);
}

static void feeding_stop(struct feeding *f)
{
    kube_feed_close(f->feed, feeding_closed, f->loop);
    loop_run(f->loop);
    kube_store_free(f->store);
    kube_cache_fini(&f->cache);
    loop_free(f->loop);
    script_stop(f->script);
}

TEST(test_old_store_is_not_believed)
{
    struct script s = {
        .version = "3.4.23",
        .n_answers = 1,
        .answers = {{.range = &nothing}},
        .n_streams = 1,
        .streams = {{.waits = true, .responses = {CREATED, SAYS(7), SENDS}, .n_responses = 3}}};
    struct feeding f;

    feeding_start(&f, &s);
    feeding_wait(&f, 7);
    assert_true(f.had_object);
    feeding_stop(&f);
    assert_int_equal(s.n_calls, 1); /* it was not necessary to begin again */
}

/* What it says is true if nothing comes behind it. */
TEST(test_old_store_gets_on)
{
    struct script s = {
        .version = "3.5.7",
        .n_answers = 1,
        .answers = {{.range = &nothing}},
        .n_streams = 1,
        .streams = {{.waits = true, .responses = {CREATED, SAYS(9)}, .n_responses = 2}}};
    struct feeding f;

    feeding_start(&f, &s);
    feeding_wait(&f, 9);
    assert_false(f.had_object);
    feeding_stop(&f);
}

/* A store that was believed, and should not have been: whoever has seen the cache without the
 * object is told to begin again. */
TEST(test_begins_again_after_a_lie)
{
    const struct kvs_range_resp all = {
        .header = {.revision = 8}, .kvs = &written.kv, .n_kvs = 1, .count = 1};
    struct script s = {
        .version = "3.6.0",
        .n_answers = 2,
        .answers = {{.range = &nothing}, {.range = &all}},
        .n_streams = 2,
        .streams = {
            {.waits = true, .responses = {CREATED, SAYS(6), SAYS(7), SENDS}, .n_responses = 4},
            {.waits = true, .responses = {CREATED, SAYS(8), SAYS(8)}, .n_responses = 3}}};
    struct kube_cache_watch watch;
    struct feeding f;

    feeding_start(&f, &s);
    feeding_wait(&f, 6); /* it has told its version by then */
    atomic_store(&s.step, 1);
    feeding_wait(&f, 7);
    assert_false(f.had_object);
    feeding_wait(&f, 8);
    assert_true(f.had_object);
    assert_int_equal(kube_cache_watch_open(&f.cache, &watch, 7, NULL), KVS_E_COMPACTED);
    feeding_stop(&f);
    assert_int_equal(s.n_calls, 2);
}

TEST(test_repeats_an_ignored_progress_request)
{
    struct script s = {
        .version = "3.5.16",
        .n_ignored = 3,
        .n_answers = 1,
        .answers = {{.range = &nothing}},
        .n_streams = 1,
        .streams = {{.waits = true, .responses = {CREATED, SAYS(9)}, .n_responses = 2}}};
    struct feeding f;

    feeding_start(&f, &s);
    feeding_wait(&f, 9);
    feeding_stop(&f);
    assert_int_equal(s.n_ignored, 0);
}

/* The stream breaks while it owes an answer. */
TEST(test_asks_again_on_the_next_stream)
{
    struct script s = {
        .version = "3.6.0",
        .n_answers = 1,
        .answers = {{.range = &nothing}},
        .n_streams = 2,
        .streams = {{.waits = true,
                     .responses = {CREATED},
                     .n_responses = 1,
                     .finish = true,
                     .status = RPC_UNAVAILABLE,
                     .text = "gone"},
                    {.waits = true, .responses = {CREATED, SAYS(9)}, .n_responses = 2}}};
    struct feeding f;

    feeding_start(&f, &s);
    feeding_wait(&f, 9);
    feeding_stop(&f);
    assert_int_equal(s.n_creates, 2);
}

static void feeding_ready(void *ctx)
{
    struct feeding *f = ctx;

    f->was_ready_with = feeding_has_object(f);
}

/* Nobody here has its key: the cache is not loaded, and the feed not ready, until somebody has
 * written it otherwise. */
TEST(test_encrypted_object)
{
    struct kvs_kv sealed = {.key = VIEW_LITERAL(KEY),
                            .value = VIEW_LITERAL("k8s:enc:aescbc:v1:key1:text"),
                            .mod_revision = 4};
    const struct kvs_range_resp first = {
        .header = {.revision = 5}, .kvs = &sealed, .n_kvs = 1, .count = 1};
    const struct kvs_range_resp second = {
        .header = {.revision = 8}, .kvs = &written.kv, .n_kvs = 1, .count = 1};
    struct script s = {
        .version = "3.6.0",
        .n_answers = 2,
        .answers = {{.range = &first}, {.range = &second}},
        .n_streams = 2,
        .streams = {{.responses = {CREATED, SENDS}, .n_responses = 2},
                    {.waits = true, .responses = {CREATED, SAYS(8)}, .n_responses = 2}}};
    struct feeding f;

    feeding_start(&f, &s);
    kube_feed_need_all(f.feed);
    kube_feed_on_ready(f.feed, feeding_ready, &f);
    feeding_wait(&f, 8);
    assert_true(f.had_object);
    assert_true(f.was_ready_with);
    assert_false(f.cache.sealed);
    feeding_stop(&f);
    assert_int_equal(s.n_calls, 2);
}

TEST(test_versions)
{
    static const struct {
        const char *version;
        bool ok;
    } cases[] = {{"3.4.24", false}, {"3.4.25", true}, {"3.5.0", false}, {"3.5.7", false},
                 {"3.5.8", true},   {"3.6.0", true},  {"4.0.0", true},  {"3.3.99", false},
                 {"2.3.8", false},  {"", false},      {"3.5", false},   {NULL, false}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(kube_progress_version(cases[i].version), cases[i].ok);
    }
}

TEST(test_a_lagging_member_does_not_restart_the_list)
{
    const struct kvs_range_resp first = {
        .header = {.revision = 8}, .kvs = &written.kv, .n_kvs = 1, .count = 2, .more = true};
    struct script s = {
        .version = "3.6.0",
        .n_answers = 3,
        .answers = {{.range = &first},
                    {.status = RPC_OUT_OF_RANGE, .text = kvs_strerror(KVS_E_FUTURE_REV)},
                    {.range = &nothing}},
        .n_streams = 1,
        .streams = {{.waits = true, .responses = {CREATED, SAYS(8)}, .n_responses = 2}}};
    struct feeding f;

    feeding_start(&f, &s);
    feeding_wait(&f, 8);
    assert_true(f.had_object);
    feeding_stop(&f);
    assert_int_equal(s.n_calls, 3);
}

TEST(test_a_refused_list_is_repeated)
{
    const struct kvs_range_resp all = {
        .header = {.revision = 8}, .kvs = &written.kv, .n_kvs = 1, .count = 1};
    struct script s = {
        .version = "3.6.0",
        .n_answers = 2,
        .answers = {{.status = RPC_OUT_OF_RANGE, .text = kvs_strerror(KVS_E_COMPACTED)},
                    {.range = &all}},
        .n_streams = 1,
        .streams = {{.waits = true, .responses = {CREATED, SAYS(8)}, .n_responses = 2}}};
    struct feeding f;

    feeding_start(&f, &s);
    feeding_wait(&f, 8);
    assert_true(f.had_object);
    feeding_stop(&f);
    assert_int_equal(s.n_calls, 2);
}
