/* How a pod's containers are stopped, what follows from failed calls, and how the stored status is
 * kept right. */
#include "kubelet_world.h"

#define SIDECAR(name, more) "{'name':'" name "','image':'i','restartPolicy':'Always'" more "}"
#define HOOK                ",'lifecycle':{'preStop':{'exec':{'command':['x']}}}"
#define SLEEP(seconds)      ",'lifecycle':{'preStop':{'sleep':{'seconds':" #seconds "}}}"
#define WITH(name, more)    "{'name':'" name "','image':'i'" more "}"
#define ONE(more)           SPEC("'containers':[" WITH("a", more) "]")
#define BIT(what)           (1U << KUBELET_##what)
#define TWO_SIDECARS(more)                                                                         \
    SPEC("'initContainers':[" SIDECAR("s", more) "," SIDECAR("t", "") "],'containers':[" C("a") "]")

/* Deleted at second 0 with a grace period of 30 s, and at second 5 with `again_s`. */
TEST(one_grace_period_for_all)
{
    static const struct {
        const char *what;
        const char *pod;
        unsigned hanging;
        int64_t again_s;
        const char *trace;
    } cases[] = {
        {"sidecars stop in reverse order", TWO_SIDECARS(""), 0, 30,
         "0 stop(a,30); 0 stop(t,30); 0 stop(s,30); 0 stop-sandbox"},
        {"they get 2 s when the grace period is used up", TWO_SIDECARS(""), BIT(STOP), 30,
         "0 stop(a,30); 30 stop(t,2); 30 stop(s,2)"},
        {"their hooks run at once", TWO_SIDECARS(HOOK), BIT(STOP), 30,
         "0 stop(a,30); 0 pre-stop(s,30); 30 stop(t,2); 30 stop(s,2)"},
        {"a hook", ONE(HOOK), 0, 30, "0 pre-stop(a,30); 0 stop(a,30); 0 stop-sandbox"},
        {"a hook that hangs", ONE(HOOK), BIT(PRE_STOP), 30,
         "0 pre-stop(a,30); 30 stop(a,2); 30 stop-sandbox"},
        {"a sleep uses a part", ONE(SLEEP(12)), 0, 30, "12 stop(a,18); 12 stop-sandbox"},
        {"a sleep ends with it", ONE(SLEEP(90)), 0, 30, "30 stop(a,2); 30 stop-sandbox"},
        {"shortened during a sleep", ONE(SLEEP(90)), 0, 3, "8 stop(a,2); 8 stop-sandbox"},
        {"shortened during a hook", ONE(HOOK), BIT(PRE_STOP), 0,
         "0 pre-stop(a,30); 6 stop(a,2); 6 stop-sandbox"},
        {"shortened after the signal", ONE(""), BIT(STOP), 4, "0 stop(a,30); 5 hurry(a,4)"},
        {"never made longer", ONE(SLEEP(90)), 0, 60, "30 stop(a,2); 30 stop-sandbox"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;

        print_message("%s\n", cases[i].what);
        world_begin(&w, cases[i].pod);
        world_run(&w, 0);
        buf_clear(&w.trace);
        w.hanging = cases[i].hanging;
        w.shows_grace = true;
        kubelet_worker_delete(w.worker, 30);
        world_run(&w, 5);
        kubelet_worker_delete(w.worker, cases[i].again_s);
        world_run(&w, 100);
        assert_string_equal(shown(&w.trace), cases[i].trace);
        world_end(&w);
    }
}

/* The driver also hands the worker's grace period to the runtime, where more would wrap around. */
TEST(the_longest_grace_period_is_40_days)
{
    struct world w;

    world_begin(&w, SPEC("'terminationGracePeriodSeconds':9223372036854775807,"
                         "'containers':[" C("a") "]"));
    assert_int_equal(w.worker->grace_s, 3456000);
    world_run(&w, 0);
    buf_clear(&w.trace);
    w.shows_grace = true;
    kubelet_worker_delete(w.worker, INT64_MAX);
    assert_int_equal(w.worker->grace_s, 3456000);
    world_run(&w, 1);
    assert_string_equal(shown(&w.trace), "0 stop(a,3456000); 0 stop-sandbox");
    world_end(&w);
}

/* Its end is never shown as its state, which the API server would hold it to. */
TEST(an_unhealthy_container_has_not_succeeded)
{
    static const char *const between[] = {"'phase':'Running'", "'state':{'waiting'", NULL};
    struct world w;

    world_begin(&w, SPEC("'restartPolicy':'OnFailure','containers':[" C("a") "]"));
    w.exits_well = true;
    w.plans[0] = (struct plan){20, 0};
    world_run(&w, 10);
    w.hanging = BIT(LOOK_IMAGE);
    kubelet_worker_kill(w.worker, 0, "", -1, w.now_ms, &w.effects);
    world_run(&w, 0);
    assert_status(&w, between);
    w.hanging = 0;
    kubelet_worker_done(
        w.worker, &(struct kubelet_answer){.what = KUBELET_LOOK_IMAGE, .ok = true, .present = true},
        w.now_ms, &w.effects);
    world_take(&w);
    world_run(&w, 100);
    assert_int_equal(w.worker->containers[0].restarts, 1);
    assert_string_equal(kubelet_worker_phase(w.worker), "Succeeded");
    world_end(&w);
}

TEST(a_sidecar_has_to_start_once)
{
    struct world w;

    world_begin(&w, SPEC("'initContainers':[" SIDECAR(
                        "s", ",'startupProbe':{}") "],'containers':[" C("a") "]"));
    w.plans[0] = (struct plan){2, 1};
    w.plans[1] = (struct plan){5, 1};
    world_run(&w, 14);
    assert_int_equal(w.worker->containers[0].restarts, 2);
    assert_null(strstr(shown(&w.trace), "(a)"));
    assert_string_equal(kubelet_worker_phase(w.worker), "Pending");
    kubelet_worker_set_ready(w.worker, 0, true, true, w.now_ms);
    world_run(&w, 6);
    assert_int_equal(w.worker->containers[1].restarts, 1); /* while the sidecar is down */
    assert_true(w.worker->initialized);
    world_end(&w);
}

#define POST_START ",'lifecycle':{'postStart':{},'preStop':{}}"

TEST(a_post_start_hook_holds_back)
{
    static const char *const waits[] = {
        "'phase':'Pending'",
        "'name':'b','ready':false,'restartCount':0,'started':false,'state':{'waiting'", NULL};
    static const char *const failed[] = {"'message':'refused','reason':'PostStartHookError'", NULL};
    struct world w;

    world_begin(&w, SPEC("'containers':[" C("a") "," WITH("b", POST_START) "," C("c") "]"));
    w.hanging = BIT(POST_START);
    world_run(&w, 10);
    assert_status(&w, waits);
    kubelet_worker_delete(w.worker, 30);
    world_run(&w, 0);
    assert_string_equal(
        shown(&w.trace),
        SANDBOX MADE("a") "; " MADE(
            "b") "; 0 post-start(b); 10 pre-stop(b); 10 stop(a); 10 stop(b); 10 stop-sandbox");
    world_end(&w);

    world_begin(&w, ONE(POST_START));
    w.failing = BIT(POST_START);
    world_run(&w, 0);
    assert_string_equal(shown(&w.trace),
                        SANDBOX MADE("a") "; 0 post-start(a); 0 pre-stop(a); 0 stop(a)");
    assert_status(&w, failed);
    world_end(&w);
}

TEST(a_deleted_pod_that_waits_has_failed)
{
    static const struct {
        const char *pod;
        bool no_image;
        const char *parts[4];
    } cases[] = {
        {ONE(""),
         true,
         {"'phase':'Failed'", "'exitCode':137,'finishedAt':null", "ContainerStatusUnknown"}},
        {SPEC("'initContainers':[" C("i") "],'containers':[" C("a") "]"),
         true,
         {"'phase':'Failed'", "'reason':'PodInitializing'", "ContainerStatusUnknown"}},
        {ONE(""), false, {"'phase':'Failed'", "'state':{'terminated':{'containerID'"}},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;

        world_begin(&w, cases[i].pod);
        w.no_image = w.no_pull = cases[i].no_image;
        w.plans[0] = (struct plan){0, 3};
        world_run(&w, 5);
        kubelet_worker_delete(w.worker, 30);
        world_run(&w, 0);
        assert_status(&w, cases[i].parts);
        world_end(&w);
    }
}

/* --- back-off --------------------------------------------------------------------------------- */

/* The seconds at which `call` is in the trace. */
static void assert_times(struct world *w, const char *call, const char *expected)
{
    BUF(times);

    for (const char *at = shown(&w->trace); at != NULL; at = strchr(at + 1, ';')) {
        char *name;
        long second = strtol(at + (*at == ';'), &name, 10);

        if (strncmp(name + 1, call, strlen(call)) == 0) {
            buf_printf(&times, "%s%ld", times.len > 0 ? " " : "", second);
        }
    }
    assert_string_equal(shown(&times), expected);
}

#define DOUBLING "0 1 3 7 15 31 47"

TEST(failed_stops_back_off)
{
    static const enum kubelet_do calls[] = {KUBELET_STOP, KUBELET_STOP_SANDBOX};

    for (size_t i = 0; i < ARRAY_LEN(calls); i++) {
        struct world w;

        world_begin(&w, ONE(HOOK));
        world_run(&w, 0);
        w.failing = 1U << calls[i];
        kubelet_worker_delete(w.worker, 30);
        world_run(&w, 60);
        assert_times(&w, i == 0 ? "stop(" : "stop-sandbox", DOUBLING);
        assert_times(&w, "pre-stop", "0");
        assert_non_null(strstr(shown(&w.events), "FailedKillPod"));
        world_end(&w);
    }
}

/* The runtime keeps each sandbox that has failed, and lists it as not ready. */
TEST(failed_sandboxes_back_off)
{
    for (int stops = 0; stops < 2; stops++) {
        struct world w;

        world_begin(&w, ONE(""));
        w.failing = BIT(RUN_SANDBOX) | (stops ? 0 : BIT(STOP_SANDBOX));
        for (int second = 0; second < 60; second++) {
            char id[16];

            world_run(&w, 0);
            (void)snprintf(id, sizeof id, "s%u", w.worker->attempts);
            kubelet_worker_see_sandbox(w.worker, id, NULL, w.worker->attempts - 1, false, w.now_ms);
            world_run(&w, 1);
        }
        assert_times(&w, "run-sandbox", stops ? DOUBLING : "0");
        assert_times(&w, "stop-sandbox", "1 3 7 15 31 47");
        world_end(&w);
    }
}

TEST(a_container_that_cannot_be_removed_is_replaced)
{
    struct world w;

    world_begin(&w, ONE(""));
    kubelet_worker_see_sandbox(w.worker, "s", NULL, 0, true, START);
    kubelet_worker_see(w.worker, 0, &(struct kubelet_seen){.id = "x", .state = KUBELET_EXITED},
                       START);
    w.failing = BIT(REMOVE) | BIT(START);
    world_run(&w, 60);
    assert_times(&w, "remove", "0 1 3 7 15");
    assert_non_null(strstr(shown(&w.trace), "15 create(a)"));
    assert_true(w.worker->containers[0].restarts > 0);
    world_end(&w);
}

/* --- the stored status ------------------------------------------------------------------------ */

/* Reports, and returns the patch with `from` replaced by `to`, which is as long. */
static yyjson_mut_doc *stored(struct world *w, const char *from, const char *to)
{
    yyjson_mut_doc *doc;
    BUF(text);
    char *at;

    kubelet_worker_write_status(w->worker, "u", "r", "10.0.0.1", &text);
    at = strstr(shown(&text), from);
    assert_non_null(at);
    memcpy(at, to, strlen(from));
    doc = doc_of(shown(&text));
    return doc;
}

static void reconcile(struct world *w, yyjson_mut_doc *doc)
{
    kubelet_worker_reconcile(w->worker, kube_json_get(yyjson_mut_doc_get_root(doc), "status"), "r",
                             "10.0.0.1", w->now_ms);
}

TEST(what_others_write_is_corrected)
{
    static const char *const changes[][2] = {
        {"\"Ready\",\"status\":\"True\"", "\"Ready\",\"status\":\"Nope\""},
        {"\"Running\"", "\"Pending\""},
        {"\"restartCount\":0", "\"restartCount\":5"},
        {"\"podIP\"", "\"other\""},
    };

    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        yyjson_mut_doc *wrong;
        yyjson_mut_doc *right;
        struct world w;

        world_begin(&w, ONE(""));
        world_run(&w, 0);
        right = stored(&w, "", "");
        wrong = stored(&w, changes[i][0], changes[i][1]);
        reconcile(&w, wrong); /* the watch only lags */
        reconcile(&w, right);
        world_run(&w, 5);
        assert_true(kubelet_worker_is_reported(w.worker));
        reconcile(&w, wrong);
        world_run(&w, 1);
        assert_true(w.worker->changed);
        yyjson_mut_doc_free(wrong);
        yyjson_mut_doc_free(right);
        world_end(&w);
    }
}

TEST(a_refused_status_is_sent_again)
{
    static const char *const full[] = {"'message':'caf\xef\xbf\xbd','reason':'Error'", NULL};
    static const char *const brief[] = {"Z','reason':'Error'", "'phase':'Failed'", NULL};
    struct kubelet_seen seen = {
        .id = "id-4", .state = KUBELET_EXITED, .finished_ms = START, .exit_code = 1};
    struct world w;

    world_begin(&w, SPEC("'restartPolicy':'Never','containers':[" C("a") "]"));
    world_run(&w, 0);
    seen.message = "caf\xe9";
    kubelet_worker_see(w.worker, 0, &seen, START);
    world_run(&w, 0);
    for (int wait_s = 1; wait_s <= 2; wait_s++) {
        assert_status(&w, full);
        kubelet_worker_reported(w.worker, 422, w.now_ms);
        world_run(&w, wait_s - 1);
        assert_false(w.worker->changed || kubelet_worker_is_reported(w.worker));
        world_run(&w, 1);
        assert_true(w.worker->changed);
    }
    assert_status(&w, brief);
    world_end(&w);
}
