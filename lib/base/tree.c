#include "base/tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { DEPTH_MAX = 32 };

/* --- removal ---------------------------------------------------------------------------------- */

struct removal {
    int top; /* the directory that is being removed */
    uint64_t n_moved;
};

/* Each level holds a descriptor, so a directory that is too deep moves to the top. */
static int move_to_top(struct removal *r, int at, const char *name)
{
    char moved[40];

    do {
        (void)snprintf(moved, sizeof moved, ".deep-%llu", (unsigned long long)r->n_moved++);
        if (renameat(at, name, r->top, moved) == 0) {
            return 0;
        }
    } while (errno == ENOTEMPTY || errno == EEXIST || errno == ENOTDIR);
    return errno;
}

static int remove_entry(struct removal *r, int at, const char *name, unsigned depth);

static int remove_entries(struct removal *r, DIR *dir, unsigned depth)
{
    const struct dirent *entry;
    int err = 0;

    while (err == 0 && (entry = readdir(dir)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            err = remove_entry(r, dirfd(dir), entry->d_name, depth);
        }
    }
    return err;
}

static int empty_directory(struct removal *r, int at, const char *name, unsigned depth)
{
    int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    uint64_t n_moved;
    int err;

    if (dir == NULL) {
        err = errno;
        if (fd >= 0) {
            (void)close(fd);
        }
        return err;
    }
    if (depth == 0) {
        r->top = fd;
    }
    do {
        n_moved = r->n_moved;
        rewinddir(dir);
        err = remove_entries(r, dir, depth + 1);
    } while (err == 0 && depth == 0 && n_moved != r->n_moved);
    (void)closedir(dir);
    return err;
}

/* A directory is entered only after the kernel has called it not empty: for a mount point it says
 * EBUSY first. Comparing st_dev would miss bind mounts. */
static int remove_entry(struct removal *r, int at, const char *name, unsigned depth)
{
    int err;

    if (unlinkat(at, name, 0) == 0 || errno == ENOENT ||
        (errno == EISDIR && unlinkat(at, name, AT_REMOVEDIR) == 0)) {
        return 0;
    }
    if (errno != ENOTEMPTY && errno != EEXIST) {
        return errno;
    }
    if (depth == DEPTH_MAX) {
        return move_to_top(r, at, name);
    }
    err = empty_directory(r, at, name, depth);
    return err == 0 && unlinkat(at, name, AT_REMOVEDIR) != 0 ? errno : err;
}

int tree_remove(const char *path)
{
    return remove_entry(&(struct removal){.top = -1}, AT_FDCWD, path, 0);
}

/* --- mounts ----------------------------------------------------------------------------------- */

/* `path` as the kernel's list of mounts has it. False with errno. */
static bool resolve(const char *path, char real[PATH_MAX + NAME_MAX + 2])
{
    const char *name = strrchr(path, '/');
    char parent[PATH_MAX];
    size_t len;

    if (name == NULL) {
        errno = EINVAL;
        return false;
    }
    (void)snprintf(parent, sizeof parent, "%.*s/", (int)(name - path), path);
    if (realpath(parent, real) == NULL) {
        return false;
    }
    len = strcmp(real, "/") == 0 ? 0 : strlen(real);
    (void)snprintf(real + len, NAME_MAX + 2, "%s", name);
    return true;
}

bool tree_mounts(const char *path, struct buf *to)
{
    char real[PATH_MAX + NAME_MAX + 2];
    char line[4 * PATH_MAX];
    struct mntent mount;
    FILE *mounts;
    size_t len;

    if (!resolve(path, real)) {
        return errno == ENOENT;
    }
    mounts = setmntent("/proc/self/mounts", "re");
    if (mounts == NULL) {
        return false;
    }
    len = strlen(real);
    while (getmntent_r(mounts, &mount, line, sizeof line) != NULL) {
        const char *point = mount.mnt_dir;

        if (strncmp(point, real, len) == 0 && (point[len] == '\0' || point[len] == '/')) {
            buf_append(to, point, strlen(point) + 1);
        }
    }
    (void)endmntent(mounts);
    return !to->failed;
}
