#include "kube/node/kubelet/driver/volumes/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "base/tree.h"

int folder_fail(struct kvs_error *error, const char *path)
{
    return error_errno(error, path);
}

void folder_path(const struct pod *p, char path[PATH_BYTES], const char *format, ...)
{
    char rest[PATH_BYTES];
    va_list args;

    va_start(args, format);
    (void)path_vformat(rest, sizeof rest, format, args); /* then the whole does not fit either */
    va_end(args);
    (void)path_format(path, PATH_BYTES, "%s/pods/%s%s", p->kubelet->options.root_dir,
                      p->worker->uid, rest);
}

int folder_check_path(struct kvs_view path, struct kvs_error *error)
{
    if (path.len >= PATH_BYTES || (path.len > 0 && memchr(path.data, '\0', path.len) != NULL)) {
        return error_set(error, KVS_E_INVALID,
                         "path \"%.100s\" has a NUL character or more than %d bytes",
                         (const char *)path.data, PATH_BYTES - 1);
    }
    return 0;
}

int folder_make(const char *path, mode_t mode, struct kvs_error *error)
{
    if (mkdir(path, mode) != 0) {
        return errno == EEXIST ? 0 : folder_fail(error, path);
    }
    return chmod(path, mode) != 0 ? folder_fail(error, path) : 0; /* whatever the umask is */
}

int folder_make_all(const char *path, struct kvs_error *error)
{
    errno = file_make_dirs(path, 0755);
    return errno == 0 ? 0 : folder_fail(error, path);
}

int folder_write(const char *path, mode_t mode, struct kvs_view text, struct kvs_error *error)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, mode);
    int err = 0;

    if (fd < 0) {
        return folder_fail(error, path);
    }
    /* Truncated last: running containers have /etc/hosts mounted, and the disk may be full. */
    if (fchmod(fd, mode) != 0 || file_write_all(fd, text) != 0 ||
        ftruncate(fd, (off_t)text.len) != 0) {
        err = folder_fail(error, path);
    }
    (void)close(fd);
    return err;
}

static bool read_part(const char *path, bool end, size_t most, struct buf *to)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | (end ? O_NOFOLLOW : 0));
    ssize_t n;

    if (fd < 0) {
        return false;
    }
    if (end) {
        (void)lseek(fd, -(off_t)most, SEEK_END); /* refused where the file is shorter */
    }
    n = read(fd, buf_reserve(to, most), most);
    (void)close(fd);
    to->len += n > 0 ? (size_t)n : 0;
    return n >= 0;
}

bool folder_read(const char *path, size_t most, struct buf *to)
{
    return read_part(path, false, most, to);
}

bool folder_read_end(const char *path, size_t most, struct buf *to)
{
    return read_part(path, true, most, to);
}

bool folder_unmount(const char *path)
{
    BUF(points);
    bool ok;

    ok = tree_mounts(path, &points);
    for (size_t at = 0; ok && at < points.len; at += strlen((char *)points.data + at) + 1) {
        const char *point = (const char *)points.data + at;

        /* Else the mounts below a shared one would also be unmounted where they came from. */
        (void)mount(NULL, point, NULL, MS_REC | MS_SLAVE, NULL);
        (void)umount2(point, MNT_DETACH | UMOUNT_NOFOLLOW);
    }
    if (ok && points.len > 0) {
        buf_clear(&points);
        ok = tree_mounts(path, &points) && points.len == 0;
    }
    return ok;
}
