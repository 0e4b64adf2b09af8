/* Workloads from beginning to end: all their controllers on an API server in memory, kubelets that
 * take their time, and a look at the pods after every turn. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/buf.h"
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/controllers.h"
#include "kube/object/json/json.h"
#include "kube/object/meta/object_meta.h"
#include "kube_world.h"

static const struct controller *const controllers[] = {
    &controller_deployment,  &controller_replicaset,         &controller_replicationcontroller,
    &controller_statefulset, &controller_daemonset,          &controller_job,
    &controller_cronjob,     &controller_ttl_after_finished, NULL};

/* What the kubelets of this file do, and what has to hold meanwhile. */
struct play {
    struct rng rng;
    const char *end;   /* phase in which pods end; NULL: they go on */
    bool is_watched;   /* the limits below count */
    size_t pods_max;   /* wanted by replica sets */
    size_t ready_min;  /* pods that are ready and not being deleted */
    size_t n_pods_max; /* most that were seen at a time */
};

static struct play play;

/* --- kubelets --------------------------------------------------------------------------------- */

static yyjson_mut_doc *read_item(const struct kube_item *item)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;

    assert_int_equal(kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL),
                     0);
    return doc;
}

static void say_phase(struct kube_world *w, const struct kube_item *pod, const char *phase)
{
    yyjson_mut_doc *doc = read_item(pod);
    yyjson_mut_val *root = yyjson_mut_doc_get_root(doc);
    yyjson_mut_val *status = yyjson_mut_obj(doc);
    yyjson_mut_val *conditions = yyjson_mut_obj_add_arr(doc, status, "conditions");
    yyjson_mut_val *ready = yyjson_mut_arr_add_obj(doc, conditions);
    struct buf json;

    (void)yyjson_mut_obj_add_str(doc, status, "phase", phase);
    (void)yyjson_mut_obj_add_str(doc, ready, "type", "Ready");
    (void)yyjson_mut_obj_add_str(doc, ready, "status",
                                 strcmp(phase, "Running") == 0 ? "True" : "False");
    (void)yyjson_mut_obj_put(root, yyjson_mut_str(doc, "status"), status);
    (void)yyjson_mut_obj_put(kube_json_get(root, "spec"), yyjson_mut_str(doc, "nodeName"),
                             yyjson_mut_str(doc, "n1"));
    buf_init(&json);
    assert_int_equal(kube_json_write(&json, root), 0);
    buf_append_u8(&json, '\0');
    world_put(w, (char *)json.data);
    buf_fini(&json);
    yyjson_mut_doc_free(doc);
}

/* One step of the life of one pod. */
static void advance_pod(struct kube_world *w, const struct kube_item *pod)
{
    struct kvs_view phase = {NULL, 0};
    char key[256];

    (void)kube_item_field(pod, VIEW_LITERAL("status.phase"), &phase);
    if (pod->is_deleting) {
        (void)snprintf(key, sizeof key, "%.*s", (int)pod->key.len, (const char *)pod->key.data);
        world_remove(w, "pods", key);
    } else if (phase.len == 0 || view_equal_str(phase, "Pending")) {
        say_phase(w, pod, "Running");
    } else if (view_equal_str(phase, "Running") && play.end != NULL) {
        say_phase(w, pod, play.end);
    }
}

/* --- what has to hold ------------------------------------------------------------------------- */

static struct kube_cache *cache_of(struct kube_world *w, const char *resource)
{
    return kube_client_cache(&w->client, control_resource(resource));
}

static int64_t number_at(const struct kube_item *item, const char *part, const char *name)
{
    yyjson_mut_doc *doc = read_item(item);
    int64_t number =
        yyjson_mut_get_sint(kube_json_get(kube_json_get(yyjson_mut_doc_get_root(doc), part), name));

    yyjson_mut_doc_free(doc);
    return number;
}

