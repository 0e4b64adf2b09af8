/* The file of a backup; docs/internals/backup-format.md describes it. */
#ifndef KEELSON_HOST_ARCHIVE_H
#define KEELSON_HOST_ARCHIVE_H

#include <stdio.h>

#include "cluster/backup/volumes.h"

enum { ARCHIVE_STATE_BYTES_MAX = 128 << 20 };

/* Where the parts come from, or go to. */
struct archive {
    const char *name;       /* for messages */
    yyjson_mut_val *keys;   /* age.h: public ones to write, secret ones to read; may be NULL */
    FILE *snapshot;         /* NULL: a worker has none; reading only verifies it */
    struct volumes volumes; /* its folder is NULL likewise; reading finds the others itself */
    bool skips_volumes;     /* reading stops before them */
};

/* `state` becomes cluster.json. */
bool archive_write(FILE *to, const struct archive *a, yyjson_mut_val *state);
/* Decrypts and decompresses as needed, verifies the checksums and returns cluster.json. Closes
 * `from`; if that is NULL, errno is the error. */
yyjson_mut_val *archive_read(FILE *from, const struct archive *a);

#endif
