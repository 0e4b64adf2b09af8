#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"

int file_write_all(int fd, struct kvs_view data)
{
    const char *at = data.data;
    size_t left = data.len;

    while (left > 0) {
        ssize_t n = write(fd, at, left);

        if (n < 0 && errno != EINTR) {
            return errno;
        }
        if (n > 0) {
            at += n;
            left -= (size_t)n;
        }
    }
    return 0;
}

static int make_dir(const char *path, mode_t mode)
{
    return mkdir(path, mode) == 0 || errno == EEXIST ? 0 : errno;
}

int file_make_dirs(const char *path, mode_t mode)
{
    char parent[PATH_MAX];
    size_t len = strlen(path);
    int err = make_dir(path, mode);

    if (err != ENOENT) {
        return err;
    }
    if (len >= sizeof parent) {
        return ENAMETOOLONG;
    }
    memcpy(parent, path, len + 1);
    for (size_t i = 1; i < len; i++) {
        if (path[i] != '/') {
            continue;
        }
        parent[i] = '\0';
        err = make_dir(parent, mode);
        if (err != 0) {
            return err;
        }
        parent[i] = '/';
    }
    return make_dir(path, mode);
}

/* Returns a descriptor, or -1 with errno set. */
static int open_temporary(const char *path, const struct file_options *o, char ret_name[PATH_MAX])
{
    int len;

    if (o->temporary != NULL) {
        len = snprintf(ret_name, PATH_MAX, "%s", o->temporary);
    } else {
        len = snprintf(ret_name, PATH_MAX, "%s.%s", path, o->concurrent ? "XXXXXX" : "new");
    }
    if (len >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return -1;
    }
    if (o->concurrent) {
        return mkostemp(ret_name, O_CLOEXEC);
    }
    return open(ret_name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, o->mode);
}

static int fill_temporary(int fd, struct kvs_view content, const struct file_options *o)
{
    int err;

    /* The owner comes first: changing it clears the set-user-ID and set-group-ID bits. */
    if (o->set_owner && fchown(fd, o->uid, o->gid) != 0) {
        return errno;
    }
    if (o->exact_mode && fchmod(fd, o->mode) != 0) {
        return errno;
    }
    err = file_write_all(fd, content);
    if (err == 0 && o->sync && fsync(fd) != 0) {
        return errno;
    }
    return err;
}

static int overwrite(const char *path, struct kvs_view content)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    int err;

    if (fd < 0) {
        return errno;
    }
    err = file_write_all(fd, content);
    if (err == 0 && (ftruncate(fd, (off_t)content.len) != 0 || fsync(fd) != 0)) {
        err = errno;
    }
    (void)close(fd);
    return err;
}

int file_replace(const char *path, struct kvs_view content, const struct file_options *options)
{
    char temporary[PATH_MAX];
    int err;
    int fd;

    kvs_assert(!options->concurrent || (options->exact_mode && options->temporary == NULL));
    fd = open_temporary(path, options, temporary);
    if (fd < 0) {
        return errno;
    }
    err = fill_temporary(fd, content, options);
    if (close(fd) != 0 && err == 0) {
        err = errno;
    }
    if (err == 0 && options->create_only) {
        err = link(temporary, path) == 0 || errno == EEXIST ? 0 : errno;
    } else if (err == 0) {
        if (rename(temporary, path) == 0) {
            return 0;
        }
        err = errno;
    }
    (void)unlink(temporary);
    return err == EBUSY && options->may_overwrite ? overwrite(path, content) : err;
}

int file_copy(const char *from, const char *to, mode_t mode, bool sync)
{
    int in = open(from, O_RDONLY | O_CLOEXEC);
    int out = in < 0 ? -1 : open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    ssize_t sent = out < 0 ? -1 : ioctl(out, FICLONE, in) == 0 ? 0 : 1;
    int err;

    while (sent > 0) {
        sent = sendfile(out, in, NULL, 1 << 30);
    }
    err = sent < 0 || (sync && fsync(out) != 0) ? errno : 0;
    if (out >= 0 && close(out) != 0 && err == 0) {
        err = errno;
    }
    if (in >= 0) {
        (void)close(in);
    }
    return err;
}
