/* The controllers of the cluster at work, on an API server in memory and a clock that the test
 * moves: what leads from one change to the next. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/controllers.h"
#include "kube_world.h"

static struct kube_world *world;

static int set_up(void **state)
{
    (void)state;
    world = world_new();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world_free(world);
    return 0;
}

static bool says(const char *resource, const char *key, const char *text)
{
    const struct kube_item *item = world_item(world, resource, key);
    struct kvs_view json;

    assert_non_null(item);
    json = kube_item_json(item);
    return memmem(json.data, json.len, text, strlen(text)) != NULL;
}

static void put_pod(const char *name, const char *ip, const char *more)
{
    char json[1024];

    (void)snprintf(
        json, sizeof json,
        "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%s','namespace':'a','uid':"
        "'u-%s','creationTimestamp':'2026-01-01T00:00:00Z','labels':{'app':'web'}%s},"
        "'spec':{'nodeName':'n1','containers':[{'name':'c','image':'nginx'}],'tolerations':[{'key':"
        "'node.kubernetes.io/unreachable',"
        "'operator':'Exists','effect':'NoExecute','tolerationSeconds':300}]},'status':{"
        "'phase':'Running','podIP':'%s','conditions':[{'type':'Ready','status':'True'}]}}",
        name, name, more, ip);
    world_put(world, json);
}

/* --- the example of a node that dies ---------------------------------------------------------- */

static void put_node(const char *name)
{
    char json[512];

    (void)snprintf(json, sizeof json,
                   "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%s','uid':'u-%s',"
                   "'creationTimestamp':'2026-01-01T00:00:00Z'},'status':{'conditions':[{'type':"
                   "'Ready','status':'True','lastHeartbeatTime':'2026-01-01T00:00:00Z'}]}}",
                   name, name);
    world_put(world, json);
}

/* A kubelet renews its lease each ten seconds. */
static void renew(struct kube_world *w)
{
    static uint64_t renewed_ns;
    char json[512];

    if (w->now_ns - renewed_ns < UINT64_C(10000000000) && renewed_ns <= w->now_ns) {
        return;
    }
    renewed_ns = w->now_ns;
    (void)snprintf(
        json, sizeof json,
        "{'apiVersion':'coordination.k8s.io/v1','kind':'Lease','metadata':{'name':'n2',"
        "'namespace':'kube-node-lease'},'spec':{'renewTime':'2026-01-01T00:00:00.%06uZ'}}",
        (unsigned)(w->now_ns / UINT64_C(1000000000) % 1000000));
    world_put(w, json);
}

static void test_node_dies(void **state)
{
    static const struct controller *const controllers[] = {
        &controller_node_lifecycle, &controller_taint_eviction, &controller_endpoints, NULL};

    (void)state;
    put_node("n1");
    put_node("n2");
    put_pod("p", "10.0.0.1", "");
    world_put(world,
              "{'apiVersion':'v1','kind':'Service','metadata':{'name':'web','namespace':'a'},"
              "'spec':{'selector':{'app':'web'},'ports':[{'port':80}]}}");
    world->play = renew;
    world_control(world, controllers);

    world_advance(world, 40000);
    assert_true(world_item(world, "nodes", "n1")->is_ready);
    assert_true(says("endpoints", "a/web", "\"addresses\":[{\"ip\":\"10.0.0.1\""));
    world_advance(world, 5000); /* the next pass */
    assert_true(says("nodes", "n1", "Kubelet stopped posting node status."));
    assert_true(
        says("nodes", "n1", "\"key\":\"node.kubernetes.io/unreachable\",\"effect\":\"NoExec"));
    assert_false(world_item(world, "pods", "a/p")->is_ready);
    assert_true(says("endpoints", "a/web", "\"notReadyAddresses\":[{\"ip\":\"10.0.0.1\""));
    assert_true(world_item(world, "nodes", "n2")->is_ready);

    world_advance(world, 299000);
    assert_false(world_item(world, "pods", "a/p")->is_deleting);
    world_advance(world, 1000);
    assert_true(world_item(world, "pods", "a/p")->is_deleting);
}

