/* Declarations shared by the worker's source files. */
#ifndef KUBE_KUBELET_WORKER_INT_H
#define KUBE_KUBELET_WORKER_INT_H

#include "base/assert.h"
#include "kube/node/kubelet/worker/worker.h"

enum {
    WORKER_RETRY_MS = 10 * 1000, /* the retry interval after a failure */
    WORKER_SYNC_MS = 1000,       /* the shortest retry interval */
    WORKER_EXIT_UNKNOWN = 137,
    WORKER_BRIEF_AFTER = 2, /* rejections of a status before messages are omitted */
};

#define WORKER_RESTARTING_ALL "RestartingAllContainers"

static inline int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* The milliseconds of the longest grace period fit the timeout of a runtime call. */
static inline int64_t worker_limit_grace(int64_t grace_s)
{
    enum { GRACE_MAX_S = 40 * 24 * 3600 };

    return grace_s < 0 ? 0 : earlier(grace_s, GRACE_MAX_S);
}

static inline bool worker_is_ending(const struct kubelet_worker *w)
{
    return w->over || w->deleting;
}

static inline struct kubelet_container *worker_container(const struct kubelet_worker *w, size_t at)
{
    kvs_assert(at < w->n_containers);
    return &w->containers[at];
}

/* Counts a failure. Returns how long to wait before the next try: 1 s, doubling up to 16 s. */
int64_t worker_back_off(uint8_t *failures);

/* Replaces an owned string with a copy of `to`. Sets NULL if `to` is NULL or "". */
void worker_set_text(char **text, const char *to);

void KVS_PRINTF(6, 7) worker_tell(struct kubelet_worker *w,
                                  int container,
                                  struct kubelet_effects *effects,
                                  bool warning,
                                  const char *reason,
                                  const char *format,
                                  ...);

void kubelet_run_fini(struct kubelet_run *run);

/* The condition of a pod's `status` with this type; NULL: none. */
yyjson_mut_val *worker_find_condition(yyjson_mut_val *status, struct kvs_view type);

/* --- worker_container.c ----------------------------------------------------------------------- */

static inline bool container_is_idle(const struct kubelet_container *c)
{
    return c->doing == KUBELET_DO_COUNT;
}

/* The state shown in the status. */
static inline enum kubelet_state container_shown_state(const struct kubelet_container *c)
{
    return c->starting ? KUBELET_WAITING : c->state;
}

/* Later containers wait for it. */
static inline bool container_comes_first(const struct kubelet_container *c)
{
    return c->role == KUBELET_INIT || c->role == KUBELET_SIDECAR;
}

/* The pod's readiness depends on it. */
static inline bool container_is_service(const struct kubelet_container *c)
{
    return c->role == KUBELET_SIDECAR || c->role == KUBELET_MAIN;
}

/* True if the container restarts after its last exit. */
bool container_restarts(const struct kubelet_worker *w, const struct kubelet_container *c);

/* It will not run again. */
bool container_is_over(const struct kubelet_worker *w, const struct kubelet_container *c);

/* The next ones may start. */
bool container_lets_pass(const struct kubelet_container *c);

/* Does what is due for it. */
void container_step(struct kubelet_worker *w,
                    size_t at,
                    int64_t now_ms,
                    struct kubelet_effects *effects);

/* Handles the answer to one of the container's effects. */
void container_done(struct kubelet_worker *w,
                    const struct kubelet_answer *answer,
                    int64_t now_ms,
                    struct kubelet_effects *effects);

/* Resets the container to run in a new sandbox. */
void container_begin_again(struct kubelet_worker *w, struct kubelet_container *c, int64_t now_ms);

/* Resets a stopped container for RestartAllContainers. */
void container_rewind(struct kubelet_worker *w, struct kubelet_container *c, int64_t now_ms);
/* Moves `run` to `last`. */
void container_retire(struct kubelet_container *c);

/* Copies the runtime's status into `run`. */
void container_take_run(struct kubelet_run *run, const struct kubelet_seen *seen);

/* `run` has ended; its exit code and times are set. */
void container_exited(struct kubelet_worker *w, struct kubelet_container *c, int64_t now_ms);

/* The runtime has no such container; marks `run` as ContainerStatusUnknown. */
void container_lose(struct kubelet_worker *w, struct kubelet_container *c, int64_t now_ms);

/* --- worker_stop.c ---------------------------------------------------------------------------- */

/* Begins the grace period of a running container with its hook, or shortens it. */
void container_begin_stop(struct kubelet_container *c,
                          size_t at,
                          int64_t grace_s,
                          int64_t now_ms,
                          struct kubelet_effects *effects);

/* Emits the stop of a `stopping` container once its hook has finished. */
void container_go_on_stopping(struct kubelet_container *c,
                              size_t at,
                              int64_t now_ms,
                              struct kubelet_effects *effects);

/* Stops all containers within one grace period, sidecars last. True once none is running or being
 * created. */
bool worker_stop_containers(struct kubelet_worker *w,
                            int64_t now_ms,
                            struct kubelet_effects *effects);

/* Stops the containers of a `restarting` pod without hooks, then lets them start over. */
void worker_restart_all(struct kubelet_worker *w, int64_t now_ms, struct kubelet_effects *effects);
/* All containers have stopped for good: those that waited get their final state. */
void worker_end_waiting(struct kubelet_worker *w, int64_t now_ms);

/* --- worker_status.c -------------------------------------------------------------------------- */

/* --- worker.c --------------------------------------------------------------------------------- */

/* Updates the pod's conditions from its containers. */
void worker_conclude(struct kubelet_worker *w, int64_t now_ms);

#endif
