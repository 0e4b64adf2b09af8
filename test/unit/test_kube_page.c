/* Lists of the past, which the store has to tell: a few are read at a time, in turn, and those that
 * nobody waits for any more are not read at all. The store is the test's. */
#include "kube/storage/registry/page.h"

#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/storage/registry/store_metrics.h"
#include "test_base.h"

enum { PAGES = 6, OBJECTS = 600, UNDER_WAY_MAX = 2 };

struct reader {
    struct kube_page page;
    struct arena arena;
    unsigned n_asked;
    unsigned n_ended;
};

static struct {
    struct kube_registry registry;
    struct kube_filter filter;
    struct reader readers[PAGES];
    unsigned asked[PAGES * OBJECTS]; /* which page, in order */
    unsigned n_asked;
    unsigned n_answered;
    kvs_range_cb cb;
    unsigned limit[PAGES];
    unsigned in_time;     /* keys of an answer at most */
    unsigned from[PAGES]; /* first object of what each has asked for */
    struct list posted;
} world;

/* --- the store -------------------------------------------------------------------------------- */

void kube_store_post(struct kube_store *s, struct kube_store_message *m)
{
    (void)s;
    list_push_back(&world.posted, &m->node);
}

/* Nothing is encrypted. */
bool kube_store_can_open(struct kube_store *s,
                         struct kube_store_message *m,
                         const struct kvs_kv *kvs,
                         size_t n)
{
    (void)s;
    (void)m;
    (void)kvs;
    (void)n;
    return true;
}

int kube_store_open(struct kube_store *s,
                    const struct kvs_kv *kv,
                    struct buf *to,
                    struct kvs_view *ret_value)
{
    (void)s;
    (void)to;
    *ret_value = kv->value;
    return 0;
}

int kube_store_range(struct kube_store *s,
                     const struct kvs_range_req *req,
                     kvs_range_cb cb,
                     void *ctx)
{
    struct reader *r = container_of(ctx, struct reader, page);
    unsigned i = (unsigned)(r - world.readers);
    unsigned number = 0;

    (void)s;
    assert_int_equal(req->revision, 7);
    r->n_asked++;
    world.from[i] = req->key.len > strlen("/registry/pods/") &&
                            sscanf(req->key.data, "/registry/pods/a/p%u", &number) == 1
                        ? number + 1
                        : 0;
    world.limit[i] = (unsigned)req->limit;
    world.asked[world.n_asked++] = i;
    world.cb = cb;
    return 0;
}

void kvs_resp_keep(const void *resp)
{
    (void)resp;
}

void kvs_resp_free(const void *resp)
{
    (void)resp;
}

size_t kvs_prefix_end(struct kvs_view prefix, void *ret_end)
{
    memcpy(ret_end, prefix.data, prefix.len);
    return prefix.len;
}

/* Answers the oldest question, and lets the page know. */
static void answer(void)
{
    static struct kvs_kv kvs[OBJECTS];
    static char texts[OBJECTS][2][64];
    unsigned i = world.asked[world.n_answered++];
    unsigned n =
        OBJECTS - world.from[i] < world.limit[i] ? OBJECTS - world.from[i] : world.limit[i];
    const struct kvs_error error = {.code = n > world.in_time ? KVS_E_DEADLINE_EXCEEDED : 0};
    struct kvs_range_resp resp = {.kvs = kvs, .n_kvs = n, .more = world.from[i] + n < OBJECTS};

    for (unsigned k = 0; k < n; k++) {
        unsigned number = world.from[i] + k;

        (void)snprintf(texts[k][0], 64, "/registry/pods/a/p%05u", number);
        (void)snprintf(texts[k][1], 64, "{\"metadata\":{\"name\":\"p%05u\",\"uid\":\"u\"}}",
                       number);
        kvs[k] = (struct kvs_kv){
            .key = view_str(texts[k][0]), .value = view_str(texts[k][1]), .mod_revision = 5};
    }
    world.cb(&world.readers[i].page, &error, error.code == 0 ? &resp : NULL);
    while (!list_empty(&world.posted)) {
        struct list *node = list_pop_front(&world.posted);
        struct kube_store_message *m = list_entry(node, struct kube_store_message, node);

        m->deliver(m);
    }
}

