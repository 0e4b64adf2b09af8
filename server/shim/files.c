#include "files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"

enum { PIECE_BYTES = 2048, FILE_MAX = 16 << 20 };

const char *files_read_fd(int fd, struct buf *to)
{
    ssize_t n;

    buf_clear(to);
    (void)lseek(fd, 0, SEEK_SET);
    while (to->len < FILE_MAX && (n = read(fd, buf_reserve(to, PIECE_BYTES), PIECE_BYTES)) > 0) {
        to->len += (size_t)n;
    }
    *buf_reserve(to, 1) = 0;
    return (const char *)to->data;
}

const char *files_read(const char *folder, const char *name, struct buf *to)
{
    char path[PATH_MAX];
    const char *text;
    int fd;

    (void)path_format(path, sizeof path, "%s/%s", folder, name);
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    text = files_read_fd(fd, to);
    files_close(&fd);
    return text;
}

bool files_write(const char *folder, const char *name, struct kvs_view content)
{
    char path[PATH_MAX];
    bool ok;
    int fd;

    (void)path_format(path, sizeof path, "%s/%s", folder, name);
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    ok = fd >= 0 && file_write_all(fd, content) == 0;
    files_close(&fd);
    return ok;
}

void files_remove(const char *folder, const char *name)
{
    char path[PATH_MAX];

    (void)path_format(path, sizeof path, "%s/%s", folder, name);
    (void)unlink(path);
}

uint64_t files_number(const char *text, const char *key)
{
    size_t len = strlen(key);

    while (len > 0 && (strncmp(text, key, len) != 0 || text[len] != ' ')) {
        text = strchr(text, '\n');
        if (text++ == NULL) {
            return 0;
        }
    }
    text += len + (len > 0);
    return strncmp(text, "max", 3) == 0 ? UINT64_MAX : strtoull(text, NULL, 10);
}

void files_close(int *fd)
{
    int saved = errno;

    if (*fd >= 0) {
        (void)close(*fd);
        *fd = -1;
    }
    errno = saved;
}
