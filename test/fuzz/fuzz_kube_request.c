/* Whole requests, "METHOD TARGET CONTENT-TYPE USER\nBODY", through routing, decoding, patches,
 * apply, admission and validation. The registry has the objects of kube_request_objects.txt;
 * requests are dry runs, so that each input meets the same cluster. Every answer has to be readable
 * JSON, and no request may use a second of CPU. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/assert.h"
#include "base/text_file.h"
#include "base/tree.h"
#include "input.h"
#include "kube/access/admission/config.h"
#include "kube/storage/registry/registry.h"
#include "kvstore/node.h"
#include "request_mutator.h"

int LLVMFuzzerInitialize(int *argc, char ***argv);

enum { OBJECTS_MAX = 100, READY_MS = 60000 };

struct request {
    struct kvs_view method;
    struct kvs_view target;
    struct kvs_view media;
    struct kvs_view user;
    struct kvs_view body;
};

static struct {
    char dir[32];
    struct loop *loop;
    struct kvs_node *node;
    struct kube_registry *registry;
    struct kube_admission_config admission;
    struct buf text; /* of `created` */
    struct request created[OBJECTS_MAX];
    size_t n_created;
    bool is_done;
} world = {.dir = "/tmp/keelson-fuzz-XXXXXX"};

static struct request request_read(struct kvs_view head, struct kvs_view body)
{
    struct request r = {.body = body};

    r.method = take(&head, ' ');
    r.target = take(&head, ' ');
    r.media = take(&head, ' ');
    r.user = head;
    return r;
}

/* --- requests --------------------------------------------------------------------------------- */

static void world_wait(void)
{
    while (!world.is_done) {
        (void)loop_turn(world.loop, true);
    }
    world.is_done = false;
}

static void request_done(struct kube_request *q)
{
    (void)q;
    world.is_done = true;
}

static void check_answer(struct kube_request *q)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *answer;

    if (q->status.code != 0) {
        buf_clear(&q->json);
        kube_status_write(&q->status, &q->json);
    }
    kvs_assert(doc != NULL);
    kvs_assert(kube_json_read_into(doc, buf_view(&q->json), &limits, &answer, NULL) == 0);
    yyjson_mut_doc_free(doc);
}

static void request_send(const struct request *r, bool is_dry)
{
    static const struct kvs_view nodes = {KUBE_GROUP_NODES, sizeof KUBE_GROUP_NODES - 1};
    const struct kube_user node = {
        .name = view_str("system:node:o"), .groups = &nodes, .n_groups = 1};
    const struct kube_user admin = {.name = view_str("admin")};
    struct kvs_view options = r->target;
    struct kvs_view path = take(&options, '?');
    struct kube_request q;
    struct kube_route route;
    struct kube_query query;
    ARENA(arena);

    kube_request_init(&q);
    if (kube_route_parse(&arena, kube_registry_catalog(world.registry), r->method, path, options,
                         &route, &query, &q.status) == 0 &&
        route.kind == KUBE_ROUTE_RESOURCE) {
        query.dry_run = is_dry;
        q.cb = request_done;
        q.arena = &arena;
        q.route = &route;
        q.query = &query;
        q.media = kube_media_parse(r->media);
        q.body = r->body;
        q.user_agent = view_str("fuzz");
        q.user = view_equal_str(r->user, "node") ? &node : &admin;
        q.has_waited = true; /* no controller is going to make a missing service account */
        kvs_assert(kube_registry_submit(world.registry, &q) == 0);
        world_wait();
        check_answer(&q);
    }
    if (!is_dry && q.status.code != 0) {
        (void)fprintf(stderr, "%.*s: %.*s\n", (int)path.len, (const char *)path.data,
                      (int)q.status.message.len, (const char *)q.status.message.data);
        abort();
    }
    kube_request_fini(&q);
}

static double thread_cpu_s(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view body = view_make(data, size);
    const struct kvs_view head = take(&body, '\n');
    const struct request r = request_read(head, body);
    uint64_t revision = kube_registry_revision(world.registry);
    double begun_s = thread_cpu_s();

    request_send(&r, true);
    kvs_assert(thread_cpu_s() - begun_s < 1);
    kvs_assert(kube_registry_revision(world.registry) == revision);
    return 0;
}

/* --- the cluster ------------------------------------------------------------------------------ */

static void world_ready(void *ctx)
{
    (void)ctx;
    world.is_done = true;
}

static void world_remove(void)
{
    (void)tree_remove(world.dir);
}

