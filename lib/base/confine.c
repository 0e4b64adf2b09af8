#include "base/confine.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/confine_int.h"
#include "base/error.h"

#define NOBODY 65534

/* The kernel does not tell whether Landlock applies to a process. The process therefore keeps an
 * empty memory file open, whose name lists what it has applied. */
#define MARK "confined:"

#define CAPABILITY(name) (1U << CAP_##name)
/* A server that root starts may have a low port, other users' files and raised limits. */
#define SERVER_CAPABILITIES                                                                        \
    (CAPABILITY(NET_BIND_SERVICE) | CAPABILITY(DAC_OVERRIDE) | CAPABILITY(DAC_READ_SEARCH) |       \
     CAPABILITY(FOWNER) | CAPABILITY(CHOWN) | CAPABILITY(IPC_LOCK) | CAPABILITY(SYS_RESOURCE))

static int keep_capabilities(uint32_t kept)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};

    if (syscall(SYS_capget, &header, sets) != 0) {
        return errno;
    }
    sets[0].effective &= kept;
    sets[0].permitted &= kept;
    sets[0].inheritable &= kept;
    sets[1] = (struct __user_cap_data_struct){0};
    return syscall(SYS_capset, &header, sets) == 0 ? 0 : errno;
}

static bool is_switched_off(void)
{
    const char *value = getenv("KEELSON_UNCONFINED");

    return value != NULL && strcmp(value, "true") == 0;
}

void confine_prepare(void)
{
    char applied[CONFINE_TEXT_MAX];

    confine_allow_reads();
    if (!is_switched_off() && !confine_describe(getpid(), applied)) {
        confine_deny_io_uring();
    }
}

static int step_result(const char *program, const char *step, int err, struct kvs_error *error)
{
    if (err == ENOSYS) {
        (void)fprintf(stderr,
                      "%s: warning: %s is not available, so it does not confine this process\n",
                      program, step);
    } else if (err != 0) {
        return error_set(error, KVS_E_IO, "cannot apply %s: %s", step, strerror(err));
    }
    return 0;
}

int confine_self(const char *program, enum confine_profile profile, struct kvs_error *error)
{
    char mark[sizeof MARK + CONFINE_TEXT_MAX];
    bool has_landlock = false;
    int err;

    if (is_switched_off()) {
        (void)fprintf(
            stderr,
            "%s: warning: KEELSON_UNCONFINED is set, so this process does not confine itself\n",
            program);
        confine_forget();
        return 0;
    }
    if (profile == CONFINE_RESTARTS && confine_describe(getpid(), mark)) {
        confine_forget(); /* it has restarted, and is still confined */
        return 0;
    }
    if (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) != 0) {
        return error_errno(error, "cannot give up new privileges");
    }
    if (profile != CONFINE_MOUNTS) {
        err = confine_files(profile);
        has_landlock = err == 0;
        if (step_result(program, "Landlock", err, error) != 0) {
            return KVS_E_IO;
        }
    }
    confine_forget();
    if (profile <= CONFINE_RESTARTS && geteuid() == 0 &&
        keep_capabilities(SERVER_CAPABILITIES) != 0) {
        return error_errno(error, "cannot give up capabilities");
    }
    err = confine_calls(profile);
    (void)snprintf(mark, sizeof mark, MARK "no-new-privileges%s%s", has_landlock ? ",landlock" : "",
                   err == 0 ? ",seccomp" : "");
    (void)memfd_create(mark, profile == CONFINE_RESTARTS ? 0 : MFD_CLOEXEC);
    return step_result(program, "seccomp", err, error);
}

/* Returns 0 or an errno. */
static int become_nobody(void)
{
    if (setresgid(NOBODY, NOBODY, NOBODY) != 0) {
        return errno;
    }
    if (setgroups(0, NULL) != 0 && errno != EPERM) { /* a user namespace may forbid it */
        return errno;
    }
    return setresuid(NOBODY, NOBODY, NOBODY) == 0 ? 0 : errno;
}

void confine_unprivileged(const char *program, enum confine_profile profile)
{
    struct kvs_error error = {0};
    int err = geteuid() == 0 ? become_nobody() : 0;

    /* EINVAL: root is the only user of its namespace. EPERM: it lacks CAP_SETUID or CAP_SETGID. */
    if (err == EPERM) {
        (void)fprintf(stderr,
                      "%s: warning: this process may not change its user, and stays root without "
                      "capabilities\n",
                      program);
    }
    confine_forget();
    if ((err != 0 && err != EINVAL && err != EPERM) || keep_capabilities(0) != 0 ||
        prctl(PR_SET_DUMPABLE, 0L, 0L, 0L, 0L) != 0) {
        (void)error_errno(&error, "cannot give up privileges");
    } else if (confine_self(program, profile, &error) == 0) {
        return;
    }
    (void)fprintf(stderr, "%s: %s\n", program, error.msg);
    _exit(1);
}

static bool close_all_but(int kept)
{
    DIR *list = opendir("/proc/self/fd");

    if (list == NULL) {
        return false;
    }
    for (const struct dirent *entry; (entry = readdir(list)) != NULL;) {
        int fd = (int)strtol(entry->d_name, NULL, 10);

        if (fd > STDERR_FILENO && fd != kept && fd != dirfd(list)) {
            (void)close(fd);
        }
    }
    return closedir(list) == 0;
}

pid_t confine_fork(const char *name, int socket_type, int *ret_socket)
{
    static const int ignored[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
    int ends[2];
    pid_t pid;

    if (socketpair(AF_UNIX, socket_type | SOCK_CLOEXEC, 0, ends) != 0) {
        return -1;
    }
    pid = fork();
    if (pid != 0) {
        (void)close(ends[1]);
        if (pid < 0) {
            (void)close(ends[0]);
        }
        *ret_socket = pid < 0 ? -1 : ends[0];
        return pid;
    }
    for (size_t i = 0; i < ARRAY_LEN(ignored); i++) {
        (void)signal(ignored[i], SIG_IGN);
    }
    (void)prctl(PR_SET_NAME, name, 0L, 0L, 0L);
    if (!close_all_but(ends[1])) {
        (void)fprintf(stderr, "%s: /proc/self/fd: %s\n", name, strerror(errno));
        _exit(1);
    }
    *ret_socket = ends[1];
    return 0;
}

bool confine_describe(pid_t pid, char text[CONFINE_TEXT_MAX])
{
    char path[32];
    bool found = false;
    DIR *list;

    (void)snprintf(path, sizeof path, "/proc/%ld/fd", (long)pid);
    list = opendir(path);
    if (list == NULL) {
        return false;
    }
    for (const struct dirent *entry; !found && (entry = readdir(list)) != NULL;) {
        char target[128] = {0};

        found = readlinkat(dirfd(list), entry->d_name, target, sizeof target - 1) > 0 &&
                sscanf(target, "/memfd:" MARK "%63[a-z,-]", text) == 1;
    }
    (void)closedir(list);
    return found;
}
