#include "mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/path.h"
#include "base/tree.h"
#include "base/view.h"
#include "children.h"
#include "files.h"

#define ROOTFS "rootfs"
#define MAPPED "mapped-layers"

enum { BUSY_TRIES = 50, BUSY_US = 50 * 1000, PROC_PATH_BYTES = 48 };

static void folder_in(const char *bundle, const char *name, char ret_path[PATH_MAX])
{
    if (!path_format(ret_path, PATH_MAX, "%s/%s", bundle, name) ||
        (mkdir(ret_path, 0711) != 0 && errno != EEXIST)) {
        child_fail("%s", ret_path);
    }
}

/* A descriptor of a new user namespace with the plan's maps. It needs a process until then. */
static int user_namespace(const struct mount_plan *plan)
{
    char path[PROC_PATH_BYTES];
    pid_t pid = fork();
    int status = 0;
    int fd;

    if (pid == 0) {
        _exit(prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || unshare(CLONE_NEWUSER) != 0
                  ? errno
                  : raise(SIGSTOP));
    }
    if (pid < 0 || waitpid(pid, &status, WUNTRACED) < 0 || !WIFSTOPPED(status)) {
        errno = pid > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : errno;
        child_fail("cannot create a user namespace");
    }
    (void)path_format(path, sizeof path, "/proc/%d", (int)pid);
    if (!files_write(path, "uid_map", view_str(plan->uid_map)) ||
        !files_write(path, "gid_map", view_str(plan->gid_map))) {
        child_fail("cannot map the IDs of the root file system");
    }
    (void)path_format(path, sizeof path, "/proc/%d/ns/user", (int)pid);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    (void)kill(pid, SIGKILL);
    (void)waitpid(pid, NULL, 0);
    return fd;
}

static void
mount_mapped(const struct mount_plan *plan, const char *source, const char *target, uint64_t more)
{
    struct mount_attr wanted = {.attr_set = MOUNT_ATTR_IDMAP | more,
                                .userns_fd = (unsigned)user_namespace(plan)};
    int tree = open_tree(AT_FDCWD, source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);

    if (tree < 0 || mount_setattr(tree, "", AT_EMPTY_PATH, &wanted, sizeof wanted) != 0 ||
        move_mount(tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) != 0) {
        child_fail("cannot mount %s with mapped IDs", source);
    }
    (void)close(tree);
    (void)close((int)wanted.userns_fd);
}

/* The image may have links in the way, and they must not lead out of it. */
static void find_target(const char *bundle, const char *within, char ret_path[PATH_MAX])
{
    struct open_how how = {.flags = O_PATH | O_CLOEXEC,
                           .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
    char link[PROC_PATH_BYTES];
    ssize_t len;
    int root;
    int fd;

    folder_in(bundle, ROOTFS, ret_path);
    if (within[0] == '\0') {
        return;
    }
    root = open(ret_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    fd = (int)syscall(SYS_openat2, root, within, &how, sizeof how);
    (void)path_format(link, sizeof link, "/proc/self/fd/%d", fd);
    if (fd < 0 || (len = readlink(link, ret_path, PATH_MAX - 1)) < 0) {
        child_fail("cannot find %s in the root file system", within);
    }
    ret_path[len] = '\0';
    (void)close(fd);
    (void)close(root);
}

/* A bind mount takes its flags only in a second step, which drops those that it does not repeat. */
static bool restrict_bind(const char *target, unsigned long flags)
{
    struct statvfs now;

    return statvfs(target, &now) == 0 &&
           mount(NULL, target, NULL,
                 MS_REMOUNT | flags | (now.f_flag & (ST_RDONLY | ST_NOSUID | ST_NODEV | ST_NOEXEC)),
                 NULL) == 0;
}

void mounts_apply(const struct mount_plan *plan, const char *bundle)
{
    bool maps_layers = plan->uid_map != NULL && plan->layers != NULL;
    bool is_bind = (plan->flags & MS_BIND) != 0;
    char target[PATH_MAX];
    char mapped[PATH_MAX];

    find_target(bundle, plan->target, target);
    if (maps_layers) {
        folder_in(bundle, MAPPED, mapped);
        mount_mapped(plan, plan->layers, mapped, MOUNT_ATTR_RDONLY);
    }
    if ((plan->layers != NULL && chdir(maps_layers ? mapped : plan->layers) != 0) ||
        mount(plan->source, target, plan->type, plan->flags, plan->data.data) != 0 ||
        (is_bind && (plan->flags & ~(unsigned long)(MS_BIND | MS_REC)) != 0 &&
         !restrict_bind(target, plan->flags))) {
        child_fail("cannot mount the root file system (%s)", plan->type);
    }
    if (maps_layers && (chdir("/") != 0 || umount2(mapped, MNT_DETACH) != 0)) {
        child_fail("cannot unmount %s", mapped);
    }
    if (plan->uid_map != NULL && !maps_layers) {
        mount_mapped(plan, target, target, 0);
    }
}

static void unmount_below(const char *path)
{
    BUF(points);

    if (!tree_mounts(path, &points)) {
        return;
    }
    while (points.len > 0) {
        const uint8_t *end = memrchr(points.data, 0, points.len - 1);
        size_t last = end != NULL ? (size_t)(end + 1 - points.data) : 0;

        (void)umount2((const char *)points.data + last, UMOUNT_NOFOLLOW);
        points.len = last;
    }
}

/* It is not detached: containerd deletes the snapshot next, which must be out of use by then. */
static void unmount_all(const char *bundle, const char *name)
{
    char path[PATH_MAX];
    int n_busy = 0;

    (void)path_format(path, sizeof path, "%s/%s", bundle, name);
    for (;;) {
        if (umount2(path, UMOUNT_NOFOLLOW) == 0) {
            continue; /* another mount may lie beneath it */
        }
        if (errno == EINVAL || errno == ENOENT) {
            return;
        }
        if (errno != EBUSY || n_busy++ == BUSY_TRIES) {
            child_fail("cannot unmount %s", path);
        }
        unmount_below(path);
        (void)usleep(n_busy > 1 ? BUSY_US : 0);
    }
}

void mounts_remove(const char *bundle)
{
    unmount_all(bundle, MAPPED);
    unmount_all(bundle, ROOTFS);
}
