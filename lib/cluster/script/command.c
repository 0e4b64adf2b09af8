#include "cluster/script/command.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PATH_LEN_MAX = 1024 };

/* In the child: only calls that are allowed between fork and exec. */
static void command_become(const char *const args[], int from, int to)
{
    sigset_t none;

    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)dup2(from, STDIN_FILENO);
    (void)dup2(to, STDOUT_FILENO);
    (void)dup2(to, STDERR_FILENO);
    (void)execvp(args[0], (char *const *)args);
    (void)dprintf(STDERR_FILENO, "%s", strerror(errno));
    _exit(COMMAND_NOT_FOUND);
}

/* All of it, so that the program never waits for a reader. */
static void command_read(int from, char *ret_output, size_t size)
{
    char rest[512];
    size_t len = 0;
    ssize_t got;

    do {
        bool fits = len + 1 < size;

        got = read(from, fits ? ret_output + len : rest, fits ? size - 1 - len : sizeof rest);
        len += fits && got > 0 ? (size_t)got : 0;
    } while (got > 0 || (got < 0 && errno == EINTR));
    while (len > 0 && ret_output[len - 1] == '\n') {
        len--;
    }
    ret_output[len] = '\0';
}

int command_run(const char *const args[], const char *input, char *ret_output, size_t size)
{
    int in[2];
    int out[2];
    int status = 0;
    pid_t pid;

    ret_output[0] = '\0';
    if (pipe2(in, O_CLOEXEC) != 0 || pipe2(out, O_CLOEXEC) != 0) {
        return COMMAND_NOT_FOUND;
    }
    pid = fork();
    if (pid == 0) {
        command_become(args, in[0], out[1]);
    }
    (void)close(in[0]);
    (void)close(out[1]);
    if (input != NULL && pid > 0) {
        (void)!write(in[1], input, strlen(input)); /* less than a pipe holds */
    }
    (void)close(in[1]);
    command_read(out[0], ret_output, size);
    (void)close(out[0]);
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    return pid > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : COMMAND_NOT_FOUND;
}

int command_must(const char *const args[], const char *input, struct kvs_error *error)
{
    char output[200];

    if (command_run(args, input, output, sizeof output) == 0) {
        return 0;
    }
    error->code = KVS_E_UNAVAILABLE;
    (void)snprintf(error->msg, sizeof error->msg, "%.40s: %s", args[0], output);
    return KVS_E_UNAVAILABLE;
}

bool command_exists(const char *program)
{
    const char *path = getenv("PATH");

    for (const char *at = path == NULL ? "" : path; *at != '\0';) {
        size_t len = strcspn(at, ":");
        char file[PATH_LEN_MAX];

        (void)snprintf(file, sizeof file, "%.*s/%s", (int)len, at, program);
        if (len > 0 && access(file, X_OK) == 0) {
            return true;
        }
        at += len + (at[len] == ':');
    }
    return false;
}
