/* Input and output are files in memory, so that neither side ever waits for the other. */
#include "base/error.h"
#include "base/program.h"

#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/file.h"

extern char **environ;

static int file_read(int fd, struct buf *to)
{
    struct stat status;
    uint8_t *room;
    ssize_t n;

    buf_clear(to);
    if (fstat(fd, &status) != 0 || (room = buf_reserve(to, (size_t)status.st_size + 1)) == NULL) {
        return KVS_E_NOMEM;
    }
    n = pread(fd, room, (size_t)status.st_size, 0);
    to->len = n > 0 ? (size_t)n : 0;
    return 0;
}

static int program_set_attributes(posix_spawnattr_t *attributes, const struct program_options *o)
{
    short flags = o->own_group ? POSIX_SPAWN_SETPGROUP : 0;
    sigset_t signals;

    if (o->resets_signals) {
        flags |= POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF;
        (void)sigemptyset(&signals);
        (void)posix_spawnattr_setsigmask(attributes, &signals);
        (void)sigaddset(&signals, SIGPIPE);
        (void)posix_spawnattr_setsigdefault(attributes, &signals);
    }
    return posix_spawnattr_setflags(attributes, flags);
}

/* Standard input, output and error are these three; everything else is closed in the program. */
static int program_spawn(struct program *p, const struct program_options *o)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    int err;

    if (posix_spawn_file_actions_init(&actions) != 0) {
        return ENOMEM;
    }
    if (posix_spawnattr_init(&attributes) != 0) {
        (void)posix_spawn_file_actions_destroy(&actions);
        return ENOMEM;
    }
    err = program_set_attributes(&attributes, o);
    for (int i = 0; i < PROGRAM_END_COUNT && err == 0; i++) {
        if (!o->inherits[i]) {
            err = posix_spawn_file_actions_adddup2(&actions,
                                                   p->ends[o->joins_output && i > 0 ? 1 : i], i);
        }
    }
    if (err == 0) {
        err = posix_spawnp(&p->pid, o->argv[0], &actions, &attributes, (char *const *)o->argv,
                           o->environment != NULL ? (char *const *)o->environment : environ);
    }
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&actions);
    return err;
}

/* Waits for the end, and tells the program's first line of complaint. */
static int program_wait(const char *name, pid_t pid, int complaints, struct kvs_error *error)
{
    char text[201] = "";
    int status = 0;
    ssize_t n;

    while (waitpid(pid, &status, 0) < 0) {
        if (errno != EINTR) {
            return error_set(error, KVS_E_INTERNAL, "%s: %s", name, strerror(errno));
        }
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0) {
        return 0;
    }
    n = pread(complaints, text, sizeof text - 1, 0);
    text[n > 0 ? n : 0] = '\0';
    text[strcspn(text, "\n")] = '\0';
    if (text[0] == '\0') {
        (void)snprintf(text, sizeof text, "failed without an error message (%s %d)",
                       WIFEXITED(status) ? "exit status" : "signal",
                       WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    }
    return error_set(error, KVS_E_INTERNAL, "%s: %s", name, text);
}

static void program_close(const struct program *p)
{
    for (int i = 0; i < PROGRAM_END_COUNT; i++) {
        if (p->ends[i] >= 0) {
            (void)close(p->ends[i]);
        }
    }
}

int program_start(struct program *p, const struct program_options *options, struct kvs_error *error)
{
    int err = 0;

    p->joins_output = options->joins_output;
    for (int i = 0; i < PROGRAM_END_COUNT; i++) {
        p->ends[i] = memfd_create("program", MFD_CLOEXEC);
        err = p->ends[i] < 0 ? KVS_E_NOMEM : err;
    }
    if (err == 0 &&
        (file_write_all(p->ends[0], options->input) != 0 || lseek(p->ends[0], 0, SEEK_SET) != 0)) {
        err = KVS_E_NOMEM;
    }
    if (err == 0) {
        int why = program_spawn(p, options);

        if (why != 0) {
            (void)error_set(error, KVS_E_INTERNAL, "%s: %s", options->argv[0], strerror(why));
            err = why == ENOENT ? KVS_E_NOT_FOUND : KVS_E_INTERNAL;
        }
    }
    if (err != 0) {
        program_close(p);
    }
    return err;
}

bool program_has_ended(const struct program *p)
{
    siginfo_t info = {0};

    return waitid(P_PID, (id_t)p->pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

uint64_t program_written(const struct program *p)
{
    uint64_t bytes = 0;
    struct stat status;

    for (int i = STDOUT_FILENO; i <= STDERR_FILENO; i++) {
        bytes += fstat(p->ends[i], &status) == 0 ? (uint64_t)status.st_size : 0;
    }
    return bytes;
}

int program_finish(struct program *p, const char *name, struct buf *output, struct kvs_error *error)
{
    int err = program_wait(name, p->pid, p->ends[2], error);

    if (err == 0 && output != NULL) {
        err = file_read(p->ends[1], output);
    } else if (p->joins_output && output != NULL) {
        (void)file_read(p->ends[1], output);
    }
    program_close(p);
    return err;
}

int program_run(const char *const *argv,
                struct kvs_view input,
                struct buf *output,
                struct kvs_error *error)
{
    struct program p;
    int err = program_start(&p, &(struct program_options){.argv = argv, .input = input}, error);

    return err != 0 ? err : program_finish(&p, argv[0], output, error);
}
