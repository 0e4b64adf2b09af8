/* Pods of hollow nodes on a clock of their own: what becomes of images and commands, and what the
 * API server and kubectl get to see of it. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "../../server/hollow-nodes/pod.h"
#include "base/attr.h"
#include "base/view.h"

enum { START_MS = 1700000000 };

#define START ((int64_t)START_MS * 1000)

/* --- commands --------------------------------------------------------------------------------- */

static void commands_come_to_an_end(void **state)
{
    static const struct {
        const char *image;
        const char *words[4];
        bool interactive;
        int64_t runs_ms; /* -1: for ever */
        int exit_code;
        bool awaited;
    } cases[] = {
        {"nginx", {NULL}, false, -1, 0, false},
        {"busybox", {NULL}, false, 1000, 0, false},
        {"docker.io/library/busybox:1.36", {NULL}, false, 1000, 0, false},
        {"busybox", {NULL}, true, -1, 0, false},
        {"busybox", {"sh"}, false, 1000, 0, false},
        {"nginx", {"sh"}, true, -1, 0, false},
        {"busybox", {"true"}, false, 1000, 0, false},
        {"busybox", {"/bin/false"}, false, 1000, 1, false},
        {"busybox", {"sleep", "3600"}, false, 3600000, 0, false},
        {"busybox", {"sleep", "1d"}, false, 86400000, 0, false},
        {"busybox", {"sleep", "infinity"}, false, -1, 0, false},
        {"busybox", {"date"}, false, 1000, 0, false},
        {"busybox", {"sh", "-c", "exit 3"}, false, 1000, 3, false},
        {"busybox", {"sh", "-c", "sleep 1; exit 0"}, false, 1000, 0, false},
        {"busybox", {"sh", "-c", "echo 'a b' && sleep 5 && false"}, false, 5000, 1, false},
        {"busybox", {"/bin/sh", "-ec", "exit 3; sleep 10"}, false, 1000, 3, false},
        {"busybox", {"sh", "-c", "true || exit 3; false || sleep 7"}, false, 7000, 0, false},
        {"busybox", {"sh", "-c", "false && exit 3"}, false, 1000, 1, false},
        {"mysql:5", {"bash", "-c", "set -ex\n[[ -d /x ]] || exit 1\ncp x y"}, false, 1000, 0, true},
        {"busybox", {"sh", "-c", "while true; do date; sleep 5; done"}, false, -1, 0, false},
        {"busybox", {"sh", "-c", "for i in 3 2 1; do echo $i; done"}, false, 1000, 0, false},
        {"perl:5.34", {"perl", "-wle", "print bpi(2000)"}, false, 1000, 0, false},
        {"redis", {"redis-server"}, false, -1, 0, false},
        {"example.com/tool:1", {"cp", "-f", "/tool"}, false, 1000, 0, true},
        {"example.com/migrate", {NULL}, false, 1000, 0, true},
        {"example.com/tool", {"sh", "-c", "mkdir /a; chown 1 /a; exit 2"}, false, 1000, 2, true},
        {"busybox", {"sleep", "infinity"}, false, -1, 0, true},
        {"registry.k8s.io/pause:3.10", {NULL}, false, -1, 0, true},
        {"nginx:1.27", {NULL}, false, -1, 0, true},
        {"busybox", {"sh", "-c", "while true; do date; sleep 5; done"}, false, -1, 0, true},
        {"busybox", {"sh", "-c", "until nslookup db; do sleep 2; done"}, false, 2000, 0, true},
        {"busybox", {"tail", "-f", "/dev/null"}, false, -1, 0, true},
        {"busybox", {"wget", "web:80"}, false, 1000, 0, false},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_view words[4];
        struct runtime_plan plan;
        size_t n = 0;

        for (; n < 4 && cases[i].words[n] != NULL; n++) {
            words[n] = view_str(cases[i].words[n]);
        }
        plan = runtime_plan(view_str(cases[i].image), words, n,
                            (struct runtime_use){cases[i].interactive, cases[i].awaited});
        assert_int_equal(plan.runs_ms == RUNTIME_FOREVER ? -1 : (int64_t)plan.runs_ms,
                         cases[i].runs_ms);
        assert_int_equal(plan.exit_code, cases[i].exit_code);
    }
}

