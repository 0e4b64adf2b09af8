/* Controllers beside one kind of call that is refused, conflicts or times out for good: all that
 * does not depend on it goes on, and something says why. */
#include <setjmp.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/scheduler/driver/driver.h"
#include "kube_world.h"

#define POD_SPEC "'containers':[{'name':'c','image':'i'}]"
#define SELECTED                                                                                   \
    "'selector':{'matchLabels':{'app':'x'}},'template':{'metadata':{'labels':{'app':'x'}},"
#define WORKLOAD SELECTED "'spec':{" POD_SPEC "}}"
#define OWNED_BY(version, kind)                                                                    \
    ",'labels':{'app':'x'},'ownerReferences':[{'apiVersion':'" version "','kind':'" kind           \
    "','name':'x','uid':'u-x','controller':true}]"

enum { TIMEOUT_MS = 60000, TIMES_OUT = 0, SUCCEEDS = 200, FORBIDDEN = 403, CONFLICT = 409 };

static struct kube_world *world;
static unsigned code; /* of the group of tests */
static size_t n_lines;

static void count_line(void *ctx, const char *line, size_t len)
{
    (void)ctx;
    n_lines += memmem(line, len, "a request", strlen("a request")) != NULL;
}

static int set_up(void **state)
{
    (void)state;
    world = world_new();
    world->log = log_new(LOG_WARN, LOG_FORMAT_JSON, count_line, NULL);
    world->trouble_code = code;
    world->trouble_ms = code == TIMES_OUT ? TIMEOUT_MS : code == SUCCEEDS ? 3000 : 0;
    n_lines = 0;
    return 0;
}

static int tear_down(void **state)
{
    struct log *log = world->log;

    (void)state;
    world_free(world);
    log_free(log);
    return 0;
}

static void start(const struct controller *controller, const char *trouble)
{
    static const struct controller *only[2];

    only[0] = controller;
    world->trouble = trouble;
    world_control(world, only);
}

static void put(const char *resource, const char *name, const char *metadata, const char *rest)
{
    const struct kube_resource *r = control_resource(resource);
    BUF(json);

    buf_printf(&json,
               "{'apiVersion':'%s%s%s','kind':'%s','metadata':{'name':'%s','uid':'u-%s','"
               "creationTimestamp':'2026-01-01T00:00:00Z'%s%s},%s}",
               r->group, r->group[0] == '\0' ? "" : "/", r->version, r->kind, name, name,
               r->namespaced ? ",'namespace':'a'" : "", metadata, rest);
    buf_append_u8(&json, 0);
    world_put(world, (const char *)json.data);
}

static void put_many(const char *resource, const char *prefix, unsigned n, const char *rest)
{
    for (unsigned i = 0; i < n; i++) {
        char name[32];

        (void)snprintf(name, sizeof name, "%s%u", prefix, i);
        put(resource, name, "", rest);
    }
}

/* How many objects have the text. */
static size_t count(const char *resource, const char *text)
{
    const struct kube_cache *cache = kube_client_cache(&world->client, control_resource(resource));
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *item;
    size_t n = 0;

    while ((item = kube_keymap_next(&cache->objects, &at, NULL)) != NULL) {
        struct kvs_view json = kube_item_json(item);

        n += memmem(json.data, json.len, text, strlen(text)) != NULL;
    }
    return n;
}

/* --- independent work ------------------------------------------------------------------------- */

static void schedule_beside_an_old_job(void **state)
{
    (void)state;
    put("cronjobs", "x", "",
        "'spec':{'schedule':'* * * * *','successfulJobsHistoryLimit':0,"
        "'jobTemplate':{'spec':{'template':{'spec':{'restartPolicy':'Never'," POD_SPEC "}}}}}");
    put("jobs", "old", OWNED_BY("batch/v1", "CronJob"),
        "'spec':{" WORKLOAD "},'status':{'conditions':[{'type':'Complete','status':'True'}]}");
    start(&controller_cronjob, "DELETE *");
    world_advance(world, 10);
    for (size_t minutes = 1; minutes <= 10; minutes++) {
        world_advance(world, 60000);
        assert_int_equal(world_count(world, "jobs"), 1 + minutes);
    }
}

