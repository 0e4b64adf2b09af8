#include "gzip/stream.h"

#include <errno.h>
#include <stdbool.h>
#include <zlib.h>

#include "base/alloc.h"

enum { CHUNK_BYTES = 64 * 1024, GZIP_ONLY = 16 + MAX_WBITS };

struct inflation {
    FILE *from;
    z_stream z;
    bool may_end; /* a member is complete; another may follow */
    Bytef input[CHUNK_BYTES];
};

static ssize_t inflation_read(void *cookie, char *data, size_t len)
{
    struct inflation *f = cookie;
    uInt room = len < CHUNK_BYTES ? (uInt)len : CHUNK_BYTES;

    f->z.next_out = (Bytef *)data;
    f->z.avail_out = room;
    while (f->z.avail_out == room) {
        int status;

        if (f->z.avail_in == 0) {
            f->z.next_in = f->input;
            f->z.avail_in = (uInt)fread(f->input, 1, sizeof f->input, f->from);
        }
        if (ferror(f->from) != 0) {
            return -1;
        }
        if (f->z.avail_in == 0 && f->may_end) {
            break;
        }
        status = inflate(&f->z, Z_NO_FLUSH);
        f->may_end = status == Z_STREAM_END;
        if ((f->may_end ? inflateReset(&f->z) : status) != Z_OK) {
            errno = EBADMSG;
            return -1;
        }
    }
    return room - f->z.avail_out;
}

static int inflation_close(void *cookie)
{
    struct inflation *f = cookie;
    FILE *from = f->from;

    (void)inflateEnd(&f->z);
    kvs_free(f);
    return from == NULL ? 0 : fclose(from);
}

FILE *gzip_decompress(FILE *from)
{
    const cookie_io_functions_t functions = {.read = inflation_read, .close = inflation_close};
    struct inflation *f = kvs_calloc(1, sizeof *f);
    FILE *stream =
        f != NULL && inflateInit2(&f->z, GZIP_ONLY) == Z_OK ? fopencookie(f, "r", functions) : NULL;

    if (stream != NULL) {
        f->from = from;
    } else if (f != NULL) {
        (void)inflation_close(f);
    }
    return stream;
}
