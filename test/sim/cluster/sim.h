/* The core of the cluster simulator: time, randomness, processes and the trace.
 *
 * Each seed runs in a forked copy of the program, so the simulator keeps its state in globals and
 * frees only what would otherwise grow. A process that crashes is simply never run again. */
#ifndef SIM_CLUSTER_SIM_H
#define SIM_CLUSTER_SIM_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/log.h"
#include "base/rand.h"
#include "kube/object/schema/resource.h"
#include "loop/loop.h"

struct sim_machine;
struct sim_process;

/* The connection of a process to the API server and the store. */
struct sim_link {
    bool is_cut;
    uint64_t n_outages;
    uint64_t lag_ms;               /* of watches */
    enum kube_resource_id lagging; /* KUBE_RES_COUNT: all resources */
    uint64_t delay_ms;             /* some requests take up to this long */
    unsigned loss_percent;         /* of the answers to writes */
    unsigned error_percent;        /* of the requests */
    unsigned writes_left;          /* `trip` is called with the last one; 0: never */
    void (*trip)(struct sim_process *p);
    uint64_t seen[KUBE_RES_COUNT + 1]; /* the latest revision received; the last is the store's */
};

/* One run of a program, from its start to its crash. It is never freed. */
struct sim_process {
    char name[32];
    struct loop *loop; /* virtual; loop_clock gives the clocks of this process */
    struct log *log;
    struct sim_machine *machine; /* the node that it runs on; NULL in the control plane */
    struct clock clock;
    int64_t skew_ms; /* how far its wall clock is ahead */
    bool is_dead;
    bool is_paused;
    struct sim_link link;
    uint64_t due_ms;  /* of its next turn */
    struct list held; /* calls that wait for the end of a pause */
};

/* The process whose loop is running or being set up; NULL in the simulator's own code. */
struct sim_process *sim_current(void);
/* Monotonic time, and the true time since 1970. */
uint64_t sim_now_ms(void);
uint64_t sim_wall_ms(void);
struct rng *sim_rng(void);

/* Calls `fn` after `after_ms`, which may be 0, as `process`: not while that is paused, and never if
 * it has died. With NULL the call belongs to no process. Calls that are due together keep their
 * order. */
void sim_after(struct sim_process *process, uint64_t after_ms, void (*fn)(void *ctx), void *ctx);

/* Adds a line to the trace, whose hash identifies a run. */
void sim_trace(const char *format, ...) KVS_PRINTF(1, 2);
/* Ends the run as failed. `check` is the short name of the violated property. */
_Noreturn void sim_fail(const char *check, const char *format, ...) KVS_PRINTF(2, 3);

/* Zeroed memory; stops the program if there is none. Freed with kvs_free. */
void *sim_alloc(size_t size);
/* A string that stays valid for the next 63 calls. It is cut after 1,023 bytes. */
const char *sim_text(const char *format, ...) KVS_PRINTF(1, 2);

/* `main` runs as the new process, before this returns. */
struct sim_process *sim_spawn(const char *name,
                              struct sim_machine *machine,
                              void (*main)(struct sim_process *p, void *ctx),
                              void *ctx);
void sim_kill(struct sim_process *p);
void sim_pause(struct sim_process *p, uint64_t for_ms);
/* The living processes; NULL after the last. */
struct sim_process *sim_process_at(size_t i);

/* Run the cluster for some time, or until a callback has set `*flag`. */
void sim_run_for(uint64_t ms);
void sim_run_until(const bool *flag);

/* Restarts the random numbers. Failures name the seed, and with `prints` the trace is printed. */
void sim_begin(uint64_t seed, bool prints);
bool sim_prints(void);
uint64_t sim_trace_hash(void);
/* Adds bytes to that hash without printing them. */
void sim_trace_bytes(struct kvs_view bytes);
/* `fn` gets every warning that a process logs. */
void sim_on_warning(void (*fn)(struct kvs_view line));

#endif
