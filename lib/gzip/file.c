#include "gzip/file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/path.h"
#include "kvstore/err.h"

enum { CHUNK_BYTES = 64 * 1024 };

/* Whoever may not read the file `like` may not read the new one either. NULL after a failure. */
static gzFile create_like(const char *path, int like)
{
    struct stat st;
    gzFile file;
    int fd;

    if (fstat(like, &st) != 0) {
        return NULL;
    }
    (void)unlink(path); /* one that was left behind would keep its mode */
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, st.st_mode & 0666);
    if (fd < 0) {
        return NULL;
    }
    file = gzdopen(fd, "wb");
    if (file == NULL) {
        (void)close(fd);
    }
    return file;
}

static bool write_compressed(int in, const char *path)
{
    gzFile out = create_like(path, in);
    char chunk[CHUNK_BYTES];
    ssize_t n;

    if (out == NULL) {
        return false;
    }
    do {
        n = read(in, chunk, sizeof chunk);
    } while (n > 0 && gzwrite(out, chunk, (unsigned)n) == n);
    return gzclose(out) == Z_OK && n == 0;
}

int gzip_file(const char *path, bool follow_link)
{
    char temporary[PATH_MAX];
    char compressed[PATH_MAX];
    bool ok;
    int in;

    if (!path_format(temporary, sizeof temporary, "%s.tmp", path) ||
        !path_format(compressed, sizeof compressed, "%s.gz", path)) {
        return KVS_E_IO;
    }
    in = open(path, O_RDONLY | O_CLOEXEC | (follow_link ? 0 : O_NOFOLLOW));
    ok = in >= 0 && write_compressed(in, temporary) && rename(temporary, compressed) == 0;
    if (in >= 0) {
        (void)close(in);
    }
    (void)unlink(ok ? path : temporary);
    return ok ? 0 : KVS_E_IO;
}