static void watch_limits(struct kube_world *w)
{
    struct kube_cache *sets = cache_of(w, "replicasets");
    struct kube_cache *pods = cache_of(w, "pods");
    struct kube_keymap_at at = {0, 0};
    struct kube_item *item;
    size_t wanted = 0;
    size_t ready = 0;

    while ((item = kube_keymap_next(&sets->objects, &at, NULL)) != NULL) {
        wanted += (size_t)number_at(item, "spec", "replicas");
    }
    at = (struct kube_keymap_at){0, 0};
    while ((item = kube_keymap_next(&pods->objects, &at, NULL)) != NULL) {
        ready += item->is_ready && !item->is_deleting;
    }
    if (play.is_watched && (wanted > play.pods_max || ready < play.ready_min)) {
        fail_msg("%zu pods wanted, at most %zu; %zu ready, at least %zu", wanted, play.pods_max,
                 ready, play.ready_min);
    }
    play.n_pods_max = pods->objects.count > play.n_pods_max ? pods->objects.count : play.n_pods_max;
}

static void play_turn(struct kube_world *w)
{
    struct kube_cache *pods = cache_of(w, "pods");
    struct kube_keymap_at at = {0, 0};
    struct kube_item *pod = NULL;
    size_t skip;

    watch_limits(w);
    if (pods->objects.count == 0) {
        return;
    }
    /* All of them in turn, beginning anywhere: one that has nothing to do lets the next. */
    skip = rng_below(&play.rng, pods->objects.count);
    for (size_t i = 0; i < skip; i++) {
        (void)kube_keymap_next(&pods->objects, &at, NULL);
    }
    for (size_t i = 0; i < pods->objects.count; i++) {
        uint64_t before = w->revision;

        pod = kube_keymap_next(&pods->objects, &at, NULL);
        if (pod == NULL) {
            at = (struct kube_keymap_at){0, 0};
            pod = kube_keymap_next(&pods->objects, &at, NULL);
        }
        (void)kube_item_ref(pod);
        advance_pod(w, pod);
        kube_item_unref(pod);
        if (w->revision != before) {
            return;
        }
    }
}

static int set_up(void **state)
{
    struct kube_world *w = world_new();

    play = (struct play){.end = NULL};
    rng_init(&play.rng, 7);
    w->play = play_turn;
    world_control(w, controllers);
    *state = w;
    return 0;
}

static int tear_down(void **state)
{
    world_free(*state);
    return 0;
}

/* Who lost against another writer tries again after a moment. */
static void rest(struct kube_world *w)
{
    world_advance(w, 5000);
}

/* --- deployments ------------------------------------------------------------------------------ */

static void put_deployment(struct kube_world *w, unsigned n, const char *surge, const char *off)
{
    char json[1024];

    (void)snprintf(json, sizeof json,
                   "{'apiVersion':'apps/v1','kind':'Deployment','metadata':{'name':'web',"
                   "'namespace':'a','uid':'u','generation':1,'creationTimestamp':"
                   "'2026-01-01T00:00:00Z'},'spec':{'replicas':%u,'selector':{'matchLabels':{'app':"
                   "'web'}},'strategy':{'rollingUpdate':{'maxSurge':%s,'maxUnavailable':%s}},"
                   "'template':{'metadata':{'labels':{'app':'web'}},'spec':{'containers':[{'name':"
                   "'c','image':'one'}]}}}}",
                   n, surge, off);
    world_put(w, json);
}

static void set_image(struct kube_world *w, const char *image)
{
    char json[512];

    (void)snprintf(json, sizeof json,
                   "{'spec':{'template':{'spec':{'containers':[{'name':'c','image':'%s',"
                   "'imagePullPolicy':'Always','terminationMessagePath':'/dev/termination-log',"
                   "'terminationMessagePolicy':'File','resources':{}}]}}}}",
                   image);
    world_call(w, "PATCH", "/apis/apps/v1/namespaces/a/deployments/web", json);
}

static void assert_status(struct kube_world *w, const char *name, int64_t number)
{
    assert_int_equal(number_at(world_item(w, "deployments", "a/web"), "status", name), number);
}

static void
assert_says(struct kube_world *w, const char *resource, const char *key, const char *text)
{
    const struct kube_item *item = world_item(w, resource, key);
    struct kvs_view json;

    assert_non_null(item);
    json = kube_item_json(item);
    if (memmem(json.data, json.len, text, strlen(text)) == NULL) {
        print_message("%.*s\n", (int)json.len, (const char *)json.data);
        fail_msg("%s %s has no %s", resource, key, text);
    }
}

