/* For targets whose parsers read files: a directory that lasts as long as the process. */
#ifndef TEST_FUZZ_WORK_DIR_H
#define TEST_FUZZ_WORK_DIR_H

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file.h"
#include "base/tree.h"

enum { WORK_PATH_BYTES = 96 };

static char work_dir[32];

static inline void work_dir_remove(void)
{
    (void)tree_remove(work_dir);
}

/* In memory if possible, since the product syncs what it writes. */
static inline void work_dir_make(void)
{
    (void)snprintf(work_dir, sizeof work_dir, "%s/keelson-fuzz-XXXXXX",
                   access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    kvs_assert(mkdtemp(work_dir) != NULL && atexit(work_dir_remove) == 0);
}

static inline const char *work_path(char ret_path[WORK_PATH_BYTES], const char *name)
{
    (void)snprintf(ret_path, WORK_PATH_BYTES, "%s/%s", work_dir, name);
    return ret_path;
}

static inline void work_write(const char *path, struct kvs_view content)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    kvs_assert(fd >= 0 && file_write_all(fd, content) == 0 && close(fd) == 0);
}

/* Replaces the content of `to`. */
static inline void work_read(const char *path, struct buf *to)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    off_t size = lseek(fd, 0, SEEK_END);

    buf_clear(to);
    kvs_assert(size >= 0 && buf_reserve(to, (size_t)size + 1) != NULL);
    kvs_assert(pread(fd, to->data, (size_t)size, 0) == size && close(fd) == 0);
    to->len = (size_t)size;
}

#endif
