/* Nodes that run containers, as parts of the cluster: certificates to join with, and a process each
 * (node.h). */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/tree.h"
#include "cluster.h"
#include "kube/access/pki/identity.h"
#include "kube/access/pki/pki.h"
#include "resolvers.h"
#include "rootless.h"

/* Also when another part of the cluster makes them at the same time. */
static int machines_identify(const struct cluster *c, struct kvs_error *error)
{
    char cert[CLUSTER_PATH_MAX];
    char key[CLUSTER_PATH_MAX];
    char url[64];
    char name[CLUSTER_NAME_MAX];
    int err;

    (void)snprintf(cert, sizeof cert, "%.900s/ca.crt", c->pki_dir);
    (void)snprintf(key, sizeof key, "%.900s/ca.key", c->pki_dir);
    (void)snprintf(url, sizeof url, "https://%s:%u", c->fabric.host, c->options.port);
    err = kube_pki_ensure_ca(cert, key, "kubernetes", error);
    if (err == 0) {
        err = kube_pki_ensure_identity(c->pki_dir, "kube-proxy", "system:kube-proxy", NULL, url,
                                       error);
    }
    for (unsigned i = 1; err == 0 && i <= c->options.machines; i++) {
        cluster_machine(c, i, name);
        err = kube_pki_ensure_node(c->pki_dir, name, url, NULL, 0, error);
    }
    return err;
}

static int machines_fail(struct kvs_error *error, int code, const char *path, const char *why)
{
    error->code = code;
    (void)snprintf(error->msg, sizeof error->msg, "%.150s: %.90s", path, why);
    return code;
}

/* The nodes' folder, with a file in it that says that it is the cluster's: what is in there has
 * names that nobody can list, and is deleted as a whole. */
static void machines_paths(const struct cluster *c,
                           char ret_folder[CLUSTER_PATH_MAX],
                           char ret_mark[CLUSTER_PATH_MAX])
{
    (void)snprintf(ret_folder, CLUSTER_PATH_MAX, "%.900s/machines", c->dir);
    (void)snprintf(ret_mark, CLUSTER_PATH_MAX, "%.900s/machines/.keelson", c->dir);
}

static int machines_claim(const struct cluster *c, struct kvs_error *error)
{
    char folder[CLUSTER_PATH_MAX];
    char mark[CLUSTER_PATH_MAX];
    int fd;

    machines_paths(c, folder, mark);
    if (mkdir(folder, 0700) != 0 && (errno != EEXIST || access(mark, F_OK) != 0)) {
        return machines_fail(error, KVS_E_INVALID, folder,
                             errno == ENOENT || errno == EEXIST
                                 ? "already exists and does not belong to the cluster; choose "
                                   "another directory with --dir"
                                 : strerror(errno));
    }
    fd = open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return machines_fail(error, KVS_E_IO, mark, strerror(errno));
    }
    (void)close(fd);
    return 0;
}

/* Deleting what a user has mounted in there would delete data that is not the cluster's. */
static int machines_check_mounts(const char *folder, struct kvs_error *error)
{
    struct buf points;
    int err = 0;

    buf_init(&points);
    if (!tree_mounts(folder, &points)) {
        err = machines_fail(error, KVS_E_IO, folder, "cannot list the mounts in this directory");
    } else if (points.len > 0) {
        err = machines_fail(error, KVS_E_IO, (const char *)points.data,
                            "is a mount point; unmount it and delete the cluster again");
    }
    buf_fini(&points);
    return err;
}

int cluster_remove_machines(const struct cluster *c, struct kvs_error *error)
{
    char folder[CLUSTER_PATH_MAX];
    char mark[CLUSTER_PATH_MAX];
    int err;

    machines_paths(c, folder, mark);
    if (access(mark, F_OK) != 0) {
        return 0;
    }
    err = machines_check_mounts(folder, error);
    if (err != 0) {
        return err;
    }
    err = tree_remove(folder);
    if (err == 0 || (geteuid() != 0 && rootless_remove(folder) == 0)) {
        return 0;
    }
    return machines_fail(error, KVS_E_IO, folder, strerror(err));
}

void cluster_machine(const struct cluster *c, unsigned number, char ret_name[CLUSTER_NAME_MAX])
{
    const char *first = c->options.name != NULL ? c->options.name : c->saved.name;

    if (number == 1) {
        (void)snprintf(ret_name, CLUSTER_NAME_MAX, "%s", first);
    } else {
        (void)snprintf(ret_name, CLUSTER_NAME_MAX, "%.240s-m%02u", first, number);
    }
}

int cluster_add_machines(struct cluster *c, struct kvs_error *error)
{
    static const char *const names[CLUSTER_MACHINES_MAX] = {
        "node-1", "node-2", "node-3", "node-4", "node-5", "node-6", "node-7", "node-8", "node-9"};
    char name[CLUSTER_NAME_MAX];
    int err;

    for (unsigned i = 1; i <= c->options.machines; i++) {
        /* Nodes start beside the control plane, and keep trying until it answers. */
        struct part *p = cluster_add(c, names[i - 1], "keelson", -1);

        cluster_machine(c, i, name);
        p->apart = true;
        cluster_arg(c, p, "run-node");
        cluster_arg(c, p, "%s", c->dir);
        cluster_arg(c, p, "%s", name);
        cluster_arg(c, p, "%u", i);
        cluster_arg(c, p, "%u", c->fabric.number);
        cluster_arg(c, p, "%u", c->options.port);
    }
    err = machines_claim(c, error);
    if (err == 0) {
        err = resolvers_add_relay(c, error);
    }
    return err != 0 ? err : machines_identify(c, error);
}

/* Files in there go with their folder. */
static int clean_cgroup(const char *path, const struct stat *info, int type, struct FTW *at)
{
    (void)info;
    (void)at;
    if (type == FTW_DP) {
        (void)rmdir(path);
    }
    return 0;
}

void cluster_clean_machines(const struct cluster *c)
{
    char pattern[128];
    glob_t found;

    /* Version 2, and each hierarchy of version 1. */
    (void)snprintf(pattern, sizeof pattern, "/sys/fs/cgroup/{,*/}%s-[1-9]", c->fabric.bridge);
    if (glob(pattern, GLOB_BRACE | GLOB_NOSORT, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++) {
            (void)nftw(found.gl_pathv[i], clean_cgroup, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
        }
        globfree(&found);
    }
}
