#include "supervise.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/machine/boot.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/supervised.h"
#include "cluster/installed/services/units.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"

enum {
    LOG_BYTES_MAX = 8 << 20,
    TAKE_OVER_MS = 30000,
    LOCK_FD = 100, /* where the next version finds it after the exec */
};

/* The writer keeps the file open, so it is copied and emptied. On a full disk the copy is lost. */
static void rotate_log(const char *name)
{
    const char *path = textf(SUPERVISED_LOGS "/%s.log", name);
    struct stat info;
    off_t at;
    int from;
    int to;

    if (stat(path, &info) != 0 || info.st_size <= LOG_BYTES_MAX) {
        return;
    }
    at = info.st_size - LOG_BYTES_MAX;
    from = open(path, O_RDONLY | O_CLOEXEC);
    to = open(textf("%s.1", path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    (void)sendfile(to, from, &at, (size_t)2 * LOG_BYTES_MAX);
    (void)!truncate(path, 0);
    (void)close(from);
    (void)close(to);
}

static void tick(void *parts)
{
    (void)parts;
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        rotate_log(components[id].name);
    }
    scratch_reset();
}

static void reload(void *ctx)
{
    struct part *parts = ctx;

    /* After an upgrade this process becomes the new version, and keeps its lock and children. */
    (void)fcntl(LOCK_FD, F_SETFD, 0);
    programs_delegate();
    (void)fcntl(LOCK_FD, F_SETFD, FD_CLOEXEC);
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        parts[id].off = !supervised_is_wanted(id);
    }
}

/* The init system's supervisor replaces one that a command has started. */
static bool take_lock(void)
{
    struct deadline deadline = deadline_in(TAKE_OVER_MS);

    if (fcntl(LOCK_FD, F_GETFD) < 0) {
        int fd = open(SUPERVISED_LOCK, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

        if (fd < 0 || dup2(fd, LOCK_FD) < 0) {
            return fail("cannot open " SUPERVISED_LOCK ": %s", strerror(errno));
        }
        (void)close(fd);
    }
    while (fcntl(LOCK_FD, F_SETLK, &(struct flock){.l_type = F_WRLCK}) != 0) {
        pid_t other = supervised_supervisor();

        if (other != 0) {
            (void)kill(other, SIGKILL);
        }
        if (!deadline_pause(&deadline)) {
            return fail("cannot lock " SUPERVISED_LOCK);
        }
    }
    return true;
}

/* The components inherit these. */
static void reset_process(void)
{
    sigset_t blocked;

    (void)!chdir("/");
    (void)umask(022);
    (void)sigemptyset(&blocked);
    (void)sigaddset(&blocked, SIGHUP);
    (void)sigaddset(&blocked, SIGUSR1); /* it may come as soon as the lock is taken */
    (void)sigprocmask(SIG_BLOCK, &blocked, NULL);
    (void)signal(SIGHUP, SIG_DFL);
    (void)signal(SIGCHLD, SIG_DFL);
}

static void open_own_log(void)
{
    int fd;

    (void)files_make_dir(SUPERVISED_LOGS, 0700);
    rotate_log("supervisor");
    fd = open(SUPERVISED_LOGS "/supervisor.log", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd > STDERR_FILENO) {
        (void)dup2(fd, STDERR_FILENO);
        (void)close(fd);
    }
}

static bool want_all(void)
{
    bool ok = true;

    for (enum component_id id = 0; ok && id < COMPONENT_COUNT; id++) {
        ok = !files_exists(system_unit_path(id)) || supervised_want(id);
    }
    return ok;
}

bool supervise_run(void)
{
    struct part parts[COMPONENT_COUNT];
    struct supervisor supervisor = {.parts = parts,
                                    .n_parts = COMPONENT_COUNT,
                                    .log_dir = SUPERVISED_LOGS,
                                    .state_dir = SUPERVISED_STATE,
                                    .is_lasting = true,
                                    .tick = tick,
                                    .reload = reload,
                                    .ctx = parts};
    struct kvs_error error = {0};

    if (system_has_systemd()) {
        return fail("systemd runs the components of this machine");
    }
    if (!files_exists(SUPERVISED_UNITS)) {
        return fail("%s", errno == EACCES ? "this command needs root; run it with sudo"
                                          : "there are no units in " SUPERVISED_UNITS
                                            "; see keelson init and keelson join");
    }
    reset_process();
    open_own_log();
    if (!boot_prepare() || !boot_enter_cgroup("supervisor") ||
        !(files_exists(SUPERVISED_WANTED) || want_all()) || !take_lock()) {
        return false;
    }
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        parts[id] = (struct part){
            .name = components[id].name,
            .args = {(SUPERVISED_PROGRAM), "run-unit", (char *)(uintptr_t)components[id].name},
            .after = -1};
    }
    reload(parts);
    return (supervisor_run(&supervisor, &error) == 0 || fail("%s", error.msg)) &&
           files_remove(SUPERVISED_WANTED);
}
