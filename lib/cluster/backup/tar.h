/* The members of a tar archive: ustar, with GNU's long names and binary numbers where those do not
 * fit. Prints nothing, and only tar_sum uses scratch memory. False sets errno. */
#ifndef CLUSTER_BACKUP_TAR_H
#define CLUSTER_BACKUP_TAR_H

#include <limits.h>
#include <stdio.h>

#include "cluster/script/scratch.h"

enum { TAR_CHUNK_BYTES = 64 * 1024 };
enum { TAR_FILE = '0', TAR_HARD_LINK = '1', TAR_LINK = '2', TAR_FOLDER = '5', TAR_PIPE = '6' };

struct tar {
    FILE *file; /* borrowed */
    struct evp_md_ctx_st *hash;
};

struct tar_entry {
    char name[PATH_MAX];
    char link[PATH_MAX];
    char type;
    uint64_t mode;
    uint64_t uid;
    uint64_t gid;
    uint64_t size;
    uint64_t time_s;
};

struct tar tar_open(FILE *file);
void tar_close(struct tar *t);
/* The SHA-256, in hexadecimal, of the bytes since the last call. */
const char *tar_sum(struct tar *t);

/* A member is an entry, `size` bytes and padding. */
bool tar_put_entry(struct tar *t, const struct tar_entry *e);
bool tar_put(struct tar *t, const void *data, size_t len);
bool tar_put_padding(struct tar *t, uint64_t size);
bool tar_put_end(struct tar *t);

bool tar_get_entry(struct tar *t, struct tar_entry *e);
bool tar_get(struct tar *t, void *data, size_t len);
bool tar_get_padding(struct tar *t, uint64_t size);
/* Reads the rest, so that the streams below verify their ends. */
bool tar_get_end(struct tar *t);

/* Sets errno to EBADMSG, and returns false. */
bool tar_damaged(void);

#endif