static void cronjob_status_beside_its_next_job(void **state)
{
    (void)state;
    put("cronjobs", "x", "",
        "'spec':{'schedule':'* * * * *','jobTemplate':{'spec':{" WORKLOAD "}}}");
    start(&controller_cronjob, "POST */jobs *");
    world_advance(world, 65000);
    put("jobs", "old", OWNED_BY("batch/v1", "CronJob"),
        "'spec':{" WORKLOAD "},'status':{'completionTime':'2026-01-01T00:01:05Z','conditions':[{'"
        "type':'Complete','status':'True'}]}");
    world_advance(world, 10);
    assert_int_equal(count("cronjobs", "lastSuccessfulTime"), 1);
    assert_int_equal(count("cronjobs", "lastScheduleTime"), 0);
}

static void deadline_without_pods(void **state)
{
    (void)state;
    put("jobs", "x", "", "'spec':{'activeDeadlineSeconds':30," WORKLOAD "}");
    start(&controller_job, "POST */pods *");
    world_advance(world, 30010);
    assert_int_equal(count("jobs", "DeadlineExceeded"), 1);
}

static void daemons_beside_some_nodes(void **state)
{
    (void)state;
    put_many("nodes", "bad", 20, "'spec':{}");
    put_many("nodes", "good", 5, "'spec':{}");
    put("daemonsets", "x", "", "'spec':{" WORKLOAD "}");
    start(&controller_daemonset, "POST */pods *\"bad*");
    world_advance(world, 30000);
    assert_int_equal(count("daemonsets", "\"currentNumberScheduled\":5,"), 1);
    world_advance(world, 600000);
    assert_in_range(world->n_troubled, 20, 200);
    put("nodes", "new", "", "'spec':{}");
    world_advance(world, 10);
    assert_int_equal(world_count(world, "pods"), 6);
    world->trouble = NULL;
    world_advance(world, 300000);
    assert_int_equal(world_count(world, "pods"), 26);
}

static void ordinals_beside_one_claim(void **state)
{
    (void)state;
    put("statefulsets", "x", "",
        "'spec':{'replicas':5,'podManagementPolicy':'Parallel','volumeClaimTemplates':[{'metadata':"
        "{'name':'d'},"
        "'spec':{'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1'}}}}]"
        "," WORKLOAD "}");
    put("pods", "x-9", OWNED_BY("apps/v1", "StatefulSet"), "'spec':{" POD_SPEC "}");
    start(&controller_statefulset, "POST */persistentvolumeclaims *d-x-0*");
    world_advance(world, 5000);
    assert_int_equal(world_count(world, "pods"), 4);
    assert_null(world_item(world, "pods", "a/x-0"));
    assert_null(world_item(world, "pods", "a/x-9"));
    assert_int_equal(count("statefulsets", "\"updatedReplicas\":4"), 1);
}

static void status_beside_a_revision(void **state)
{
    (void)state;
    put("statefulsets", "x", ",'generation':7", "'spec':{" WORKLOAD "}");
    start(&controller_statefulset, "POST */controllerrevisions *");
    world_advance(world, 5000);
    assert_int_equal(count("statefulsets", "\"observedGeneration\":7"), 1);
    assert_int_equal(world_count(world, "pods"), 0);
}

static void indexes_beside_the_first_two(void **state)
{
    (void)state;
    put("jobs", "x", "",
        "'spec':{'completionMode':'Indexed','completions':5,'parallelism':1," WORKLOAD "}");
    start(&controller_job, "POST */pods *\"x-[01]\"*");
    world_advance(world, 130000);
    assert_int_equal(world_count(world, "pods"), 1);
    assert_int_equal(count("pods", "\"x-2\""), 1);
}

