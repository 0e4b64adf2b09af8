/* The records of a damaged file with sums, found without LMDB and without trusting any page.
 *
 * Every page is searched, free ones included, so the records are of several states of the store.
 * A table's digest then tells which of them make up one state. Keys are kept in memory, values
 * stay in the file. All calls block; any one thread. */
#ifndef BACKEND_CARVE_H
#define BACKEND_CARVE_H

#include "backend/backend.h"
#include "base/buf.h"

struct carve;

struct carved {
    struct kvs_view key;
    uint64_t at; /* of the checksum and the value, in the file */
    uint32_t len;
    uint32_t sum; /* as stored */
    uint32_t page;
    uint8_t table;
    uint8_t found_by;
    bool broken; /* its checksum is wrong, and there is no intact copy; the key may be wrong too */
    bool live;   /* of the proven state; without a proof: on a page that is not known to be free */
};

enum carve_proof {
    CARVE_UNPROVEN, /* records may be missing, and live ones may be outdated */
    CARVE_BROKEN,   /* the live records are exactly the table's, but some are broken */
    CARVE_WHOLE,
};

/* Reads the whole file; a missing one has no records. KVS_E_IO with errno, KVS_E_NOMEM. */
KVS_MUST_USE int carve_open(const char *path, struct carve **ret_carve);
void carve_close(struct carve *c); /* NULL is allowed */

/* In key order, with all copies and versions. Borrowed until carve_close. */
const struct carved *carve_table(const struct carve *c, enum backend_table table, size_t *ret_n);

/* The verified value; borrowed until the next call. KVS_E_DAMAGED, KVS_E_NOMEM. */
KVS_MUST_USE int carve_value(struct carve *c, const struct carved *r, struct kvs_view *ret_value);

/* Sets `live` in all tables but BACKEND_META for the state to which `state`, a record of that
 * table, belongs. NULL: there is none, and nothing is proven. KVS_E_DAMAGED, KVS_E_VERSION,
 * KVS_E_NOMEM. */
KVS_MUST_USE int carve_prove(struct carve *c,
                             const struct carved *state,
                             enum carve_proof ret_proofs[BACKEND_TABLE_COUNT]);

#endif
