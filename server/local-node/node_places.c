/* What a node sees of the machine's files, and what it has of its own. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "cluster/script/capable.h"
#include "cluster/script/files.h"
#include "kube/node/kubelet/pod/machine_files.h"
#include "node.h"

static int make_folder(const char *path, struct kvs_error *error)
{
    errno = file_make_dirs(path, 0755);
    return errno == 0 ? 0 : error_errno(error, path);
}

static int mount_own(const struct node *n, const char *place, struct kvs_error *error)
{
    char own[2 * NODE_PATH_MAX];

    (void)path_format(own, sizeof own, "%s%s", n->folder, place);
    if (make_folder(own, error) != 0) {
        return KVS_E_IO;
    }
    return mount(own, place, NULL, MS_BIND, NULL) == 0 ? 0 : error_errno(error, place);
}

/* The cluster's folder and our programs may be below a place that the node has its own of. */
struct kept {
    const char *paths[6];
    int fds[6];
    size_t n;
};

static void kept_add(struct kept *k, const char *path)
{
    int fd = open(path, O_PATH | O_CLOEXEC);

    if (fd >= 0) {
        k->paths[k->n] = path;
        k->fds[k->n++] = fd;
    }
}

static void kept_open(struct kept *k, const struct node *n)
{
    static const char *const installed[] = {"share", "lib", "libexec"};
    char real[PATH_MAX];

    if (realpath(n->dir, real) != NULL && !text_is(real, n->dir)) {
        kept_add(k, textf("%s", real));
    }
    kept_add(k, n->dir);
    kept_add(k, n->bin);
    for (size_t i = 0; i < ARRAY_LEN(installed); i++) {
        if (realpath(textf("%s/../%s/keelson", n->bin, installed[i]), real) != NULL) {
            kept_add(k, textf("%s", real));
        }
    }
}

/* Shows those again that a mount on `place` has just covered. */
static int kept_show(const struct kept *k, const char *place, struct kvs_error *error)
{
    size_t len = strlen(place);

    for (size_t i = 0; i < k->n; i++) {
        const char *path = k->paths[i];

        if (strncmp(path, place, len) != 0 || path[len] != '/') {
            continue;
        }
        if (make_folder(path, error) != 0 ||
            mount(textf("/proc/self/fd/%d", k->fds[i]), path, NULL, MS_BIND | MS_REC, NULL) != 0) {
            return error_errno(error, path);
        }
    }
    return 0;
}

static int link_plugin(const char *from, const char *name, struct kvs_error *error)
{
    const char *source = textf("%s/%s", from, name);
    const char *target = textf("/opt/cni/bin/%s", name);

    return access(source, X_OK) == 0 && symlink(source, target) != 0 && errno != EEXIST
               ? error_errno(error, target)
               : 0;
}

/* Plugins where the manifests of network add-ons look for them. `standard` may be NULL. */
static int link_plugins(const char *standard, struct kvs_error *error)
{
    static const char machine[] = MACHINE_FILES_OF("/opt") "/cni/bin";
    static const char *const names[] = {
        "bandwidth", "bridge",  "dhcp", "firewall", "host-local", "ipvlan", "loopback",
        "macvlan",   "portmap", "ptp",  "static",   "tuning",     "vlan",   "host-device"};
    int err = 0;

    JSON_EACH(name, files_list(machine)) {
        err = err != 0 ? err : link_plugin(machine, json_str(name, ""), error);
    }
    for (size_t i = 0; err == 0 && standard != NULL && i < ARRAY_LEN(names); i++) {
        err = link_plugin(standard, names[i], error);
    }
    return err;
}

/* Our own plugin is one short process for each pod, where the others are several. Runtimes also ask
 * for `loopback`, by that name. */
static int link_own_plugin(const struct node *n, struct kvs_error *error)
{
    static const char *const targets[] = {"/opt/cni/bin/keelson-cni", "/opt/cni/bin/loopback"};
    char source[NODE_PATH_MAX + 16];

    if (!path_format(source, sizeof source, "%s/keelson-cni", n->bin)) {
        return error_errno(error, source);
    }
    for (size_t i = 0; access(source, X_OK) == 0 && i < ARRAY_LEN(targets); i++) {
        (void)unlink(targets[i]); /* the machine's, or that of another installation */
        if (symlink(source, targets[i]) != 0) {
            return error_errno(error, targets[i]);
        }
    }
    return 0;
}

static int mount_all(const struct node *n, const struct kept *kept, struct kvs_error *error)
{
    static const char *const own[] = {"/var/lib", "/var/log"};
    int err;

    if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) != 0) {
        return error_errno(error, "/proc");
    }
    err = node_mount_cgroups(error);
    for (size_t i = 0; err == 0 && i < ARRAY_LEN(own); i++) {
        err = mount_own(n, own[i], error);
        err = err != 0 ? err : kept_show(kept, own[i], error);
    }
    if (err == 0 && mount("run", "/run", "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") != 0) {
        err = error_errno(error, "/run");
    }
    if (err == 0) {
        err = kept_show(kept, "/run", error);
    }
    if (err == 0) {
        err = make_folder(NODE_STATE, error);
    }
    return err != 0 ? err : mount_own(n, NODE_STATE, error);
}

int node_mount(const struct node *n, struct kvs_error *error)
{
    const char *plugins = capable_plugins();
    struct kept kept = {0};
    int err;

    kept_open(&kept, n);
    node_resolvers_open();
    err = mount_all(n, &kept, error);
    for (size_t i = 0; i < kept.n; i++) {
        (void)close(kept.fds[i]);
    }
    err = err != 0 ? err : node_mirror(n, error);
    /* What a pod mounts on a folder of the node is seen by the others. */
    if (err == 0 && mount(NULL, "/", NULL, MS_REC | MS_SHARED, NULL) != 0) {
        err = error_errno(error, "/");
    }
    err = err != 0 ? err : node_resolvers_follow(n, error);
    err = err != 0 ? err : link_plugins(plugins, error);
    return err != 0 ? err : link_own_plugin(n, error);
}

void node_follow_machine(const struct node *n)
{
    static bool has_failed;
    struct kvs_error error;
    bool fails = node_resolvers_follow(n, &error) != 0 || node_mirror_follow(&error) != 0;

    if (fails && !has_failed) {
        (void)fail("node %s cannot follow a change of the machine: %s", n->name, error.msg);
    }
    has_failed = fails;
}
