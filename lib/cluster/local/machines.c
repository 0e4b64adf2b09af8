/* Nodes that run containers, as parts of the cluster: certificates to join with, and a process each
 * (node.h). */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "base/tree.h"
#include "cluster/local/cgroups.h"
#include "cluster/local/cluster.h"
#include "cluster/local/dns_relay.h"
#include "cluster/local/loopback.h"
#include "cluster/local/rootless.h"
#include "cluster/script/scratch.h"
#include "kube/access/pki/identity.h"
#include "kube/access/pki/pki.h"

/* Also when another part of the cluster makes them at the same time. */
int cluster_identify_machines(const struct cluster *c, struct kvs_error *error)
{
    char cert[CLUSTER_PATH_MAX];
    char key[CLUSTER_PATH_MAX];
    char url[64];
    char name[CLUSTER_NAME_MAX];
    int err;

    (void)path_format(cert, sizeof cert, "%s/ca.crt", c->pki_dir);
    (void)path_format(key, sizeof key, "%s/ca.key", c->pki_dir);
    (void)snprintf(url, sizeof url, "https://%s:%u", c->saved.fabric.host, c->saved.port);
    err = kube_pki_ensure_ca(cert, key, "kubernetes", error);
    if (err == 0) {
        err = kube_pki_ensure_identity(c->pki_dir, "kube-proxy", "system:kube-proxy", NULL, url,
                                       error);
    }
    for (unsigned i = 0; err == 0 && cluster_next_machine(c, &i);) {
        cluster_machine(c, i, name);
        err = kube_pki_ensure_node(c->pki_dir, name, url, NULL, 0, error);
    }
    return err;
}

/* The nodes' folder, with a file in it that says that it is the cluster's: what is in there has
 * names that nobody can list, and is deleted as a whole. */
#define FOLDER "%s/machines"
#define MARK   FOLDER "/.keelson"

static int machines_claim(const struct cluster *c, struct kvs_error *error)
{
    const char *folder = textf(FOLDER, c->dir);
    const char *mark = textf(MARK, c->dir);
    int fd;

    if (mkdir(folder, 0700) != 0 && (errno != EEXIST || access(mark, F_OK) != 0)) {
        return error_set(error, KVS_E_INVALID, "%s: %s", folder,
                         errno == ENOENT || errno == EEXIST
                             ? "already exists and does not belong to the cluster; choose "
                               "another directory with --dir"
                             : strerror(errno));
    }
    fd = open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return error_errno(error, mark);
    }
    (void)close(fd);
    return 0;
}

/* Deleting what a user has mounted in there would delete data that is not the cluster's. */
static int machines_check_mounts(const char *folder, struct kvs_error *error)
{
    BUF(points);
    int err = 0;

    if (!tree_mounts(folder, &points)) {
        err = error_set(error, KVS_E_IO, "%s: %s", folder,
                        "cannot list the mounts in this directory");
    } else if (points.len > 0) {
        err = error_set(error, KVS_E_IO, "%s: %s", (const char *)points.data,
                        "is a mount point; unmount it and try again");
    }
    return err;
}

static int machines_remove_tree(const char *folder, struct kvs_error *error)
{
    int err = machines_check_mounts(folder, error);

    if (err != 0) {
        return err;
    }
    err = tree_remove(folder);
    if (err == 0 || (geteuid() != 0 && rootless_remove(folder) == 0)) {
        return 0;
    }
    return error_set(error, KVS_E_IO, "%s: %s", folder, strerror(err));
}

int cluster_remove_machines(const struct cluster *c, struct kvs_error *error)
{
    const char *folder = textf(FOLDER, c->dir);
    const char *mark = textf(MARK, c->dir);

    return access(mark, F_OK) == 0 ? machines_remove_tree(folder, error) : 0;
}

int cluster_remove_machine(const struct cluster *c, unsigned number, struct kvs_error *error)
{
    static const char *const endings[] = {"crt", "key", "conf"};
    char name[CLUSTER_NAME_MAX];
    char folder[NODE_PATH_MAX];

    cluster_machine(c, number, name);
    for (size_t i = 0; i < ARRAY_LEN(endings); i++) {
        cluster_remove_file(c, textf("pki/kubelet-%s.%s", name, endings[i]));
    }
    (void)cgroups_remove(cgroups_id(c->dir), number, 0);
    node_folder(c->dir, name, folder);
    return machines_remove_tree(folder, error);
}

bool cluster_next_machine(const struct cluster *c, unsigned *number)
{
    while (++*number <= CLUSTER_MACHINES_MAX) {
        if ((c->saved.machine_set & 1U << *number) != 0) {
            return true;
        }
    }
    return false;
}

void cluster_switch_machines(struct cluster *c)
{
    unsigned number = 0;

    for (size_t i = 0; i < c->n_parts; i++) {
        if (c->parts[i].apart) {
            c->parts[i].off = (c->saved.machine_set & 1U << ++number) == 0;
        }
    }
}

void cluster_machine(const struct cluster *c, unsigned number, char ret_name[CLUSTER_NAME_MAX])
{
    const char *first = c->saved.name;

    if (number == 1) {
        (void)snprintf(ret_name, CLUSTER_NAME_MAX, "%s", first);
    } else {
        (void)snprintf(ret_name, CLUSTER_NAME_MAX, "%.240s-m%02u", first, number);
    }
}

/* Returns its index. At the first start it has nothing to do, so the nodes start beside the control
 * plane, and keep trying until it answers. */
static int machines_add_resume(struct cluster *c)
{
    int apiserver = 0;
    struct part *p;

    while (!text_is(c->parts[apiserver].name, plan_process_name(COMPONENT_APISERVER, 0))) {
        apiserver++;
    }
    p = cluster_add(c, "resume", "keelson", apiserver);
    p->once = true;
    p->state = access(textf(MARK, c->dir), F_OK) == 0 ? PART_WAITING : PART_READY;
    cluster_arg(p, "run-resume");
    cluster_arg(p, "%s", c->dir);
    return (int)(p - c->parts);
}

int cluster_add_machines(struct cluster *c, struct kvs_error *error)
{
    int resume = machines_add_resume(c);
    char name[CLUSTER_NAME_MAX];
    int err;

    for (unsigned i = 1; i <= CLUSTER_MACHINES_MAX; i++) {
        struct part *p = cluster_add(c, textf("node-%u", i), "keelson", resume);

        cluster_machine(c, i, name);
        p->apart = true;
        cluster_arg(p, "run-node");
        cluster_arg(p, "%s", c->dir);
        cluster_arg(p, "%s", name);
        cluster_arg(p, "%u", i);
        cluster_arg(p, "%u", c->fabric.number);
        cluster_arg(p, "%u", c->fabric.pod_number);
        for (size_t e = 0; e < c->extra_config.n; e++) {
            cluster_arg(p, "%s", c->extra_config.items[e]);
        }
    }
    cluster_switch_machines(c);
    err = machines_claim(c, error);
    if (err == 0) {
        err = resolvers_add_relay(c, error);
    }
    if (err == 0) {
        err = loopback_add_part(c, error);
    }
    return err != 0 ? err : cluster_identify_machines(c, error);
}

void node_folder(const char *dir, const char *name, char ret_folder[NODE_PATH_MAX])
{
    (void)path_format(ret_folder, NODE_PATH_MAX, "%s/machines/%s", dir, name);
}
