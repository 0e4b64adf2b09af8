/* When a container's probes run, and what their answers mean. Pure: time and answers in, who is
 * due and what follows out; probing itself is somebody else's.
 *
 *   container runs --> startup, until it succeeds --> readiness and liveness, side by side
 *                        | too many failures                             | too many failures
 *                        `------------- the container is killed <--------' (liveness)
 *
 * First tries come when the container's delays are over. That of a startup probe cannot fail, so
 * that a container has as many whole periods to start as it may fail; liveness waits for a period
 * where no delay is named.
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
    KUBELET_PROBE_WARNING, /* as good as OK, but told */
    KUBELET_PROBE_FAILED,
    KUBELET_PROBE_BROKEN, /* it could not be asked: says nothing about the container */
};

struct kubelet_probe {
    /* As the container wants it; `period_ms` 0: there is none. */
    int64_t delay_ms; /* after the container's start */
    int64_t period_ms;
    int64_t timeout_ms; /* of one try */
    int64_t grace_s;    /* for a container that this probe kills; -1: the pod's */
    int32_t successes;  /* in a row until one counts */
    int32_t failures;

    int64_t next_ms;    /* of the next try; KUBELET_PROBE_NEVER: it waits for something else */
    int64_t regular_ms; /* of the next try that its period asks for */
    int64_t first_ms;   /* of the first try of this run */
    int32_t in_a_row;   /* answers like the last one */
    int32_t broken;     /* tries that could not be made, since the last that could */
    bool last_ok;
    bool ok;       /* what counts */
    bool was_ok;   /* in this run of the container */
    bool is_extra; /* the try that is under way */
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

/* All is zero but for what the container wants; it does not run yet. */
void kubelet_probes_init(struct kubelet_probes *p, yyjson_mut_val *container);

/* The container runs, for the first time or again. */
void kubelet_probes_start(struct kubelet_probes *p, int64_t started_ms, int64_t now_ms);

/* It has been running since before this kubelet: its status says what its probes had found, and
 * stays until they find something else. The first tries are spread over their periods by `chance`,
 * a random number, since all containers of the node begin at once. */
void kubelet_probes_resume(struct kubelet_probes *p,
                           yyjson_mut_val *container_status,
                           int64_t started_ms,
                           int64_t now_ms,
                           uint32_t chance);

/* It has ended, or is being killed. */
void kubelet_probes_stop(struct kubelet_probes *p);

/* Its pod is being deleted: nobody kills it for its probes any more, but it may still be ready. */
void kubelet_probes_end(struct kubelet_probes *p);

/* When kubelet_probes_take has something to give. */
int64_t kubelet_probes_next_ms(const struct kubelet_probes *p);

/* A try, to be answered once. */
struct kubelet_probe_try {
    enum kubelet_probe_kind kind;
    uint32_t run;
};

/* One that is due; false if there is none. */
bool kubelet_probes_take(struct kubelet_probes *p, int64_t now_ms, struct kubelet_probe_try *ret);

/* What follows from an answer. */
struct kubelet_probe_result {
    bool changed; /* `started` or `ready` */
    bool tell;    /* an event: kubelet_probe_event */
    bool kill;    /* the container; until it starts again only readiness is probed */
};

struct kubelet_probe_result kubelet_probes_answer(struct kubelet_probes *p,
                                                  struct kubelet_probe_try tried,
                                                  enum kubelet_probe_answer answer,
                                                  int64_t now_ms);

/* The event of an answer: returns its reason and appends its message. `output` is what the probe
 * said. The type is Warning. */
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
