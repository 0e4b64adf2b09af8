/* The state machine for one pod. Pure: the inputs are the pod object, the runtime's state and the
 * time; the outputs are effects (effects.h) and the status.
 *
 *   pod       prepare --> sandbox --> init containers, one by one --> the others
 *             when it is deleted or has finished: containers stop, then the sandbox
 *
 *   container WAITING --image there, created, started--> RUNNING --> EXITED
 *                ^ `-- no image, creation failed: retried later         |
 *                `------------------ restart policy, after back-off ----'
 *             A start that was interrupted is resumed as the same attempt.
 *
 * The caller carries out each effect, answers it once with kubelet_worker_done, and steps again. It
 * passes other runtime changes to kubelet_worker_see. A worker takes a few hundred bytes plus its
 * strings, so a simulated node can have thousands. */
#ifndef KUBE_KUBELET_WORKER_H
#define KUBE_KUBELET_WORKER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "kube/object/json/json.h"
#include "kube/node/kubelet/worker/effects.h"
#include "kube/object/schema/gates.h"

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

/* A container that never ran, left by an interrupted kubelet or runtime. It does not count as an
 * attempt, so that no false restart is reported. */
enum kubelet_remains {
    KUBELET_NO_REMAINS,
    KUBELET_MADE,   /* it can still be started */
    KUBELET_BROKEN, /* it has to be removed */
};

/* One run of a container. It owns its strings, which may be NULL. */
struct kubelet_run {
    char *id;
    char *image; /* as the runtime names it */
    char *image_id;
    char *user; /* JSON for the status */
    char *reason;
    char *message;
    int64_t started_ms;
    int64_t finished_ms;
    int exit_code;
};

/* Exponential back-off: 10 s to 5 min, reset after 10 min without a failure. */
struct kubelet_backoff {
    uint32_t wait_ms; /* 0: none yet */
    int64_t since_ms; /* when it was last extended */
};

struct kubelet_container {
    const char *name;
    const char *image;
    const char *mounts[2]; /* JSON of the status' volumeMounts, by `recursive_mounts`; NULL: none */
    const char *rules;     /* restart_rules.h; NULL: none */
    /* The images that it mounts. Each is a digit, its enum kubelet_pull, and the name with a NUL.
     * An empty string ends the list. */
    const char *volume_images;
    uint32_t image_at; /* offset of the one being fetched; its own image comes last */
    uint8_t role;      /* enum kubelet_role */
    uint8_t restart;   /* enum kubelet_restart: its own, or the pod's */
    uint8_t pull;      /* enum kubelet_pull */
    uint8_t state;     /* enum kubelet_state */
    uint8_t doing;     /* the pending enum kubelet_do; KUBELET_DO_COUNT: none */
    uint8_t remains;   /* enum kubelet_remains; `run` describes it */
    bool probed;       /* probes decide its readiness: kubelet_worker_set_ready */
    bool ready;
    bool started;  /* its startup probe, if any, has succeeded */
    bool ran;      /* `run` is a container that has run */
    bool has_last; /* `last` is valid */
    bool listed;   /* for the caller: seen in the runtime's current list */
    bool outdated; /* the running or pending container differs from the spec */
    bool passed;   /* an init container or sidecar: later ones do not wait for it any more */
    bool stopping; /* its grace period has begun */
    bool killed;   /* killed by the kubelet as unhealthy: a failure with any exit code */
    bool has_post_start;
    bool starting;     /* it runs, but is shown as waiting until its postStart hook has succeeded */
    bool has_pre_stop; /* a hook that KUBELET_PRE_STOP runs */
    uint8_t failures;  /* consecutive failed runtime calls */
    uint32_t pre_stop_sleep_s; /* a hook that only waits */
    unsigned restarts;
    const char *waiting; /* a reason: constant; NULL: ContainerCreating, or PodInitializing */
    char *why;           /* its message; NULL: none */
    int64_t due_ms;      /* no action before this time */
    uint64_t acted_ms;   /* for the caller: when an effect last changed it in the runtime */
    int64_t stop_by_ms;  /* the end of its grace period, if `stopping` */
    char *resources;     /* JSON members of its status, each with a comma; NULL: none */
    char *health;        /* likewise */
    struct kubelet_backoff crash;
    struct kubelet_backoff image_backoff;
    struct kubelet_run run;  /* the current one, or the last if it has EXITED */
    struct kubelet_run last; /* the one before */
};

