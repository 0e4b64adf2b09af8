#include "node/memory_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "base/tree.h"
#include "base/view.h"
#include "replica/disk.h"
#include "base/fork.h"

#define MEMORY_ROOT   "/dev/shm"
#define MEMORY_PREFIX "kvstore-in-memory."

enum { MEMORY_ATTEMPTS = 16 };

/* False if the directory is in use, gone, or another user's. */
static bool memory_lock(struct memory_dir *dir)
{
    struct stat st;

    dir->fd = open(dir->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (dir->fd < 0) {
        return false;
    }
    if (flock(dir->fd, LOCK_EX | LOCK_NB) == 0 && fstat(dir->fd, &st) == 0 && st.st_nlink > 0 &&
        st.st_uid == geteuid()) {
        fork_closes(dir->fd);
        return true;
    }
    (void)close(dir->fd);
    return false;
}

void memory_dir_remove(struct memory_dir *dir)
{
    if (dir->path[0] != '\0') {
        (void)tree_remove(dir->path); /* the next node tries again */
        fork_keeps(dir->fd);
        (void)close(dir->fd);
        dir->path[0] = '\0';
    }
}

static int memory_sweep(void *ctx, const char *name)
{
    struct memory_dir dir;

    (void)ctx;
    if (view_starts_with(view_str(name), MEMORY_PREFIX) &&
        path_format(dir.path, sizeof dir.path, MEMORY_ROOT "/%s", name) && memory_lock(&dir)) {
        memory_dir_remove(&dir);
    }
    return 0;
}

int memory_dir_create(struct memory_dir *ret_dir, struct kvs_error *ret_error)
{
    struct statfs fs;

    if (statfs(MEMORY_ROOT, &fs) != 0 || fs.f_type != TMPFS_MAGIC) {
        return error_set(ret_error, KVS_E_IO, "in_memory needs a tmpfs at " MEMORY_ROOT);
    }
    (void)disk_posix()->list(NULL, MEMORY_ROOT, memory_sweep, NULL); /* not needed to go on */
    /* Another node's sweep may take a new directory before it is locked. */
    for (int i = 0; i < MEMORY_ATTEMPTS; i++) {
        struct memory_dir dir = {.path = MEMORY_ROOT "/" MEMORY_PREFIX "XXXXXX"};

        if (mkdtemp(dir.path) != NULL && memory_lock(&dir)) {
            *ret_dir = dir;
            return 0;
        }
    }
    return error_set(ret_error, KVS_E_IO, "cannot create a directory in " MEMORY_ROOT ": %s",
                     strerror(errno));
}
