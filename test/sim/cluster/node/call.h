/* A call from the kubelet to the runtime or to the CSI plugin: its delays, faults and timeout. A
 * call ends without further effect when its caller dies or stops waiting. */
#ifndef SIM_CLUSTER_NODE_CALL_H
#define SIM_CLUSTER_NODE_CALL_H

#include "kube/node/kubelet/cri/cri.h"
#include "kube/node/kubelet/csi/csi.h"
#include "machine_int.h"

struct sim_call;

/* Ends by calling sim_call_answer, sim_call_fail or sim_call_wait. */
typedef void sim_call_fn(struct sim_call *c);

struct sim_method {
    sim_call_fn *serve;
    unsigned work_ms; /* the most that it usually takes; 0: it changes nothing */
};

struct sim_call {
    struct list node; /* in its connection to the plugin */
    struct sim_machine *machine;
    struct sim_process *caller;
    struct arena arena;
    const char *name;
    const char *subject;
    uint64_t deadline_ms;
    sim_call_fn *next;
    bool is_traced;
    bool loses_answer;
    struct cri_result result;
    cri_done_fn *cri_done;
    csi_done_fn *csi_done;
    void *ctx;

    /* From the request, as far as it has them. */
    struct sim_sandbox *sandbox;
    struct sim_container *container;
    const char *path;
    const char *stage_path;
    const char *command;
    uint64_t duration_ms;
};

/* For the current process. `timeout_ms` 0: none. */
struct sim_call *sim_call_new(const char *name, unsigned timeout_ms, void *ctx);
void sim_call_send(struct sim_call *c, const struct sim_method *method);

void sim_call_wait(struct sim_call *c, uint64_t after_ms, sim_call_fn *next);
/* `answer` must live as long as the call's arena. */
void sim_call_answer(struct sim_call *c, const void *answer);
/* Answers with a message that has no fields. */
void sim_call_succeed(struct sim_call *c);
/* `text` is a constant. */
void sim_call_fail(struct sim_call *c, enum rpc_status status, const char *text);

void *sim_call_keep(struct sim_call *c, const void *data, size_t size);

/* A value of `type` in the call's arena. */
#define SIM_NEW(c, type, ...) ((type *)sim_call_keep(c, &(type){__VA_ARGS__}, sizeof(type)))

#endif
