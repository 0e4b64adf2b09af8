/* Input and output are files in memory, so that neither side ever waits for the other. */
#include "base/program.h"

#include <errno.h>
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

enum { END_COUNT = 3 };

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

/* Standard input, output and error are these three; everything else is closed in the program. */
static int program_spawn(const char *const *argv, const int ends[END_COUNT], pid_t *ret_pid)
{
    posix_spawn_file_actions_t actions;
    int err;

    if (posix_spawn_file_actions_init(&actions) != 0) {
        return ENOMEM;
    }
    err = 0;
    for (int i = 0; i < END_COUNT && err == 0; i++) {
        err = posix_spawn_file_actions_adddup2(&actions, ends[i], i);
    }
    if (err == 0) {
        err = posix_spawnp(ret_pid, argv[0], &actions, NULL, (char *const *)argv, environ);
    }
    (void)posix_spawn_file_actions_destroy(&actions);
    return err;
}

static int program_fail(const char *name, const char *why, struct kvs_error *error)
{
    error->code = KVS_E_INTERNAL;
    (void)snprintf(error->msg, sizeof error->msg, "%s: %.200s", name, why);
    return KVS_E_INTERNAL;
}

/* Waits for the end, and tells the program's first line of complaint. */
static int program_wait(const char *name, pid_t pid, int complaints, struct kvs_error *error)
{
    char text[201] = "";
    int status = 0;
    ssize_t n;

    while (waitpid(pid, &status, 0) < 0) {
        if (errno != EINTR) {
            return program_fail(name, strerror(errno), error);
        }
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0) {
        return 0;
    }
    n = pread(complaints, text, sizeof text - 1, 0);
    text[n > 0 ? n : 0] = '\0';
    text[strcspn(text, "\n")] = '\0';
    return program_fail(name, text[0] != '\0' ? text : "failed without an error message", error);
}

int program_run(const char *const *argv,
                struct kvs_view input,
                struct buf *output,
                struct kvs_error *error)
{
    int ends[END_COUNT];
    int err = 0;
    pid_t pid;

    for (int i = 0; i < END_COUNT; i++) {
        ends[i] = memfd_create("program", MFD_CLOEXEC);
        err = ends[i] < 0 ? KVS_E_NOMEM : err;
    }
    if (err == 0 && (file_write_all(ends[0], input) != 0 || lseek(ends[0], 0, SEEK_SET) != 0)) {
        err = KVS_E_NOMEM;
    }
    if (err == 0) {
        int why = program_spawn(argv, ends, &pid);

        if (why != 0) {
            (void)program_fail(argv[0], strerror(why), error);
            err = why == ENOENT ? KVS_E_NOT_FOUND : KVS_E_INTERNAL;
        }
    }
    if (err == 0) {
        err = program_wait(argv[0], pid, ends[2], error);
    }
    if (err == 0 && output != NULL) {
        err = file_read(ends[1], output);
    }
    for (int i = 0; i < END_COUNT; i++) {
        if (ends[i] >= 0) {
            (void)close(ends[i]);
        }
    }
    return err;
}
