/* Inside lib/backend only: the tables, the checksums of their records, and their digests. */
#ifndef BACKEND_SUMS_H
#define BACKEND_SUMS_H

#include "backend/backend.h"

struct backend_table_info {
    const char *name;
    unsigned flags;
};

extern const struct backend_table_info backend_tables[BACKEND_TABLE_COUNT];

#define BACKEND_SUM_BYTES     4
#define BACKEND_DIGESTS_BYTES (1 + 16 * BACKEND_TABLE_COUNT)

struct backend_digest {
    uint64_t sum; /* of the records' checksums */
    uint64_t count;
};

static inline void backend_digest_add(struct backend_digest *d, uint32_t sum, int sign)
{
    d->sum = sign > 0 ? d->sum + sum : d->sum - sum;
    d->count = sign > 0 ? d->count + 1 : d->count - 1;
}

extern const struct kvs_view backend_key_digests;

uint32_t backend_sum(enum backend_table table, struct kvs_view key, struct kvs_view value);

/* Whether a record has no checksum; whether it counts in its table's digest. */
bool backend_is_bare(enum backend_table table, struct kvs_view key);
bool backend_is_digested(enum backend_table table, struct kvs_view key);

/* Takes the checksum off `value`. False if it is wrong. */
bool backend_unwrap(enum backend_table table, struct kvs_view key, struct kvs_view *value);

void backend_digests_encode(const struct backend_digest digests[BACKEND_TABLE_COUNT],
                            uint8_t to[BACKEND_DIGESTS_BYTES]);
KVS_MUST_USE int backend_digests_decode(struct kvs_view from,
                                        struct backend_digest ret_digests[BACKEND_TABLE_COUNT]);

#endif