static void test_node_returns(void **state)
{
    static const struct controller *const controllers[] = {&controller_node_lifecycle,
                                                           &controller_taint_eviction, NULL};

    (void)state;
    put_node("n1");
    put_node("n2");
    put_pod("p", "10.0.0.1", "");
    world->play = renew;
    world_control(world, controllers);
    world_advance(world, 200000);
    assert_true(says("nodes", "n1", "NoExecute"));
    world_call(world, "PATCH", "/api/v1/nodes/n1/status",
               "{'status':{'conditions':[{'type':'Ready','status':'True','lastHeartbeatTime':"
               "'2026-01-01T00:03:20Z'}]}}");
    world_advance(world, 1000);
    assert_false(says("nodes", "n1", "taints"));
    world_advance(world, 30000);
    assert_false(world_item(world, "pods", "a/p")->is_deleting);
}

/* --- slices ----------------------------------------------------------------------------------- */

static void put_pods(unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++) {
        char name[32];
        char ip[32];

        (void)snprintf(name, sizeof name, "p%04u", i);
        (void)snprintf(ip, sizeof ip, "10.0.%u.%u", i / 250, i % 250 + 1);
        put_pod(name, ip, "");
    }
}

static size_t count_text(const struct kube_item *item, const char *text)
{
    struct kvs_view json = kube_item_json(item);
    const char *at = json.data;
    const char *end = at + json.len;
    size_t n = 0;

    while ((at = memmem(at, (size_t)(end - at), text, strlen(text))) != NULL) {
        at += strlen(text);
        n++;
    }
    return n;
}

/* "100 100 50", and how many of them were written after `revision`. */
static size_t slices_print(uint64_t revision, char *text, size_t size)
{
    struct kube_cache *cache =
        kube_client_cache(&world->client, control_resource("endpointslices"));
    struct kube_keymap_at at = {0, 0};
    size_t counts[64];
    size_t n_written = 0;
    size_t n = 0;
    size_t len = 0;
    struct kube_item *item;

    while ((item = kube_keymap_next(&cache->objects, &at, NULL)) != NULL && n < 64) {
        size_t count = count_text(item, "\"addresses\":[");
        size_t i = n++;

        n_written += item->revision > revision;
        for (; i > 0 && counts[i - 1] < count; i--) {
            counts[i] = counts[i - 1];
        }
        counts[i] = count;
    }
    text[0] = '\0';
    for (size_t i = 0; i < n && len < size; i++) {
        len += (size_t)snprintf(text + len, size - len, "%s%zu", i == 0 ? "" : " ", counts[i]);
    }
    return n_written;
}

static void expect_slices(uint64_t since, size_t n_written, const char *expected)
{
    char text[256];

    assert_int_equal(slices_print(since, text, sizeof text), n_written);
    assert_string_equal(text, expected);
}

static void test_slices_fill(void **state)
{
    static const struct controller *const controllers[] = {&controller_endpoint_slice,
                                                           &controller_endpoints, NULL};
    uint64_t before;

    (void)state;
    put_pods(0, 250);
    world_put(world, "{'apiVersion':'v1','kind':'Service','metadata':{'name':'web','namespace':'a',"
                     "'uid':'u-web'},'spec':{'selector':{'app':'web'},'ports':[{'port':80}]}}");
    world_control(world, controllers);
    world_settle(world);
    expect_slices(0, 3, "100 100 50");

    before = world->revision; /* one goes: one slice is written */
    world_remove(world, "pods", "a/p0003");
    world_settle(world);
    expect_slices(before, 1, "100 99 50");

    before = world->revision; /* one comes: into the fullest that has room */
    put_pods(250, 251);
    world_settle(world);
    expect_slices(before, 1, "100 100 50");

    before = world->revision; /* more than fit into any: into a new one, and the others stay */
    put_pods(251, 311);
    world_settle(world);
    expect_slices(before, 1, "100 100 60 50");

    before = world->revision; /* a change that no service sees */
    put_pod("p0010", "10.0.0.11", ",'annotations':{'x':'y'}");
    world_settle(world);
    expect_slices(before, 0, "100 100 60 50");
}

