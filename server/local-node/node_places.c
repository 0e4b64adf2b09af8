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
#include "cluster/script/scratch.h"
#include "node.h"

static int make_folder(const char *path, struct kvs_error *error)
{
    errno = file_make_dirs(path, 0755);
    return errno == 0 ? 0 : error_errno(error, path);
}

/* --- name servers ----------------------------------------------------------------------------- */

static int write_resolvers(const struct node *n, struct kvs_error *error)
{
    static const char path[] = "/etc/resolv.conf";
    FILE *file;

    (void)unlink(path); /* often a link to what is in the machine's /run */
    file = fopen(path, "we");
    if (file != NULL) {
        (void)fputs(n->resolvers.text, file);
        if (!n->resolvers.are_reachable) {
            (void)fprintf(file, "nameserver %s\n", n->fabric.host);
        }
    }
    return file != NULL && fclose(file) == 0 ? 0 : error_errno(error, path);
}

/* --- mounts ----------------------------------------------------------------------------------- */

/* What is written there is the node's own; what was there is still seen. On a file system that
 * cannot be the upper layer (another overlay), changes last as long as the node. `folders` in there
 * may be those of the machine's root, who is somebody else to a user's node: with folders of its
 * own over them, it can write there. */
static int mount_over(const struct node *n,
                      const char *place,
                      const char *const folders[],
                      struct kvs_error *error)
{
    const char *const bases[] = {n->folder, "/run/keelson"};
    char options[6 * NODE_PATH_MAX];
    char upper[2 * NODE_PATH_MAX];
    char work[2 * NODE_PATH_MAX];
    char own[3 * NODE_PATH_MAX];
    int err = 0;

    for (size_t i = 0; i < ARRAY_LEN(bases); i++) {
        if (!path_format(upper, sizeof upper, "%s%s", bases[i], place)) {
            return error_errno(error, upper);
        }
        if (!path_format(work, sizeof work, "%s%s.work", bases[i], place)) {
            return error_errno(error, work);
        }
        (void)snprintf(options, sizeof options, "lowerdir=%s,upperdir=%s,workdir=%s", place, upper,
                       work);
        err = make_folder(work, error);
        for (size_t f = 0; err == 0 && folders[f] != NULL; f++) {
            (void)path_format(own, sizeof own, "%s/%s", upper, folders[f]);
            err = make_folder(own, error);
        }
        if (err != 0 || mount("overlay", place, "overlay", 0, options) == 0) {
            return err;
        }
    }
    return error_errno(error, place);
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

/* Plugins where the manifests of network add-ons look for them. */
static int link_plugins(const char *from, struct kvs_error *error)
{
    static const char place[] = "/opt/cni/bin";
    static const char *const names[] = {
        "bandwidth", "bridge",  "dhcp", "firewall", "host-local", "ipvlan", "loopback",
        "macvlan",   "portmap", "ptp",  "static",   "tuning",     "vlan",   "host-device"};
    char source[NODE_PATH_MAX];
    char target[NODE_PATH_MAX];

    if (strcmp(from, place) == 0) {
        return 0;
    }
    if (make_folder(place, error) != 0) {
        return KVS_E_IO;
    }
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (!path_format(source, sizeof source, "%s/%s", from, names[i])) {
            return error_errno(error, source);
        }
        (void)path_format(target, sizeof target, "%s/%s", place, names[i]);
        if (access(source, X_OK) == 0 && symlink(source, target) != 0 && errno != EEXIST) {
            return error_errno(error, target);
        }
    }
    return 0;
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

int node_mount(struct node *n, struct kvs_error *error)
{
    static const char *const etc[] = {"cni/net.d", "containerd/certs.d", NULL};
    static const char *const opt[] = {"cni/bin", NULL};
    const char *plugins = capable_plugins();
    struct kept kept = {0};
    int err;

    kept_open(&kept, n);
    resolvers_find(&n->resolvers);
    err = mount_all(n, &kept, error);
    if (err == 0) {
        err = mount_over(n, "/etc", etc, error);
    }
    if (err == 0) {
        err = kept_show(&kept, "/etc", error);
    }
    if (err == 0) { /* the machine's describes other networks, and often only root can read it */
        err = mount_own(n, "/etc/cni", error);
    }
    if (err == 0) {
        err = make_folder("/etc/cni/net.d", error);
    }
    if (err == 0) {
        err = mount_over(n, "/opt", opt, error);
    }
    if (err == 0) {
        err = kept_show(&kept, "/opt", error);
    }
    for (size_t i = 0; i < kept.n; i++) {
        (void)close(kept.fds[i]);
    }
    /* What a pod mounts on a folder of the node is seen by the others. */
    if (err == 0 && mount(NULL, "/", NULL, MS_REC | MS_SHARED, NULL) != 0) {
        err = error_errno(error, "/");
    }
    if (err == 0) {
        err = write_resolvers(n, error);
    }
    if (err == 0 && plugins != NULL) {
        err = link_plugins(plugins, error);
    }
    return err != 0 ? err : link_own_plugin(n, error);
}
