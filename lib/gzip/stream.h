/* Decompression of a stream. Blocking; any thread. */
#ifndef GZIP_STREAM_H
#define GZIP_STREAM_H

#include <stdio.h>

enum { GZIP_FIRST_BYTE = 0x1f };

/* Reading fails with EBADMSG if `from` is damaged or truncated. fclose also closes `from`. NULL:
 * out of memory. */
FILE *gzip_decompress(FILE *from);

#endif
