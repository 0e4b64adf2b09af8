/* What a node does for one pod. Pure: the pod's object, what the runtime says and the time come in,
 * effects (effects.h) and the status come out.
 *
 *   pod       prepare --> sandbox --> init containers, one by one --> the others
 *             somebody deletes it, or it is over: containers stop, then the sandbox
 *
 *   container WAITING --image there, created, started--> RUNNING --> EXITED
 *                ^ `-- no image, cannot be made: later again            |
 *                `------------------ restart policy, after a while -----'
 *             Whatever is interrupted on the way to RUNNING is gone on with, as the same attempt.
 *
 * Whoever carries out an effect answers it once with kubelet_worker_done and steps again. What
 * happens by itself comes in by kubelet_worker_see. A worker costs some hundred bytes beside its
 * texts, so that a simulated node has thousands. */
#ifndef KUBE_KUBELET_WORKER_H
#define KUBE_KUBELET_WORKER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "kube/object/json/json.h"
#include "kube/node/kubelet/effects.h"

#define KUBELET_NEVER INT64_MAX

enum kubelet_restart { KUBELET_ALWAYS, KUBELET_ON_FAILURE, KUBELET_NO_RESTART };
enum kubelet_pull { KUBELET_PULL_ALWAYS, KUBELET_PULL_IF_NOT_PRESENT, KUBELET_PULL_NEVER };
enum kubelet_role {
    KUBELET_INIT,
    KUBELET_SIDECAR,
    KUBELET_MAIN,
    KUBELET_EPHEMERAL, /* for debugging: never started again, and the pod does not depend on it */
};

/* The member of a pod's spec that has containers of this role: "initContainers". */
const char *kubelet_role_list(enum kubelet_role role);

enum kubelet_state { KUBELET_WAITING, KUBELET_RUNNING, KUBELET_EXITED };

/* What a kubelet or a runtime that was interrupted has left of a container that never ran. It is no
 * attempt: nobody may see a restart where there was none. */
enum kubelet_remains {
    KUBELET_NO_REMAINS,
    KUBELET_MADE,   /* it can still be started */
    KUBELET_BROKEN, /* it has to be removed */
};

/* One run of a container. Texts are its own, or NULL. */
struct kubelet_run {
    char *id;
    char *image; /* as the runtime names it */
    char *image_id;
    char *reason;
    char *message;
    int64_t started_ms;
    int64_t finished_ms;
    int exit_code;
};

/* A wait that doubles: 10 s to 5 min, forgotten after 10 min without trouble. */
struct kubelet_backoff {
    uint32_t wait_ms; /* 0: none yet */
    int64_t since_ms; /* when it was last made longer */
};

struct kubelet_container {
    const char *name;
    const char *image;
    const char *mounts[2]; /* JSON of the status' volumeMounts, by `recursive_mounts`; NULL: none */
    uint8_t role;          /* enum kubelet_role */
    uint8_t pull;          /* enum kubelet_pull */
    uint8_t state;         /* enum kubelet_state */
    uint8_t doing;         /* the enum kubelet_do that is under way; KUBELET_DO_COUNT: none */
    uint8_t remains;       /* enum kubelet_remains; `run` is of it */
    bool probed;           /* others say whether it is ready: kubelet_worker_set_ready */
    bool ready;
    bool started;  /* its startup probe, if any, has succeeded */
    bool ran;      /* `run` is of a container that has been */
    bool has_last; /* `last` is */
    bool listed;   /* for whoever reads the runtime's lists: it was in this one */
    bool outdated; /* what runs, or is being made, is not what the object has now */
    bool passed;   /* an init container or sidecar: later ones do not wait for it any more */
    bool stopping; /* its grace period has begun */
    bool killed;   /* by the kubelet, as unhealthy: its exit code is no success */
    bool has_post_start;
    bool starting;     /* it runs, but is shown as waiting until its postStart hook has succeeded */
    bool has_pre_stop; /* a hook that KUBELET_PRE_STOP runs */
    uint8_t failures;  /* runtime calls in a row */
    uint32_t pre_stop_sleep_s; /* a hook that only waits */
    unsigned restarts;
    const char *waiting; /* a reason: constant; NULL: ContainerCreating, or PodInitializing */
    char *why;           /* its message; NULL: none */
    int64_t due_ms;      /* before then there is nothing to be done */
    int64_t stop_by_ms;  /* the end of its grace period, if `stopping` */
    struct kubelet_backoff crash;
    struct kubelet_backoff image_backoff;
    struct kubelet_run run;  /* the current one, or the last if it has EXITED */
    struct kubelet_run last; /* the one before */
};

