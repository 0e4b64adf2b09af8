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
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/path.h"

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

/* --- usage ------------------------------------------------------------------------------------ */

struct level {
    int fd; /* below DEPTH_MAX, -1 while a subdirectory is open */
    ino_t inode;
    size_t names_at; /* where its part of `names` begins */
};

struct survey {
    struct tree_usage usage;
    struct buf levels; /* from the top to the current directory */
    struct buf names;  /* of subdirectories that are still to be entered, each with its NUL */
};

/* True for a directory that is not a mount point. */
static bool survey_count(struct survey *s, int at, const char *name, dev_t device)
{
    struct statx st;

    if (statx(at, name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, STATX_TYPE | STATX_BLOCKS, &st) !=
        0) {
        return false;
    }
    s->usage.bytes += st.stx_blocks * S_BLKSIZE;
    s->usage.inodes++;
    return S_ISDIR(st.stx_mode) && (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0 &&
           makedev(st.stx_dev_major, st.stx_dev_minor) == device;
}

static struct level *survey_current(const struct survey *s)
{
    return s->levels.len == 0 ? NULL : (struct level *)(void *)(s->levels.data + s->levels.len) - 1;
}

static void level_close(struct level *l)
{
    if (l->fd >= 0) {
        (void)close(l->fd);
        l->fd = -1;
    }
}

/* Counts the entries of a directory, and makes it the current one. */
static void survey_enter(struct survey *s, int at, const char *name)
{
    struct level next = {.fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC),
                         .names_at = s->names.len};
    const struct dirent *entry;
    struct stat st;
    DIR *dir;

    if (next.fd < 0 || fstat(next.fd, &st) != 0 || buf_reserve(&s->levels, sizeof next) == NULL ||
        (dir = fdopendir(next.fd)) == NULL) {
        level_close(&next);
        return;
    }
    while ((entry = readdir(dir)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            survey_count(s, next.fd, entry->d_name, st.st_dev)) {
            buf_append(&s->names, entry->d_name, strlen(entry->d_name) + 1);
        }
    }
    next.inode = st.st_ino;
    next.fd = fcntl(next.fd, F_DUPFD_CLOEXEC, 0);
    (void)closedir(dir);
    if (s->levels.len > DEPTH_MAX * sizeof next) {
        level_close(survey_current(s));
    }
    buf_append(&s->levels, &next, sizeof next);
}

/* If the directory has been moved, ".." is another one, and the rest of its parent is skipped. */
static void survey_leave(struct survey *s)
{
    struct level *left = survey_current(s);
    struct level *parent;
    struct stat st;

    s->levels.len -= sizeof *left;
    parent = survey_current(s);
    if (parent != NULL && parent->fd < 0) {
        parent->fd = openat(left->fd, "..", O_PATH | O_CLOEXEC);
        if (fstat(parent->fd, &st) != 0 || st.st_ino != parent->inode) {
            level_close(parent);
        }
    }
    level_close(left);
}

struct tree_usage tree_measure(const char *path)
{
    struct survey s = {0};
    const struct level *current;

    (void)survey_count(&s, AT_FDCWD, path, 0);
    survey_enter(&s, AT_FDCWD, path);
    while ((current = survey_current(&s)) != NULL) {
        if (s.names.len == current->names_at) {
            survey_leave(&s);
        } else {
            const uint8_t *before = memrchr(s.names.data, 0, s.names.len - 1);

            s.names.len = before == NULL ? 0 : (size_t)(before + 1 - s.names.data);
            survey_enter(&s, current->fd, (const char *)s.names.data + s.names.len);
        }
    }
    buf_fini(&s.levels);
    buf_fini(&s.names);
    return s.usage;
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
    if (!path_format(parent, sizeof parent, "%.*s/", (int)(name - path), path)) {
        return false;
    }
    if (realpath(parent, real) == NULL) {
        return false;
    }
    len = strcmp(real, "/") == 0 ? 0 : strlen(real);
    return path_format(real + len, NAME_MAX + 2, "%s", name);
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