static void test_endpoints_are_cut(void **state)
{
    static const struct controller *const controllers[] = {&controller_endpoints, NULL};

    (void)state;
    put_pods(0, 1001);
    world_put(world,
              "{'apiVersion':'v1','kind':'Service','metadata':{'name':'web','namespace':'a'},"
              "'spec':{'selector':{'app':'web'},'ports':[{'port':80}]}}");
    world_control(world, controllers);
    world_settle(world);
    assert_int_equal(count_text(world_item(world, "endpoints", "a/web"), "\"ip\":"), 1000);
    assert_true(
        says("endpoints", "a/web", "\"endpoints.kubernetes.io/over-capacity\":\"truncated\""));
    world_remove(world, "pods", "a/p0000");
    world_settle(world);
    assert_int_equal(count_text(world_item(world, "endpoints", "a/web"), "\"ip\":"), 1000);
    assert_false(says("endpoints", "a/web", "truncated"));
}

static void test_labels_lead_to_services(void **state)
{
    static const struct controller *const controllers[] = {&controller_endpoints, NULL};

    (void)state;
    put_pods(0, 1);
    world_put(world, "{'apiVersion':'v1','kind':'Service','metadata':{'name':'web','namespace':'a',"
                     "'uid':'u1'},'spec':{'selector':{'app':'web'},'ports':[{'port':80}]}}");
    world_put(world, "{'apiVersion':'v1','kind':'Service','metadata':{'name':'new','namespace':'a',"
                     "'uid':'u2'},'spec':{'selector':{'app':'new'},'ports':[{'port':80}]}}");
    world_control(world, controllers);
    world_settle(world);
    assert_true(says("endpoints", "a/web", "10.0.0.1"));
    assert_false(says("endpoints", "a/new", "10.0.0.1"));
    world_call(world, "PATCH", "/api/v1/namespaces/a/pods/p0000",
               "{'metadata':{'labels':{'app':'new'}}}");
    world_settle(world);
    assert_false(says("endpoints", "a/web", "10.0.0.1"));
    assert_true(says("endpoints", "a/new", "10.0.0.1"));
    world_call(world, "PATCH", "/api/v1/namespaces/a/services/web",
               "{'spec':{'selector':{'app':'new'}}}");
    world_settle(world);
    assert_true(says("endpoints", "a/web", "10.0.0.1"));
    world_remove(world, "services", "a/web");
    world_settle(world);
    assert_null(world_item(world, "endpoints", "a/web"));
}

/* --- what goes with what ---------------------------------------------------------------------- */

#define OWNED_BY(kind, name)                                                                       \
    ",'ownerReferences':[{'apiVersion':'v1','kind':'" kind "','name':'" name "','uid':'u-" name    \
    "','controller':true,'blockOwnerDeletion':true}]"
#define CONFIG(name, more)                                                                         \
    "{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'" name                              \
    "','namespace':'a','uid':'u-" name "'" more "}}"

static void put_family(void)
{
    static const struct controller *const controllers[] = {&controller_garbage, NULL};

    world_put(world, CONFIG("grandmother", ""));
    world_put(world, CONFIG("mother", OWNED_BY("ConfigMap", "grandmother")));
    world_put(world, CONFIG("one", OWNED_BY("ConfigMap", "mother")));
    world_put(world, CONFIG("two", OWNED_BY("ConfigMap", "mother")));
    world_put(world, CONFIG("stranger", ""));
    world_control(world, controllers);
    world_settle(world);
    assert_int_equal(world_count(world, "configmaps"), 5);
}

static void test_background(void **state)
{
    (void)state;
    put_family();
    world_call(world, "DELETE", "/api/v1/namespaces/a/configmaps/grandmother",
               "{'propagationPolicy':'Background'}");
    assert_null(world_item(world, "configmaps", "a/grandmother"));
    world_settle(world);
    assert_int_equal(world_count(world, "configmaps"), 1);
}

