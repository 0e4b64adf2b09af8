/* What a node does for a pod, on a clock and a runtime of the test's own: which effects come in
 * which order, what the status says meanwhile, and what a kubelet that begins anew makes of it. */
#include "kubelet_world.h"

#include "kube/node/kubelet/images/image_name.h"

/* --- what follows what ------------------------------------------------------------------------ */

TEST(orders)
{
    static const struct {
        const char *what;
        const char *pod;
        struct plan plans[CONTAINERS_MAX];
        int64_t seconds;
        const char *trace;
        const char *phase;
    } cases[] = {
        {"a server",
         SPEC("'containers':[" C("a") "]"),
         {{FOR_EVER, 0}},
         60,
         SANDBOX MADE("a"),
         "Running"},
        {"two containers",
         SPEC("'containers':[" C("a") "," C("b") "]"),
         {{FOR_EVER, 0}, {FOR_EVER, 0}},
         60,
         SANDBOX
         "0 look-image(a); 0 look-image(b); 0 create(a); 0 create(b); 0 start(a); 0 start(b)",
         "Running"},
        {"a job",
         SPEC("'restartPolicy':'Never','containers':[" C("a") "]"),
         {{5, 0}},
         60,
         SANDBOX MADE("a") "; 5 stop-sandbox",
         "Succeeded"},
        {"a job that fails",
         SPEC("'restartPolicy':'Never','containers':[" C("a") "]"),
         {{5, 3}},
         60,
         SANDBOX MADE("a") "; 5 stop-sandbox",
         "Failed"},
        {"one that is tried again, and done",
         SPEC("'restartPolicy':'OnFailure','containers':[" C("a") "," C("b") "]"),
         {{5, 0}, {3, 1}},
         5,
         SANDBOX
         "0 look-image(a); 0 look-image(b); 0 create(a); 0 create(b); 0 start(a); 0 start(b); "
         "3 look-image(b); 3 create(b); 3 start(b)",
         "Running"},
        {"init containers go first, one by one",
         SPEC("'initContainers':[" C("i") "," C("j") "],'containers':[" C("a") "]"),
         {{2, 0}, {3, 0}, {FOR_EVER, 0}},
         60,
         SANDBOX MADE(
             "i") "; 2 look-image(j); 2 create(j); 2 start(j); 5 look-image(a); 5 create(a); "
                  "5 start(a)",
         "Running"},
        {"an init container that fails for good",
         SPEC("'restartPolicy':'Never','initContainers':[" C("i") "],'containers':[" C("a") "]"),
         {{2, 1}},
         60,
         SANDBOX MADE("i") "; 2 stop-sandbox",
         "Failed"},
        {"a sidecar only has to have started, and ends last",
         SPEC("'restartPolicy':'Never','initContainers':[{'name':'s','image':'i','restartPolicy':"
              "'Always'}],'containers':[" C("a") "]"),
         {{FOR_EVER, 0}, {4, 0}},
         60,
         SANDBOX MADE("s") "; " MADE("a") "; 4 stop(s); 4 stop-sandbox",
         "Succeeded"},
        {"a deadline",
         SPEC("'activeDeadlineSeconds':30,'containers':[" C("a") "]"),
         {{FOR_EVER, 0}},
         60,
         SANDBOX MADE("a") "; 30 stop(a); 30 stop-sandbox",
         "Failed"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;

        print_message("%s\n", cases[i].what);
        world_begin(&w, cases[i].pod);
        memcpy(w.plans, cases[i].plans, sizeof w.plans);
        world_run(&w, cases[i].seconds);
        assert_string_equal(shown(&w.trace), cases[i].trace);
        assert_string_equal(kubelet_worker_phase(w.worker), cases[i].phase);
        world_end(&w);
    }
}

/* --- restarts --------------------------------------------------------------------------------- */

/* The second at which each start comes: at once after the first crash, then 10 s, 20 s ... after
 * the end; a run of more than ten minutes makes it forget. */
TEST(crashes_wait_longer)
{
    static const struct {
        struct plan plan;
        int64_t seconds;
        const char *starts;
    } cases[] = {
        {{0, 1}, 1400, "0 0 10 30 70 150 310 610 910 1210"},
        {{5, 1}, 200, "0 5 20 45 90 175"},
        {{601, 1}, 2000, "0 601 1202 1803"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        BUF(starts);
        struct world w;

        world_begin(&w, SPEC("'containers':[" C("a") "]"));
        w.plans[0] = cases[i].plan;
        world_run(&w, cases[i].seconds);
        for (const char *at = shown(&w.trace); at != NULL; at = strstr(at, "; ")) {
            int second;
            char what[32];

            at += *at == ';' ? 2 : 0;
            if (sscanf(at, "%d %31[^;]", &second, what) == 2 && strcmp(what, "start(a)") == 0) {
                buf_printf(&starts, "%s%d", starts.len > 0 ? " " : "", second);
            }
        }
        assert_string_equal(shown(&starts), cases[i].starts);
        world_end(&w);
    }
}

/* --- the status ------------------------------------------------------------------------------- */

/* The state of the first container, and what is beside it. */
TEST(statuses)
{
    static const struct {
        const char *what;
        bool no_image;
        bool no_pull;
        const char *create_error;
        const char *start_error;
        const char *policy;
        struct plan plan;
        int64_t seconds;
        const char *part; /* of the status */
    } cases[] = {
        {"running",
         false,
         false,
         NULL,
         NULL,
         "Always",
         {FOR_EVER, 0},
         5,
         "'ready':true,'restartCount':0,'started':true,'state':{'running':{'startedAt':'2023-11-"
         "14T22:13:20Z'}}"},
        {"crashed twice",
         false,
         false,
         NULL,
         NULL,
         "Always",
         {0, 3},
         5,
         "'restartCount':1,'started':false,'state':{'waiting':{'message':'back-off 10s restarting "
         "failed container=a pod=p_n(u)','reason':'CrashLoopBackOff'}}"},
        {"and how it ended",
         false,
         false,
         NULL,
         NULL,
         "Always",
         {0, 3},
         5,
         "'lastState':{'terminated':{'containerID':'r://"
         "id-9','exitCode':3,'finishedAt':'2023-11-14T22:13:20Z','reason':'Error'"},
        {"no image at first",
         true,
         true,
         NULL,
         NULL,
         "Always",
         {0, 0},
         0,
         "'state':{'waiting':{'message':'not found','reason':'ErrImagePull'}}"},
        {"still no image",
         true,
         true,
         NULL,
         NULL,
         "Always",
         {0, 0},
         16,
         "'reason':'ImagePullBackOff'"},
        {"may not be pulled",
         true,
         true,
         NULL,
         NULL,
         "Never",
         {0, 0},
         1,
         "'waiting':{'message':'Container image \\\"i\\\" is not present with pull policy of "
         "Never','reason':'ErrImageNeverPull'}"},
        {"cannot be made",
         false,
         false,
         "no",
         NULL,
         "Always",
         {0, 0},
         1,
         "'waiting':{'message':'no','reason':'CreateContainerError'}"},
        {"cannot be started",
         false,
         false,
         NULL,
         "no such file",
         "Always",
         {0, 0},
         0,
         "'waiting':{'message':'no such file','reason':'RunContainerError'}"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char pod[400];
        char part[400];
        BUF(status);
        struct world w;

        print_message("%s\n", cases[i].what);
        (void)snprintf(pod, sizeof pod,
                       SPEC("'containers':[{'name':'a','image':'i','imagePullPolicy':'%s'}]"),
                       cases[i].policy);
        (void)snprintf(part, sizeof part, "%s", cases[i].part);
        for (char *at = part; *at != '\0'; at++) {
            *at = *at == '\'' ? '"' : *at;
        }
        world_begin(&w, pod);
        w.no_image = cases[i].no_image;
        w.no_pull = cases[i].no_pull;
        w.create_error = cases[i].create_error;
        w.start_error = cases[i].start_error;
        w.plans[0] = cases[i].plan;
        world_run(&w, cases[i].seconds);
        kubelet_worker_write_status(w.worker, "u", "r", "10.0.0.1", &status);
        if (strstr(shown(&status), part) == NULL) {
            fail_msg("%s\nis not in\n%s", part, strstr(shown(&status), "containerStatuses"));
        }
        assert_false(w.worker->changed);
        world_end(&w);
    }
}

/* --- what may change while it runs ------------------------------------------------------------ */

#define IMAGE(name, image) "{'name':'" name "','image':'" image "'}"

/* After ten seconds the object is another one. */
TEST(objects_change)
{
    static const struct {
        const char *what;
        const char *before;
        const char *after;
        struct plan plan;
        const char *trace;
        const char *phase;
    } cases[] = {
        {"another image",
         SPEC("'containers':[" C("a") "]"),
         SPEC("'containers':[" IMAGE("a", "j") "]"),
         {FOR_EVER, 0},
         "10 stop(a); 10 look-image(a); 10 create(a); 10 start(a)",
         "Running"},
        {"whatever the policy",
         SPEC("'restartPolicy':'Never','containers':[" C("a") "]"),
         SPEC("'restartPolicy':'Never','containers':[" IMAGE("a", "j") "]"),
         {FOR_EVER, 0},
         "10 stop(a); 10 look-image(a); 10 create(a); 10 start(a)",
         "Running"},
        {"but not if it is over",
         SPEC("'restartPolicy':'Never','containers':[" C("a") "]"),
         SPEC("'restartPolicy':'Never','containers':[" IMAGE("a", "j") "]"),
         {2, 1},
         "",
         "Failed"},
        {"another image has not crashed yet",
         SPEC("'containers':[" C("a") "]"),
         SPEC("'containers':[" IMAGE("a", "j") "]"),
         {3, 1}, /* it would wait until second 16 */
         "10 look-image(a); 10 create(a); 10 start(a)",
         "Running"},
        {"something else",
         SPEC("'containers':[" C("a") "]"),
         SPEC("'tolerations':[{'key':'x'}],'containers':[" C("a") "]"),
         {FOR_EVER, 0},
         "",
         "Running"},
        {"a container for debugging ends, and the pod goes on",
         SPEC("'containers':[" C("a") "]"),
         SPEC("'containers':[" C("a") "],'ephemeralContainers':[" C("e") "]"),
         {FOR_EVER, 0},
         "10 look-image(e); 10 create(e); 10 start(e)",
         "Running"},
        {"one comes before the init containers are done",
         SPEC("'initContainers':[" C("i") "],'containers':[" C("a") "]"),
         SPEC("'initContainers':[" C("i") "],'containers':[" C("a") "],"
                                                                    "'ephemeralContainers':[" C(
                                                                        "e") "]"),
         {FOR_EVER, 0},
         "10 look-image(e); 10 create(e); 10 start(e)",
         "Pending"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        yyjson_mut_doc *after = doc_of(cases[i].after);
        struct world w;

        print_message("%s\n", cases[i].what);
        world_begin(&w, cases[i].before);
        w.plans[0] = cases[i].plan;
        w.plans[1] = (struct plan){1, 7};
        w.plans[2] = (struct plan){1, 7};
        world_run(&w, 10);
        buf_clear(&w.trace);
        kubelet_worker_update(w.worker, yyjson_mut_doc_get_root(after));
        world_run(&w, 5);
        assert_string_equal(shown(&w.trace), cases[i].trace);
        assert_string_equal(kubelet_worker_phase(w.worker), cases[i].phase);
        world_end(&w);
        yyjson_mut_doc_free(after);
    }
}

/* --- ends and new beginnings ------------------------------------------------------------------ */

TEST(a_deleted_pod_stops)
{
    struct world w;

    world_begin(&w, SPEC("'containers':[" C("a") "]"));
    world_run(&w, 10);
    assert_false(kubelet_worker_is_stopped(w.worker));
    w.worker->deleting = true;
    buf_clear(&w.trace);
    world_run(&w, 10);
    assert_string_equal(shown(&w.trace), "10 stop(a); 10 stop-sandbox");
    assert_true(kubelet_worker_is_stopped(w.worker));
    assert_string_equal(kubelet_worker_phase(w.worker), "Failed"); /* killed: 137 */
    world_end(&w);
}

/* Whoever replaces it sees that it has failed once nothing runs any more. */
TEST(a_pod_is_given_up)
{
    static const char *const before[] = {"'phase':'Running'",
                                         "{'type':'DisruptionTarget','status':'True',"
                                         "'lastProbeTime':null,'lastTransitionTime':"
                                         "'2023-11-14T22:13:30Z','reason':'TerminationByKubelet',"
                                         "'message':'no \\'room\\''}",
                                         NULL};
    static const char *const after[] = {"'phase':'Failed'",
                                        "'reason':'Evicted','message':'no \\'room\\''", NULL};
    struct world w;

    world_begin(&w, SPEC("'containers':[" C("a") "]"));
    world_run(&w, 10);
    buf_clear(&w.trace);
    kubelet_worker_fail(
        w.worker,
        &(struct kubelet_failure){
            .reason = "Evicted", .message = "no \"room\"", .disrupted = true, .grace_s = 1},
        w.now_ms, &w.effects);
    assert_status(&w, before);
    assert_int_equal(w.worker->grace_s, 1);
    kubelet_worker_update(w.worker, yyjson_mut_doc_get_root(w.doc));
    assert_int_equal(w.worker->grace_s, 1);
    world_run(&w, 10);
    assert_string_equal(shown(&w.trace), "10 stop(a); 10 stop-sandbox");
    assert_true(w.worker->changed);
    assert_status(&w, after);
    world_end(&w);
}

/* It has never begun: there is nothing to be said of its containers. */
TEST(a_pod_is_rejected)
{
    static const char *const parts[] = {
        "'status':{'reason':'OutOfcpu','message':'Pod was rejected: too small'", "'phase':'Failed'",
        NULL};
    struct world w;

    world_begin(&w, SPEC("'containers':[" C("a") "]"));
    kubelet_worker_fail(
        w.worker,
        &(struct kubelet_failure){
            .reason = "OutOfcpu", .message = "too small", .rejected = true, .grace_s = -1},
        w.now_ms, &w.effects);
    world_run(&w, 10);
    assert_string_equal(shown(&w.trace), "");
    assert_status(&w, parts);
    world_end(&w);
}

/* All containers begin again in another sandbox, init containers, too. */
TEST(a_lost_sandbox_is_replaced)
{
    struct world w;

    world_begin(&w, SPEC("'initContainers':[" C("i") "],'containers':[" C("a") "]"));
    w.plans[0] = (struct plan){1, 0};
    world_run(&w, 10);
    buf_clear(&w.trace);
    buf_clear(&w.events);
    world_exit(&w, 1, 255);
    kubelet_worker_see_sandbox(w.worker, w.worker->sandbox_id, NULL, 0, false, w.now_ms);
    world_run(&w, 10);
    assert_string_equal(
        shown(&w.trace),
        "10 stop-sandbox; 10 prepare; 10 run-sandbox; 10 look-image(i); 10 create(i); "
        "10 start(i); 11 look-image(a); 11 create(a); 11 start(a)");
    assert_non_null(strstr(shown(&w.events), "SandboxChanged"));
    assert_int_equal(w.worker->attempts, 2);
    assert_int_equal(w.worker->containers[1].restarts, 1);
    world_end(&w);
}

/* What has been reported, and what the runtime says: nothing has to be done. */
TEST(a_new_kubelet_goes_on)
{
    static const char pod[] =
        "{'metadata':{'name':'p','namespace':'n','uid':'u'},'spec':{'containers':[" C(
            "a") "]},"
                 "'status':{'phase':'Running','podIP':'10.0.0.7','startTime':'2023-11-14T22:00:00Z'"
                 ","
                 "'containerStatuses':[{'name':'a','ready':true,'restartCount':2,'started':true,"
                 "'containerID':'r://x','imageID':'y','state':{'running':{'startedAt':"
                 "'2023-11-14T22:00:05Z'}}}]}}";
    struct world w;

    world_begin(&w, pod);
    kubelet_worker_see_sandbox(w.worker, "s", NULL, 0, true, START);
    assert_false(kubelet_worker_is_news(w.worker, 0, "x", KUBELET_RUNNING));
    assert_true(kubelet_worker_is_news(w.worker, 0, "x", KUBELET_EXITED));
    world_run(&w, 60);
    assert_string_equal(shown(&w.trace), "");
    assert_string_equal(kubelet_worker_phase(w.worker), "Running");
    assert_true(kubelet_worker_runs_whole(w.worker));
    /* It ended while nobody looked. */
    w.attempt[0] = 2;
    world_exit(&w, 0, 1);
    assert_false(kubelet_worker_runs_whole(w.worker));
    world_run(&w, 0);
    assert_string_equal(shown(&w.trace), "60 look-image(a); 60 create(a); 60 start(a)");
    assert_int_equal(w.worker->containers[0].restarts, 3);
    world_end(&w);
}

/* The stored status is older than the pod's second sandbox. */
TEST(a_new_kubelet_initializes_a_new_sandbox)
{
    static const char pod[] =
        "{'metadata':{'name':'p','namespace':'n','uid':'u'},'spec':{"
        "'initContainers':[{'name':'i','image':'x'}],'containers':[{'name':'a','image':'x'}]},"
        "'status':{'phase':'Pending','startTime':'2023-11-14T22:00:00Z','initContainerStatuses':"
        "[{'name':'i','containerID':'r://x','state':{'terminated':{'exitCode':0}}}]}}";

    for (size_t n_begun = 0; n_begun < 2; n_begun++) {
        struct world w;

        world_begin(&w, pod);
        kubelet_worker_see_sandbox(w.worker, "s", NULL, 1, true, START);
        kubelet_worker_see_progress(w.worker, n_begun, START);
        world_run(&w, 0);
        assert_int_equal(strstr(shown(&w.trace), "start(i)") != NULL, n_begun == 0);
        assert_int_equal(strstr(shown(&w.trace), "start(a)") != NULL, n_begun == 1);
        world_end(&w);
    }
}

/* An earlier kubelet, or the runtime, was interrupted. What never ran does not count, and what did
 * is told. Later containers may be asked about first. */
TEST(others_were_interrupted)
{
#define SEEN(container, is, number, code)                                                          \
    {                                                                                              \
        .id = (container), .state = KUBELET_##is, .attempt = (number), .exit_code = (code)         \
    }
    static const struct {
        const char *what;
        const char *status; /* of the container, as reported */
        struct kubelet_seen seen[2];
        bool lost; /* the sandbox, too */
        const char *trace;
        const char *parts[3]; /* of the new status */
    } cases[] = {
        {"made, never started",
         "'restartCount':0,'state':{'waiting':{}}",
         {SEEN("x", WAITING, 0, 0)},
         false,
         "0 start(a)",
         {"'restartCount':0", "'lastState':{}"}},
        {"its start was given up",
         "'restartCount':0,'state':{'waiting':{}}",
         {SEEN("x", EXITED, 0, 128)},
         false,
         "0 remove(a); " MADE("a"),
         {"'restartCount':0", "'lastState':{}"}},
        {"first seen while that was under way",
         "'restartCount':0,'state':{'waiting':{}}",
         {SEEN("x", WAITING, 0, 0), SEEN("x", EXITED, 0, 128)},
         false,
         "0 remove(a); " MADE("a"),
         {"'restartCount':0", "'lastState':{}"}},
        {"made in a sandbox that is lost",
         "'restartCount':0,'state':{'waiting':{}}",
         {SEEN("x", WAITING, 0, 0)},
         true,
         "0 stop-sandbox; " SANDBOX "0 remove(a); " MADE("a"),
         {"'restartCount':0", "'lastState':{}"}},
        {"started, never reported",
         "'restartCount':0,'state':{'waiting':{}}",
         {SEEN("x", RUNNING, 0, 0)},
         false,
         "",
         {"'restartCount':0", "'lastState':{}"}},
        {"a restart that was never reported",
         "'restartCount':0,'containerID':'r://x','state':{'running':{}}",
         {SEEN("x", EXITED, 0, 3), SEEN("y", RUNNING, 1, 0)},
         false,
         "",
         {"'restartCount':1", "'lastState':{'terminated':{'containerID':'r://x','exitCode':3,"}},
        {"the same, seen the other way round",
         "'restartCount':0,'containerID':'r://x','state':{'running':{}}",
         {SEEN("y", RUNNING, 1, 0), SEEN("x", EXITED, 0, 3)},
         false,
         "",
         {"'restartCount':1", "'lastState':{'terminated':{'containerID':'r://x','exitCode':3,"}},
        {"a restart that had only been made",
         "'restartCount':0,'containerID':'r://x','state':{'running':{}}",
         {SEEN("y", WAITING, 1, 0), SEEN("x", EXITED, 0, 3)},
         false,
         "0 start(a)",
         {"'restartCount':1", "'lastState':{'terminated':{'containerID':'r://x','exitCode':3,"}},
        {"one that waited for its restart",
         "'restartCount':1,'state':{'waiting':{}},"
         "'lastState':{'terminated':{'containerID':'r://x','exitCode':3}}",
         {SEEN("y", WAITING, 2, 0)},
         false,
         "0 start(a)",
         {"'restartCount':2", "'lastState':{'terminated':{'containerID':'r://x','exitCode':3,"}},
    };
#undef SEEN

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char pod[600];
        struct world w;

        print_message("%s\n", cases[i].what);
        (void)snprintf(
            pod, sizeof pod,
            "{'metadata':{'name':'p','namespace':'n','uid':'u'},'spec':{'containers':[" C(
                "a") "]},'status':{'podIP':'10.0.0.7','startTime':'2023-11-14T22:00:00Z',"
                     "'containerStatuses':[{'name':'a',%s}]}}",
            cases[i].status);
        world_begin(&w, pod);
        kubelet_worker_see_sandbox(w.worker, "s", NULL, 0, true, START);
        for (size_t j = 0; j < 2 && cases[i].seen[j].id != NULL; j++) {
            kubelet_worker_see(w.worker, 0, &cases[i].seen[j], START);
        }
        kubelet_worker_see_sandbox(w.worker, "s", NULL, 0, !cases[i].lost, START);
        world_run(&w, 60);
        assert_string_equal(shown(&w.trace), cases[i].trace);
        assert_status(&w, cases[i].parts);
        assert_int_equal(w.worker->containers[0].state, KUBELET_RUNNING);
        world_end(&w);
    }
}

/* Nobody knows what has become of the call. Until the runtime says more, the same is tried again,
 * not the next attempt. */
TEST(the_runtime_was_interrupted)
{
    static const struct {
        const char *what;
        enum kubelet_do interrupted;
        bool lost_start;
        bool found; /* it has been started all the same */
        const char *trace;
    } cases[] = {
        {"while making", KUBELET_CREATE, false, false,
         SANDBOX "0 look-image(a); 0 create(a); 1 look-image(a); 1 create(a); 1 start(a)"},
        {"while starting", KUBELET_START, false, false, SANDBOX MADE("a") "; 1 start(a)"},
        {"so that it has to be made anew", KUBELET_START, true, false,
         SANDBOX MADE("a") "; 1 start(a); 1 remove(a); 1 look-image(a); 1 create(a); 1 start(a)"},
        {"after starting", KUBELET_START, false, true, SANDBOX MADE("a")},
    };
    static const char *const parts[] = {"'restartCount':0", "'lastState':{}", NULL};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;

        print_message("%s\n", cases[i].what);
        world_begin(&w, SPEC("'containers':[" C("a") "]"));
        w.interrupted = cases[i].interrupted;
        w.lost_start = cases[i].lost_start;
        world_run(&w, 0);
        if (cases[i].found) {
            const char *id = w.worker->containers[0].run.id;
            const struct kubelet_seen seen = {.id = "id-4", .state = KUBELET_RUNNING};

            assert_string_equal(id, seen.id);
            assert_false(kubelet_worker_is_news(w.worker, 0, id, KUBELET_WAITING));
            assert_true(kubelet_worker_is_news(w.worker, 0, id, KUBELET_RUNNING));
            kubelet_worker_see(w.worker, 0, &seen, w.now_ms);
        }
        world_run(&w, 60);
        assert_string_equal(shown(&w.trace), cases[i].trace);
        assert_int_equal(w.worker->containers[0].state, KUBELET_RUNNING);
        assert_status(&w, parts);
        world_end(&w);
    }
}

TEST(names_of_images)
{
    static const char *const valid[] = {"a", "Reg.Test:5000/a__b/c--d.e:V_1.-", "[::1]:5000/a",
                                        "a:1@sha256:00", "Reg/a"};
    static const char *const invalid[] = {"",     "Nginx", "a/B",      "a b",
                                          "a:",   "a::1",  "a//b",     "a-",
                                          "a._b", "a:-1",  "${IMAGE}", "https://a.test/b"};

    for (size_t i = 0; i < ARRAY_LEN(valid); i++) {
        assert_null(kubelet_image_name_fault(valid[i]));
    }
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++) {
        assert_non_null(kubelet_image_name_fault(invalid[i]));
    }
}

TEST(an_image_is_not_inspected)
{
    static const char *const parts[] = {"'reason':'ImageInspectError'", NULL};
    struct world w;

    world_begin(&w, SPEC("'containers':[" C("a") "]"));
    w.interrupted = KUBELET_LOOK_IMAGE;
    world_run(&w, 0);
    assert_string_equal(shown(&w.events), "InspectFailed, Failed");
    assert_status(&w, parts);
    world_end(&w);
}
