/* Probes of a container on a clock of its own. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "json_doc.h"
#include "kube/node/kubelet/worker/probe.h"
#include "kube_expect.h"

enum { START_MS = 1000000, TRIES_MAX = 10000 };

/* What a probe answers, by the time since the container's start. */
struct answers {
    int ok_from_ms;
    int ok_until_ms; /* 0: for ever */
    enum kubelet_probe_answer else_answer;
    int takes_ms;
};

/* The time since the start in seconds, without needless zeros. */
static void say(struct buf *log, int64_t now_ms, const char *what)
{
    int64_t ms = now_ms - START_MS;

    buf_printf(log, "%d", (int)(ms / 1000));
    if (ms % 1000 != 0) {
        buf_printf(log, ".%03d", (int)(ms % 1000));
    }
    buf_printf(log, " %s|", what);
}

static void say_state(struct buf *log, const struct kubelet_probes *p, int64_t now_ms)
{
    say(log, now_ms, p->ready ? "ready" : p->started ? "started" : "waits");
}

/* Runs a container's probes until `end_ms` after its start; writes down what follows. A killed
 * container is gone at once. Returns how many tries there were. */
static int
run(struct kubelet_probes *p, const struct answers *answers, int64_t end_ms, struct buf *log)
{
    static const char *const letters[] = {"S", "R", "L"};
    struct kubelet_probe_try tried;
    int64_t now_ms;
    int n = 0;

    while ((now_ms = kubelet_probes_next_ms(p)) <= START_MS + end_ms && n < TRIES_MAX) {
        while (kubelet_probes_take(p, now_ms, &tried)) {
            const struct answers *a = &answers[tried.kind];
            int64_t at_ms = now_ms - START_MS;
            bool ok = at_ms >= a->ok_from_ms && (a->ok_until_ms == 0 || at_ms < a->ok_until_ms);
            struct kubelet_probe_result result = kubelet_probes_answer(
                p, tried, ok ? KUBELET_PROBE_OK : a->else_answer, now_ms + a->takes_ms);

            n++;
            if (result.tell) {
                say(log, now_ms, letters[tried.kind]);
            }
            if (result.changed) {
                say_state(log, p, now_ms);
            }
            if (result.kill) {
                say(log, now_ms, "kill");
                kubelet_probes_stop(p);
                return n;
            }
        }
    }
    return n;
}

/* --- runs ------------------------------------------------------------------------------------- */

#define F KUBELET_PROBE_FAILED
#define B KUBELET_PROBE_BROKEN
#define W KUBELET_PROBE_WARNING