/* --- the readers ------------------------------------------------------------------------------ */

static void on_page(struct kube_page *p)
{
    container_of(p, struct reader, page)->n_ended++;
}

static uint64_t no_time(void *ctx)
{
    (void)ctx;
    return 0;
}

static const struct clock still = {no_time, no_time, NULL};

static int set_up(void **state)
{
    (void)state;
    memset(&world, 0, sizeof world);
    list_init(&world.posted);
    list_init(&world.registry.paging);
    world.in_time = OBJECTS;
    world.registry.clock = &still;
    world.registry.prefix = (char *)(uintptr_t) "/registry/";
    for (unsigned i = 0; i < PAGES; i++) {
        struct reader *r = &world.readers[i];

        arena_init(&r->arena, 0);
        r->page = (struct kube_page){
            .cb = on_page,
            .registry = &world.registry,
            .resource = kube_resource_find(view_str(""), view_str("v1"), view_str("pods")),
            .filter = &world.filter,
            .arena = &r->arena,
            .revision = 7};
        assert_int_equal(kube_page_read(&r->page), 0);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 0; i < PAGES; i++) {
        kube_page_close(&world.readers[i].page);
        arena_fini(&world.readers[i].arena);
    }
    return 0;
}

TEST_WITH(test_few_at_a_time_in_turn, set_up, tear_down)
{
    while (world.n_answered < world.n_asked) {
        assert_true(world.n_asked - world.n_answered <= UNDER_WAY_MAX);
        answer();
    }
    assert_int_equal(world.n_asked, PAGES * 3);
    for (unsigned i = 0; i < world.n_asked; i++) {
        assert_int_equal(world.asked[i], i % PAGES);
    }
    for (unsigned i = 0; i < PAGES; i++) {
        assert_int_equal(world.readers[i].n_ended, 1);
        assert_int_equal(world.readers[i].page.status, 0);
        assert_int_equal(world.readers[i].page.n, OBJECTS);
    }
}

TEST_WITH(test_nothing_is_read_for_nobody, set_up, tear_down)
{
    for (unsigned i = 0; i < PAGES; i++) {
        world.readers[i].page.dropped = i != 3;
    }
    while (world.n_answered < world.n_asked) {
        answer();
    }
    for (unsigned i = 0; i < PAGES; i++) {
        bool was_asked = i < UNDER_WAY_MAX;

        assert_int_equal(world.readers[i].n_ended, 1);
        assert_int_equal(world.readers[i].n_asked, i == 3 ? 3 : was_asked);
        assert_int_equal(world.readers[i].page.status, i == 3 ? 0 : KVS_E_CANCELED);
    }
}

static void answer_only_the_first_reader(void)
{
    for (unsigned i = 1; i < PAGES; i++) {
        world.readers[i].page.dropped = true;
    }
    while (world.n_answered < world.n_asked) {
        answer();
    }
    assert_int_equal(world.readers[0].n_ended, 1);
}

TEST_WITH(test_a_slow_store_is_asked_for_less, set_up, tear_down)
{
    world.in_time = 200;
    answer_only_the_first_reader();
    assert_int_equal(world.readers[0].page.status, 0);
    assert_int_equal(world.readers[0].page.n, OBJECTS);
}

TEST_WITH(test_a_silent_store_is_an_error, set_up, tear_down)
{
    world.in_time = 0;
    answer_only_the_first_reader();
    assert_int_equal(world.readers[0].page.status, KVS_E_DEADLINE_EXCEEDED);
    assert_int_equal(world.limit[0], 1);
}
