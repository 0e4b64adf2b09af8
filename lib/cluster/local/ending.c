#include "cluster/local/ending.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cluster/local/cgroups.h"
#include "cluster/local/kubeconfig.h"
#include "cluster/local/rootless.h"
#include "cluster/local/roster.h"

enum { STOP_WAIT_MS = 60000, CGROUPS_WAIT_MS = 10000 };

static bool stop_supervisor(const struct cluster *c, pid_t pid)
{
    struct pollfd end = {.fd = (int)syscall(SYS_pidfd_open, rootless_outermost(c), 0),
                         .events = POLLIN};
    bool ok;

    if (end.fd < 0 || (kill(pid, SIGTERM) != 0 && errno != ESRCH)) {
        int reason = errno;

        (void)close(end.fd);
        return cluster_pid(c) == 0 ||
               fail("cannot stop process %d: %s", (int)pid, strerror(reason));
    }
    ok = poll(&end, 1, STOP_WAIT_MS) == 1 ||
         fail("the cluster did not stop within %d s", STOP_WAIT_MS / 1000);
    (void)close(end.fd);
    return ok;
}

/* The supervisor removes these itself, unless it is killed. */
bool ending_stop(const struct cluster *c)
{
    pid_t pid = cluster_pid(c);

    if (pid != 0 && !stop_supervisor(c, pid)) {
        return false;
    }
    if (c->saved.machines == 0 || geteuid() != 0) {
        return true;
    }
    return fabric_sweep(c->dir, NULL) &&
           (cgroups_remove(cgroups_id(c->dir), 0, CGROUPS_WAIT_MS) ||
            fail("cannot remove the cgroups of %s: they are in use", c->dir));
}

bool ending_delete(const struct cluster *c)
{
    struct kvs_error error = {0};
    bool has_context;

    if (!ending_stop(c)) {
        return false;
    }
    has_context = kubeconfig_forget(c, &error) != 0;
    if (has_context) {
        (void)fail("cannot remove the cluster's context from your kubeconfig: %s; keelson prune "
                   "tries again",
                   error.msg);
    }
    if (!roster_leave(c->dir, has_context)) {
        return false;
    }
    return cluster_remove(c, &error) == 0 || fail("%s", error.msg);
}
