#include "run_ending.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "cluster/local/roster.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"

enum { GRACE_MS = 3000, KILL_WAIT_MS = 10000, LOOK_AGAIN_MS = 100 };

/* --- processes -------------------------------------------------------------------------------- */

/* The children of a process that ends become ours, and get the signal in a later round. */
static void signal_children(int signum, yyjson_mut_val *told)
{
    JSON_EACH(item, files_list("/proc")) {
        const char *name = json_str(item, "");
        pid_t pid = (pid_t)strtol(name, NULL, 10);
        siginfo_t info;

        if (pid > 0 && waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
            !json_has(told, name)) {
            json_push(told, name);
            (void)kill(pid, signum);
        }
    }
}

static bool has_children(void)
{
    pid_t pid;

    while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
    }
    return pid == 0;
}

static bool end_children(int signum, unsigned wait_ms)
{
    const struct timespec pause = {.tv_nsec = LOOK_AGAIN_MS * 1000000L};
    uint64_t until_ms = deadline_now_ms() + wait_ms;
    yyjson_mut_val *told = jsonf("[]");
    sigset_t set;

    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGCHLD);
    while (has_children()) {
        if (deadline_now_ms() > until_ms) {
            return false;
        }
        signal_children(signum, told);
        (void)sigtimedwait(&set, NULL, &pause);
    }
    return true;
}

void run_end_descendants(void)
{
    if (!end_children(SIGTERM, GRACE_MS) && !end_children(SIGKILL, KILL_WAIT_MS)) {
        (void)fail("warning: the command has left processes that cannot be killed");
    }
}

/* --- logs ------------------------------------------------------------------------------------- */

/* Links are left out: a pod may have made them, and `containers` has only links to `pods`. */
static void copy_logs(const char *from, const char *to)
{
    JSON_EACH(item, files_list(from)) {
        const char *source = files_join(from, json_str(item, ""));
        const char *target = files_join(to, json_str(item, ""));
        struct stat info;

        if (lstat(source, &info) != 0) {
            continue;
        }
        if (S_ISDIR(info.st_mode)) {
            copy_logs(source, target);
        } else if (S_ISREG(info.st_mode) &&
                   ((errno = file_make_dirs(to, 0777)) != 0 ||
                    (errno = file_copy(source, target, 0666, false)) != 0)) {
            (void)fail("cannot keep %s in %s: %s", source, to, strerror(errno));
        }
    }
}

void run_keep_logs(const struct cluster *c, const char *parent)
{
    const char *base = textf("%s/%s", parent != NULL ? parent : roster_logs(), basename(c->dir));
    const char *folder = base;
    char name[CLUSTER_NAME_MAX];
    char node[NODE_PATH_MAX];

    if (files_is_empty(c->log_dir)) {
        return;
    }
    (void)file_make_dirs(files_parent(base), parent != NULL ? 0777 : 0700);
    for (unsigned i = 2; mkdir(folder, 0777) != 0; i++) {
        if (errno != EEXIST) {
            (void)fail("cannot keep the cluster's logs in %s: %s", folder, strerror(errno));
            return;
        }
        folder = textf("%s.%u", base, i);
    }
    copy_logs(c->log_dir, folder);
    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        cluster_machine(c, i, name);
        node_folder(c->dir, name, node);
        copy_logs(textf("%s/var/log", node), files_join(folder, name));
    }
    (void)fail("the cluster's logs are in %s", folder);
}
