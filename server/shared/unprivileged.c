#include "shared/unprivileged.h"

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/confine.h"
#include "base/error.h"
#include "base/must.h"
#include "loop/heap.h"
#include "loop/tls_fork.h"
#include "rpc/front.h"

enum { END_MAX_MS = 2000 };

int unprivileged_start(struct unprivileged *child,
                       const char *name,
                       unprivileged_fn *run,
                       const struct process_flags *flags,
                       struct kvs_error *error)
{
    struct heap_care heap = {0};
    struct loop *loop;
    pid_t pid;

    tzset(); /* gmtime_r would try to read the zone's file later */
    if (child->uses_tls) {
        tls_before_fork();
    }
    pid = confine_fork(name, SOCK_STREAM, &child->socket);
    if (pid < 0) {
        return error_errno(error, "cannot start a child process");
    }
    if (pid > 0) {
        child->pid = pid;
        return child->uses_tls ? tls_after_fork(error) : 0;
    }
    confine_unprivileged(name, CONFINE_ANSWERS);
    /* For a child that hangs. A change of the user would clear this. */
    (void)prctl(PR_SET_PDEATHSIG, (long)SIGKILL, 0L, 0L, 0L);
    must(loop_new(&loop));
    heap_care_start(&heap, loop);
    run(loop, child->socket, flags);
    _exit(0);
}

void unprivileged_serve_ports(struct loop *l, int socket, const struct process_flags *flags)
{
    rpc_front_serve(l, socket, log_new(flags->level, flags->format, NULL, NULL), &flags->tls);
}

/* A confined parent may be unable to kill its child, so the wait has a limit. */
void unprivileged_stop(const struct unprivileged *child)
{
    struct pollfd end = {.events = POLLIN};
    int status = 0;

    if (child->pid == 0) {
        return;
    }
    (void)close(child->socket);
    /* Before Linux 5.3 there is no such descriptor, and poll waits for the whole time. */
    end.fd = (int)syscall(SYS_pidfd_open, child->pid, 0);
    while (poll(&end, 1, END_MAX_MS) < 0 && errno == EINTR) {
    }
    if (end.fd >= 0) {
        (void)close(end.fd);
    }
    if (waitpid(child->pid, &status, WNOHANG) == 0) {
        warnx("warning: child process %ld does not end", (long)child->pid);
        (void)kill(child->pid, SIGKILL);
    } else if (WIFSIGNALED(status)) {
        warnx("child process %ld was ended by signal %d", (long)child->pid, WTERMSIG(status));
    }
}
