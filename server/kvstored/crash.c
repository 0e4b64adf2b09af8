#include "crash.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/file.h"
#include "base/path.h"
#include "base/view.h"
#include "kvstore/node.h"

/* Set to the process id, which an exec keeps and a child does not have. */
#define CRASH_STARTED "KVSTORED_STARTED_AS"

/* A process that fails again so soon after its restart is left to its service manager. */
#define CRASH_AGAIN_S 5

static const int crash_signals[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE};

/* Global because a handler has no argument; constant once the handlers are set. */
static struct {
    struct sigaction before[ARRAY_LEN(crash_signals)];
    char message[PATH_MAX + 200];
    char marker[PATH_MAX];
    char program[PATH_MAX];
    char **argv;
    time_t restart_from_s;
} crash;

static time_t crash_now_s(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

static void crash_restart(void)
{
    sigset_t none;

    (void)file_write_all(STDERR_FILENO, view_str(crash.message));
    if (open(crash.marker, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) >= 0 &&
        crash_now_s() >= crash.restart_from_s) {
        (void)sigemptyset(&none);
        (void)pthread_sigmask(SIG_SETMASK, &none, NULL);
        (void)execv(crash.program, crash.argv);
    }
}

static void crash_on_signal(int signal_number, siginfo_t *info, void *context)
{
    bool sent = info->si_code <= 0;

    (void)context;
    if (kvs_node_is_in_store() ? !sent || info->si_pid == getpid()
                               : signal_number == SIGBUS && !sent) {
        crash_restart();
    }
    for (size_t i = 0; i < ARRAY_LEN(crash_signals); i++) {
        (void)sigaction(crash_signals[i], &crash.before[i], NULL);
    }
    if (sent) {
        (void)raise(signal_number); /* a fault happens again by itself */
    }
}

void crash_guard_store(const char *data_dir, char **argv)
{
    struct sigaction action = {.sa_sigaction = crash_on_signal,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK};
    const char *started = getenv(CRASH_STARTED);
    char pid[24];

    (void)snprintf(pid, sizeof pid, "%ld", (long)getpid());
    if (started != NULL && strcmp(started, pid) == 0) {
        crash.restart_from_s = crash_now_s() + CRASH_AGAIN_S;
    }
    if (setenv(CRASH_STARTED, pid, 1) != 0 ||
        readlink("/proc/self/exe", crash.program, sizeof crash.program - 1) < 0) {
        crash.program[0] = '\0'; /* the exec fails, and the signal takes its course */
    }
    (void)path_format(crash.marker, sizeof crash.marker, "%s/store/verify", data_dir);
    (void)snprintf(
        crash.message, sizeof crash.message,
        "kvstored: fatal signal while reading %s/store/data.mdb: it is probably damaged, "
        "and is verified at the next start\n",
        data_dir);
    crash.argv = argv;
    (void)sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < ARRAY_LEN(crash_signals); i++) {
        (void)sigaction(crash_signals[i], &action, &crash.before[i]);
    }
}
