/* Whole environments: copying one, verifying a copy, putting one in another's place. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "backend/backend_int.h"

#define BACKEND_PATH_MAX 4096
#define NEXT_SUMS_FILE   "sums.part"

/* A file of `dir` without a name: gone with its last descriptor, even after a crash. */
static int backend_temp_file(const char *dir, int *ret_fd)
{
    char path[BACKEND_PATH_MAX];
    int fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    if (fd >= 0) {
        *ret_fd = fd;
        return 0;
    }
    if (!path_format(path, sizeof path, "%s/copy.XXXXXX", dir)) {
        return ENAMETOOLONG;
    }
    fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0) {
        return errno;
    }
    (void)unlink(path);
    *ret_fd = fd;
    return 0;
}

int backend_copy(struct backend *b, const char *dir, int *ret_fd, uint64_t *ret_bytes)
{
    struct stat st;
    int fd;
    int rc = backend_temp_file(dir, &fd);

    if (rc != 0) {
        return backend_translate(NULL, rc);
    }
    rc = backend_copy_pages(b, fd);
    if (rc == 0 && fstat(fd, &st) != 0) {
        rc = KVS_E_IO;
    }
    if (rc != 0) {
        (void)close(fd);
        return rc;
    }
    *ret_fd = fd;
    *ret_bytes = (uint64_t)st.st_size;
    return 0;
}

int backend_shrink(struct backend *b, const char *dir, bool *ret_replaced)
{
    char path[BACKEND_PATH_MAX];
    int fd;
    int rc;

    *ret_replaced = false;
    if (!path_format(path, sizeof path, "%s/shrink.part", dir)) {
        return KVS_E_IO;
    }
    fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600); /* one may be left of a crash */
    if (fd < 0) {
        return backend_translate(NULL, errno);
    }
    rc = backend_copy_pages(b, fd);
    (void)close(fd); /* what it has not written is found by the sync */
    if (rc == 0) {
        rc = backend_verify(
            path, &(struct backend_options){.dir = dir, .large_bytes = b->options.large_bytes},
            NULL);
    }
    if (rc != 0) {
        (void)unlink(path);
        return rc;
    }
    *ret_replaced = true;
    return backend_replace(dir, path);
}

int backend_verify(const char *path,
                   const struct backend_options *options,
                   struct kvs_error *ret_error)
{
    struct verified v = {.check = options->check, .pages.fd = open(path, O_RDONLY | O_CLOEXEC)};
    char sums[PATH_MAX];
    int err;

    if (v.pages.fd < 0) {
        (void)pages_fault(&v.pages, "%s", strerror(errno));
        return verify_report(&v, KVS_E_IO, ret_error);
    }
    err = verify_report(&v, verify_whole(&v, NULL), ret_error);
    if (err == 0 && options->large_bytes > 0 &&
        v.pages.n_file * v.pages.page_bytes >= options->large_bytes &&
        backend_path(options->dir, NEXT_SUMS_FILE, sums)) {
        page_sums_save(&v.sums, &v.pages, sums);
    }
    verify_fini(&v);
    return err;
}

/* Sums that belong to another file do no harm. */
static void backend_replace_sums(const char *dir)
{
    char next[PATH_MAX];
    char sums[PATH_MAX];

    if (backend_path(dir, NEXT_SUMS_FILE, next) && backend_path(dir, BACKEND_SUMS_FILE, sums) &&
        rename(next, sums) != 0) {
        (void)unlink(sums);
    }
}

static int backend_sync_path(const char *path, int flags)
{
    int fd = open(path, flags | O_CLOEXEC);
    int result = 0;

    if (fd < 0) {
        return KVS_E_IO;
    }
    if (fsync(fd) != 0) {
        result = KVS_E_IO;
    }
    (void)close(fd);
    return result;
}

int backend_replace(const char *dir, const char *path)
{
    char data[BACKEND_PATH_MAX];

    if ((size_t)snprintf(data, sizeof data, "%s/data.mdb", dir) >= sizeof data) {
        return KVS_E_IO;
    }
    if (backend_sync_path(path, O_RDWR) != 0 || rename(path, data) != 0) {
        return KVS_E_IO;
    }
    backend_replace_sums(dir);
    return backend_sync_path(dir, O_RDONLY | O_DIRECTORY);
}
