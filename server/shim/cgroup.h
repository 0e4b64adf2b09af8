/* A container's cgroup, of version 1 or 2: where it is, its statistics, and its OOM kills. */
#ifndef SHIM_CGROUP_H
#define SHIM_CGROUP_H

#include <sys/types.h>

#include "base/buf.h"
#include "poller.h"

enum cgroup_controller {
    CGROUP_MEMORY,
    CGROUP_CPU,
    CGROUP_CPUACCT,
    CGROUP_PIDS,
    CGROUP_BLKIO,
    CGROUP_CONTROLLERS,
};

/* A zeroed one is not found. */
struct cgroup {
    bool is_unified;
    char *folders[CGROUP_CONTROLLERS]; /* version 2 has only the first; NULL: not found */
    struct watch oom;
    struct timer after_signal;
    uint64_t n_kills;
    char *slice;            /* the folder of its pod, if systemd manages that; else NULL */
    uint64_t n_slice_kills; /* how many of the kills there are known not to be new ones here */
    struct list in_slices;  /* all that have a slice */
    void (*killed)(struct cgroup *g);
};

/* Finds the cgroup of a process that has run none of the container's code yet. `killed` runs after
 * the kernel has killed one of its processes for lack of memory. */
void cgroup_open(struct cgroup *g, pid_t pid, void (*killed)(struct cgroup *g));
void cgroup_close(struct cgroup *g);

/* Calls `killed` now if that is due. `was_killed`: SIGKILL has ended the container. */
void cgroup_check_kills(struct cgroup *g, bool was_killed);

/* The content of a file, in `to`; "" if there is none. */
const char *cgroup_read(const struct cgroup *g,
                        enum cgroup_controller controller,
                        const char *name,
                        struct buf *to);

/* Moves a process into the existing cgroup `path`, in all hierarchies that have it. False with
 * errno if none has. */
KVS_MUST_USE bool cgroup_join(const char *path, pid_t pid);

/* Appends containerd's Metrics as the Any `number`. False if the cgroup does not exist. */
KVS_MUST_USE bool cgroup_put_metrics(const struct cgroup *g, struct buf *to, unsigned number);

#endif