static void assert_rolled_out(struct kube_world *w, unsigned n)
{
    assert_status(w, "replicas", n);
    assert_status(w, "updatedReplicas", n);
    assert_status(w, "availableReplicas", n);
    assert_int_equal(world_count(w, "pods"), n);
    assert_says(w, "deployments", "a/web", "\"reason\":\"NewReplicaSetAvailable\"");
}

static void rolls_within_limits(void **state)
{
    static const struct {
        unsigned n;
        const char *surge;
        const char *off;
        unsigned n_surge;
        unsigned n_off;
    } cases[] = {
        {1, "'25%'", "'25%'", 1, 0}, {3, "'25%'", "'25%'", 1, 0}, {10, "'25%'", "'25%'", 3, 2},
        {5, "0", "1", 0, 1},         {5, "1", "0", 1, 0},         {8, "'100%'", "0", 8, 0},
        {8, "0", "'100%'", 0, 8},    {12, "2", "3", 2, 3},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kube_world *w = *state;

        put_deployment(w, cases[i].n, cases[i].surge, cases[i].off);
        rest(w);
        assert_rolled_out(w, cases[i].n);
        play.is_watched = true;
        play.pods_max = cases[i].n + cases[i].n_surge;
        play.ready_min = cases[i].n - cases[i].n_off;
        set_image(w, "two");
        rest(w);
        assert_rolled_out(w, cases[i].n);
        set_image(w, "three");
        rest(w);
        assert_rolled_out(w, cases[i].n);
        assert_int_equal(world_count(w, "replicasets"), 3);
        assert_says(w, "deployments", "a/web", "\"deployment.kubernetes.io/revision\":\"3\"");
        play.is_watched = false;
        (void)tear_down(state);
        (void)set_up(state);
    }
}

/* `kubectl rollout undo`: the old template again, from the same replica set. */
static void goes_back(void **state)
{
    struct kube_world *w = *state;

    put_deployment(w, 3, "1", "1");
    rest(w);
    set_image(w, "two");
    rest(w);
    set_image(w, "one");
    rest(w);
    assert_rolled_out(w, 3);
    assert_int_equal(world_count(w, "replicasets"), 2);
    assert_says(w, "deployments", "a/web", "\"deployment.kubernetes.io/revision\":\"3\"");
}

static void scales(void **state)
{
    struct kube_world *w = *state;

    put_deployment(w, 3, "1", "1");
    rest(w);
    world_call(w, "PATCH", "/apis/apps/v1/namespaces/a/deployments/web", "{'spec':{'replicas':9}}");
    rest(w);
    assert_rolled_out(w, 9);
    set_image(w, "two");
    world_call(w, "PATCH", "/apis/apps/v1/namespaces/a/deployments/web", "{'spec':{'replicas':4}}");
    rest(w);
    assert_rolled_out(w, 4);
    world_call(w, "PATCH", "/apis/apps/v1/namespaces/a/deployments/web", "{'spec':{'replicas':0}}");
    rest(w);
    assert_int_equal(world_count(w, "pods"), 0);
}

static void replaces_what_is_lost(void **state)
{
    struct kube_world *w = *state;

    put_deployment(w, 5, "1", "1");
    rest(w);
    for (int i = 0; i < 5; i++) {
        struct kube_cache *pods = cache_of(w, "pods");
        struct kube_keymap_at at = {0, 0};
        const struct kube_item *pod = kube_keymap_next(&pods->objects, &at, NULL);
        char key[256];

        (void)snprintf(key, sizeof key, "%.*s", (int)pod->key.len, (const char *)pod->key.data);
        world_remove(w, "pods", key);
        rest(w);
        assert_rolled_out(w, 5);
    }
}

/* --- refusals --------------------------------------------------------------------------------- */

static size_t n_refused;

static unsigned refuse_pods(void *ctx, const char *method, struct kvs_view path)
{
    (void)ctx;
    if (strcmp(method, "POST") != 0 || memmem(path.data, path.len, "/pods", 5) == NULL) {
        return 0;
    }
    n_refused++;
    return 403;
}

