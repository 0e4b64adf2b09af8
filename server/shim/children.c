#include "children.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "files.h"

enum { KEPT_MAX = 6, SIGNAL_BASE = 128 };

static struct list children = {&children, &children};
static struct watch signals;
static void (*on_inherited)(pid_t pid, unsigned status);
static bool *is_terminated;
static int report = STDERR_FILENO; /* in a child: its output, wherever its standard error goes */

static void child_end(struct child *c, unsigned status, const char *output)
{
    void (*ended)(struct child * c, unsigned status, const char *output) = c->ended;

    list_remove(&c->node);
    timer_stop(&c->deadline);
    files_close(&c->output);
    c->ended = NULL;
    ended(c, status, output);
}

static void take_exit(pid_t pid, unsigned status)
{
    BUF(output);

    LIST_FOREACH(it, &children)
    {
        struct child *c = list_entry(it, struct child, node);

        if (c->pid == pid) {
            child_end(c, status, files_read_fd(c->output, &output));
            return;
        }
    }
    if (on_inherited != NULL) {
        on_inherited(pid, status);
    }
}

static void signals_ready(struct watch *w)
{
    struct signalfd_siginfo info;
    int status;
    pid_t pid;

    while (read(w->fd, &info, sizeof info) == (ssize_t)sizeof info) {
        if (is_terminated != NULL && (info.ssi_signo == SIGTERM || info.ssi_signo == SIGINT)) {
            *is_terminated = true;
        }
    }
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        take_exit(pid, WIFSIGNALED(status) ? SIGNAL_BASE + WTERMSIG(status) : WEXITSTATUS(status));
    }
}

void children_open(void (*inherited)(pid_t pid, unsigned status), bool *is_done)
{
    sigset_t taken;
    int fd;

    on_inherited = inherited;
    is_terminated = is_done;
    (void)sigemptyset(&taken);
    (void)sigaddset(&taken, SIGCHLD);
    (void)sigaddset(&taken, SIGTERM);
    (void)sigaddset(&taken, SIGINT);
    (void)sigaddset(&taken, SIGUSR1); /* it asks containerd's programs for their stacks */
    (void)signal(SIGPIPE, SIG_IGN);
    if (sigprocmask(SIG_BLOCK, &taken, NULL) != 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 ||
        (fd = signalfd(-1, &taken, SFD_CLOEXEC | SFD_NONBLOCK)) < 0) {
        err(1, "cannot watch child processes");
    }
    watch_open(&signals, fd, signals_ready);
}

static void child_is_late(struct timer *t)
{
    (void)kill(container_of(t, struct child, deadline)->pid, SIGKILL);
}

static void fork_has_failed(struct timer *t)
{
    child_end(container_of(t, struct child, deadline), 1, "the shim cannot start a process");
}

/* A container inherits blocked and ignored signals through runc. */
static void become_child(const struct child *c, pid_t parent)
{
    sigset_t none;

    report = c->output;
    (void)sigemptyset(&none);
    (void)signal(SIGPIPE, SIG_DFL);
    if (sigprocmask(SIG_SETMASK, &none, NULL) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 ||
        getppid() != parent || dup2(report, STDOUT_FILENO) < 0 || dup2(report, STDERR_FILENO) < 0) {
        child_fail("cannot prepare a child process");
    }
}

void child_limit(struct child *c, uint64_t deadline_ms)
{
    uint64_t now_ms = poller_now_ms();

    if (child_runs(c) && c->pid > 0 && deadline_ms != 0) {
        timer_start(&c->deadline, deadline_ms > now_ms ? deadline_ms - now_ms : 0, child_is_late);
    }
}

bool child_fork(struct child *c,
                uint64_t deadline_ms,
                void (*ended)(struct child *c, unsigned status, const char *output))
{
    pid_t parent = getpid();

    kvs_assert(!child_runs(c));
    c->ended = ended;
    c->output = memfd_create("output", MFD_CLOEXEC);
    c->pid = c->output >= 0 ? fork() : -1;
    if (c->pid == 0) {
        become_child(c, parent);
        return true;
    }
    list_push_back(&children, &c->node);
    if (c->pid < 0) {
        warn("cannot start a process");
        timer_start(&c->deadline, 0, fork_has_failed);
    }
    child_limit(c, deadline_ms);
    return false;
}

/* Kernels before 5.9 lack close_range. The rest is then closed by exec, as all have O_CLOEXEC. */
void child_keep(const int *fds, int n_fds)
{
    int first_free = n_fds > STDERR_FILENO ? n_fds : STDERR_FILENO + 1;
    int moved[KEPT_MAX];

    kvs_assert(n_fds <= KEPT_MAX);
    report = fcntl(report, F_DUPFD_CLOEXEC, KEPT_MAX + 1);
    for (int i = 0; i < n_fds; i++) {
        moved[i] = fds[i] >= 0 ? fcntl(fds[i], F_DUPFD_CLOEXEC, KEPT_MAX + 1) : -1;
    }
    for (int i = 0; i < n_fds; i++) {
        if (fds[i] >= 0 && dup2(moved[i], i) < 0) {
            child_fail("cannot pass on a descriptor");
        }
    }
    report = dup3(report, first_free, O_CLOEXEC);
    (void)close_range((unsigned)first_free + 1, ~0u, 0);
}

void child_fail(const char *format, ...)
{
    const char *why = strerror(errno);
    va_list arguments;

    va_start(arguments, format);
    (void)vdprintf(report, format, arguments);
    va_end(arguments);
    (void)dprintf(report, ": %s\n", why);
    _exit(1);
}
