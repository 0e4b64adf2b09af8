/* Text files as people save them: some programs begin a file with a byte-order mark, and some, on
 * Windows, write UTF-16. Whoever reads a text that was written by hand or by other programs reads
 * it here, and gets UTF-8 without a mark. Blocking; any thread. */
#ifndef BASE_TEXT_FILE_H
#define BASE_TEXT_FILE_H

#include "base/buf.h"
#include "kvstore/err.h"

/* Puts the whole file into `to`, in place of what is there. KVS_E_IO, KVS_E_TOO_LONG (more than
 * `bytes_max`), KVS_E_MALFORMED (marked as UTF-16, and is not), KVS_E_NOMEM, in words with the
 * file's name in `error` (may be NULL). */
KVS_MUST_USE int
text_file_read(const char *path, size_t bytes_max, struct buf *to, struct kvs_error *error);

/* The same for a text that is there already. False: KVS_E_MALFORMED, or `text->failed`. */
KVS_MUST_USE bool text_decode(struct buf *text);

#endif