enum kubelet_sandbox {
    KUBELET_SANDBOX_NONE,
    KUBELET_SANDBOX_PREPARED, /* what it needs is there */
    KUBELET_SANDBOX_READY,
    KUBELET_SANDBOX_LOST, /* it has ended by itself: stopped, then made again */
    KUBELET_SANDBOX_STOPPED,
};

/* Why the whole pod has failed, beside what its containers did. */
struct kubelet_failure {
    const char *reason;
    const char *message;
    bool rejected;   /* by the node: it has never begun */
    bool disrupted;  /* the node takes back what it has given: no fault of the pod's */
    int64_t grace_s; /* for its containers' end; -1: the pod's own */
};

/* When a condition became what it is. */
struct kubelet_since {
    int64_t sandbox_ms;
    int64_t initialized_ms;
    int64_t containers_ready_ms;
    int64_t ready_ms;
    int64_t failed_ms;
};

struct kubelet_worker {
    const char *name;
    const char *namespace;
    const char *uid;
    struct kubelet_container *containers; /* init containers first, ephemeral ones last */
    size_t n_containers;
    struct kubelet_failure *failure; /* its own, with the texts; NULL: none */
    uint8_t restart;                 /* enum kubelet_restart */
    uint8_t sandbox;                 /* enum kubelet_sandbox */
    uint8_t doing;                   /* for the whole pod; KUBELET_DO_COUNT: nothing */
    bool host_network;
    bool recursive_mounts; /* its runtime handler supports recursiveReadOnly; the caller sets it */
    bool scheduled_known;  /* the API has its condition PodScheduled */
    bool initialized;
    bool containers_ready;
    bool ready; /* and its readiness gates are open */
    bool deleting;
    bool over;          /* Succeeded or Failed, or about to be */
    bool failed;        /* whatever its containers' exit codes are */
    bool final;         /* the stored phase is Succeeded or Failed, and cannot change */
    bool rejected;      /* by the node: its status only says why */
    bool changed;       /* since kubelet_worker_write_status */
    unsigned attempts;  /* sandboxes so far */
    uint8_t failures;   /* of runtime calls for the sandbox, since one was ready */
    uint8_t unprepared; /* failures in a row of KUBELET_PREPARE */
    uint8_t refusals;   /* of the status by the API server, in a row */
    char *closed_gates; /* the message about readiness gates; NULL: all are open */
    char *sandbox_id;
    char *ip;            /* NULL: none yet */
    char *second_ip;     /* of the other family; NULL: none */
    int64_t grace_s;     /* for its containers' end */
    int64_t started_ms;  /* the kubelet has seen it */
    int64_t deadline_ms; /* when it fails for having been active too long; KUBELET_NEVER */
    int64_t due_ms;      /* for the whole pod */
    int64_t report_ms;   /* when the status is sent again though unchanged; KUBELET_NEVER */
    struct kubelet_since since;
};

/* --- worker_read.c: from a pod's object ------------------------------------------------------- */

/* A status that somebody has reported is taken
 * over: times, counts, and whether it is over. What runs comes from the runtime. KVS_E_NOMEM,
 * KVS_E_INVALID: it has no containers. */
KVS_MUST_USE int
kubelet_worker_new(yyjson_mut_val *pod, int64_t now_ms, struct kubelet_worker **ret_worker);
void kubelet_worker_free(struct kubelet_worker *w);

/* Takes over what may change in the object while it runs: its deadline, its end, readiness gates,
 * images, and ephemeral containers that are added. Places of containers stay; pointers to them do
 * not. */
void kubelet_worker_update(struct kubelet_worker *w, yyjson_mut_val *pod);

/* --- worker.c, worker_container.c, worker_stop.c: decisions ----------------------------------- */

/* Appends what is to be done now. Returns when to call again; KUBELET_NEVER: after the next answer
 * or news. */
int64_t
kubelet_worker_step(struct kubelet_worker *w, int64_t now_ms, struct kubelet_effects *effects);

/* The answer to an effect. Texts are copied. */
struct kubelet_answer {
    enum kubelet_do what;
    int container; /* as in the effect */
    bool ok;
    const char *id; /* of what was made; after a failed START, of the container's image */
    const char *ip; /* of a sandbox */
    const char *second_ip;
    const char *reason; /* of a failure, if it has another one than usual: a constant */
    const char *text;   /* why it failed */
    bool unsure;        /* the runtime has gone meanwhile: it may have been done */
    bool present;       /* LOOK_IMAGE */
    uint64_t size_bytes;
    int64_t took_ms;
};