static void images_have_tags(void **state)
{
    (void)state;
    assert_true(runtime_has_image(view_str("nginx")));
    assert_true(runtime_has_image(view_str("host:5000/missing")));
    assert_false(runtime_has_image(view_str("nginx:missing")));
    assert_false(runtime_has_image(view_str("host:5000/a/b:nosuch")));
    assert_false(runtime_has_image(view_str("webserver:404")));
    assert_false(runtime_has_image(view_str("foo:non-existent")));
    assert_false(runtime_has_image(view_str("registry.invalid/nginx")));
    assert_true(runtime_has_image(view_str("invalid/nginx:1404")));
    assert_string_equal(runtime_default_tag(view_str("host:5000/nginx")), ":latest");
    assert_string_equal(runtime_default_tag(view_str("nginx:1.27")), "");
    assert_string_equal(runtime_default_tag(view_str("nginx@sha256:12")), "");
}

/* --- a pod ------------------------------------------------------------------------------------ */

struct world {
    struct pod pod;
    struct kubelet_effects effects;
    int64_t now_ms;
    bool has_image;
    struct buf trace; /* "12.0 Pulling a, ..." with what kubectl shows between */
};

static bool world_has_image(void *ctx, const char *image)
{
    struct world *w = ctx;
    bool had = w->has_image;

    (void)image;
    w->has_image = true;
    return had;
}

static const char *world_address(void *ctx)
{
    (void)ctx;
    return "10.0.0.1";
}

static void world_event(void *ctx, const struct kubelet_effect *e)
{
    struct world *w = ctx;

    buf_printf(&w->trace, "%s%s(%s) ", e->warning ? "!" : "", e->reason,
               e->container >= 0 ? w->pod.worker->containers[e->container].name : "");
}

static struct pod_host world_host(struct world *w)
{
    return (struct pod_host){w, &w->effects, world_has_image, world_address, world_event};
}

static yyjson_doc *parse(const char *text)
{
    yyjson_doc *doc = yyjson_read(text, strlen(text), 0);

    assert_non_null(doc);
    return doc;
}

static yyjson_mut_doc *parse_object(const char *text)
{
    yyjson_doc *doc = parse(text);
    yyjson_mut_doc *object = yyjson_doc_mut_copy(doc, NULL);

    yyjson_doc_free(doc);
    return object;
}

static void world_init_at(struct world *w, const char *json, uint32_t delay_ms, int64_t now_ms)
{
    yyjson_mut_doc *doc = parse_object(json);

    *w = (struct world){.now_ms = now_ms};
    kubelet_effects_init(&w->effects);
    assert_int_equal(pod_init(&w->pod, yyjson_mut_doc_get_root(doc), now_ms, delay_ms), 0);
    yyjson_mut_doc_free(doc);
}

static void world_update(struct world *w, const char *json)
{
    yyjson_mut_doc *doc = parse_object(json);

    pod_update(&w->pod, yyjson_mut_doc_get_root(doc));
    yyjson_mut_doc_free(doc);
}

/* A pod whose spec is `spec`. */
static void world_init(struct world *w, const char *spec, uint32_t delay_ms)
{
    char json[2000];

    (void)snprintf(
        json, sizeof json,
        "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\"},\"spec\":{%s}}", spec);
    world_init_at(w, json, delay_ms, START);
}

static void world_fini(struct world *w)
{
    buf_fini(&w->trace);
    pod_fini(&w->pod);
    kubelet_effects_fini(&w->effects);
}

/* Lets `seconds` pass, from one change to the next. */
static void world_run(struct world *w, unsigned seconds)
{
    struct pod_host host = world_host(w);
    int64_t until = w->now_ms + (int64_t)seconds * 1000;

    for (;;) {
        size_t before = w->trace.len;
        int64_t due = pod_step(&w->pod, &host, w->now_ms);

        if (w->trace.len > before || w->pod.worker->changed) {
            buf_printf(&w->trace, "%s%s@%" PRId64 "\n", kubelet_worker_phase(w->pod.worker),
                       w->pod.worker->ready ? "+" : "", (w->now_ms - START) / 1000);
            w->pod.worker->changed = false;
        }
        if (due > until) {
            w->now_ms = until;
            return;
        }
        assert_true(due > w->now_ms);
        w->now_ms = due;
    }
}