static void replicas_beside_an_orphan(void **state)
{
    (void)state;
    put("pods", "orphan", ",'labels':{'app':'x'}", "'spec':{" POD_SPEC "}");
    put("replicasets", "x", "", "'spec':{'replicas':3," WORKLOAD "}");
    start(&controller_replicaset, "PATCH */orphan *");
    world_advance(world, 15000);
    assert_int_equal(count("replicasets", "\"fullyLabeledReplicas\":3"), 1);
    assert_int_equal(world_count(world, "pods"), 3);
}

static void replicas_after_the_orphan_has_gone(void **state)
{
    replicas_beside_an_orphan(state);
    world_remove(world, "pods", "a/orphan");
    world_advance(world, 10);
    assert_int_equal(world_count(world, "pods"), 3);
}

static void deadline_with_a_pod_that_stays(void **state)
{
    (void)state;
    put("jobs", "x", "", "'spec':{'activeDeadlineSeconds':5," WORKLOAD "}");
    start(&controller_job, "DELETE */pods/*");
    world_advance(world, 20000);
    assert_int_equal(count("jobs", "DeadlineExceeded"), 1);
    assert_int_equal(count("jobs", "\"active\":1"), code != SUCCEEDS);
}

static void evictions_beside_one_pod(void **state)
{
    (void)state;
    put("nodes", "n", "", "'spec':{'taints':[{'key':'k','effect':'NoExecute'}]}");
    put_many("pods", "p", 3, "'spec':{'nodeName':'n'," POD_SPEC "}");
    start(&controller_taint_eviction, "PUT */p0/status *");
    world_advance(world, 10);
    assert_int_equal(count("pods", "deletionTimestamp"), 2);
}

static void collection_beside_one_pod(void **state)
{
    (void)state;
    put_many("pods", "p", 3, "'spec':{'nodeName':'gone'," POD_SPEC "}");
    start(&controller_pod_gc, "PATCH */p0/status *");
    world_advance(world, 90000);
    assert_int_equal(world_count(world, "pods"), 1);
}

/* There is no metrics API. */
static unsigned refuse_reads(void *ctx, const char *method, struct kvs_view path)
{
    (void)ctx;
    (void)path;
    return strcmp(method, "GET") == 0 ? 404 : 0;
}

static void scaling_beside_the_status(void **state)
{
    (void)state;
    put("horizontalpodautoscalers", "h", "",
        "'spec':{'maxReplicas':3,'scaleTargetRef':{'apiVersion':'apps/"
        "v1','kind':'Deployment','name':'x'}}");
    start(&controller_autoscaler, "PUT */h/status *");
    world_advance(world, 5000);
    put("deployments", "x", "", "'spec':{'replicas':9," WORKLOAD "}");
    world->refuse = refuse_reads;
    world_advance(world, 70000);
    assert_int_equal(count("deployments", "\"replicas\":3"), 1);
    assert_in_range(world->n_troubled, 1, 40);
}

static void put_pod_with_volume(const char *name)
{
    char spec[256];

    (void)snprintf(spec, sizeof spec,
                   "'spec':{'csi':{'driver':'d','volumeHandle':'%s'},'claimRef':{'uid':'u-%s'}}",
                   name, name);
    put("persistentvolumes", name, "", spec);
    (void)snprintf(spec, sizeof spec, "'spec':{'volumeName':'%s'}", name);
    put("persistentvolumeclaims", name, "", spec);
    (void)snprintf(spec, sizeof spec,
                   "'spec':{'nodeName':'n'," POD_SPEC ","
                   "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'%s'}}]}",
                   name);
    put("pods", name, "", spec);
}

static void attachments_beside_one_volume(void **state)
{
    (void)state;
    put("nodes", "n", "", "'spec':{}");
    put_pod_with_volume("m");
    start(&controller_attacher, "POST */volumeattachments *\"m\"*");
    world_advance(world, 5000);
    put_pod_with_volume("a");
    put_pod_with_volume("z");
    world_advance(world, 10);
    assert_int_equal(world_count(world, "volumeattachments"), 2);
}