static void world_open(void)
{
    struct kube_registry_options registry = {
        .clock = clock_system(), .seed = 1, .serves = true, .admission = &world.admission};
    struct kvs_node_options node;
    struct kvs_error error = {0};
    struct kvs_client *client;

    kvs_assert(mkdtemp(world.dir) != NULL && atexit(world_remove) == 0);
    kvs_node_options_init(&node);
    node.data_dir = world.dir;
    node.listen_client_urls = NULL;
    node.listen_peer_urls = NULL;
    node.log_level = KVS_LOG_WARN;
    kube_admission_config_init(&world.admission);
    kvs_assert(kube_plugins_enable("AlwaysPullImages,DenyServiceExternalIPs,"
                                   "ExtendedResourceToleration,LimitPodHardAntiAffinityTopology,"
                                   "PodNodeSelector,PodTolerationRestriction",
                                   &world.admission.plugins, &error) == 0);
    kvs_assert(kvs_node_open(&node, &world.node, &error) == 0);
    kvs_assert(kvs_node_wait_ready(world.node, READY_MS) == 0);
    kvs_assert(kvs_client_open_node(world.node, &client, &error) == 0);
    kvs_assert(loop_new(&world.loop) == 0);
    registry.loop = world.loop;
    kvs_assert(kube_store_new(world.loop, client, &registry.store) == 0);
    kvs_assert(kube_registry_open(&registry, &world.registry) == 0);
    kube_registry_on_ready(world.registry, world_ready, NULL);
    world_wait();
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libFuzzer's signature */
int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    struct kvs_error error = {0};
    struct kvs_view text;

    (void)argc;
    (void)argv;
    world_open();
    buf_init(&world.text);
    kvs_assert(text_file_read(REQUEST_OBJECTS, KUBE_JSON_BYTES_MAX, &world.text, &error) == 0);
    for (text = buf_view(&world.text); text.len > 0;) {
        const struct kvs_view head = take(&text, '\n');
        const struct request r = request_read(head, take(&text, '\n'));
        uint64_t revision = kube_registry_revision(world.registry);

        request_send(&r, false);
        while (kube_registry_revision(world.registry) == revision) {
            (void)loop_turn(world.loop, true);
        }
        kvs_assert(world.n_created < OBJECTS_MAX);
        world.created[world.n_created] = r;
        world.n_created += view_equal_str(r.method, "POST");
    }
    return 0;
}

/* --- new inputs ------------------------------------------------------------------------------- */

/* Any kind of write to one of the objects. */
static void mutate_begin(struct rng *rng, struct buf *to)
{
    static const char *const verbs[][2] = {{"PUT", "application/json"},
                                           {"PATCH", "application/merge-patch+json"},
                                           {"PATCH", "application/strategic-merge-patch+json"},
                                           {"PATCH", "application/apply-patch+yaml"}};
    static const char *const subs[] = {"",        "",       "",        "/status",
                                       "/status", "/scale", "/resize", "/ephemeralcontainers"};
    const struct request *r = &world.created[rng_below(rng, world.n_created)];
    const char *const *verb = verbs[rng_below(rng, ARRAY_LEN(verbs))];
    const char *user = rng_percent(rng, 10) ? "node" : "admin";
    bool is_definition = memmem(r->target.data, r->target.len, "definitions", 11) != NULL;

    if (rng_percent(rng, 30)) {
        buf_printf(to, "POST %.*s application/json %s\n", (int)r->target.len,
                   (const char *)r->target.data, user);
    } else {
        buf_printf(to, "%s %.*s/%s%s?fieldManager=m %s %s\n", verb[0], (int)r->target.len,
                   (const char *)r->target.data, is_definition ? "things.example.com" : "o",
                   subs[rng_below(rng, ARRAY_LEN(subs))], verb[1], user);
    }
    buf_append_view(to, r->body);
}

size_t mutate_input(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
    struct kvs_view body = view_make(data, size);
    bool is_made = true;
    BUF(next);
    struct rng rng;

    rng_init(&rng, seed);
    if (rng_percent(&rng, 3)) {
        mutate_begin(&rng, &next);
    } else {
        buf_append_view(&next, take(&body, '\n'));
        buf_append_u8(&next, '\n');
        is_made = rng_percent(&rng, 75) && mutator_write(&rng, body, &next);
    }
    if (is_made && !next.failed && next.len <= size_max) {
        memcpy(data, next.data, next.len);
        size = next.len;
    } else {
        size = LLVMFuzzerMutate(data, size, size_max);
    }
    return size;
}