static void test_foreground(void **state)
{
    (void)state;
    put_family();
    world_put(world,
              CONFIG("two", OWNED_BY("ConfigMap", "mother") ",'finalizers':['example.com/x']"));
    world_call(world, "DELETE", "/api/v1/namespaces/a/configmaps/grandmother",
               "{'propagationPolicy':'Foreground'}");
    world_settle(world);
    assert_true(world_item(world, "configmaps", "a/grandmother")->is_deleting);
    assert_true(world_item(world, "configmaps", "a/mother")->is_deleting);
    assert_null(world_item(world, "configmaps", "a/one"));
    world_call(world, "PATCH", "/api/v1/namespaces/a/configmaps/two",
               "{'metadata':{'finalizers':null}}");
    world_settle(world);
    assert_int_equal(world_count(world, "configmaps"), 1);
}

static void test_orphan(void **state)
{
    (void)state;
    put_family();
    world_call(world, "DELETE", "/api/v1/namespaces/a/configmaps/mother",
               "{'propagationPolicy':'Orphan'}");
    world_settle(world);
    assert_int_equal(world_count(world, "configmaps"), 4);
    assert_null(world_item(world, "configmaps", "a/mother"));
    assert_int_equal(world_item(world, "configmaps", "a/one")->n_owners, 0);
}

/* --- namespaces ------------------------------------------------------------------------------- */

static void test_namespace_life(void **state)
{
    static const struct controller *const controllers[] = {
        &controller_service_account, &controller_namespace, &controller_garbage, NULL};

    (void)state;
    world_control(world, controllers);
    world_call(world, "POST", "/api/v1/namespaces", "{'metadata':{'name':'a'}}");
    world_settle(world);
    assert_non_null(world_item(world, "serviceaccounts", "a/default"));
    world_remove(world, "serviceaccounts", "a/default");
    world_settle(world);
    assert_non_null(world_item(world, "serviceaccounts", "a/default"));

    world_put(world, CONFIG("plain", ""));
    world_put(world, CONFIG("held", ",'finalizers':['example.com/x']"));
    world_put(world, "{'apiVersion':'v1','kind':'Event','metadata':{'namespace':'a','name':'e'},"
                     "'involvedObject':{'namespace':'a'}}");
    world_call(world, "DELETE", "/api/v1/namespaces/a", "");
    world_advance(world, 5000);
    assert_non_null(world_item(world, "configmaps", "a/plain"));
    world_advance(world, 2000);
    assert_null(world_item(world, "configmaps", "a/plain"));
    assert_null(world_item(world, "serviceaccounts", "a/default"));
    assert_true(
        says("namespaces", "a", "finalizers remaining: example.com/x in 1 resource instances"));
    world_call(world, "PATCH", "/api/v1/namespaces/a/configmaps/held",
               "{'metadata':{'finalizers':null}}");
    world_advance(world, 1000);
    assert_null(world_item(world, "namespaces", "a"));
    assert_null(world_item(world, "events", "a/e"));
}

static unsigned refuse_to_delete(void *ctx, const char *method, struct kvs_view path)
{
    (void)ctx;
    return strcmp(method, "DELETE") == 0 && memmem(path.data, path.len, "/configmaps/", 12) != NULL
               ? 500
               : 0;
}

/* A webhook whose program has gone holds up what it watches. */
static void test_namespace_with_a_refusal(void **state)
{
    static const struct controller *const controllers[] = {&controller_namespace, NULL};

    (void)state;
    world_control(world, controllers);
    world_call(world, "POST", "/api/v1/namespaces", "{'metadata':{'name':'a'}}");
    world_put(world, CONFIG("plain", ""));
    world->refuse = refuse_to_delete;
    world_call(world, "DELETE", "/api/v1/namespaces/a", "");
    world_advance(world, 60000);
    assert_true(says("namespaces", "a", "\"reason\":\"ContentDeletionFailed\""));
    assert_true(says("namespaces", "a", "resource types, 1 remaining: "));
    assert_true(says("namespaces", "a", "refused by the test"));
    assert_true(says("namespaces", "a", "configmaps. has 1 resource instances"));
    world->refuse = NULL;
    world_advance(world, 3600000);
    assert_null(world_item(world, "namespaces", "a"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_node_dies, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_node_returns, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_slices_fill, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_endpoints_are_cut, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_labels_lead_to_services, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_background, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_foreground, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_orphan, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_namespace_life, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_namespace_with_a_refusal, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