static void key_beside_many_others(void **state)
{
    (void)state;
    put_many("namespaces", "bad", 300, "'status':{'phase':'Active'}");
    put("namespaces", "good", "", "'status':{'phase':'Active'}");
    start(&controller_service_account, "POST */bad*");
    world_advance(world, 6000);
    assert_int_equal(world_count(world, "serviceaccounts"), 1);
    assert_in_range(n_lines, 0, 30);
}

/* --- saying why ------------------------------------------------------------------------------- */

static void failures_are_told(void **state)
{
    char sample[128];
    BUF(text);

    (void)state;
    put("services", "x", "", "'spec':{'selector':{'app':'x'}}");
    start(&controller_endpoints, "POST */endpoints *");
    world_advance(world, TIMEOUT_MS);
    assert_in_range(n_lines, 1, 3);
    assert_int_equal(count("events", "FailedToCreateEndpoint"), 1);
    (void)snprintf(sample, sizeof sample, "workqueue_retries_total{name=\"%s\"} %zu\n",
                   controller_endpoints.name, world->n_troubled);
    control_metrics(world->control, &text);
    assert_non_null(memmem(text.data, text.len, sample, strlen(sample)));
}

static void warning_after_many_successes(void **state)
{
    (void)state;
    put("statefulsets", "x", "",
        "'spec':{'replicas':41,'podManagementPolicy':'Parallel'," WORKLOAD "}");
    start(&controller_statefulset, "POST */pods *x-40*");
    world_advance(world, TIMEOUT_MS);
    assert_int_equal(count("events", "FailedCreate"), 1);
}

static void scheduler_closed(void *ctx)
{
    *(bool *)ctx = true;
}

static void schedule_once(const char *trouble)
{
    struct sched_driver_options options = {
        .loop = world->loop, .client = &world->client, .clock = &world->clock, .log = world->log};
    struct sched_config *config;
    struct sched_driver *driver;
    bool is_closed = false;

    put("nodes", "n", "", "'status':{'allocatable':{'pods':'1'}}");
    put("pods", "p", "", "'spec':{'priority':1," POD_SPEC "}");
    assert_int_equal(sched_config_read(view_str(""), view_str(""), NULL, &config, NULL), 0);
    options.sched.config = config;
    world->trouble = trouble;
    world->trouble_ms = 0;
    assert_int_equal(sched_driver_open(&options, &driver), 0);
    world_advance(world, 1);
    sched_driver_close(driver, scheduler_closed, &is_closed);
    while (!is_closed) {
        (void)loop_turn(world->loop, false);
    }
    sched_config_free(config);
    assert_int_equal(n_lines, 1);
}

static void failed_binding_is_told(void **state)
{
    (void)state;
    schedule_once("POST */binding *");
    assert_int_equal(count("events", "binding rejected"), 1);
    assert_int_equal(count("pods", "SchedulerError"), code == FORBIDDEN);
}

static void failed_preemption_is_told(void **state)
{
    (void)state;
    put("pods", "victim", "", "'spec':{'nodeName':'n'," POD_SPEC "}");
    schedule_once("DELETE *");
    assert_int_equal(count("events", "preempting a/victim"), code != CONFLICT);
}

/* --- calls that take three seconds ------------------------------------------------------------ */

static void creations_double_and_are_counted(void **state)
{
    (void)state;
    put("replicasets", "x", "", "'spec':{'replicas':40," WORKLOAD "}");
    start(&controller_replicaset, "POST */pods *");
    for (size_t n = 1; n <= 15; n = 2 * n + 1) {
        world_advance(world, 3000);
        assert_int_equal(world_count(world, "pods"), n);
    }
    assert_int_equal(count("replicasets", "\"fullyLabeledReplicas\":15"), 1);
    world_advance(world, 60000);
    assert_int_equal(world->n_troubled, 40);
}

