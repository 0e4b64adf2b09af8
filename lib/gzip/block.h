/* Fast compression of bytes in memory. Any thread. */
#ifndef GZIP_BLOCK_H
#define GZIP_BLOCK_H

#include "base/buf.h"

/* Appends to `to`. False if out of memory. */
KVS_MUST_USE bool gzip_deflate(struct kvs_view plain, struct buf *to);

/* Appends the `plain_len` bytes that gzip_deflate was given. False if out of memory. */
KVS_MUST_USE bool gzip_inflate(struct kvs_view deflated, size_t plain_len, struct buf *to);

#endif
