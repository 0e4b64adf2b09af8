/* A new leader whose caches are late: it does not begin before they show what the last one did. */
#include "kube/control/runner/election.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "kube_world.h"

static void led(void *ctx)
{
    ++*(unsigned *)ctx;
}

static void closed(void *ctx)
{
    *(struct control_election **)ctx = NULL;
}

static struct control_election *open_election(struct kube_world *w, unsigned *n_led)
{
    const struct control_election_options options = {.loop = w->loop,
                                                     .client = &w->client,
                                                     .clock = &w->clock,
                                                     .name = "part",
                                                     .identity = "me",
                                                     .retry_ms = 1,
                                                     .lead = led,
                                                     .lost = led,
                                                     .ctx = n_led};
    struct control_election *e = NULL;

    assert_int_equal(control_election_open(&options, &e), 0);
    return e;
}

static void close_election(struct kube_world *w, struct control_election *e)
{
    control_election_close(e, closed, &e);
    while (e != NULL) {
        (void)loop_turn(w->loop, true);
    }
}

/* The lease is won and renewed, as the revisions show, while the other caches hear of nothing. */
static void hold_the_lease(struct kube_world *w)
{
    uint64_t until = w->revision + 10;

    while (w->revision < until) {
        (void)loop_turn(w->loop, true);
    }
}

static void leads_when_caches_have_caught_up(void **state)
{
    struct kube_world *w = world_new();
    unsigned n_led = 0;
    struct control_election *e;

    (void)state;
    w->is_late = true;
    e = open_election(w, &n_led);
    hold_the_lease(w);
    assert_int_equal(n_led, 0);
    assert_false(control_election_is_leading(e));
    w->is_late = false;
    while (n_led == 0) {
        (void)loop_turn(w->loop, true);
    }
    assert_true(control_election_is_leading(e));
    close_election(w, e);
    assert_int_equal(n_led, 1);
    world_free(w);
}

/* It ends while it waits: nobody is told anything. */
static void closes_while_caches_are_late(void **state)
{
    struct kube_world *w = world_new();
    unsigned n_led = 0;
    struct control_election *e;

    (void)state;
    w->is_late = true;
    e = open_election(w, &n_led);
    hold_the_lease(w);
    close_election(w, e);
    w->is_late = false;
    world_put(w, "{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'c','namespace':'a'}}");
    assert_int_equal(n_led, 0);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leads_when_caches_have_caught_up),
        cmocka_unit_test(closes_while_caches_are_late),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