TEST(containers)
{
    static const struct {
        const char *container;
        struct answers answers[KUBELET_PROBE_COUNT];
        int end_s;
        const char *log; /* S, R, L: an event of this probe */
        int tries;
    } cases[] = {
        {"{}", {{0}}, 60, "0 ready|", 0},
        /* readiness: a period of 10 s, three failures in a row */
        {"{'readinessProbe':{}}", {{0}}, 60, "0 started|0 ready|", 7},
        {"{'readinessProbe':{}}",
         {{0}, {0, 25000, F, 0}},
         60,
         "0 started|0 ready|30 R|40 R|50 R|50 started|60 R|",
         7},
        {"{'readinessProbe':{'failureThreshold':1}}",
         {{0}, {0, 25000, F, 0}},
         40,
         "0 started|0 ready|30 R|30 started|40 R|",
         5},
        {"{'readinessProbe':{'initialDelaySeconds':15}}", {{0}}, 30, "0 started|15 ready|", 2},
        /* not ready at first: asked soon again, and told only at its period */
        {"{'readinessProbe':{}}", {{0}, {400, 0, F, 0}}, 20, "0 started|0 R|0.500 ready|", 5},
        {"{'readinessProbe':{}}", {{0}, {3000, 0, F, 0}}, 10, "0 started|0 R|4 ready|", 7},
        {"{'readinessProbe':{}}", {{0}, {9000, 0, F, 0}}, 10, "0 started|0 R|10 ready|", 8},
        {"{'readinessProbe':{'periodSeconds':1}}",
         {{0}, {2500, 0, F, 0}},
         3,
         "0 started|0 R|1 R|2 R|3 ready|",
         6},
        /* one that has to succeed twice has to do so a period apart */
        {"{'readinessProbe':{'successThreshold':2}}",
         {{0}, {400, 0, F, 0}},
         20,
         "0 started|0 R|10 ready|",
         5},
        {"{'readinessProbe':{'periodSeconds':5}}",
         {{0}, {0, 0, F, 7000}},
         21,
         "0 started|0 ready|",
         4},
        /* answers that are none */
        {"{'readinessProbe':{}}", {{0}, {100000, 0, B, 0}}, 1, "0 started|0 R|", 12},
        {"{'readinessProbe':{}}",
         {{0}, {0, 5000, B, 0}},
         40,
         "0 started|0 ready|10 R|20 R|30 R|40 R|",
         13},
        {"{'readinessProbe':{}}", {{0}, {100000, 0, W, 0}}, 10, "0 started|0 R|0 ready|10 R|", 2},
        /* liveness kills */
        {"{'livenessProbe':{}}", {{0}}, 60, "0 ready|", 6},
        {"{'livenessProbe':{}}",
         {{0}, {0}, {0, 15000, F, 0}},
         60,
         "0 ready|20 L|30 L|40 L|40 kill|",
         4},
        {"{'livenessProbe':{'periodSeconds':2,'failureThreshold':1,'initialDelaySeconds':5}}",
         {{0}, {0}, {100000, 0, F, 0}},
         60,
         "0 ready|5 L|5 kill|",
         1},
        {"{'livenessProbe':{'periodSeconds':2}}",
         {{0}, {0}, {3000, 0, F, 0}},
         10,
         "0 ready|2 L|",
         5},
        {"{'livenessProbe':{}}", {{0}, {0}, {100000, 0, B, 0}}, 30, "0 ready|10 L|20 L|30 L|", 9},
        /* startup goes first, and has whole periods for it */
        {"{'startupProbe':{}}", {{0}}, 60, "0 waits|0 ready|", 1},
        {"{'startupProbe':{'periodSeconds':5},'livenessProbe':{},'readinessProbe':{}}",
         {{17000, 0, F, 0}},
         24,
         "0 waits|5 S|10 S|15 S|15 kill|",
         4},
        {"{'startupProbe':{'periodSeconds':5,'failureThreshold':30},'livenessProbe':{},"
         "'readinessProbe':{}}",
         {{12000, 0, F, 0}},
         24,
         "0 waits|5 S|10 S|15 started|15 ready|",
         5},
        {"{'startupProbe':{'failureThreshold':1},'livenessProbe':{'initialDelaySeconds':30,"
         "'failureThreshold':1}}",
         {{0}, {0}, {100000, 0, F, 0}},
         60,
         "0 waits|0 ready|30 L|30 kill|",
         2},
        {"{'startupProbe':{'successThreshold':1,'periodSeconds':1,'failureThreshold':2}}",
         {{1000, 0, F, 0}},
         60,
         "0 waits|1 ready|",
         2},
        /* numbers that make no sense are the defaults */
        {"{'readinessProbe':{'periodSeconds':-1,'failureThreshold':0,'timeoutSeconds':'x'}}",
         {{0}},
         60,
         "0 started|0 ready|",
         7},
    };
    BUF(log);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(doc) = doc_of(cases[i].container);
        struct kubelet_probes p;
        int tries;

        print_message("%zu %s\n", i, cases[i].container);
        kubelet_probes_init(&p, yyjson_mut_doc_get_root(doc));
        assert_true(kubelet_probes_next_ms(&p) == KUBELET_PROBE_NEVER);
        assert_false(p.started || p.ready);
        kubelet_probes_start(&p, START_MS, START_MS);
        say_state(&log, &p, START_MS);
        tries = run(&p, cases[i].answers, (int64_t)cases[i].end_s * 1000, &log);
        assert_text(&log, cases[i].log);
        assert_int_equal(tries, cases[i].tries);
    }
}

/* The kubelet comes back while containers run. */
TEST(resumed)
{
    static const struct {
        const char *container;
        const char *status;
        uint32_t chance;
        struct answers answers[KUBELET_PROBE_COUNT];
        const char *log;
    } cases[] = {
        {"{}", "{}", 0, {{0}}, "100 ready|"},
        /* ready stays ready until its probe fails often enough */
        {"{'readinessProbe':{}}", "{'started':true,'ready':true}", 0, {{0}}, "100 ready|"},
        {"{'readinessProbe':{}}",
         "{'started':true,'ready':true}",
         UINT32_C(1) << 31,
         {{0}, {0, 1000, F, 0}},
         "100 ready|105 R|115 R|125 R|125 started|"},
        {"{'readinessProbe':{}}",
         "{'started':true,'ready':false}",
         UINT32_C(1) << 30,
         {{0}},
         "100 started|102.500 ready|"},
        {"{'startupProbe':{},'readinessProbe':{}}",
         "{'started':true,'ready':true}",
         0,
         {{0, 1000, F, 0}},
         "100 ready|"},
        {"{'startupProbe':{},'readinessProbe':{}}",
         "{'started':false,'ready':false}",
         0,
         {{0}},
         "100 waits|100 started|100 ready|"},
        {"{'livenessProbe':{'failureThreshold':1}}",
         "{'started':true,'ready':true}",
         UINT32_C(3) << 30,
         {{0}, {0}, {0, 1000, F, 0}},
         "100 ready|107.500 L|107.500 kill|"},
        {"{'livenessProbe':{'initialDelaySeconds':120,'failureThreshold':1}}",
         "{}",
         0,
         {{0}, {0}, {0, 1000, F, 0}},
         "100 ready|120 L|120 kill|"},
    };
    BUF(log);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(doc) = doc_of(cases[i].container);
        DOC(status) = doc_of(cases[i].status);
        struct kubelet_probes p;

        print_message("%zu %s\n", i, cases[i].container);
        kubelet_probes_init(&p, yyjson_mut_doc_get_root(doc));
        kubelet_probes_resume(&p, yyjson_mut_doc_get_root(status), START_MS, START_MS + 100000,
                              cases[i].chance);
        say_state(&log, &p, START_MS + 100000);
        (void)run(&p, cases[i].answers, 130000, &log);
        assert_text(&log, cases[i].log);
    }
}

