/* keelson ssh: commands inside nodes that run containers. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/path.h"
#include "cluster/local/rootless.h"
#include "cluster/plan/node_paths.h"
#include "cluster/script/scratch.h"
#include "commands.h"
#include "machine_run.h"

/* --- entering --------------------------------------------------------------------------------- */

/* Children of this process are in the node from here on, and so is what it opens. */
static bool machine_enter(int pid)
{
    static const char *const kinds[] = {"pid", "ipc", "uts", "net", "mnt"};
    int fds[ARRAY_LEN(kinds)];
    char path[64];
    bool ok = geteuid() == 0 || rootless_enter(pid);

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        (void)path_format(path, sizeof path, "/proc/%d/ns/%s", pid, kinds[i]);
        fds[i] = open(path, O_RDONLY | O_CLOEXEC);
    }
    for (size_t i = 0; ok && i < ARRAY_LEN(kinds); i++) {
        ok = fds[i] >= 0 && setns(fds[i], 0) == 0;
    }
    if (!ok) {
        (void)fprintf(stderr, "keelson: cannot enter the node: %s\n", strerror(errno));
    }
    return ok;
}

static int await_child(pid_t child)
{
    int status = 0;

    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    return child < 0 ? 1 : WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* The node's own commands come first. */
static void machine_set_path(void)
{
    const char *old = getenv("PATH");

    (void)setenv("PATH", textf(NODE_COMMANDS ":%s", old == NULL ? "/usr/bin:/bin" : old), 1);
}

/* In a child of this process, since there is no way back. It stays outside; only its own child is
 * among the node's processes. */
static int machine_run_inside(int pid, const char *const args[])
{
    pid_t child;

    if (!machine_enter(pid)) {
        return 1;
    }
    child = fork();
    if (child == 0) {
        (void)signal(SIGINT, SIG_DFL);
        (void)signal(SIGQUIT, SIG_DFL);
        (void)!chdir("/root");
        machine_set_path();
        (void)execvp(args[0], (char *const *)args);
        (void)fprintf(stderr, "keelson: %s: %s\n", args[0], strerror(errno));
        _exit(127);
    }
    return await_child(child);
}

int machine_run(int pid, int input, const char *const args[])
{
    pid_t child;

    (void)fflush(stdout);
    (void)signal(SIGINT, SIG_IGN); /* Ctrl-C is for the one in the node */
    (void)signal(SIGQUIT, SIG_IGN);
    child = fork();
    if (child == 0) {
        (void)dup2(input, STDIN_FILENO);
        _exit(machine_run_inside(pid, args));
    }
    return await_child(child);
}

bool machines_are_there(const struct cluster *c)
{
    if (cluster_pid(c) == 0) {
        (void)fprintf(stderr, "keelson: the cluster is not running; start it with keelson start\n");
    } else if (c->saved.machines == 0) {
        (void)fprintf(stderr, "keelson: this cluster only simulates nodes; keelson start lists the "
                              "requirements for running containers\n");
    } else {
        return true;
    }
    return false;
}

/* --- ssh -------------------------------------------------------------------------------------- */

/* The number of a node; 0: there is none of that name, and people are told which there are. */
static unsigned machine_find(const struct cluster *c, const char *name)
{
    char known[CLUSTER_NAME_MAX];

    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        cluster_machine(c, i, known);
        if (name == NULL || strcmp(name, known) == 0) {
            return i;
        }
    }
    (void)fprintf(stderr, "keelson: there is no node \"%s\"; nodes with containers:", name);
    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        cluster_machine(c, i, known);
        (void)fprintf(stderr, " %s", known);
    }
    (void)fprintf(stderr, ". Commands follow \"--\": keelson ssh -- %s\n", name);
    return 0;
}

int cmd_ssh(struct cluster *c, const char *node, const char *const command[])
{
    static const char *const shells[][2] = {{"/bin/bash", NULL}, {"/bin/sh", NULL}};
    unsigned number;

    if (!machines_are_there(c)) {
        return 1;
    }
    number = machine_find(c, node);
    if (number == 0) {
        return 1;
    }
    if (command[0] == NULL) {
        command = shells[access(shells[0][0], X_OK) == 0 ? 0 : 1];
    }
    return machine_run(cluster_machine_pid(c, number, NULL), STDIN_FILENO, command);
}
