/* Probe scheduling. */
#include "kube/node/kubelet/worker/probe.h"

#include "base/view.h"

enum {
    BROKEN_MAX = 3, /* tries in a row before the next period */
    EXTRA_MIN_MS = 250,
};

/* --- probe settings --------------------------------------------------------------------------- */

static int64_t positive(yyjson_mut_val *probe, const char *name, int64_t otherwise)
{
    int64_t number = kube_json_get_int(probe, name, 0);

    return number > 0 && number <= INT32_MAX ? number : otherwise;
}

static struct kubelet_probe read_probe(yyjson_mut_val *probe)
{
    if (!yyjson_mut_is_obj(probe)) {
        return (struct kubelet_probe){0};
    }
    return (struct kubelet_probe){
        .delay_ms = positive(probe, "initialDelaySeconds", 0) * 1000,
        .period_ms = positive(probe, "periodSeconds", 10) * 1000,
        .timeout_ms = positive(probe, "timeoutSeconds", 1) * 1000,
        .grace_s = kube_json_get_int(probe, "terminationGracePeriodSeconds", -1),
        .successes = (int32_t)positive(probe, "successThreshold", 1),
        .failures = (int32_t)positive(probe, "failureThreshold", 3),
        .next_ms = KUBELET_PROBE_NEVER,
    };
}

void kubelet_probes_init(struct kubelet_probes *p, yyjson_mut_val *container)
{
    *p = (struct kubelet_probes){0};
    p->each[KUBELET_STARTUP] = read_probe(kube_json_get(container, "startupProbe"));
    p->each[KUBELET_READINESS] = read_probe(kube_json_get(container, "readinessProbe"));
    p->each[KUBELET_LIVENESS] = read_probe(kube_json_get(container, "livenessProbe"));
}

/* --- runs ------------------------------------------------------------------------------------- */

/* Schedules the first try at `at_ms`, or after the initial delay if that is later. */
static void begin(const struct kubelet_probes *p, struct kubelet_probe *probe, int64_t at_ms)
{
    int64_t allowed_ms = p->started_ms + probe->delay_ms;

    if (probe->period_ms > 0) {
        probe->next_ms = at_ms > allowed_ms ? at_ms : allowed_ms;
        probe->regular_ms = probe->next_ms;
        probe->first_ms = probe->next_ms;
    }
}

/* A container gets failureThreshold full periods to start: the first try is an extra one. */
static void begin_startup(struct kubelet_probes *p, int64_t now_ms)
{
    struct kubelet_probe *probe = &p->each[KUBELET_STARTUP];

    begin(p, probe, now_ms);
    probe->regular_ms += probe->period_ms;
}

/* Derives `started` and `ready` from the probes. True if either changed. */
static bool settle(struct kubelet_probes *p)
{
    const struct kubelet_probe *startup = &p->each[KUBELET_STARTUP];
    const struct kubelet_probe *readiness = &p->each[KUBELET_READINESS];
    bool started = p->running && (startup->period_ms == 0 || startup->ok);
    bool ready = started && (readiness->period_ms == 0 || readiness->ok);
    bool changed = started != p->started || ready != p->ready;

    p->started = started;
    p->ready = ready;
    return changed;
}

static void forget(struct kubelet_probes *p)
{
    for (size_t i = 0; i < KUBELET_PROBE_COUNT; i++) {
        struct kubelet_probe *probe = &p->each[i];

        probe->next_ms = KUBELET_PROBE_NEVER;
        probe->in_a_row = 0;
        probe->broken = 0;
        probe->last_ok = false;
        probe->ok = false;
        probe->was_ok = false;
        probe->under_way = false;
    }
}

static void begin_others(struct kubelet_probes *p, int64_t now_ms)
{
    struct kubelet_probe *liveness = &p->each[KUBELET_LIVENESS];

    begin(p, &p->each[KUBELET_READINESS], now_ms);
    if (!p->ending) {
        /* Without an initial delay, the container gets one period to start. */
        begin(p, liveness, now_ms + (liveness->delay_ms == 0 ? liveness->period_ms : 0));
    }
}

