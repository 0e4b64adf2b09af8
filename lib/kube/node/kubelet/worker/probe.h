/* Schedules a container's probes and evaluates their results. Pure: the caller passes in the time
 * and the results, and runs the probes.
 *
 *   container runs --> startup, until it succeeds --> readiness and liveness, side by side
 *                        | too many failures                             | too many failures
 *                        `------------- the container is killed <--------' (liveness)
 *
 * The first tries follow the initial delays. A startup probe's first failure is not counted, so a
 * container gets failureThreshold full periods to start. A liveness probe without an initial delay
 * waits for one period.
 *
 * Without a startup probe a container has started when it runs; without a readiness probe it is
 * ready when it has started. One thread. */
#ifndef KUBE_KUBELET_PROBE_H
#define KUBE_KUBELET_PROBE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "kube/object/json/json.h"

#define KUBELET_PROBE_NEVER INT64_MAX

enum kubelet_probe_kind {
    KUBELET_STARTUP,
    KUBELET_READINESS,
    KUBELET_LIVENESS,
    KUBELET_PROBE_COUNT,
};

enum kubelet_probe_answer {
    KUBELET_PROBE_OK,
    KUBELET_PROBE_WARNING, /* counts as OK, but records an event */
    KUBELET_PROBE_FAILED,
    KUBELET_PROBE_BROKEN, /* the probe could not be run; says nothing about the container */
};

struct kubelet_probe {
    /* From the container's spec; `period_ms` 0: there is no probe. */
    int64_t delay_ms; /* after the container's start */
    int64_t period_ms;
    int64_t timeout_ms; /* of one try */
    int64_t grace_s;    /* for a container that this probe kills; -1: the pod's */
    int32_t successes;  /* successThreshold */
    int32_t failures;

    int64_t next_ms;    /* of the next try; KUBELET_PROBE_NEVER: it waits for something else */
    int64_t regular_ms; /* of the next periodic try */
    int64_t first_ms;   /* of the first try of this run */
    int32_t in_a_row;   /* consecutive equal results */
    int32_t broken;     /* consecutive tries that could not be run */
    bool last_ok;
    bool ok;       /* the state after applying thresholds */
    bool was_ok;   /* in this run of the container */
    bool is_extra; /* the running try is outside the periodic schedule */
    bool under_way;
};

struct kubelet_probes {
    struct kubelet_probe each[KUBELET_PROBE_COUNT];
    int64_t started_ms; /* of the container */
    uint32_t run;       /* which of its runs */
    bool running;
    bool ending; /* the pod is being deleted */

    /* For the container's status. */
    bool started;
    bool ready;
};

/* Reads the container's probe settings and zeroes the rest. The container is not running yet. */
void kubelet_probes_init(struct kubelet_probes *p, yyjson_mut_val *container);

/* The container runs, for the first time or again. */
void kubelet_probes_start(struct kubelet_probes *p, int64_t started_ms, int64_t now_ms);

/* Adopts a container that was started before this kubelet. Its reported status holds until the
 * probes find otherwise. The random number `chance` spreads the first tries over their periods,
 * because all containers of the node resume at once. */
void kubelet_probes_resume(struct kubelet_probes *p,
                           yyjson_mut_val *container_status,
                           int64_t started_ms,
                           int64_t now_ms,
                           uint32_t chance);

/* It has ended, or is being killed. */
void kubelet_probes_stop(struct kubelet_probes *p);

/* The pod is being deleted: probes no longer kill the container, but it may still be ready. */
void kubelet_probes_end(struct kubelet_probes *p);

/* The time at which kubelet_probes_take next returns a try. */
int64_t kubelet_probes_next_ms(const struct kubelet_probes *p);

/* A try, to be answered once. */
struct kubelet_probe_try {
    enum kubelet_probe_kind kind;
    uint32_t run;
};

/* Takes a try that is due; false if there is none. */
bool kubelet_probes_take(struct kubelet_probes *p, int64_t now_ms, struct kubelet_probe_try *ret);

/* What follows from an answer. */
struct kubelet_probe_result {
    bool changed; /* `started` or `ready` */
    bool tell;    /* record an event: kubelet_probe_event */
    bool kill;    /* the container; until it starts again only readiness is probed */
};

struct kubelet_probe_result kubelet_probes_answer(struct kubelet_probes *p,
                                                  struct kubelet_probe_try tried,
                                                  enum kubelet_probe_answer answer,
                                                  int64_t now_ms);

/* Returns the reason of the Warning event for a result, and appends its message. `output` is the
 * probe's output. */
const char *kubelet_probe_event(enum kubelet_probe_kind kind,
                                enum kubelet_probe_answer answer,
                                struct kvs_view output,
                                struct buf *message);

/* Appends the message of the event Killing. */
void kubelet_probe_kill_message(enum kubelet_probe_kind kind,
                                struct kvs_view container,
                                bool is_sidecar,
                                bool will_restart,
                                struct buf *message);

#endif