static void deadline_stops_a_burst(void **state)
{
    (void)state;
    put("jobs", "x", "", "'spec':{'parallelism':100,'activeDeadlineSeconds':5," WORKLOAD "}");
    start(&controller_job, "POST */pods *");
    world_advance(world, 20000);
    assert_int_equal(world->n_troubled, 3);
    assert_int_equal(count("jobs", "\"type\":\"Failed\""), 1);
    assert_int_equal(world_count(world, "pods"), 0);
}

static void large_pods_are_built_a_few_at_a_time(void **state)
{
    BUF(spec);
    char *ordered;
    size_t len;

    (void)state;
    buf_printf(&spec,
               "'spec':{'replicas':20,'podManagementPolicy':'Parallel'," SELECTED
               "'spec':{'containers':[{'name':'c','image':'i','args':['%0300000d']}]}}}%c",
               0, 0);
    put("statefulsets", "x", "", (const char *)spec.data);
    ordered = world_explain(world, &controller_statefulset, NULL, "a/x");
    len = strlen(ordered);
    kvs_free(ordered);
    assert_in_range(len, 900000, 2000000);
    start(&controller_statefulset, NULL);
    world_advance(world, 1000);
    assert_int_equal(world_count(world, "pods"), 20);
}

/* --- other writers ---------------------------------------------------------------------------- */

static void restless_garbage_is_collected(void **state)
{
    (void)state;
    put("configmaps", "c", OWNED_BY("apps/v1", "Deployment"), "'data':{}");
    world->trouble_code = CONFLICT;
    world->trouble_ms = 0;
    start(&controller_garbage, "DELETE *resourceVersion*");
    world_advance(world, 5000);
    assert_int_equal(world_count(world, "configmaps"), 0);
}

static void attachment_goes_when_no_longer_required(void **state)
{
    (void)state;
    put("nodes", "n", "", "'spec':{}");
    put_pod_with_volume("v");
    start(&controller_attacher, NULL);
    world_advance(world, 1000);
    assert_int_equal(world_count(world, "volumeattachments"), 1);
    put("csidrivers", "d", "", "'spec':{'attachRequired':false}");
    world_advance(world, 1000);
    assert_int_equal(world_count(world, "volumeattachments"), 0);
}

static void overlapping_budgets_are_told(void **state)
{
    (void)state;
    put_many("poddisruptionbudgets", "b", 2,
             "'spec':{'minAvailable':1,'selector':{'matchLabels':{'app':'x'}}}");
    put("pods", "p", ",'labels':{'app':'x'}", "'spec':{" POD_SPEC "}");
    put("pods", "other", "", "'spec':{" POD_SPEC "}");
    start(&controller_disruption, NULL);
    world_advance(world, 1000);
    assert_int_equal(count("events", "MultiplePodDisruptionBudgets"), 1);
}

/* The ReplicaSet's status differs after each round. */
static void undone_updates_are_told(void **state)
{
    char rest[400];

    (void)state;
    put("deployments", "x", "", "'spec':{'replicas':0," WORKLOAD "}");
    put("replicasets", "r", OWNED_BY("apps/v1", "Deployment"),
        "'spec':{'replicas':0," WORKLOAD "}");
    start(&controller_deployment, NULL);
    for (unsigned i = 1; i <= 10; i++) {
        (void)snprintf(rest, sizeof rest, "{\"status\":{\"observedGeneration\":%u}}", i);
        world_call(world, "PATCH", "/apis/apps/v1/namespaces/a/replicasets/r/status", rest);
        world_call(world, "PATCH", "/apis/apps/v1/namespaces/a/replicasets/r",
                   "{\"spec\":{\"minReadySeconds\":5}}");
        world_settle(world);
    }
    assert_int_equal(count("events", "UpdatesUndone"), 1);
    assert_int_equal(count("replicasets", "minReadySeconds"), 1);
}