/* No thousand of requests that are all refused; users see why; and it goes on when it can. */
static void says_what_is_refused(void **state)
{
    struct kube_world *w = *state;

    n_refused = 0;
    w->refuse = refuse_pods;
    put_deployment(w, 100, "1", "1");
    world_advance(w, 1000);
    assert_in_range(n_refused, 2, 20);
    assert_int_equal(world_count(w, "pods"), 0);
    assert_says(w, "deployments", "a/web", "\"type\":\"ReplicaFailure\",\"status\":\"True\"");
    assert_says(w, "deployments", "a/web", "refused by the test");
    w->refuse = NULL;
    world_advance(w, 3600000);
    assert_rolled_out(w, 100);
    assert_int_equal(memmem(kube_item_json(world_item(w, "deployments", "a/web")).data,
                            kube_item_json(world_item(w, "deployments", "a/web")).len,
                            "ReplicaFailure", 14),
                     NULL);
}

/* --- jobs ------------------------------------------------------------------------------------- */

static void put_job(struct kube_world *w, const char *spec)
{
    char json[1024];

    (void)snprintf(
        json, sizeof json,
        "{'apiVersion':'batch/v1','kind':'Job','metadata':{'name':'pi','namespace':'a'},"
        "'spec':{%s'template':{'spec':{'restartPolicy':'Never','containers':[{'name':'c',"
        "'image':'i'}]}}}}",
        spec);
    world_call(w, "POST", "/apis/batch/v1/namespaces/a/jobs", json);
}

static void completes_a_job(void **state)
{
    struct kube_world *w = *state;

    play.end = "Succeeded";
    put_job(w, "'completions':20,'parallelism':4,");
    rest(w);
    assert_says(w, "jobs", "a/pi", "\"type\":\"Complete\",\"status\":\"True\"");
    assert_int_equal(number_at(world_item(w, "jobs", "a/pi"), "status", "succeeded"), 20);
    assert_int_equal(world_count(w, "pods"), 20);
}

static void completes_an_indexed_job(void **state)
{
    struct kube_world *w = *state;

    play.end = "Succeeded";
    put_job(w, "'completions':30,'parallelism':7,'completionMode':'Indexed',");
    rest(w);
    assert_says(w, "jobs", "a/pi", "\"type\":\"Complete\",\"status\":\"True\"");
    assert_says(w, "jobs", "a/pi", "\"completedIndexes\":\"0-29\"");
    assert_int_equal(world_count(w, "pods"), 30);
}

static void gives_a_job_up(void **state)
{
    struct kube_world *w = *state;

    play.end = "Failed";
    put_job(w, "'backoffLimit':3,'ttlSecondsAfterFinished':60,");
    world_advance(w, 200000);
    assert_says(w, "jobs", "a/pi", "\"type\":\"Failed\",\"status\":\"True\"");
    assert_says(w, "jobs", "a/pi", "BackoffLimitExceeded");
    assert_int_equal(number_at(world_item(w, "jobs", "a/pi"), "status", "failed"), 4);
    world_advance(w, 60000);
    assert_true(world_item(w, "jobs", "a/pi") == NULL ||
                world_item(w, "jobs", "a/pi")->is_deleting);
}

static void keeps_to_a_schedule(void **state)
{
    struct kube_world *w = *state;

    play.end = "Succeeded";
    world_call(w, "POST", "/apis/batch/v1/namespaces/a/cronjobs",
               "{'apiVersion':'batch/v1','kind':'CronJob','metadata':{'name':'c','namespace':'a'},"
               "'spec':{'schedule':'*/10 * * * *','jobTemplate':{'spec':{'template':{'spec':{"
               "'restartPolicy':'Never','containers':[{'name':'c','image':'i'}]}}}}}}");
    world_advance(w, 3595000);
    assert_int_equal(world_count(w, "jobs"), 3); /* of five, the last three are kept */
    assert_says(w, "cronjobs", "a/c", "\"lastScheduleTime\":\"2026-01-01T00:50:00Z\"");
    assert_says(w, "cronjobs", "a/c", "\"lastSuccessfulTime\":\"2026-01-01T00:50:00Z\"");
}

/* --- sets ------------------------------------------------------------------------------------- */

