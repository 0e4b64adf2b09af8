/* Controllers and the scheduler go on after memory or room for events was short. */
#include "kube_json_text.h"

#include <stdio.h>

#include "base/search.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/runner/events.h"
#include "kube/control/scheduler/driver/driver.h"
#include "kube_world.h"

enum { LARGE = 1 << 20 };

static struct kube_world *world;
static struct buf logged;
static size_t refused_from; /* bytes of one allocation */

static void *limited_realloc(void *ctx, void *old, size_t size)
{
    return size >= refused_from ? NULL : countdown_realloc(ctx, old, size);
}

static void keep_line(void *ctx, const char *line, size_t len)
{
    buf_append(ctx, line, len);
}

static int set_up(void **state)
{
    static const struct kvs_allocator limited = {limited_realloc, countdown_free, NULL};

    (void)state;
    refused_from = SIZE_MAX;
    kvs_alloc_set(&limited);
    buf_init(&logged);
    world = world_new();
    world->log = log_new(LOG_DEBUG, LOG_FORMAT_JSON, keep_line, &logged);
    return 0;
}

static int tear_down(void **state)
{
    struct log *log = world->log;

    (void)state;
    world_free(world);
    log_free(log);
    buf_fini(&logged);
    kvs_alloc_set(NULL);
    return 0;
}

static void set_flag(void *ctx)
{
    *(bool *)ctx = true;
}

static void turn_until(const bool *flag)
{
    while (!*flag) {
        (void)loop_turn(world->loop, false);
    }
}

TEST_WITH(test_a_service_that_could_not_be_read_gets_its_pods, set_up, tear_down)
{
    static const struct controller *const controllers[] = {&controller_endpoints, NULL};
    BUF(service);

    buf_printf(&service,
               "{'apiVersion':'v1','kind':'Service','metadata':{'name':'s','namespace':'a',"
               "'annotations':{'a':'%*s'}},'spec':{'selector':{'app':'x'},'ports':[{'port':80}]}}",
               LARGE, "");
    buf_append_u8(&service, 0);
    world_put(world, (const char *)service.data);
    refused_from = LARGE;
    world_control(world, controllers);
    world_advance(world, 1000);
    assert_true(view_contains(buf_view(&logged), "a sync failed"));
    assert_int_equal(world_count(world, "endpoints"), 0);

    refused_from = SIZE_MAX;
    world_advance(world, 60000);
    assert_int_equal(world_count(world, "endpoints"), 1);
    world_put(world, "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'a',"
                     "'labels':{'app':'x'}},'spec':{'containers':[{'name':'c'}]},"
                     "'status':{'podIP':'10.0.0.7','podIPs':[{'ip':'10.0.0.7'}]}}");
    world_advance(world, 1000);
    assert_true(view_contains(kube_item_json(world_item(world, "endpoints", "a/s")), "10.0.0.7"));
}

TEST_WITH(test_the_scheduler_starts_again, set_up, tear_down)
{
    struct sched_driver_options options = {
        .loop = world->loop, .client = &world->client, .clock = &world->clock, .log = world->log};
    struct sched_config *config;
    struct sched_driver *driver;
    bool is_closed = false;

    world_put(world, "{'apiVersion':'v1','kind':'Node','metadata':{'name':'n'},"
                     "'status':{'allocatable':{'pods':'1'}}}");
    world_put(world, "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'a',"
                     "'uid':'u'},'spec':{'containers':[{'name':'c'}]}}");
    assert_int_equal(sched_config_read(view_str(""), view_str(""), NULL, &config, NULL), 0);
    options.sched.config = config;
    assert_int_equal(sched_driver_open(&options, &driver), 0);
    alloc_countdown = 1;
    while (!view_contains(kube_item_json(world_item(world, "pods", "a/p")), "\"nodeName\":\"n\"")) {
        (void)loop_turn(world->loop, true);
    }
    assert_true(view_contains(buf_view(&logged), "restarting the scheduler"));
    sched_driver_close(driver, set_flag, &is_closed);
    turn_until(&is_closed);
    sched_config_free(config);
}

static void post_event(struct control_events *events, unsigned number)
{
    struct control_event event = {.about = {.api_version = view_str("v1"),
                                            .kind = view_str("Pod"),
                                            .namespace = view_str("a")},
                                  .type = view_str("Normal"),
                                  .reason = view_str("Seen"),
                                  .message = view_str("seen")};
    char name[16];

    (void)snprintf(name, sizeof name, "p%u", number);
    event.about.name = event.about.uid = view_str(name);
    control_events_post(events, &event);
}

TEST_WITH(test_too_many_events_are_dropped, set_up, tear_down)
{
    const struct control_events_options options = {.loop = world->loop,
                                                   .client = &world->client,
                                                   .clock = &world->clock,
                                                   .log = world->log,
                                                   .component = "test"};
    struct control_events *events;
    bool is_closed = false;

    assert_int_equal(control_events_open(&options, &events), 0);
    for (unsigned i = 0; i < 260; i++) {
        post_event(events, i);
    }
    world_settle(world);
    assert_int_equal(world_count(world, "events"), 256);
    assert_true(view_contains(buf_view(&logged), "\"dropped\":4"));
    post_event(events, 259);
    world_settle(world);
    assert_int_equal(world_count(world, "events"), 257);
    control_events_close(events, set_flag, &is_closed);
    turn_until(&is_closed);
}

TEST_WITH(test_events_of_a_deleted_object_are_forgotten, set_up, tear_down)
{
    const struct control_events_options options = {
        .loop = world->loop, .client = &world->client, .clock = &world->clock, .component = "test"};
    struct control_events *events;
    bool is_closed = false;

    assert_int_equal(control_events_open(&options, &events), 0);
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < 3; i++) {
            post_event(events, i);
        }
        control_events_forget(events, view_str("p0")); /* while its event is under way */
        world_settle(world);
        assert_int_equal(world_count(world, "events"), 3 + round);
        control_events_forget(events, view_str("p1"));
    }
    control_events_close(events, set_flag, &is_closed);
    turn_until(&is_closed);
}