/* The image that KUBELET_LOOK_IMAGE and KUBELET_PULL_IMAGE are about. */
const char *kubelet_wanted_image(const struct kubelet_container *c);

enum kubelet_sandbox {
    KUBELET_SANDBOX_NONE,
    KUBELET_SANDBOX_PREPARED, /* directories and volumes are set up */
    KUBELET_SANDBOX_READY,
    KUBELET_SANDBOX_LOST, /* it ended unexpectedly; it is stopped and recreated */
    KUBELET_SANDBOX_STOPPED,
};

/* Why the whole pod has failed, apart from its containers' exit codes. */
struct kubelet_failure {
    const char *reason;
    const char *message;
    bool rejected;   /* by the node: it never started */
    bool disrupted;  /* the node reclaims its resources; not the pod's fault */
    int64_t grace_s; /* for stopping its containers; -1: the pod's own */
};

/* The last transition time of each condition. */
struct kubelet_since {
    int64_t sandbox_ms;
    int64_t initialized_ms;
    int64_t containers_ready_ms;
    int64_t ready_ms;
    int64_t failed_ms;
    int64_t restarting_ms;
};

enum kubelet_resize_stage {
    KUBELET_RESIZE_PENDING,
    KUBELET_RESIZE_IN_PROGRESS,
    KUBELET_RESIZE_STAGES
};

enum { KUBELET_RESIZE_MESSAGE_BYTES = 400 };

struct kubelet_resize_condition {
    const char *reason; /* a constant, possibly ""; NULL: the pod lacks the condition */
    char message[KUBELET_RESIZE_MESSAGE_BYTES];
    int64_t generation;
    int64_t since_ms;
};

struct kubelet_worker {
    const char *name;
    const char *namespace;
    const char *uid;
    struct kubelet_container *containers; /* init containers first, ephemeral ones last */
    size_t n_containers;
    struct kubelet_failure *failure; /* owned, including the strings; NULL: none */
    uint8_t sandbox;                 /* enum kubelet_sandbox */
    uint8_t doing;                   /* for the whole pod; KUBELET_DO_COUNT: nothing */
    bool host_network;
    bool recursive_mounts; /* its runtime handler supports recursiveReadOnly; the caller sets it */
    bool explains_sandbox; /* PodReadyToStartContainers has a reason; the caller sets it */
    bool scheduled_known;  /* the stored status has the condition PodScheduled */
    bool initialized;
    bool containers_ready;
    bool ready;           /* and its readiness gates are open */
    bool may_restart_all; /* a rule has the action RestartAllContainers */
    bool restarting;      /* such a rule has matched, and the containers are being stopped */
    bool deleting;
    bool over;          /* Succeeded or Failed, or about to be */
    bool failed;        /* whatever its containers' exit codes are */
    bool final;         /* the stored phase is Succeeded or Failed, and cannot change */
    bool defers_phase;  /* a final phase is not reported yet; the caller sets it */
    bool rejected;      /* by the node: its status has only the reason */
    bool changed;       /* since kubelet_worker_write_status */
    bool ip_is_adopted; /* from the stored status, which may be about an earlier sandbox */
    unsigned attempts;  /* sandboxes so far */
    uint8_t failures;   /* of runtime calls for the sandbox, since one was ready */
    uint8_t unprepared; /* failures in a row of KUBELET_PREPARE */
    uint8_t refusals;   /* consecutive rejections of the status by the API server */
    char *closed_gates; /* the message about readiness gates; NULL: all are open */
    char *sandbox_id;
    char *ip;                /* NULL: none yet */
    char *second_ip;         /* of the other IP family; NULL: none */
    int64_t grace_s;         /* for stopping its containers */
    int64_t started_ms;      /* when the kubelet first saw it */
    int64_t deadline_ms;     /* from activeDeadlineSeconds; KUBELET_NEVER: none */
    int64_t due_ms;          /* for the whole pod */
    int64_t report_ms;       /* when the status is sent again though unchanged; KUBELET_NEVER */
    uint32_t restart_max_ms; /* the longest back-off of a restart; 0: 5 min. The caller sets it */
    struct kubelet_since since;
    int64_t generation;                      /* reported as observed; 0: none */
    char *resources;                         /* as of a container */
    struct kubelet_resize_condition *resize; /* by stage; NULL: never resized */
};