static void expect_trace(struct world *w, const char *wanted)
{
    buf_append_u8(&w->trace, 0);
    assert_string_equal((const char *)w->trace.data, wanted);
    buf_clear(&w->trace);
}

/* The status as the API server gets it. */
static yyjson_doc *status_of(struct world *w)
{
    yyjson_doc *doc;
    struct buf json;

    buf_init(&json);
    kubelet_worker_write_status(w->pod.worker, "u", POD_RUNTIME, "192.0.2.1", &json);
    buf_append_u8(&json, 0);
    doc = parse((const char *)json.data);
    buf_fini(&json);
    return doc;
}

/* The text of a value in the status by its JSON pointer. */
static void expect_status(struct world *w, const char *pointer, const char *wanted)
{
    yyjson_doc *doc = status_of(w);
    char *text = yyjson_val_write(yyjson_ptr_get(yyjson_doc_get_root(doc), pointer), 0, NULL);

    assert_string_equal(text != NULL ? text : "(nothing)", wanted);
    free(text);
    yyjson_doc_free(doc);
}

#define STATE "/status/containerStatuses/0/state"

static void a_server_starts_and_runs(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, "\"containers\":[{\"name\":\"a\",\"image\":\"nginx\"}]", 2000);
    expect_status(&w, STATE, "{\"waiting\":{\"reason\":\"ContainerCreating\"}}");
    world_run(&w, 3600);
    expect_trace(&w, "Pending@0\nPulling(a) Pulled(a) Created(a) Started(a) Running+@2\n");
    expect_status(&w, STATE, "{\"running\":{\"startedAt\":\"2023-11-14T22:13:22Z\"}}");
    expect_status(&w, "/status/containerStatuses/0/containerID", "\"fakeRuntime://p_n_u_0_a_0\"");
    expect_status(&w, "/status/podIP", "\"10.0.0.1\"");
    world_fini(&w);
}

static void probes_delay_readiness(void **state)
{
    struct world w;

    (void)state;
    world_init(
        &w,
        "\"containers\":[{\"name\":\"a\",\"image\":\"nginx\",\"readinessProbe\":{"
        "\"initialDelaySeconds\":5}},{\"name\":\"b\",\"image\":\"nginx\",\"imagePullPolicy\":"
        "\"IfNotPresent\"}]",
        0);
    world_run(&w, 1);
    expect_trace(&w, "Pulling(a) Pulled(a) Created(a) Started(a) Pulled(b) Created(b) Started(b) "
                     "Running@0\n");
    expect_status(&w, "/status/conditions/2/message", "\"containers with unready status: [a]\"");
    world_run(&w, 100);
    expect_trace(&w, "Running+@5\n");
    world_fini(&w);
}

static void jobs_end(void **state)
{
    struct world w;

    (void)state;
    world_init(
        &w, "\"restartPolicy\":\"Never\",\"containers\":[{\"name\":\"a\",\"image\":\"busybox\"}]",
        0);
    world_run(&w, 100);
    expect_trace(&w, "Pulling(a) Pulled(a) Created(a) Started(a) Running+@0\nSucceeded@1\n");
    expect_status(&w, "/status/conditions/2/reason", "\"PodCompleted\"");
    world_fini(&w);
    world_init(&w,
               "\"restartPolicy\":\"Never\",\"containers\":[{\"name\":\"a\",\"image\":\"busybox\","
               "\"command\":[\"sh\",\"-c\",\"exit 3\"]}]",
               0);
    world_run(&w, 100);
    expect_trace(&w, "Pulling(a) Pulled(a) Created(a) Started(a) Running+@0\nFailed@1\n");
    expect_status(&w, STATE "/terminated/exitCode", "3");
    world_fini(&w);
    /* A program not known is taken to do its job. */
    world_init_at(&w,
                  "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\","
                  "\"ownerReferences\":[{\"kind\":\"Job\",\"name\":\"j\"}]},"
                  "\"spec\":{\"restartPolicy\":\"Never\",\"containers\":[{\"name\":\"a\","
                  "\"image\":\"example.com/certgen\",\"args\":[\"create\"]}]}}",
                  0, START);
    world_run(&w, 100);
    expect_trace(&w, "Pulling(a) Pulled(a) Created(a) Started(a) Running+@0\nSucceeded@1\n");
    world_fini(&w);
}

