/* The members of a tar archive: ustar, with GNU's long names and binary numbers where those do not
 * fit, and with extended attributes in pax headers. Prints nothing, and only tar_sum uses scratch
 * memory. False sets errno. */
#ifndef CLUSTER_BACKUP_TAR_H
#define CLUSTER_BACKUP_TAR_H

#include <limits.h>
#include <stdio.h>

#include "cluster/script/scratch.h"

enum { TAR_CHUNK_BYTES = 64 * 1024, TAR_ATTRIBUTE_BYTES = 256 };
enum { TAR_FILE = '0', TAR_HARD_LINK = '1', TAR_LINK = '2', TAR_FOLDER = '5', TAR_PIPE = '6' };

struct tar {
    FILE *file; /* borrowed */
    struct evp_md_ctx_st *hash;
    struct buf extended; /* the pax records of the entry that is written next, or was read last */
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

/* Gives the next entry an extended attribute. E2BIG if they exceed 1 MiB together. */
bool tar_add_attribute(struct tar *t, const char *name, struct kvs_view value);
/* Takes the next one off a view of `extended`. False at its end, or where it is malformed. */
bool tar_next_attribute(struct kvs_view *records,
                        char ret_name[TAR_ATTRIBUTE_BYTES],
                        struct kvs_view *ret_value);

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