static void keeps_a_stateful_set(void **state)
{
    struct kube_world *w = *state;

    world_call(w, "POST", "/apis/apps/v1/namespaces/a/statefulsets",
               "{'apiVersion':'apps/v1','kind':'StatefulSet','metadata':{'name':'db','namespace':"
               "'a'},'spec':{'replicas':3,'serviceName':'db','selector':{'matchLabels':{'app':'db'}"
               "},'template':{'metadata':{'labels':{'app':'db'}},'spec':{'containers':[{'name':'c',"
               "'image':'one'}]}},'volumeClaimTemplates':[{'metadata':{'name':'data'},'spec':{"
               "'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}}}]}"
               "}");
    rest(w);
    assert_int_equal(number_at(world_item(w, "statefulsets", "a/db"), "status", "readyReplicas"),
                     3);
    assert_non_null(world_item(w, "pods", "a/db-2"));
    assert_non_null(world_item(w, "persistentvolumeclaims", "a/data-db-2"));
    world_call(w, "PATCH", "/apis/apps/v1/namespaces/a/statefulsets/db",
               "{'spec':{'template':{'metadata':{'annotations':{'version':'two'}}}}}");
    rest(w);
    assert_says(w, "pods", "a/db-0", "\"version\":\"two\"");
    assert_says(w, "pods", "a/db-2", "\"version\":\"two\"");
    assert_int_equal(number_at(world_item(w, "statefulsets", "a/db"), "status", "updatedReplicas"),
                     3);
    assert_int_equal(world_count(w, "controllerrevisions"), 2);
}

/* --- when little works ------------------------------------------------------------------------ */

static unsigned refuse_some(void *ctx, const char *method, struct kvs_view path)
{
    static const unsigned codes[] = {500, 403, 409, 429};

    (void)ctx;
    (void)method;
    (void)path;
    return rng_below(&play.rng, 3) == 0 ? codes[rng_below(&play.rng, ARRAY_LEN(codes))] : 0;
}

/* Lets time pass while every third call is refused, and then some more. */
static void stumble(struct kube_world *w)
{
    w->refuse = refuse_some;
    world_advance(w, 60000);
    w->refuse = NULL;
    world_advance(w, 1300000); /* whoever was refused often waits long */
}

/* However often a step is refused: each pod is counted once, and there is none too many. */
static void survives_refusals(void **state)
{
    struct kube_world *w = *state;

    play.end = "Succeeded";
    put_job(w, "'completions':25,'parallelism':5,");
    stumble(w);
    assert_says(w, "jobs", "a/pi", "\"type\":\"Complete\",\"status\":\"True\"");
    assert_int_equal(number_at(world_item(w, "jobs", "a/pi"), "status", "succeeded"), 25);
    assert_int_equal(world_count(w, "pods"), 25);
}

static void rolls_in_spite_of_refusals(void **state)
{
    struct kube_world *w = *state;

    put_deployment(w, 10, "2", "1");
    stumble(w);
    assert_rolled_out(w, 10);
    play.is_watched = true;
    play.pods_max = 12;
    play.ready_min = 9;
    set_image(w, "two");
    stumble(w);
    assert_rolled_out(w, 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(survives_refusals, set_up, tear_down),
        cmocka_unit_test_setup_teardown(rolls_in_spite_of_refusals, set_up, tear_down),
        cmocka_unit_test_setup_teardown(rolls_within_limits, set_up, tear_down),
        cmocka_unit_test_setup_teardown(goes_back, set_up, tear_down),
        cmocka_unit_test_setup_teardown(scales, set_up, tear_down),
        cmocka_unit_test_setup_teardown(replaces_what_is_lost, set_up, tear_down),
        cmocka_unit_test_setup_teardown(says_what_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(completes_a_job, set_up, tear_down),
        cmocka_unit_test_setup_teardown(completes_an_indexed_job, set_up, tear_down),
        cmocka_unit_test_setup_teardown(gives_a_job_up, set_up, tear_down),
        cmocka_unit_test_setup_teardown(keeps_to_a_schedule, set_up, tear_down),
        cmocka_unit_test_setup_teardown(keeps_a_stateful_set, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