void kubelet_worker_done(struct kubelet_worker *w,
                         const struct kubelet_answer *answer,
                         int64_t now_ms,
                         struct kubelet_effects *effects);

/* Nothing runs any more and nothing is under way: the object of a deleted pod may go. */
bool kubelet_worker_is_stopped(const struct kubelet_worker *w);

/* The pod is deleted, with this grace period. A later call can only shorten it. */
void kubelet_worker_delete(struct kubelet_worker *w, int64_t grace_s);

/* What probes have found. */
void kubelet_worker_set_ready(
    struct kubelet_worker *w, size_t container, bool started, bool ready, int64_t now_ms);

/* Begins to stop an unhealthy container; step again. It restarts whatever its exit code, unless the
 * policy is Never. `message` is that of the event Killing; `grace_s` -1: the pod's. */
void kubelet_worker_kill(struct kubelet_worker *w,
                         size_t container,
                         const char *message,
                         int64_t grace_s,
                         int64_t now_ms,
                         struct kubelet_effects *effects);

/* The node does not take the pod, or gives it up. Copies `failure`; without memory the pod fails
 * without a reason. */
void kubelet_worker_fail(struct kubelet_worker *w,
                         const struct kubelet_failure *failure,
                         int64_t now_ms,
                         struct kubelet_effects *effects);

/* --- worker_see.c: what the runtime says ------------------------------------------------------ */

/* A container of the pod, the newest of its name. Texts are copied. */
struct kubelet_seen {
    const char *id;
    const char *image;
    const char *image_id;
    enum kubelet_state state; /* WAITING: created, never started */
    unsigned attempt;
    int64_t started_ms;
    int64_t finished_ms;
    int exit_code;
    const char *reason;
    const char *message;
    bool outdated; /* made of another definition than the object has now */
};

/* Is there more to be asked about a container that the runtime lists? */
bool kubelet_worker_is_news(const struct kubelet_worker *w,
                            size_t container,
                            const char *id,
                            enum kubelet_state state);

/* Of the attempts before the current one, the last one's end is taken if nobody knows it. */
void kubelet_worker_see(struct kubelet_worker *w,
                        size_t container,
                        const struct kubelet_seen *seen,
                        int64_t now_ms);

/* The runtime does not know it any more. */
void kubelet_worker_miss(struct kubelet_worker *w, size_t container, int64_t now_ms);

/* Everything that has to run does: until one of them ends, nothing is started in the sandbox. */
bool kubelet_worker_runs_whole(const struct kubelet_worker *w);

/* The newest sandbox. `ready` false, or `id` NULL (there is none): it has ended. `ips` NULL: not
 * known; else the second one may be. */
void kubelet_worker_see_sandbox(struct kubelet_worker *w,
                                const char *id,
                                const char *const ips[2],
                                unsigned attempt,
                                bool ready,
                                int64_t now_ms);

/* --- worker_status.c -------------------------------------------------------------------------- */

/* "Pending", ... */
const char *kubelet_worker_phase(const struct kubelet_worker *w);

/* Appends the strategic merge patch of the status, for the object with this `uid`: a pod's own, or
 * its mirror's. Containers are "`runtime`://id". */
void kubelet_worker_write_status(struct kubelet_worker *w,
                                 const char *uid,
                                 const char *runtime,
                                 const char *host_ip,
                                 struct buf *to);

/* Whether an item of volumeMounts asks for recursiveReadOnly, if possible or in any case. */
bool kubelet_wants_recursive(yyjson_mut_val *mount);

/* --- worker_report.c: the status as the API server has stored it ------------------------------ */

/* Compares the `status` of a watched object with the worker's. A difference that lasts is reported
 * by a later step: somebody else has written it, as the node controller does with Ready. */
void kubelet_worker_reconcile(struct kubelet_worker *w,
                              yyjson_mut_val *status,
                              const char *runtime,
                              const char *host_ip,
                              int64_t now_ms);

/* The answer to a status, or to the deletion of the object: its HTTP `code`, 0 if there was none.
 * After a failure a later step reports again, with back-off. A status that is refused repeatedly
 * goes without its containers' messages. */
void kubelet_worker_reported(struct kubelet_worker *w, unsigned code, int64_t now_ms);

/* The API server has the current status, as far as is known. */
bool kubelet_worker_is_reported(const struct kubelet_worker *w);

#endif
