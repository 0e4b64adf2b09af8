/* Finding objects by a field through the index gives what looking at all of them gives, whatever
 * happened in between. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/view.h"
#include "kube_world.h"

enum { NODES = 7, PODS = 60, ROUNDS = 100, CHANGES_MAX = 30, GAP_ROUND = 50, GAP = 4200 };

static struct kube_world *world;
static size_t n_looks;

static bool is_on(const struct kube_item *pod, const char *node)
{
    struct kvs_view value;

    return kube_item_field(pod, VIEW_LITERAL("spec.nodeName"), &value) &&
           view_equal_str(value, node);
}

/* "n3"; the first is no node. */
static void print_node(unsigned i, char text[16])
{
    (void)snprintf(text, 16, "n%u", i);
    if (i == 0) {
        text[0] = '\0';
    }
}

/* The same pods in the same order. */
static void look(struct control_sync *s, struct kvs_view key)
{
    const struct kube_cache *pods = control_cache(s->control, "pods");

    (void)key;
    for (unsigned i = 0; i < NODES; i++) {
        char node[16];
        struct control_filter filter = {.field = "spec.nodeName"};
        struct kube_keymap_at at = {0, 0};
        struct kube_item **found;
        struct kube_item *pod;
        size_t seen = 0;
        size_t n;

        print_node(i, node);
        filter.value = view_str(node);
        n = control_find(s, "pods", &filter, &found);
        while ((pod = kube_keymap_next(&pods->objects, &at, NULL)) != NULL) {
            if (is_on(pod, node)) {
                assert_true(seen < n);
                assert_ptr_equal(found[seen++], pod);
            }
        }
        assert_int_equal(seen, n);
    }
    n_looks++;
}

static void
map_none(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    (void)m;
    (void)old;
    (void)now;
}

static void change_pod(struct rng *rng)
{
    unsigned pod = (unsigned)rng_below(rng, PODS);
    unsigned node = (unsigned)rng_below(rng, NODES);
    char name[16];
    char text[512];

    (void)snprintf(text, sizeof text, "a/p%u", pod);
    if (rng_below(rng, 4) == 0) {
        if (world_item(world, "pods", text) != NULL) {
            world_remove(world, "pods", text);
        }
        return;
    }
    print_node(node, name);
    (void)snprintf(text, sizeof text,
                   "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p%u','namespace':'a'},"
                   "'spec':{'nodeName':'%s','containers':[{'name':'c','image':'i'}]}}",
                   pod, name);
    world_put(world, text);
}

static void ask(unsigned round)
{
    char text[256];

    (void)snprintf(text, sizeof text,
                   "{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'c','namespace':'a'},"
                   "'data':{'round':'%u'}}",
                   round);
    world_put(world, text);
    world_settle(world);
}

static void test_index_is_exact(void **state)
{
    const struct control_watch watches[] = {
        {"configmaps", control_map_self}, {"pods", map_none}, {NULL, NULL}};
    const struct controller looker = {.name = "looker", .watches = watches, .sync = look};
    const struct controller *const controllers[] = {&looker, NULL};
    struct rng rng;

    (void)state;
    rng_init(&rng, 7);
    world = world_new();
    world_control(world, controllers);
    for (unsigned round = 0; round < ROUNDS; round++) {
        /* Once more than the window of events holds. */
        size_t n = round == GAP_ROUND ? GAP : rng_below(&rng, CHANGES_MAX);

        for (size_t i = 0; i < n; i++) {
            change_pod(&rng);
        }
        ask(round);
    }
    assert_int_equal(n_looks, ROUNDS);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_index_is_exact)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
