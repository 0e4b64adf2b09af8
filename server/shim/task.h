/* Containers and their processes. processes.c keeps them and handles exits. lifecycle.c and
 * commands.c have the calls that run runc, and service.c has the others.
 *
 *   Create or Exec -> CREATED -> Start -> RUNNING <-> PAUSED
 *                        `------------------`-> the process ends -> STOPPED -> Delete
 *
 * 1. A process has one call at a time that runs runc; further ones wait in its queue. A slow call
 *    thus delays no other process, and no question about its own state.
 * 2. A process' start is published before its exit. An OOM kill, and the exits of a container's
 *    other processes, are published before the exit of its first.
 * 3. A process is freed only while it has no call.
 * 4. A Wait is answered after the process' output has been read, because containerd's client closes
 *    its FIFOs when it deletes the process. A reader that stalls delays it by two seconds. */
#ifndef SHIM_TASK_H
#define SHIM_TASK_H

#include "calls.h"
#include "cgroup.h"
#include "streams.h"

/* containerd.v1.types.Status. */
enum process_state { PROCESS_CREATED = 1, PROCESS_RUNNING, PROCESS_STOPPED, PROCESS_PAUSED };

enum { ID_DIGITS = 64, STEM_BYTES = ID_DIGITS + 1, KILLED_STATUS = 137 };

struct process {
    struct list node; /* in its container */
    struct container *container;
    char *id;
    char stem[STEM_BYTES]; /* of its files in the bundle */
    enum process_state state;
    pid_t pid;        /* 0: it has not been started */
    bool is_starting; /* its exit is held back until runc has answered */
    bool has_exited;  /* it is reaped, so its pid may be another's */
    unsigned exit_status;
    struct timespec exited_at;
    struct streams streams;
    struct list waiters;
    struct timer delivery;   /* runs while the waiters of a stopped process are held back */
    uint64_t undelivered;    /* the fewest bytes so far */
    uint64_t progress_at_ms; /* when that number has last fallen */
    struct call *call;       /* the one that is being carried out */
    struct list queue;
    struct timer next_call;
    struct child child;
    char *failure; /* of `call`, while it cleans up */
};

struct container {
    struct list node;
    char *bundle;
    struct runc runc;
    struct process *init; /* it has the container's ID */
    struct list processes;
    struct cgroup cgroup;
    bool has_others; /* processes may outlive the first, and have not been killed yet */
    bool is_removed; /* runc has deleted it; it is freed once its processes have no calls */
    struct timer removal;
    struct child sweeper;
};

struct method {
    const char *name;
    void (*handle)(struct process *p, struct call *call);
    unsigned texts;     /* for wire_read */
    bool names_process; /* field 2 is the ID of an exec */
    bool is_queued;
    bool needs_none; /* `p` is NULL if there is no such container */
};

struct shim {
    const char *namespace;
    const char *socket;
    const char *bundle; /* that it was started for */
    struct list containers;
    bool is_done;
    bool has_had_shutdown;
    bool is_closing;
};

extern struct shim shim;

/* --- processes.c ------------------------------------------------------------------------------ */

/* Ends the shim soon, if it has had a Shutdown and has no container. */
void shim_close_if_unused(void);
/* A containerd that has given up on a shim removes its bundles, but sends no Shutdown. Ends the
 * shim if they are gone, and none of its processes runs. */
void shim_close_if_forgotten(void);

/* Takes over `runc`. */
struct container *container_new(struct kvs_view bundle, const struct runc *runc);
struct container *container_find(struct kvs_view id);

/* The first one becomes `c->init`. */
struct process *process_new(struct container *c,
                            struct kvs_view id,
                            const struct kvs_view paths[STREAM_COUNT],
                            bool has_terminal);
/* NULL if the container has no such exec. */
struct process *process_find(const struct container *c, struct kvs_view id);

void process_queue(struct process *p, struct call *call);
/* Ends `p->call` with its reply. The next call begins later. */
void process_reply(struct process *p, const struct buf *message);
void process_fail(struct process *p, enum call_code code, const char *what, const char *why);
/* Gives the command of a call whose connection has ended five more seconds. */
void processes_see_abandoned(struct call *call);
/* Frees a process that has no call, with its container if it is the first. */
void process_remove(struct process *p);

/* Brackets a command of runc that starts the process. process_take_pid reads the pid that runc has
 * written, and returns false if there is none. */
void process_begin_start(struct process *p);
KVS_MUST_USE bool process_take_pid(struct process *p);
void process_end_start(struct process *p);

/* Records an exit that no signal will report, unless it has one. */
void process_give_up(struct process *p);
void processes_see_exit(pid_t pid, unsigned status);
/* Replies to a Wait. */
void process_tell_exit(const struct process *p, struct call *call);

/* Publishes an event whose fields are the container's ID, the ID of an exec if it is one, and the
 * pid. */
void process_publish(const struct process *p, const char *topic, const char *type, bool with_pid);

/* In a child: runs a command of runc for the process. */
KVS_NORETURN void process_exec_runc(const struct process *p, const char *const *arguments);

/* --- lifecycle.c ------------------------------------------------------------------------------ */

void lifecycle_create(struct process *existing, struct call *call);
void lifecycle_start(struct process *p, struct call *call);
void lifecycle_delete(struct process *p, struct call *call);

/* --- commands.c ------------------------------------------------------------------------------- */

void command_kill(struct process *p, struct call *call);
void command_pause(struct process *p, struct call *call);
void command_resume(struct process *p, struct call *call);
void command_update(struct process *p, struct call *call);
void command_pids(struct process *p, struct call *call);

/* --- service.c -------------------------------------------------------------------------------- */

void service_handle(struct call *call);

#endif