void kubelet_probes_start(struct kubelet_probes *p, int64_t started_ms, int64_t now_ms)
{
    forget(p);
    p->run++;
    p->running = true;
    p->started_ms = started_ms;
    (void)settle(p);
    if (p->started) {
        begin_others(p, now_ms);
    } else if (!p->ending) {
        begin_startup(p, now_ms);
    }
}

void kubelet_probes_resume(struct kubelet_probes *p,
                           yyjson_mut_val *container_status,
                           int64_t started_ms,
                           int64_t now_ms,
                           uint32_t chance)
{
    forget(p);
    p->run++;
    p->running = true;
    p->started_ms = started_ms;
    p->each[KUBELET_STARTUP].ok = kube_json_get_bool(container_status, "started");
    p->each[KUBELET_READINESS].ok = kube_json_get_bool(container_status, "ready");
    p->each[KUBELET_READINESS].was_ok = p->each[KUBELET_READINESS].ok;
    (void)settle(p);
    for (size_t i = 0; i < KUBELET_PROBE_COUNT; i++) {
        struct kubelet_probe *probe = &p->each[i];

        if ((i == KUBELET_STARTUP) != p->started && (i == KUBELET_READINESS || !p->ending)) {
            begin(p, probe, now_ms + (int64_t)((__int128)probe->period_ms * chance >> 32));
        }
    }
}

void kubelet_probes_stop(struct kubelet_probes *p)
{
    forget(p);
    p->running = false;
    (void)settle(p);
}

void kubelet_probes_end(struct kubelet_probes *p)
{
    p->ending = true;
    p->each[KUBELET_STARTUP].next_ms = KUBELET_PROBE_NEVER;
    p->each[KUBELET_LIVENESS].next_ms = KUBELET_PROBE_NEVER;
}

/* --- tries ------------------------------------------------------------------------------------ */

int64_t kubelet_probes_next_ms(const struct kubelet_probes *p)
{
    int64_t next_ms = KUBELET_PROBE_NEVER;

    for (size_t i = 0; i < KUBELET_PROBE_COUNT; i++) {
        const struct kubelet_probe *probe = &p->each[i];

        if (probe->period_ms > 0 && !probe->under_way && probe->next_ms < next_ms) {
            next_ms = probe->next_ms;
        }
    }
    return next_ms;
}

bool kubelet_probes_take(struct kubelet_probes *p, int64_t now_ms, struct kubelet_probe_try *ret)
{
    for (size_t i = 0; i < KUBELET_PROBE_COUNT; i++) {
        struct kubelet_probe *probe = &p->each[i];

        if (probe->period_ms == 0 || probe->under_way || probe->next_ms > now_ms) {
            continue;
        }
        probe->under_way = true;
        if (probe->broken == 0) {
            probe->is_extra = now_ms < probe->regular_ms;
            probe->regular_ms += probe->is_extra ? 0 : probe->period_ms;
        }
        *ret = (struct kubelet_probe_try){(enum kubelet_probe_kind)i, p->run};
        return true;
    }
    return false;
}

/* If a try took longer than the period, the next one follows at once. A container that has never
 * been ready is probed more often, so that it need not wait for a long period: first after
 * EXTRA_MIN_MS, then after the time elapsed so far. */
static void plan(struct kubelet_probe *probe, enum kubelet_probe_kind kind, int64_t now_ms)
{
    int64_t so_far_ms = now_ms - probe->first_ms;
    int64_t extra_ms = now_ms + (so_far_ms > EXTRA_MIN_MS ? so_far_ms : EXTRA_MIN_MS);

    if (probe->regular_ms < now_ms) {
        probe->regular_ms = now_ms;
    }
    probe->next_ms = probe->regular_ms;
    if (kind == KUBELET_READINESS && !probe->was_ok && !probe->last_ok &&
        extra_ms < probe->next_ms) {
        probe->next_ms = extra_ms;
    }
}

/* Counts a result. True if its threshold is reached. */
static bool count(struct kubelet_probe *probe, bool ok)
{
    probe->in_a_row = probe->last_ok == ok && probe->in_a_row > 0 ? probe->in_a_row + 1 : 1;
    probe->last_ok = ok;
    return probe->in_a_row >= (ok ? probe->successes : probe->failures);
}