/* --- what comes in between -------------------------------------------------------------------- */

TEST(restarted)
{
    DOC(doc) = doc_of("{'readinessProbe':{},'livenessProbe':{'failureThreshold':1,"
                      "'initialDelaySeconds':1}}");
    struct kubelet_probes p;
    struct kubelet_probe_try readiness;
    struct kubelet_probe_try liveness;
    struct kubelet_probe_try none;
    struct kubelet_probe_result result;

    kubelet_probes_init(&p, yyjson_mut_doc_get_root(doc));
    kubelet_probes_start(&p, START_MS - 1000, START_MS);
    assert_true(kubelet_probes_take(&p, START_MS, &readiness));
    assert_true(kubelet_probes_take(&p, START_MS, &liveness));
    assert_false(kubelet_probes_take(&p, START_MS, &none)); /* one at a time of each */
    assert_true(kubelet_probes_next_ms(&p) == KUBELET_PROBE_NEVER);
    result = kubelet_probes_answer(&p, readiness, KUBELET_PROBE_OK, START_MS + 5);
    assert_true(result.changed && p.ready);
    kubelet_probes_stop(&p);
    assert_false(p.ready || p.started);
    assert_true(kubelet_probes_next_ms(&p) == KUBELET_PROBE_NEVER);
    /* the new one is not judged by what the old one said */
    kubelet_probes_start(&p, START_MS, START_MS + 1000);
    assert_false(p.ready);
    result = kubelet_probes_answer(&p, liveness, KUBELET_PROBE_FAILED, START_MS + 1001);
    assert_false(result.kill || result.tell || result.changed);
    assert_true(kubelet_probes_take(&p, START_MS + 1000, &readiness));
    assert_true(kubelet_probes_take(&p, START_MS + 1000, &liveness));
    result = kubelet_probes_answer(&p, liveness, KUBELET_PROBE_FAILED, START_MS + 1001);
    assert_true(result.kill && result.tell);
    /* while it ends, it may still serve */
    result = kubelet_probes_answer(&p, readiness, KUBELET_PROBE_OK, START_MS + 1002);
    assert_true(result.changed && p.ready);
    assert_int_equal(kubelet_probes_next_ms(&p), START_MS + 11000);
}

TEST(deleted)
{
    static const char *const containers[] = {
        "{'readinessProbe':{},'livenessProbe':{'failureThreshold':1}}",
        "{'startupProbe':{'failureThreshold':1},'livenessProbe':{}}",
    };
    static const char *const logs[] = {"0 started|0 ready|20 R|30 R|40 R|40 started|50 R|",
                                       "0 waits|"};
    static const struct answers failing[] = {{0, 1, F, 0}, {0, 15000, F, 0}, {0, 1, F, 0}};
    BUF(log);

    for (size_t i = 0; i < ARRAY_LEN(containers); i++) {
        DOC(doc) = doc_of(containers[i]);
        struct kubelet_probes p;

        kubelet_probes_init(&p, yyjson_mut_doc_get_root(doc));
        kubelet_probes_start(&p, START_MS, START_MS);
        say_state(&log, &p, START_MS);
        kubelet_probes_end(&p);
        (void)run(&p, failing, 50000, &log);
        assert_text(&log, logs[i]);
    }
}

/* --- texts ------------------------------------------------------------------------------------ */

TEST(events)
{
    static const struct {
        enum kubelet_probe_kind kind;
        enum kubelet_probe_answer answer;
        const char *reason;
        const char *message;
    } cases[] = {
        {KUBELET_READINESS, F, "Unhealthy", "Readiness probe failed: out"},
        {KUBELET_LIVENESS, F, "Unhealthy", "Liveness probe failed: out"},
        {KUBELET_STARTUP, F, "Unhealthy", "Startup probe failed: out"},
        {KUBELET_LIVENESS, W, "ProbeWarning", "Liveness probe warning: out"},
        {KUBELET_READINESS, B, "Unhealthy", "Readiness probe errored: out"},
    };
    BUF(message);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_string_equal(
            kubelet_probe_event(cases[i].kind, cases[i].answer, view_str("out"), &message),
            cases[i].reason);
        assert_text(&message, cases[i].message);
    }
    kubelet_probe_kill_message(KUBELET_LIVENESS, view_str("c"), false, true, &message);
    assert_text(&message, "Container c failed liveness probe, will be restarted");
    kubelet_probe_kill_message(KUBELET_STARTUP, view_str("c"), false, false, &message);
    assert_text(&message, "Container c failed startup probe");
}
