/* Limits on what may be written under a prefix or by a user, and how much is there. In memory only;
 * apply_limit.c measures and persists.
 *
 * Maxima of keys and bytes are part of the state: a write is counted where it is applied, so that
 * all members refuse the same ones. Those of requests a second are the proposer's (node_limit.c):
 * here they are only remembered. */
#ifndef APPLY_LIMITS_H
#define APPLY_LIMITS_H

#include <stdbool.h>
#include <stddef.h>

#include "apply/codec.h"
#include "base/arena.h"
#include "base/attr.h"
#include "kvstore/limits.h"
#include "kvstore/types.h"

#define LIMITS_MAX             64 /* each is looked at for every write */
#define LIMIT_PREFIX_BYTES_MAX 1024
#define LIMIT_BYTES_MIN        5   /* of an encoded one */
#define LIMIT_USER_BYTES_MAX   480 /* as long as names of users */

struct limit {
    struct kvs_limit is; /* its views borrow from `names` */
    char *names;
    int64_t more_keys; /* what the entry that is looked at would add */
    int64_t more_bytes;
};

struct limit_table {
    struct limit items[LIMITS_MAX]; /* by user, then prefix */
    size_t n_items;
    uint64_t round; /* grows when a limit is set or ended */
};

void limits_clear(struct limit_table *t);

/* Whether such a limit can be: a user has a maximum of writes and nothing else. */
bool limit_is_valid(const struct kvs_limit *limit);

/* Whether it bounds the keys or bytes under its prefix. */
static inline bool limit_is_measured(const struct kvs_limit *limit)
{
    return limit->max_keys != 0 || limit->max_bytes != 0;
}

/* Whether the limit's prefix is one of the key's. */
bool limit_has_key(const struct kvs_limit *limit, struct kvs_view key);

/* Replaces that of the same prefix or user; copies. Without a maximum it is gone: then, and only
 * then, `ret_limit` is NULL. KVS_E_TOO_MANY_REQUESTS: LIMITS_MAX are there; KVS_E_NOMEM. */
KVS_MUST_USE int
limits_set(struct limit_table *t, const struct kvs_limit *limit, struct limit **ret_limit);

/* Whether somebody has to know how much is under the key. */
bool limits_count(const struct limit_table *t, struct kvs_view key);

/* An entry is looked at: nothing is added yet. */
void limits_begin(struct limit_table *t);

/* ... and would write `value_bytes` to the key, which has `had_bytes` now (-1: it is new). NULL, or
 * the limit that speaks against it. What takes no more room than before is always allowed. */
const struct limit *
limits_add(struct limit_table *t, struct kvs_view key, int64_t had_bytes, int64_t value_bytes);

/* The changes of an entry that was applied. */
void limits_applied(struct limit_table *t, const struct kvs_event *events, size_t n_events);

enum limit_of {
    LIMIT_OF_KEYS,
    LIMIT_OF_BYTES,
    LIMIT_OF_WRITES,
};

int limit_error(enum limit_of of);

/* The text of that error, and what it is about: ": at most 10 keys under ...". In `arena`; NULL:
 * out of memory. */
const char *limit_text(const struct kvs_limit *limit, enum limit_of of, struct arena *arena);

/* prefix b, user b, maxima of keys, bytes and writes u: in entries and in the store's file. */
void limit_encode(const struct kvs_limit *limit, struct buf *to);
void limit_decode(struct reader *r, struct kvs_limit *ret_limit);

#endif