/* --- worker_read.c: from a pod's object ------------------------------------------------------- */

/* Adopts a previously reported status: times, restart counts, and whether the pod has finished. The
 * runtime supplies what is running. KVS_E_INVALID: the pod has no containers. */
KVS_MUST_USE int
kubelet_worker_new(yyjson_mut_val *pod, int64_t now_ms, struct kubelet_worker **ret_worker);
void kubelet_worker_free(struct kubelet_worker *w);

/* Applies the fields that may change while the pod runs: deadline, deletion, readiness gates,
 * images, and new ephemeral containers. Container indexes stay valid; pointers to containers do
 * not. */
void kubelet_worker_update(struct kubelet_worker *w, yyjson_mut_val *pod);

/* --- worker.c, worker_container.c, worker_stop.c: decisions ----------------------------------- */

/* Appends the effects that are due. Returns when to call again; KUBELET_NEVER: after the next
 * answer or change. */
int64_t
kubelet_worker_step(struct kubelet_worker *w, int64_t now_ms, struct kubelet_effects *effects);

/* The answer to an effect. Strings are copied. */
struct kubelet_answer {
    enum kubelet_do what;
    int container; /* as in the effect */
    bool ok;
    const char *id; /* of what was created; after a failed START, of the container's image */
    const char *ip; /* of a sandbox */
    const char *second_ip;
    const char *reason; /* a constant that overrides the failure's default reason */
    const char *text;   /* why it failed */
    bool unsure;        /* the runtime became unavailable: the call may have succeeded */
    bool present;       /* LOOK_IMAGE */
    uint64_t size_bytes;
    int64_t took_ms;
};

void kubelet_worker_done(struct kubelet_worker *w,
                         const struct kubelet_answer *answer,
                         int64_t now_ms,
                         struct kubelet_effects *effects);

/* True if nothing runs and no effect is pending: a deleted pod's object can be removed. */
bool kubelet_worker_is_stopped(const struct kubelet_worker *w);

/* The pod is deleted, with this grace period. A later call can only shorten it. */
void kubelet_worker_delete(struct kubelet_worker *w, int64_t grace_s);

/* Records the results of probes. */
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

/* Fails a pod that the node rejects or terminates. Copies `failure`. */
void kubelet_worker_fail(struct kubelet_worker *w,
                         const struct kubelet_failure *failure,
                         int64_t now_ms,
                         struct kubelet_effects *effects);

/* --- worker_see.c: state reported by the runtime ---------------------------------------------- */

/* A container of the pod, the newest of its name. Strings are copied. */
struct kubelet_seen {
    const char *id;
    const char *image;
    const char *image_id;
    const char *user;         /* as in struct kubelet_run */
    enum kubelet_state state; /* WAITING: created, never started */
    unsigned attempt;
    int64_t started_ms;
    int64_t finished_ms;
    int exit_code;
    const char *reason;
    const char *message;
    bool outdated; /* created from a definition that differs from the current spec */
};

