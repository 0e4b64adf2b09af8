#include "job.h"

#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/installed/state/state.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

enum { RETRY_MIN_MS = 1000 };

static void job_ended(struct job *j, bool ok, uint64_t now_ms)
{
    j->child = 0;
    j->ended_ms = now_ms;
    (void)fputs(text_of(files_read(j->output)), stderr);
    if (ok) {
        (void)unlink(j->output);
        (void)unlink(j->problems);
        j->retry_ms = 0;
        return;
    }
    (void)rename(j->output, j->problems);
    j->retry_ms = j->retry_ms == 0 ? RETRY_MIN_MS : 2 * j->retry_ms;
    j->retry_ms = j->retry_ms < j->retry_max_ms ? j->retry_ms : j->retry_max_ms;
}

bool job_collect(struct job *j, uint64_t now_ms)
{
    int status;

    if (j->child == 0 || waitpid(j->child, &status, WNOHANG) != j->child) {
        return false;
    }
    job_ended(j, WIFEXITED(status) && WEXITSTATUS(status) == 0, now_ms);
    return true;
}

void job_start_if_due(struct job *j, uint64_t now_ms)
{
    posix_spawn_file_actions_t actions;
    const char *program;
    int err;

    if (j->child != 0 ||
        !(j->is_due || (j->retry_ms != 0 && now_ms >= j->ended_ms + j->retry_ms))) {
        return;
    }
    j->is_due = false;
    program = host_program("keelson");
    (void)files_make_dir(HOST_RUN, 0711); /* the spawn reports a failure */
    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, j->output,
                                           O_WRONLY | O_CREAT | O_TRUNC, 0600);
    err = posix_spawn(&j->child, program, &actions, NULL,
                      (char *const *)ARGS(program, j->command, j->flag), environ);
    (void)posix_spawn_file_actions_destroy(&actions);
    if (err != 0) {
        job_ended(j, fail("cannot run %s: %s", program, strerror(err)), now_ms);
    }
}
