/* /etc and /opt of a node. A few names in there are its own; a mount on each would need that name
 * on the machine, and would end when the machine replaces the file. So the directory is the node's,
 * with a link for each name of the machine (machine_files.h):
 *
 *   /opt/app -> .keelson-machine/opt/app      the machine's /opt is mounted there
 *   /opt/.keelson-machine/usr -> ../../usr    for the machine's links that lead out with ".."
 *
 * The mount is below the directory, so that a confined program that may read /etc still can. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text_file.h"
#include "cluster/local/host_address.h"
#include "cluster/local/node_warnings.h"
#include "cluster/script/files.h"
#include "kube/node/kubelet/pod/machine_files.h"
#include "node.h"

#define STAGE  "/run/keelson/stage"
#define COPIED "/var/lib/keelson-copied" /* what each of `copies` had when it was copied */

enum { COPY_MAX = 64 << 20 };

/* Files that people and add-ons change in a node. They follow the machine's until then. */
static const char *const copies[] = {"hosts", "subuid", "subgid", NULL};
static const char *host_line; /* added to the machine's hosts */

static struct mirror {
    const char *place;
    const char *machine;
    const char *own[8];
    struct timespec changed; /* of `machine`, when the links were made */
} mirrors[] = {
    {"/etc",
     MACHINE_FILES_OF("/etc"),
     {MACHINE_FILES, "cni", "containerd", "resolv.conf", "hosts", "subuid", "subgid"},
     {0}},
    {"/opt", MACHINE_FILES_OF("/opt"), {MACHINE_FILES, "cni"}, {0}},
};

static bool is_shared(const struct mirror *m, const char *name)
{
    for (size_t i = 0; m->own[i] != NULL; i++) {
        if (text_is(m->own[i], name)) {
            return false;
        }
    }
    return !text_is(name, ".") && !text_is(name, "..");
}

static bool has_entry(const char *folder, const char *name)
{
    char path[PATH_MAX];
    struct stat info;

    return path_format(path, sizeof path, "%s/%s", folder, name) && lstat(path, &info) == 0;
}

static bool is_our_link(const char *path)
{
    char target[sizeof MACHINE_FILES];

    return readlink(path, target, sizeof target) == (ssize_t)sizeof target &&
           memcmp(target, MACHINE_FILES "/", sizeof target) == 0;
}

/* --- following the machine -------------------------------------------------------------------- */

