/* The keys that a Range returns, chosen from those that a walk offers in key order. With a limit it
 * holds at most twice that many. */
#ifndef MVCC_RANGE_PICK_H
#define MVCC_RANGE_PICK_H

#include "base/arena.h"
#include "mvcc/record.h"

/* Set the first two fields and zero the rest. */
struct range_pick {
    const struct kvs_range_req *req;
    struct arena *arena;
    struct kvs_kv *kvs;
    size_t n;
    size_t capacity;
    bool more; /* some were dropped; the last of the limit is then the one to beat */
};

bool range_has_filter(const struct kvs_range_req *req);
bool range_is_in_key_order(const struct kvs_range_req *req);

/* Keeps the record if it passes the filters and may be within the limit. KVS_E_NOMEM. */
KVS_MUST_USE int range_pick_offer(struct range_pick *pick, const struct record *r);

/* Sorts, and cuts at the limit. */
void range_pick_settle(struct range_pick *pick);

#endif
