/* subPath mounts. Containers can put symbolic links into a volume, and a path through one could
 * lead anywhere on the node. So the kernel resolves the path without leaving the volume, and the
 * result is mounted where no container can change it:
 *
 *   ROOT/pods/UID/volume-subpaths/VOLUME/CONTAINER/NUMBER */
#include "base/error.h"
#include "base/path.h"
#include "kube/node/kubelet/driver/volumes/subpath.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int subpath_open_below(int folder, const char *path)
{
    const struct open_how how = {.flags = O_PATH | O_CLOEXEC,
                                 .resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};

    return (int)syscall(SYS_openat2, folder, path, &how, sizeof how);
}

/* The mode is set through a descriptor: a container may put a link there meanwhile. */
static int make_one(int at, const char *name, mode_t mode)
{
    int fd;
    int err;

    if (mkdirat(at, name, mode) != 0) {
        return errno == EEXIST ? 0 : -1;
    }
    fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    err = fd >= 0 ? fchmod(fd, mode) : -1;
    if (fd >= 0) {
        (void)close(fd);
    }
    return err;
}

/* Creates the missing directories of `path` with the mode of the volume, and opens the last. */
static int make_below(int folder, const char *path)
{
    char part[PATH_BYTES];
    struct stat volume;
    int at = fstat(folder, &volume) == 0 ? subpath_open_below(folder, ".") : -1;

    for (const char *name = path; at >= 0 && *name != '\0';) {
        size_t len = strcspn(name, "/");
        int err;

        err = path_format(part, sizeof part, "%.*s", (int)(name + len - path), path)
                  ? make_one(at, part + (name - path), volume.st_mode & 07777)
                  : -1;
        (void)close(at);
        at = err == 0 ? subpath_open_below(folder, part) : -1;
        name += len + strspn(name + len, "/");
    }
    return at;
}

/* Creates an empty file or directory to mount on. After a container restart the target is still the
 * previous bind mount, and opening it would open the user's file. */
static bool make_target(const char *target, int source)
{
    struct stat st;

    return folder_unmount(target) && fstat(source, &st) == 0 &&
           (remove(target) == 0 || errno == ENOENT) &&
           (S_ISDIR(st.st_mode) ? mkdir(target, 0750) : mknod(target, S_IFREG | 0640, 0)) == 0;
}

int subpath_mount(const char *volume, const char *path, const char *target, struct kvs_error *error)
{
    int folder = open(volume, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int found = folder >= 0 ? subpath_open_below(folder, path) : -1;
    char source[64];
    int err = 0;

    if (folder >= 0 && found < 0 && errno == ENOENT) {
        found = make_below(folder, path);
    }
    (void)snprintf(source, sizeof source, "/proc/self/fd/%d", found);
    if (found < 0 && errno == EXDEV) {
        err = error_set(error, KVS_E_INVALID,
                        "failed to prepare subPath: \"%s\" leads out of its volume", path);
    } else if (found < 0 || !make_target(target, found) ||
               mount(source, target, NULL, MS_BIND, NULL) != 0) {
        err = error_set(error, KVS_E_IO, "failed to prepare subPath \"%s\": %s", path,
                        strerror(errno));
    }
    if (found >= 0) {
        (void)close(found);
    }
    if (folder >= 0) {
        (void)close(folder);
    }
    return err;
}
