/* A new leader of a large cluster gives the loop back while it starts, because it has a lease to
 * renew. It still acts only when it knows everything. */
#include "test_base.h"

#include <stdio.h>

#include "base/search.h"
#include "base/view.h"
#include "kube/control/scheduler/driver/driver.h"
#include "kube_world.h"

enum { SECOND_NS = 1000000000, N_SLOW = 3, N_PODS = 5000 };

static struct kube_world *world;
static struct loop_hook turn_end; /* One call of loop_turn may end several turns. */
static unsigned n_turns;          /* in which a controller has worked */
static unsigned n_mapped;
static unsigned n_synced;
static unsigned n_mapped_at_first_sync;

static void take_a_second(void)
{
    world->now_ns += SECOND_NS;
    loop_hook_mark(&turn_end);
}

static void
slow_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    take_a_second();
    n_mapped++;
    control_map_self(m, old, now);
}

static void slow_sync(struct control_sync *s, struct kvs_view key)
{
    (void)s;
    (void)key;
    take_a_second();
    if (n_synced++ == 0) {
        n_mapped_at_first_sync = n_mapped;
    }
}

static int set_up(void **state)
{
    (void)state;
    world = world_new();
    n_turns = 0;
    n_mapped = 0;
    n_synced = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    loop_hook_fini(&turn_end);
    world_free(world);
    return 0;
}

static void put_map(const char *name)
{
    char text[100];

    (void)snprintf(
        text, sizeof text,
        "{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'%s','namespace':'a'}}", name);
    world_put(world, text);
}

static void start_slow_controllers(void (*at_turn_end)(struct loop_hook *h))
{
    static const struct control_watch watches[] = {{"configmaps", slow_map}, {NULL, NULL}};
    static const struct controller slow = {.name = "slow", .watches = watches, .sync = slow_sync};
    static const struct controller *const controllers[N_SLOW + 1] = {&slow, &slow, &slow, NULL};

    put_map("c");
    loop_hook_init(world->loop, &turn_end, LOOP_PHASE_FLUSH, at_turn_end);
    world_control(world, controllers);
}

static void count_turn(struct loop_hook *h)
{
    (void)h;
    n_turns++;
}

TEST_WITH(slow_controllers_list_and_sync_in_separate_turns, set_up, tear_down)
{
    start_slow_controllers(count_turn);
    world_settle(world);
    assert_int_equal(n_mapped_at_first_sync, N_SLOW);
    assert_int_equal(n_synced, N_SLOW);
    assert_int_equal(n_turns, 2 * N_SLOW);
}

static void make_one_gap(struct loop_hook *h)
{
    struct kube_cache *cache = kube_client_cache(&world->client, control_resource("configmaps"));
    struct kube_item *item = kube_item_ref(world_item(world, "configmaps", "a/c"));

    h->fn = count_turn;
    kube_cache_reset(cache);
    assert_int_equal(kube_cache_put(cache, item), 0);
    kube_cache_loaded(cache, world->revision);
    kube_cache_wake(cache);
}

TEST_WITH(a_gap_amid_the_lists_makes_all_list_again, set_up, tear_down)
{
    start_slow_controllers(make_one_gap);
    world_settle(world);
    assert_int_equal(n_mapped_at_first_sync, 2 * N_SLOW);
}

static char seen[16];

static void
noting_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    char *end = seen + strlen(seen);

    (void)m;
    take_a_second();
    end[0] = now == NULL ? '-' : '+';
    end[1] = *(const char *)(now == NULL ? old : now)->name.data;
}

static void change_once(struct loop_hook *h)
{
    h->fn = count_turn;
    assert_string_equal(seen, "+a");
    world_remove(world, "configmaps", "a/c");
    put_map("d");
}

/* The garbage collector counts dependents, and would miss some in any other order. */
TEST_WITH(changes_amid_a_list_come_after_it, set_up, tear_down)
{
    static const struct control_watch watches[] = {{"configmaps", noting_map}, {NULL, NULL}};
    static const struct controller noting = {.name = "n", .watches = watches, .sync = slow_sync};
    static const struct controller *const controllers[] = {&noting, NULL};

    put_map("a");
    put_map("b");
    put_map("c");
    loop_hook_init(world->loop, &turn_end, LOOP_PHASE_FLUSH, change_once);
    world_control(world, controllers);
    world_settle(world);
    assert_string_equal(seen, "+a+b+c-c+d");
}

static void set_flag(void *ctx)
{
    *(bool *)ctx = true;
}

static void put_node(const char *name, unsigned n_pods)
{
    char text[200];

    (void)snprintf(text, sizeof text,
                   "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%s'},"
                   "'status':{'allocatable':{'pods':'%u'}}}",
                   name, n_pods);
    world_put(world, text);
}

static void put_pod(unsigned number, const char *node)
{
    char text[200];

    (void)snprintf(text, sizeof text,
                   "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p%04u','namespace':'a',"
                   "'uid':'u%u'},'spec':{'nodeName':'%s','containers':[{'name':'c'}]}}",
                   number, number, node);
    world_put(world, text);
}

static bool first_pod_has(const char *text)
{
    return view_contains(kube_item_json(world_item(world, "pods", "a/p0000")), text);
}

static void add_node(struct loop_hook *h)
{
    (void)h;
    put_node("new", 1);
}

/* The pod that waits is read first. A node with room appears after the first turn. */
TEST_WITH(the_scheduler_reads_many_pods_in_several_turns, set_up, tear_down)
{
    struct sched_driver_options options = {
        .loop = world->loop, .client = &world->client, .clock = &world->clock};
    struct sched_config *config;
    struct sched_driver *driver;
    bool is_closed = false;

    put_node("full", N_PODS);
    for (unsigned i = 0; i <= N_PODS; i++) {
        put_pod(i, i == 0 ? "" : "full");
    }
    assert_int_equal(sched_config_read(view_str(""), view_str(""), NULL, &config, NULL), 0);
    options.sched.config = config;
    assert_int_equal(sched_driver_open(&options, &driver), 0);
    loop_hook_init(world->loop, &turn_end, LOOP_PHASE_FLUSH, add_node);
    loop_hook_mark(&turn_end);
    while (!first_pod_has("PodScheduled") && !first_pod_has("\"nodeName\":\"")) {
        (void)loop_turn(world->loop, true);
    }
    assert_true(first_pod_has("\"nodeName\":\"new\""));
    sched_driver_close(driver, set_flag, &is_closed);
    while (!is_closed) {
        (void)loop_turn(world->loop, true);
    }
    sched_config_free(config);
}
