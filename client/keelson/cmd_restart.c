/* keelson restart: ends one server after another. The supervisors start them again from the files
 * that are there now. This asks nothing else of them, so it also works with an earlier release's.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "cluster/plan/node_paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "commands.h"
#include "local_nodes.h"

enum { READY_WAIT_MS = 120000 };

/* `node` is NULL for a part of the cluster's own supervisor. */
static bool part_restart(struct cluster *c, const char *node, const char *part)
{
    const char *const command[] = {"systemctl", "restart", part, NULL};
    const char *name = node == NULL ? part : textf("%s %s", part, node);
    const char *state = c->run_dir;
    struct deadline deadline = deadline_in(READY_WAIT_MS);
    char folder[NODE_PATH_MAX];
    bool is_ready;
    pid_t old;

    if (node != NULL) {
        node_folder(c->dir, node, folder);
        state = textf("%s" NODE_STATE, folder);
    }
    old = cluster_part_pid(c, state, part, NULL);
    if (old != 0 && node == NULL && kill(old, SIGTERM) != 0 && errno != ESRCH) {
        return fail("cannot restart %s: %s", name, strerror(errno));
    }
    if (old != 0 && node != NULL && cmd_ssh(c, node, command) != 0) {
        return fail("cannot restart %s on %s", part, node);
    }
    (void)signal(SIGINT, SIG_DFL); /* cmd_ssh leaves it ignored */
    while (cluster_part_pid(c, state, part, &is_ready) == old || !is_ready) {
        if (cluster_pid(c) == 0 || !deadline_pause(&deadline)) {
            return fail(
                "%s has not become ready, so no further server was restarted; see keelson logs %s",
                part, name);
        }
    }
    (void)printf("Restarted %s%s.\n", part, node == NULL ? "" : textf(" on %s", node));
    (void)fflush(stdout);
    return true;
}

static bool control_plane_restart(struct cluster *c)
{
    static const enum component_id order[] = {COMPONENT_STORE, COMPONENT_APISERVER,
                                              COMPONENT_CONTROLLERS, COMPONENT_SCHEDULER};
    const struct plan_settings settings = cluster_plan_settings(c);

    for (size_t i = 0; i < ARRAY_LEN(order); i++) {
        for (unsigned member = 0; member < plan_count(&settings, order[i]); member++) {
            if (!part_restart(c, NULL, plan_process_name(order[i], member))) {
                return false;
            }
        }
    }
    return true;
}

static bool nodes_restart(struct cluster *c)
{
    char name[CLUSTER_NAME_MAX];

    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        int64_t began_s = time(NULL);

        cluster_machine(c, i, name);
        if (!part_restart(c, name, "kubelet") || !part_restart(c, name, "kube-proxy") ||
            !local_node_await(c, i, began_s)) {
            return false;
        }
    }
    if (c->saved.machines == 0 && !part_restart(c, NULL, "kubelet")) {
        return false;
    }
    return cluster_part_pid(c, c->run_dir, "hollow-nodes", NULL) == 0 ||
           part_restart(c, NULL, "hollow-nodes");
}

/* Otherwise a restart would look like an upgrade, and start the old programs again. */
static bool runs_these_programs(const struct cluster *c)
{
    pid_t pid = cluster_pid(c);
    const char *program = files_link_target(textf("/proc/%d/exe", (int)pid));
    const char *folder;

    if (pid == 0) {
        return fail("the cluster is not running; start it with keelson start");
    }
    if (program[0] != '/') {
        return fail("cannot inspect process %d; run this as the user who started the cluster",
                    (int)pid);
    }
    folder = text_of(view_between(program, strrchr(program, '/')));
    return text_is(folder, c->bin) ||
           fail("the cluster runs the programs in %s, not those in %s; install these there, or use "
                "keelson stop and keelson start",
                folder, c->bin);
}

int cmd_restart(struct cluster *c)
{
    return runs_these_programs(c) && control_plane_restart(c) && nodes_restart(c) ? 0 : 1;
}