static void remove_dead_links(const struct mirror *m)
{
    DIR *dir = opendir(m->place);
    char path[PATH_MAX];

    for (const struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        if (!has_entry(m->machine, e->d_name) &&
            path_format(path, sizeof path, "%s/%s", m->place, e->d_name) && is_our_link(path)) {
            (void)unlink(path);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
}

static int make_links(struct mirror *m, struct kvs_error *error)
{
    char path[PATH_MAX];
    char target[PATH_MAX];
    struct stat info;
    DIR *dir;
    int err = 0;

    if (stat(m->machine, &info) != 0) {
        return error_errno(error, m->machine);
    }
    if (info.st_ctim.tv_sec == m->changed.tv_sec && info.st_ctim.tv_nsec == m->changed.tv_nsec) {
        return 0;
    }
    dir = opendir(m->machine);
    if (dir == NULL) {
        return error_errno(error, m->machine);
    }
    for (const struct dirent *e; err == 0 && (e = readdir(dir)) != NULL;) {
        (void)path_format(path, sizeof path, "%s/%s", m->place, e->d_name);
        (void)path_format(target, sizeof target, MACHINE_FILES "%s/%s", m->place, e->d_name);
        if (is_shared(m, e->d_name) && symlink(target, path) != 0 && errno != EEXIST) {
            err = error_errno(error, path);
        }
    }
    (void)closedir(dir);
    remove_dead_links(m);
    if (err == 0) {
        m->changed = info.st_ctim;
    }
    return err;
}

static bool read_in(const char *folder, const char *name, struct buf *to)
{
    char path[PATH_MAX];
    struct kvs_error ignored;

    return path_format(path, sizeof path, "%s/%s", folder, name) &&
           text_file_read(path, COPY_MAX, to, &ignored) == 0;
}

static int follow_copy(const char *name, struct kvs_error *error)
{
    BUF(theirs);
    BUF(ours);
    BUF(copied);
    int err;

    (void)read_in(MACHINE_FILES_OF("/etc"), name, &theirs);
    buf_append_str(&theirs, text_is(name, "hosts") ? host_line : "");
    if (theirs.len == 0 ||
        (read_in("/etc", name, &ours) &&
         (!read_in(COPIED, name, &copied) || !view_equal(buf_view(&ours), buf_view(&copied)) ||
          view_equal(buf_view(&ours), buf_view(&theirs))))) {
        return 0;
    }
    err = files_put(textf(COPIED "/%s", name), buf_view(&theirs), 0644, error);
    return err != 0 ? err : files_put(textf("/etc/%s", name), buf_view(&theirs), 0644, error);
}

int node_mirror_follow(struct kvs_error *error)
{
    int err = 0;

    for (size_t i = 0; err == 0 && i < ARRAY_LEN(mirrors); i++) {
        err = make_links(&mirrors[i], error);
    }
    for (size_t i = 0; err == 0 && copies[i] != NULL; i++) {
        err = follow_copy(copies[i], error);
    }
    return err;
}

/* --- the start -------------------------------------------------------------------------------- */

static int make_folder(const char *path, struct kvs_error *error)
{
    errno = file_make_dirs(path, 0755);
    return errno == 0 ? 0 : error_errno(error, path);
}

/* In earlier releases `own` was the upper layer of an overlay, with all that pods have written.
 * What the machine lacks stays in use; what would hide the machine's is moved, and reported. */
static int
set_aside(const struct node *n, const struct mirror *m, const char *own, struct kvs_error *error)
{
    const char *aside = textf("%s/" NODE_SET_ASIDE "%s", n->folder, m->place);

    JSON_EACH(item, files_list(own)) {
        const char *name = json_str(item, "");
        const char *from = textf("%s/%s", own, name);
        const char *to = textf("%s/%s", aside, name);

        if (!is_shared(m, name) || !has_entry(m->place, name) || is_our_link(from)) {
            continue;
        }
        for (unsigned i = 2; files_exists(to); i++) {
            to = textf("%s/%s.%u", aside, name, i);
        }
        if (make_folder(aside, error) != 0 || rename(from, to) != 0) {
            return error_errno(error, from);
        }
    }
    return 0;
}

/* It is put together elsewhere, because the mount of the machine's directory would otherwise
 * include the node's. */
static int mount_mirror(const struct mirror *m, const char *own, struct kvs_error *error)
{
    static const char below[] = STAGE "/" MACHINE_FILES;
    const char *machine = textf("%s%s", below, m->place);

    if (make_folder(STAGE, error) != 0 || mount(own, STAGE, NULL, MS_BIND, NULL) != 0 ||
        make_folder(below, error) != 0 ||
        mount("links", below, "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") != 0 ||
        mkdir(machine, 0755) != 0 || mount(m->place, machine, NULL, MS_BIND | MS_REC, NULL) != 0) {
        return error_errno(error, m->place);
    }
    JSON_EACH(item, files_list("/")) {
        const char *name = json_str(item, "");

        if (symlink(textf("../../%s", name), textf("%s/%s", below, name)) != 0 && errno != EEXIST) {
            return error_errno(error, below);
        }
    }
    return mount(STAGE, m->place, NULL, MS_MOVE, NULL) == 0 ? 0 : error_errno(error, m->place);
}

/* The machine's registries apply unless the node has its own settings for them. They are copied,
 * because people edit the node's. */
static int copy_registries(struct kvs_error *error)
{
    static const char place[] = "/etc/containerd/certs.d";
    static const char machine[] = MACHINE_FILES_OF("/etc") "/containerd/certs.d";
    int err = make_folder(place, error);

    JSON_EACH(item, files_tree(machine)) {
        const char *from = textf("%s/%s", machine, json_str(item, ""));
        const char *to = textf("%s/%s", place, json_str(item, ""));
        struct kvs_view text = files_read(from);
        struct stat info;

        if (err == 0 && text.data != NULL && lstat(to, &info) != 0 && errno == ENOENT &&
            stat(from, &info) == 0) {
            err = files_put(to, text, info.st_mode & 0666, error);
        }
    }
    return err;
}

int node_mirror(const struct node *n, struct kvs_error *error)
{
    int err = 0;

    host_line = textf("\n%s\t" PLAN_HOST_NAME " " PLAN_HOST_ALIAS "\n", host_address(n->cluster));
    /* The links of one are made before the next, since the node's folder may be below it. */
    for (size_t i = 0; err == 0 && i < ARRAY_LEN(mirrors); i++) {
        struct mirror *m = &mirrors[i];
        const char *own = textf("%s%s", n->folder, m->place);

        err = make_folder(own, error);
        err = err != 0 ? err : set_aside(n, m, own, error);
        err = err != 0 ? err : mount_mirror(m, own, error);
        err = err != 0 ? err : make_links(m, error);
    }
    err = err != 0 ? err : make_folder("/etc/cni/net.d", error);
    err = err != 0 ? err : make_folder("/opt/cni/bin", error);
    err = err != 0 ? err : copy_registries(error);
    return err != 0 ? err : node_mirror_follow(error);
}
