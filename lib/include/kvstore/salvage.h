/* Makes a new data directory of all that verifies in a damaged one, and says what is lost. */
#ifndef KVSTORE_SALVAGE_H
#define KVSTORE_SALVAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kvstore/err.h"
#include "kvstore/types.h"

#ifdef __cplusplus
extern "C" {
#endif

enum kvs_loss_kind {
    /* The key `name` is left out. Its lost value was written at the revision `first`. */
    KVS_LOSS_KEY = 0,
    /* The key `name`, or those up to `range_end` as in a request, may be outdated, missing, or
     * present although they were deleted. */
    KVS_LOSS_UNCERTAIN = 1,
    /* The log's entries `first` to `last` are not applied. */
    KVS_LOSS_ENTRIES = 2,
    /* The time to live of the lease `first`. It keeps its keys, and is granted `last` seconds. */
    KVS_LOSS_LEASE = 3,
    /* The user or role `name` is left out. */
    KVS_LOSS_USER = 4,
    KVS_LOSS_ROLE = 5,
    /* `name` is a sentence that says what cannot be known. */
    KVS_LOSS_UNKNOWN = 6,
    /* The revisions `first` to `last` are compacted now. */
    KVS_LOSS_HISTORY = 7,
};

struct kvs_loss {
    enum kvs_loss_kind kind;
    struct kvs_view name;
    struct kvs_view range_end;
    int64_t first;
    int64_t last;
};

/* Later releases may add fields at the end. */
struct kvs_salvage_report {
    bool complete; /* it is proven that nothing but history is lost */
    bool exact;    /* it is proven that nothing is lost but what `losses` names */
    bool auth_enabled;
    kvs_revision revision; /* of the new store */
    int64_t n_keys;
    const struct kvs_loss *losses; /* by kind, then by name */
    size_t n_losses;
};

struct kvs_salvage_options {
    size_t size;              /* sizeof this struct */
    const char *from_dir;     /* the damaged data directory or snapshot file; only read */
    const char *from_wal_dir; /* its log; NULL or empty: inside of it */
    const char *data_dir;     /* the new one, with its log; absent or empty */
    bool disable_auth;        /* turns authentication off in the new store */
};

/* Writes the data directory of a one-member cluster with the same ids. If keys are or may be lost,
 * its revision is 1,000,000,000 higher and its history is compacted, so that clients list again.
 * Borrows `options`; the caller frees `ret_report`. Any thread; blocks.
 * KVS_E_INVALID (options, or `data_dir` is not empty), KVS_E_LOCKED (the member runs),
 * KVS_E_DAMAGED (nothing verifies), KVS_E_VERSION, KVS_E_IO, KVS_E_PERMISSION, KVS_E_FULL,
 * KVS_E_NOMEM; `ret_error` may be NULL. */
KVS_API KVS_MUST_USE int kvs_salvage(const struct kvs_salvage_options *options,
                                     struct kvs_salvage_report **ret_report,
                                     struct kvs_error *ret_error);

/* Frees the report and all that it points to. NULL is allowed. Any thread. */
KVS_API void kvs_salvage_report_free(struct kvs_salvage_report *report);

#ifdef __cplusplus
}
#endif

#endif
