/* Parts of volumes. Containers can put symbolic links into a volume, and a path through one of them
 * could lead to anywhere on the node. So the kernel walks the path and stays below the volume, and
 * what it has found is mounted where no container can change it:
 *
 *   ROOT/pods/UID/subpaths/CONTAINER/NUMBER */
#include "subpath.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* -1 with errno: EXDEV if it leads out of the folder. */
static int open_below(int folder, const char *path)
{
    const struct open_how how = {.flags = O_PATH | O_CLOEXEC,
                                 .resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};

    return (int)syscall(SYS_openat2, folder, path, &how, sizeof how);
}

/* The folders of a path that are not there yet. */
static int make_below(int folder, const char *path)
{
    char part[PATH_BYTES];
    int at = dup(folder);

    while (at >= 0 && *path != '\0') {
        size_t len = strcspn(path, "/");
        int next;

        (void)snprintf(part, sizeof part, "%.*s", (int)len, path);
        if (len > 0 && mkdirat(at, part, 0755) != 0 && errno != EEXIST) {
            (void)close(at);
            return -1;
        }
        next = len > 0 ? open_below(at, part) : dup(at);
        (void)close(at);
        at = next;
        path += len + (path[len] == '/');
    }
    return at;
}

/* An empty file or directory to mount on. After a restart of the container the target is still the
 * previous bind mount: opening it would open the user's file. */
static int make_target(const char *target, int source, struct kvs_error *error)
{
    struct stat st;

    while (umount2(target, MNT_DETACH | UMOUNT_NOFOLLOW) == 0) {
    }
    if (fstat(source, &st) != 0 || (remove(target) != 0 && errno != ENOENT) ||
        (S_ISDIR(st.st_mode) ? mkdir(target, 0750) : mknod(target, S_IFREG | 0640, 0)) != 0) {
        return folder_fail(error, target);
    }
    return 0;
}

int subpath_mount(const char *volume, const char *path, const char *target, struct kvs_error *error)
{
    int folder = open(volume, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int found = folder >= 0 ? open_below(folder, path) : -1;
    char source[64];
    int err = 0;

    if (folder >= 0 && found < 0 && errno == ENOENT) {
        found = make_below(folder, path);
    }
    if (found < 0) {
        err = errno == EXDEV ? KVS_E_INVALID : folder_fail(error, path);
    }
    if (err == KVS_E_INVALID) {
        (void)snprintf(error->msg, sizeof error->msg,
                       "failed to prepare subPath: \"%.150s\" leads out of its volume", path);
    }
    if (err == 0) {
        err = make_target(target, found, error);
    }
    if (err == 0) {
        (void)snprintf(source, sizeof source, "/proc/self/fd/%d", found);
        if (mount(source, target, NULL, MS_BIND, NULL) != 0) {
            err = folder_fail(error, target);
        }
    }
    if (found >= 0) {
        (void)close(found);
    }
    if (folder >= 0) {
        (void)close(folder);
    }
    return err;
}

/* Only what is no mount any more can be removed: the kernel refuses the others. */
static bool clean_one(const char *path)
{
    while (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0) {
    }
    return remove(path) == 0 || errno == ENOENT;
}

static bool clean_folder(const char *path, unsigned depth)
{
    DIR *folder = opendir(path);
    const struct dirent *entry;
    bool clean = true;

    if (folder == NULL) {
        return errno == ENOENT;
    }
    while ((entry = readdir(folder)) != NULL) {
        char inside[PATH_BYTES];

        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) {
            continue;
        }
        (void)snprintf(inside, sizeof inside, "%s/%s", path, entry->d_name);
        clean = (depth > 0 ? clean_folder(inside, depth - 1) : clean_one(inside)) && clean;
    }
    (void)closedir(folder);
    return clean && rmdir(path) == 0;
}

bool subpath_clean(const char *folder)
{
    return clean_folder(folder, 1);
}
