/* Programs that the kubelet runs: credential providers, mount and umount. They may hang, so no
 * thread waits for them. Loop thread. */
#ifndef KUBELET_CHILD_H
#define KUBELET_CHILD_H

#include "base/program.h"
#include "kube/node/kubelet/driver/kubelet.h"

/* Caller's storage, until `done` is called. */
struct child {
    /* `why` is NULL if the program succeeded. Both are valid only during the call. */
    void (*done)(struct child *c, const char *why, struct kvs_view output);
    struct list node; /* private from here */
    struct program program;
    struct loop_timer deadline;
    struct loop_timer size_check;
    const char *killed; /* the reason; NULL: not killed */
    char name[64];
};

/* Starts the program; it is killed after `timeout_ms`, and fails if it writes more than 4 MiB.
 * After success, `done` is called once, later.
 * Errors as program_start, and KVS_E_CLOSED while the kubelet stops; sets `error`. */
KVS_MUST_USE int child_start(struct kubelet *k,
                             struct child *c,
                             struct program_options options,
                             unsigned timeout_ms,
                             struct kvs_error *error);

/* Kills the program and its children. `why` is a static string for `done`. */
void child_kill(struct child *c, const char *why);

/* Kills all programs. */
void children_close(struct kubelet *k);

#endif