/* A probe that could not be run is retried at once, up to BROKEN_MAX tries. */
static struct kubelet_probe_result
try_again(struct kubelet_probe *probe, enum kubelet_probe_kind kind, int64_t now_ms)
{
    if (++probe->broken < BROKEN_MAX) {
        probe->next_ms = now_ms;
        return (struct kubelet_probe_result){0};
    }
    probe->broken = 0;
    plan(probe, kind, now_ms);
    return (struct kubelet_probe_result){.tell = !probe->is_extra};
}

/* Acts on a success or failure threshold that has been reached. */
static struct kubelet_probe_result
decide(struct kubelet_probes *p, enum kubelet_probe_kind kind, bool ok, int64_t now_ms)
{
    struct kubelet_probe *probe = &p->each[kind];
    struct kubelet_probe_result result = {0};

    probe->ok = ok;
    probe->was_ok = probe->was_ok || ok;
    if (!ok && kind != KUBELET_READINESS) {
        result.kill = true;
        p->each[KUBELET_STARTUP].next_ms = KUBELET_PROBE_NEVER;
        p->each[KUBELET_LIVENESS].next_ms = KUBELET_PROBE_NEVER;
    }
    result.changed = settle(p);
    if (ok && kind == KUBELET_STARTUP) {
        probe->next_ms = KUBELET_PROBE_NEVER;
        begin_others(p, now_ms);
    }
    return result;
}

struct kubelet_probe_result kubelet_probes_answer(struct kubelet_probes *p,
                                                  struct kubelet_probe_try tried,
                                                  enum kubelet_probe_answer answer,
                                                  int64_t now_ms)
{
    struct kubelet_probe *probe = &p->each[tried.kind];
    bool ok = answer == KUBELET_PROBE_OK || answer == KUBELET_PROBE_WARNING;
    struct kubelet_probe_result result = {0};
    bool enough;

    if (tried.run != p->run || !p->running || !probe->under_way) {
        return result; /* of a container that is gone */
    }
    probe->under_way = false;
    if (probe->next_ms == KUBELET_PROBE_NEVER) {
        return result; /* the result is no longer needed */
    }
    if (answer == KUBELET_PROBE_BROKEN) {
        return try_again(probe, tried.kind, now_ms);
    }
    probe->broken = 0;
    if (!ok && probe->is_extra) {
        plan(probe, tried.kind, now_ms);
        return result; /* only success counts for an extra try */
    }
    enough = count(probe, ok);
    plan(probe, tried.kind, now_ms);
    if (enough) {
        result = decide(p, tried.kind, ok, now_ms);
    }
    result.tell = answer != KUBELET_PROBE_OK;
    return result;
}

/* --- events ----------------------------------------------------------------------------------- */

const char *kubelet_probe_event(enum kubelet_probe_kind kind,
                                enum kubelet_probe_answer answer,
                                struct kvs_view output,
                                struct buf *message)
{
    static const char *const names[KUBELET_PROBE_COUNT] = {"Startup", "Readiness", "Liveness"};
    static const char *const what[] = {
        [KUBELET_PROBE_OK] = "succeeded",
        [KUBELET_PROBE_WARNING] = "warning",
        [KUBELET_PROBE_FAILED] = "failed",
        [KUBELET_PROBE_BROKEN] = "errored",
    };

    buf_printf(message, "%s probe %s: ", names[kind], what[answer]);
    buf_append_view(message, output);
    return answer == KUBELET_PROBE_WARNING ? "ProbeWarning" : "Unhealthy";
}

void kubelet_probe_kill_message(enum kubelet_probe_kind kind,
                                struct kvs_view container,
                                bool is_sidecar,
                                bool will_restart,
                                struct buf *message)
{
    buf_printf(message, "%s %.*s failed %s probe%s", is_sidecar ? "Init container" : "Container",
               PRINT_VIEW(container), kind == KUBELET_STARTUP ? "startup" : "liveness",
               will_restart && !is_sidecar ? ", will be restarted" : "");
}
