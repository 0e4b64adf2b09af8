/* What a changed pod costs the controller of EndpointSlices, in allocations: nothing here depends
 * on the machine. bench/endpoints_bench.c measures the time. */
#include <stdio.h>

#include "kube/control/controllers/controllers.h"
#include "kube_world.h"
#include "test_base.h"

enum { SERVICES = 5 };

static size_t n_read;
static size_t n_matched; /* looks at the labels of an object */

int __real_kube_json_read_into(yyjson_mut_doc *doc,
                               struct kvs_view text,
                               const struct kube_json_limits *limits,
                               yyjson_mut_val **ret_value,
                               struct kvs_error *error);
int __wrap_kube_json_read_into(yyjson_mut_doc *doc,
                               struct kvs_view text,
                               const struct kube_json_limits *limits,
                               yyjson_mut_val **ret_value,
                               struct kvs_error *error);

/* In its place (CMakeLists.txt): every object that a controller looks into is read by it. */
int __wrap_kube_json_read_into(yyjson_mut_doc *doc,
                               struct kvs_view text,
                               const struct kube_json_limits *limits,
                               yyjson_mut_val **ret_value,
                               struct kvs_error *error)
{
    n_read++;
    return __real_kube_json_read_into(doc, text, limits, ret_value, error);
}

__typeof__(kube_item_label) __real_kube_item_label, __wrap_kube_item_label;

bool __wrap_kube_item_label(const struct kube_item *item,
                            struct kvs_view name,
                            struct kvs_view *ret)
{
    n_matched++;
    return __real_kube_item_label(item, name, ret);
}

__typeof__(kube_label_selector_matches_labels) __real_kube_label_selector_matches_labels,
    __wrap_kube_label_selector_matches_labels;

bool __wrap_kube_label_selector_matches_labels(const struct kube_label_selector *s,
                                               const struct kube_label *labels,
                                               size_t n)
{
    n_matched++;
    return __real_kube_label_selector_matches_labels(s, labels, n);
}

static void put_pod(struct kube_world *w, unsigned n, const char *ready)
{
    char json[768];

    (void)snprintf(json, sizeof json,
                   "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p%05u','namespace':'a',"
                   "'uid':'u%05u','labels':{'app':'web','own':'%u'}},"
                   "'spec':{'nodeName':'n1','containers':"
                   "[{'name':'c','image':'i'}]},'status':{'phase':'Running','podIP':'10.0.%u.%u',"
                   "'conditions':[{'type':'Ready','status':'%s'}]}}",
                   n, n, n, n >> 8 & 255, n & 255, ready);
    world_put(w, json);
}

/* Objects read when one of `pods` pods behind all services stops being ready. */
static size_t cost_of_a_change(unsigned pods)
{
    static const struct controller *const controllers[] = {&controller_endpoint_slice, NULL};
    struct kube_world *w = world_new();
    size_t before;

    for (unsigned i = 0; i < pods; i++) {
        put_pod(w, i, "True");
    }
    for (unsigned i = 0; i < SERVICES; i++) {
        char json[256];

        (void)snprintf(json, sizeof json,
                       "{'apiVersion':'v1','kind':'Service','metadata':{'name':'s%u','namespace':"
                       "'a','uid':'us%u'},'spec':{'selector':{'app':'web'},'ports':[{'port':80}]}}",
                       i, i);
        world_put(w, json);
    }
    world_control(w, controllers);
    world_advance(w, 5000);
    put_pod(w, 8, "False"); /* after this it knows what it has written itself */
    world_advance(w, 5000);
    before = n_read;
    put_pod(w, 7, "False");
    world_advance(w, 5000);
    before = n_read - before;
    world_free(w);
    return before;
}

/* One slice of each service is written anew, however many there are. */
TEST(a_changed_pod_costs_its_slice)
{
    size_t few = cost_of_a_change(200);
    size_t many = cost_of_a_change(2000);

    assert_true(few > 0);
    if (many > few + SERVICES) {
        fail_msg("%zu objects read with 200 pods, %zu with 2000", few, many);
    }
}

static void put_service(struct kube_world *w, unsigned n, unsigned pod)
{
    char json[256];

    (void)snprintf(
        json, sizeof json,
        "{'apiVersion':'v1','kind':'Service','metadata':{'name':'s%u','namespace':'a',"
        "'uid':'us%u'},'spec':{'selector':{'app':'web','own':'%u'},'ports':[{'port':80}]}}",
        n, n, pod);
    world_put(w, json);
}

/* Each service has its own pod, and all share one label. */
static size_t labels_of_a_change(unsigned services)
{
    static const struct controller *const controllers[] = {&controller_endpoint_slice,
                                                           &controller_endpoints, NULL};
    struct kube_world *w = world_new();
    size_t cost;

    for (unsigned i = 0; i < services; i++) {
        put_pod(w, i, "True");
        put_service(w, i, i);
    }
    world_control(w, controllers);
    world_advance(w, 5000);
    put_service(w, 8, 7);
    world_advance(w, 5000);
    n_matched = 0;
    put_pod(w, 7, "False");
    world_advance(w, 5000);
    cost = n_matched;
    assert_true(world_item(w, "endpoints", "a/s7")->revision >
                world_item(w, "pods", "a/p00007")->revision);
    assert_true(world_item(w, "endpoints", "a/s8")->revision >
                world_item(w, "pods", "a/p00007")->revision);
    world_free(w);
    return cost;
}

TEST(a_changed_pod_costs_its_services)
{
    size_t few = labels_of_a_change(100);

    assert_in_range(labels_of_a_change(400), 1, few);
}