/* True if the caller should fetch the status of this listed container. */
bool kubelet_worker_is_news(const struct kubelet_worker *w,
                            size_t container,
                            const char *id,
                            enum kubelet_state state);

/* Applies a container's status. An earlier attempt becomes the last state if none is known. */
void kubelet_worker_see(struct kubelet_worker *w,
                        size_t container,
                        const struct kubelet_seen *seen,
                        int64_t now_ms);

/* The runtime no longer has the container. */
void kubelet_worker_miss(struct kubelet_worker *w, size_t container, int64_t now_ms);

/* Call once an adopted pod's containers have been seen. Its sandbox has none from the index
 * `n_begun` on, so init containers among those have succeeded only in an earlier sandbox. */
void kubelet_worker_see_progress(struct kubelet_worker *w, size_t n_begun, int64_t now_ms);

/* True if all main containers and sidecars run: nothing starts in the sandbox until one ends. */
bool kubelet_worker_runs_whole(const struct kubelet_worker *w);

/* Reports the newest sandbox. It has ended if `ready` is false or `id` is NULL (there is none).
 * `ips` is NULL if unknown; `ips[1]` may be NULL. */
void kubelet_worker_see_sandbox(struct kubelet_worker *w,
                                const char *id,
                                const char *const ips[2],
                                unsigned attempt,
                                bool ready,
                                int64_t now_ms);

/* --- worker_status.c -------------------------------------------------------------------------- */

/* "Pending", ... */
const char *kubelet_worker_phase(const struct kubelet_worker *w);

/* As kubelet_worker_write_status, but changes nothing. */
void kubelet_worker_print_status(const struct kubelet_worker *w,
                                 const char *uid,
                                 const char *runtime,
                                 const char *host_ip,
                                 struct buf *to);

/* Appends the strategic merge patch of the status, for the object with this `uid`: a pod's own, or
 * its mirror's. Containers are "`runtime`://id". `host_ip` may be two addresses with a comma. */
void kubelet_worker_write_status(struct kubelet_worker *w,
                                 const char *uid,
                                 const char *runtime,
                                 const char *host_ip,
                                 struct buf *to);

/* Whether an item of volumeMounts asks for recursiveReadOnly, if possible or in any case. */
bool kubelet_wants_recursive(yyjson_mut_val *mount);

/* --- worker_resize.c -------------------------------------------------------------------------- */

/* Sets the generation and the resources in the status, from the pod with its allocated resources
 * and with those in force. */
void kubelet_worker_show_resources(struct kubelet_worker *w,
                                   const struct kube_gates *gates,
                                   yyjson_mut_val *allocated,
                                   yyjson_mut_val *actual);

/* Sets a container's allocatedResourcesStatus. */
void kubelet_worker_show_health(struct kubelet_worker *w, size_t container, yyjson_mut_val *list);

/* Sets or removes a condition. False if it has this reason and generation already. */
bool kubelet_worker_show_resize(struct kubelet_worker *w,
                                enum kubelet_resize_stage stage,
                                const char *reason,
                                const char *message,
                                int64_t generation,
                                int64_t now_ms);

/* --- worker_report.c: the status as the API server has stored it ------------------------------ */

/* Compares the `status` of a watched object with the worker's. If the difference persists, a later
 * step reports again: another writer has changed it, as the node controller does with Ready. */
void kubelet_worker_reconcile(struct kubelet_worker *w,
                              yyjson_mut_val *status,
                              const char *runtime,
                              const char *host_ip,
                              int64_t now_ms);

/* Records the response to a status update or to the deletion of the object: its HTTP `code`, or 0
 * if there was none. After a failure a later step reports again, with back-off. After repeated
 * rejections the status is sent without container messages. */
void kubelet_worker_reported(struct kubelet_worker *w, unsigned code, int64_t now_ms);

/* The API server has the current status, as far as is known. */
bool kubelet_worker_is_reported(const struct kubelet_worker *w);

#endif