static void a_deadline_ends_a_pod(void **state)
{
    struct world w;

    (void)state;
    world_init(&w,
               "\"activeDeadlineSeconds\":60,\"containers\":[{\"name\":\"a\",\"image\":\"nginx\"}]",
               0);
    world_run(&w, 59);
    expect_trace(&w, "Pulling(a) Pulled(a) Created(a) Started(a) Running+@0\n");
    world_update(&w, "{\"spec\":{\"activeDeadlineSeconds\":70}}");
    world_run(&w, 100);
    expect_trace(&w, "DeadlineExceeded() Killing(a) Failed@70\n");
    expect_status(&w, "/status/reason", "\"DeadlineExceeded\"");
    expect_status(&w, "/status/message",
                  "\"Pod was active on the node longer than the specified deadline\"");
    world_fini(&w);
    /* One that cannot start, too. */
    world_init(
        &w, "\"activeDeadlineSeconds\":5,\"containers\":[{\"name\":\"a\",\"image\":\"x:404\"}]", 0);
    world_run(&w, 100);
    assert_string_equal(kubelet_worker_phase(w.pod.worker), "Failed");
    expect_status(&w, "/status/reason", "\"DeadlineExceeded\"");
    world_fini(&w);
}

#define PORTS(ports)                                                                               \
    "\"containers\":[{\"name\":\"a\",\"image\":\"nginx\",\"ports\":[{\"containerPort\":1}," ports  \
    "]}]"

static void ports_of_the_node_are_for_one(void **state)
{
    static const struct {
        const char *a;
        const char *b;
        bool clash;
    } cases[] = {
        {PORTS("{\"hostPort\":80}"), PORTS("{\"hostPort\":80,\"protocol\":\"TCP\"}"), true},
        {PORTS("{\"hostPort\":80}"), PORTS("{\"hostPort\":81}"), false},
        {PORTS("{\"hostPort\":53}"), PORTS("{\"hostPort\":53,\"protocol\":\"UDP\"}"), false},
        {PORTS("{\"hostPort\":80,\"hostIP\":\"127.0.0.1\"}"),
         PORTS("{\"hostPort\":81},{\"hostPort\":80,\"hostIP\":\"0.0.0.0\"}"), true},
        {PORTS("{\"hostPort\":80,\"hostIP\":\"127.0.0.1\"}"),
         PORTS("{\"hostPort\":80,\"hostIP\":\"127.0.0.2\"}"), false},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct pod_host host;
        struct world a;
        struct world b;

        world_init(&a, cases[i].a, 0);
        world_init(&b, cases[i].b, 0);
        assert_int_equal(pod_ports_clash(&a.pod, &b.pod), cases[i].clash);
        host = world_host(&b);
        pod_reject_ports(&b.pod, &host, START);
        world_run(&b, 100);
        expect_trace(&b, "!NodePorts() Failed@0\n");
        expect_status(&b, "/status/reason", "\"NodePorts\"");
        expect_status(&b, "/status/containerStatuses", "(nothing)");
        world_fini(&a);
        world_fini(&b);
    }
}