static void undone_creations_are_told(void **state)
{
    (void)state;
    put("deployments", "x", "", "'spec':{'replicas':0," WORKLOAD "}");
    start(&controller_deployment, NULL);
    for (unsigned i = 0; i < 10; i++) {
        world_call(world, "DELETE", "/apis/apps/v1/namespaces/a/replicasets", "{}");
        world_settle(world);
    }
    assert_int_equal(count("events", "UpdatesUndone"), 1);
    assert_int_equal(world_count(world, "replicasets"), 0);
    world_advance(world, 2000);
    assert_int_equal(world_count(world, "replicasets"), 1);
}

static void unmirrored_addresses_are_told(void **state)
{
    BUF(subsets);

    (void)state;
    buf_append_str(&subsets, "'subsets':[{'addresses':[");
    for (unsigned i = 1; i <= 1001; i++) {
        buf_printf(&subsets, "{'ip':'fd00::%u'},", i);
    }
    buf_printf(&subsets, "{'ip':'fd01::1'}]}]%c", 0);
    put("endpoints", "x", "", (const char *)subsets.data);
    put("services", "x", "", "'spec':{}");
    start(&controller_endpoint_mirror, NULL);
    world_advance(world, 1000);
    assert_int_equal(count("events", "\"2 addresses are in no"), 1);
}

int main(void)
{
    const struct CMUnitTest failing[] = {
        cmocka_unit_test_setup_teardown(schedule_beside_an_old_job, set_up, tear_down),
        cmocka_unit_test_setup_teardown(cronjob_status_beside_its_next_job, set_up, tear_down),
        cmocka_unit_test_setup_teardown(deadline_without_pods, set_up, tear_down),
        cmocka_unit_test_setup_teardown(deadline_with_a_pod_that_stays, set_up, tear_down),
        cmocka_unit_test_setup_teardown(daemons_beside_some_nodes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(ordinals_beside_one_claim, set_up, tear_down),
        cmocka_unit_test_setup_teardown(status_beside_a_revision, set_up, tear_down),
        cmocka_unit_test_setup_teardown(indexes_beside_the_first_two, set_up, tear_down),
        cmocka_unit_test_setup_teardown(replicas_beside_an_orphan, set_up, tear_down),
        cmocka_unit_test_setup_teardown(replicas_after_the_orphan_has_gone, set_up, tear_down),
        cmocka_unit_test_setup_teardown(evictions_beside_one_pod, set_up, tear_down),
        cmocka_unit_test_setup_teardown(collection_beside_one_pod, set_up, tear_down),
        cmocka_unit_test_setup_teardown(scaling_beside_the_status, set_up, tear_down),
        cmocka_unit_test_setup_teardown(key_beside_many_others, set_up, tear_down),
        cmocka_unit_test_setup_teardown(attachments_beside_one_volume, set_up, tear_down),
        cmocka_unit_test_setup_teardown(warning_after_many_successes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(failures_are_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(failed_binding_is_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(failed_preemption_is_told, set_up, tear_down),
    };
    const struct CMUnitTest others[] = {
        cmocka_unit_test_setup_teardown(creations_double_and_are_counted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(deadline_stops_a_burst, set_up, tear_down),
        cmocka_unit_test_setup_teardown(large_pods_are_built_a_few_at_a_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(restless_garbage_is_collected, set_up, tear_down),
        cmocka_unit_test_setup_teardown(attachment_goes_when_no_longer_required, set_up, tear_down),
        cmocka_unit_test_setup_teardown(overlapping_budgets_are_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(undone_updates_are_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(undone_creations_are_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(unmirrored_addresses_are_told, set_up, tear_down),
    };
    int failed = 0;

    code = FORBIDDEN;
    failed += cmocka_run_group_tests_name("refusals", failing, NULL, NULL);
    code = CONFLICT;
    failed += cmocka_run_group_tests_name("conflicts", failing, NULL, NULL);
    code = TIMES_OUT;
    failed += cmocka_run_group_tests_name("timeouts", failing, NULL, NULL);
    code = SUCCEEDS;
    return failed + cmocka_run_group_tests(others, NULL, NULL);
}
