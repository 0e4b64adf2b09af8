/* keelson node add, delete, list. A change goes into the settings; SIGUSR1 then makes the
 * supervisor start or stop that node. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <time.h>

#include "cluster/installed/content/drain.h"
#include "cluster/script/api.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "commands.h"
#include "local_nodes.h"
#include "machine_run.h"
#include "options.h"

enum { WAIT_MS = 120000 };

/* Waits for other such commands, and holds them off until this process ends. */
static bool begin_change(struct cluster *c)
{
    int fd = open(c->run_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_ready = false;

    if (fd < 0 || flock(fd, LOCK_EX) != 0) {
        return fail("cannot lock %s: %s", c->run_dir, strerror(errno));
    }
    cluster_load(c);
    if (!machines_are_there(c)) {
        return false;
    }
    if (!c->saved.has_network_line) {
        return fail("an earlier release has started this cluster; stop it and start it again");
    }
    (void)cluster_machine_pid(c, 1, &is_ready);
    return is_ready || fail("the control plane node is not ready; see keelson status");
}

static bool set_wanted(struct cluster *c, unsigned number, bool is_wanted)
{
    struct cluster_saved *s = &c->saved;
    struct kvs_error error = {0};
    pid_t supervisor = cluster_pid(c);

    s->machine_set = is_wanted ? s->machine_set | 1U << number : s->machine_set & ~(1U << number);
    s->machines = (unsigned)__builtin_popcount(s->machine_set);
    if ((is_wanted && cluster_identify_machines(c, &error) != 0) || cluster_save(c, &error) != 0) {
        return fail("%s", error.msg);
    }
    return (supervisor != 0 && kill(supervisor, SIGUSR1) == 0) || fail("the cluster has stopped");
}

/* The node's folder goes last: while it exists, the command can be repeated. */
static bool remove_node(struct cluster *c, struct api *api, unsigned number, const char *name)
{
    struct deadline deadline = deadline_in(WAIT_MS);
    struct kvs_error error = {0};

    if (!set_wanted(c, number, false)) {
        return false;
    }
    while (files_exists(textf("%s/node-%u.pid", c->run_dir, number))) {
        if (!deadline_pause(&deadline)) {
            return fail("%s did not stop within %d s", name, WAIT_MS / 1000);
        }
    }
    return api_delete(api, textf("/api/v1/nodes/%s", name)) && drain_delete_pods(api, name) &&
           (cluster_remove_machine(c, number, &error) == 0 || fail("%s", error.msg));
}

int cmd_node_add(struct cluster *c)
{
    char name[CLUSTER_NAME_MAX];
    int64_t began_s = time(NULL);
    unsigned number = 1;

    if (!begin_change(c)) {
        return 1;
    }
    if (!c->saved.can_pause) { /* its supervisor runs no DNS relay for the new node */
        (void)fail("an earlier release has started this cluster; stop it and start it again");
        return 1;
    }
    if (c->saved.machines == CLUSTER_MACHINES_MAX) {
        (void)fail("a local cluster has at most %d nodes that run containers",
                   CLUSTER_MACHINES_MAX);
        return 1;
    }
    while ((c->saved.machine_set & 1U << number) != 0) {
        number++;
    }
    cluster_machine(c, number, name);
    if (!set_wanted(c, number, true)) {
        return 1;
    }
    if (!local_node_await(c, number, began_s)) {
        (void)fail("keelson node delete %s removes it", name);
        return 1;
    }
    if (!machine_follow_images(c, number)) {
        return 1;
    }
    (void)printf("Added the node %s.\n", name);
    return 0;
}

/* Also finds a node that only has a folder left, as after a start with fewer --machines. */
static unsigned find_node(const struct cluster *c, const char *name)
{
    char known[CLUSTER_NAME_MAX];
    char folder[NODE_PATH_MAX];

    for (unsigned i = 1; i <= CLUSTER_MACHINES_MAX; i++) {
        cluster_machine(c, i, known);
        node_folder(c->dir, known, folder);
        if (text_is(name, known) &&
            ((c->saved.machine_set & 1U << i) != 0 || files_exists(folder))) {
            return i;
        }
    }
    return 0;
}

int cmd_node_delete(struct cluster *c, const char *name)
{
    unsigned number;
    struct api *api;
    bool ok;

    if (!begin_change(c)) {
        return 1;
    }
    number = find_node(c, name);
    if (number <= 1) {
        (void)fail(number == 0 ? "there is no node \"%s\"; see keelson node list"
                               : "%s is the control plane node, which cannot be deleted",
                   name);
        return 1;
    }
    api = api_open(c->admin_config, NULL);
    ok = api != NULL && remove_node(c, api, number, name);
    api_close(api);
    if (ok) {
        (void)printf("Deleted the node %s.\n", name);
    }
    return ok ? 0 : 1;
}

int cmd_node_list(struct cluster *c)
{
    char name[CLUSTER_NAME_MAX];
    char address[FABRIC_ADDRESS_MAX] = "";
    yyjson_mut_val *nodes = jsonf("[]");

    if (c->saved.machines == 0) {
        (void)fail("this cluster only simulates nodes; kubectl get nodes lists them");
        return 1;
    }
    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        cluster_machine(c, i, name);
        if (c->saved.has_network_line) {
            fabric_node(&c->saved.fabric, i, address);
        }
        (void)yyjson_mut_arr_append(
            nodes, jsonf("{\"name\":%s,\"address\":\"%s\"}", text_quoted(name), address));
    }
    if (options_want_json()) {
        return options_print_json(nodes) ? 0 : 1;
    }
    JSON_EACH(node, nodes) {
        (void)printf("%s\t%s\n", json_str(node, "name"), json_str(node, "address"));
    }
    return 0;
}