static void crashes_wait_longer_and_longer(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, "\"containers\":[{\"name\":\"a\",\"image\":\"x\",\"command\":[\"false\"]}]", 0);
    world_run(&w, 8);
    expect_trace(&w, "Pulling(a) Pulled(a) Created(a) Started(a) Running+@0\n"
                     "Running@1\n"
                     "Pulled(a) Created(a) Started(a) Running+@2\n"
                     "Running@3\n"
                     "!BackOff(a) Running@4\n");
    expect_status(&w, STATE "/waiting/reason", "\"CrashLoopBackOff\"");
    expect_status(&w, STATE "/waiting/message",
                  "\"back-off 10s restarting failed container=a pod=p_n(u)\"");
    expect_status(&w, "/status/containerStatuses/0/restartCount", "1");
    expect_status(&w, "/status/containerStatuses/0/lastState/terminated/exitCode", "1");
    world_run(&w, 3600);
    expect_status(&w, STATE "/waiting/message",
                  "\"back-off 5m0s restarting failed container=a pod=p_n(u)\"");
    assert_in_range(w.pod.worker->containers[0].restarts, 12, 18);
    world_fini(&w);
}

static void missing_images_are_tried_again(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, "\"containers\":[{\"name\":\"a\",\"image\":\"nginx:missing\"}]", 0);
    world_run(&w, 0);
    expect_trace(&w, "Pulling(a) !Failed(a) !Failed(a) Pending@0\n");
    expect_status(&w, STATE "/waiting/reason", "\"ErrImagePull\"");
    world_run(&w, 9);
    expect_trace(&w, "BackOff(a) !Failed(a) Pending@1\n");
    expect_status(&w, STATE "/waiting/reason", "\"ImagePullBackOff\"");
    world_run(&w, 2);
    expect_trace(&w,
                 "Pulling(a) !Failed(a) !Failed(a) Pending@10\nBackOff(a) !Failed(a) Pending@11\n");
    expect_status(&w, "/status/containerStatuses/0/imageID", "\"\"");
    world_fini(&w);
}

static void init_containers_go_first(void **state)
{
    struct world w;

    (void)state;
    world_init(
        &w,
        "\"initContainers\":[{\"name\":\"i\",\"image\":\"busybox\"},{\"name\":\"s\",\"image\":"
        "\"log\",\"restartPolicy\":\"Always\"}],\"containers\":[{\"name\":\"a\",\"image\":"
        "\"nginx\"}]",
        0);
    world_run(&w, 0);
    expect_trace(&w, "Pulling(i) Pulled(i) Created(i) Started(i) Pending@0\n");
    expect_status(&w, STATE, "{\"waiting\":{\"reason\":\"PodInitializing\"}}");
    expect_status(&w, "/status/conditions/1/message",
                  "\"containers with incomplete status: [i s]\"");
    world_run(&w, 100);
    expect_trace(&w,
                 "Pulled(s) Created(s) Started(s) Pulled(a) Created(a) Started(a) Running+@1\n");
    world_fini(&w);
}

static void a_failed_init_container_may_be_the_end(void **state)
{
    struct world w;

    (void)state;
    world_init(&w,
               "\"restartPolicy\":\"Never\",\"initContainers\":[{\"name\":\"i\",\"image\":\"x\","
               "\"command\":[\"false\"]}],\"containers\":[{\"name\":\"a\",\"image\":\"nginx\"}]",
               0);
    world_run(&w, 100);
    expect_trace(&w, "Pulling(i) Pulled(i) Created(i) Started(i) Pending@0\nFailed@1\n");
    world_fini(&w);
}

static void a_deleted_pod_stops(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, "\"containers\":[{\"name\":\"a\",\"image\":\"nginx\"}]", 0);
    world_run(&w, 5);
    buf_clear(&w.trace);
    kubelet_worker_delete(w.pod.worker, 30);
    world_run(&w, 100);
    expect_trace(&w, "Killing(a) Succeeded@5\n");
    expect_status(&w, "/status/phase", "\"Succeeded\"");
    expect_status(&w, STATE "/terminated/exitCode", "0");
    world_fini(&w);
}

static void another_image_is_another_run(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, "\"containers\":[{\"name\":\"a\",\"image\":\"nginx\"}]", 0);
    world_run(&w, 5);
    buf_clear(&w.trace);
    world_update(&w, "{\"spec\":{\"containers\":[{\"name\":\"a\",\"image\":\"nginx:2\"}]}}");
    world_run(&w, 100);
    expect_trace(&w, "Killing(a) Running@5\nPulled(a) Created(a) Started(a) Running+@6\n");
    expect_status(&w, "/status/containerStatuses/0/restartCount", "1");
    world_fini(&w);
}

