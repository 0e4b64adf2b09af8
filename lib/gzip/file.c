#include "gzip/file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>
#include <zlib.h>

#include "kvstore/err.h"

enum { CHUNK_BYTES = 64 * 1024 };

static bool write_compressed(int in, const char *path)
{
    gzFile out = gzopen(path, "wbe");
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

    if (snprintf(temporary, sizeof temporary, "%s.tmp", path) >= PATH_MAX ||
        snprintf(compressed, sizeof compressed, "%s.gz", path) >= PATH_MAX) {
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