/* A hollow node that is started again finds its pods as they were. */
static void reported_pods_are_taken_over(void **state)
{
    struct world w;

    (void)state;
    world_init_at(
        &w,
        "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\"},\"spec\":{"
        "\"containers\":[{\"name\":\"a\",\"image\":\"x\",\"command\":[\"sleep\",\"60\"]}]},"
        "\"status\":{\"phase\":\"Running\",\"podIP\":\"10.0.0.1\",\"startTime\":"
        "\"2023-11-14T22:13:20Z\",\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\"},{"
        "\"type\":\"ContainersReady\",\"status\":\"True\"},{"
        "\"type\":\"Initialized\",\"status\":\"True\"}],\"containerStatuses\":[{\"name\":\"a\","
        "\"ready\":true,\"restartCount\":2,\"state\":{\"running\":{\"startedAt\":"
        "\"2023-11-14T22:13:30Z\"}}}]}}",
        0, START + 50000);
    world_run(&w, 25);
    expect_trace(&w, "Running@70\nPulling(a) Pulled(a) Created(a) Started(a) Running+@71\n");
    expect_status(&w, "/status/containerStatuses/0/restartCount", "3");
    world_fini(&w);
}

/* --- faults ----------------------------------------------------------------------------------- */

#define TOLD(name, value) "\"simulate.keelson.io/" name "\":\"" value "\""
#define SERVER(more)      "{\"name\":\"a\",\"image\":\"nginx\"" more "}"
#define PROBED(kind)      "\"containers\":[" SERVER(",\"" kind "Probe\":{\"exec\":{}}") "]"
#define PLAIN             "\"containers\":[" SERVER("") "]"
#define BEGINS            "Pulling(a) Pulled(a) Created(a) Started(a) "

static const char *annotated(const char *annotations, const char *spec)
{
    static char json[2000];

    (void)snprintf(json, sizeof json,
                   "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\","
                   "\"annotations\":{%s}},\"spec\":{%s}}",
                   annotations, spec);
    return json;
}

static void annotations_cause_faults(void **state)
{
    static const struct {
        const char *annotations;
        const char *spec;
        unsigned seconds;
        const char *trace;
    } cases[] = {
        {TOLD("readiness-probe", "15s"), PROBED("readiness"), 100,
         BEGINS "!Unhealthy(a) Running@0\n"
                "!Unhealthy(a) Running@10\n"
                "Running+@20\n"},
        {TOLD("liveness-probe", "fail"), PROBED("liveness"), 35,
         BEGINS "Running+@0\n"
                "!Unhealthy(a) Running+@10\n"
                "!Unhealthy(a) Running+@20\n"
                "!Unhealthy(a) Killing(a) Running@30\n"
                "Pulled(a) Created(a) Started(a) Running+@31\n"},
        {TOLD("startup-probe", "fail"), "\"restartPolicy\":\"Never\"," PROBED("startup"), 100,
         BEGINS "Running@0\n"
                "!Unhealthy(a) Running@10\n"
                "!Unhealthy(a) Running@20\n"
                "!Unhealthy(a) Killing(a) Succeeded@30\n"},
        {TOLD("exit-times", "2") "," TOLD("exit-after", "5s"), PLAIN, 1000,
         BEGINS "Running+@0\n"
                "Running@5\n"
                "Pulled(a) Created(a) Started(a) Running+@6\n"
                "Running@11\n"
                "!BackOff(a) Running@12\n"
                "Pulled(a) Created(a) Started(a) Running+@21\n"},
        {TOLD("exit-code", "0"), "\"restartPolicy\":\"OnFailure\"," PLAIN, 100,
         BEGINS "Running+@0\n"
                "Succeeded@1\n"},
        {TOLD("exit-code.a", "0") "," TOLD("exit-code", "1"), "\"restartPolicy\":\"Never\"," PLAIN,
         100,
         BEGINS "Running+@0\n"
                "Succeeded@1\n"},
        {TOLD("start-delay", "1m"), PLAIN, 100, "Pending@0\n" BEGINS "Running+@60\n"},
        {TOLD("exit-code", "256") "," TOLD("exit-after", "-1s") "," TOLD(
             "exit-code.b", "1") "," TOLD("liveness-probe",
                                          "fail") "," TOLD("crash", "") "," TOLD("start-delay.a",
                                                                                 "1s"),
         PLAIN, 100,
         "!InvalidSimulation() !InvalidSimulation() !InvalidSimulation() !InvalidSimulation() "
         "!InvalidSimulation() !InvalidSimulation() Pulling(a) Pulled(a) Created(a) Started(a) "
         "Running+@0\n"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;

        world_init_at(&w, annotated(cases[i].annotations, cases[i].spec), 0, START);
        world_update(&w, annotated(cases[i].annotations, cases[i].spec));
        world_run(&w, cases[i].seconds);
        expect_trace(&w, cases[i].trace);
        world_fini(&w);
    }
}

static void faults_come_and_go(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, PROBED("readiness"), 0);
    world_run(&w, 1005);
    buf_clear(&w.trace);
    world_update(&w, annotated(TOLD("readiness-probe", "fail"), PROBED("readiness")));
    world_run(&w, 30);
    expect_trace(&w, "!Unhealthy(a) Running+@1010\n"
                     "!Unhealthy(a) Running+@1020\n"
                     "!Unhealthy(a) Running@1030\n");
    world_update(
        &w, annotated(TOLD("exit-after", "20s") "," TOLD("exit-times", "1"), PROBED("readiness")));
    world_run(&w, 1000);
    expect_trace(&w, "Running+@1040\n"
                     "Running@1055\n"
                     "Pulled(a) Created(a) Started(a) Running+@1056\n");
    expect_status(&w, "/status/containerStatuses/0/lastState/terminated/exitCode", "1");
    assert_true(pod_step(&w.pod, (struct pod_host[]){world_host(&w)}, w.now_ms) == KUBELET_NEVER);
    world_fini(&w);
}

static void slow_containers_are_killed(void **state)
{
    static const struct {
        int64_t grace_s; /* of a second deletion, after five seconds */
        const char *trace;
        const char *code;
    } cases[] = {{30,
                  "Killing(a) Running+@5\n"
                  "Succeeded@25\n",
                  "0"},
                 {8,
                  "Killing(a) Running+@5\n"
                  "Failed@18\n",
                  "137"}};

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;

        world_init_at(&w, annotated(TOLD("stop-delay", "20s"), PLAIN), 0, START);
        world_run(&w, 5);
        buf_clear(&w.trace);
        kubelet_worker_delete(w.pod.worker, 30);
        world_run(&w, 5);
        kubelet_worker_delete(w.pod.worker, cases[i].grace_s);
        world_run(&w, 100);
        expect_trace(&w, cases[i].trace);
        expect_status(&w, STATE "/terminated/exitCode", cases[i].code);
        world_fini(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands_come_to_an_end),
        cmocka_unit_test(images_have_tags),
        cmocka_unit_test(a_server_starts_and_runs),
        cmocka_unit_test(probes_delay_readiness),
        cmocka_unit_test(jobs_end),
        cmocka_unit_test(a_deadline_ends_a_pod),
        cmocka_unit_test(ports_of_the_node_are_for_one),
        cmocka_unit_test(crashes_wait_longer_and_longer),
        cmocka_unit_test(missing_images_are_tried_again),
        cmocka_unit_test(init_containers_go_first),
        cmocka_unit_test(a_failed_init_container_may_be_the_end),
        cmocka_unit_test(a_deleted_pod_stops),
        cmocka_unit_test(another_image_is_another_run),
        cmocka_unit_test(reported_pods_are_taken_over),
        cmocka_unit_test(annotations_cause_faults),
        cmocka_unit_test(faults_come_and_go),
        cmocka_unit_test(slow_containers_are_killed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
