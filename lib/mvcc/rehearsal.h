/* An entry that walks many keys is first applied to a private stand-in for the store, on another
 * thread. That gives the client's answer, and the result of each walk that decides what the entry
 * changes. The store then takes those results instead of walking.
 *
 * The stand-in runs the same code on the same state, so both need the same walks in the same order.
 * A walk that was not recorded is simply done. */
#ifndef MVCC_REHEARSAL_H
#define MVCC_REHEARSAL_H

#include "mvcc/mvcc.h"

/* How many records the walks of one entry may look at without a rehearsal. Every range that is
 * deleted as a sweep exceeds it. `left` is 0 if this store cannot use a rehearsal. */
struct mvcc_budget mvcc_probe_budget(const struct mvcc *m);

/* Each walks as the entry would, and changes nothing. KVS_E_AGAIN: the budget is used up. Other
 * errors are fatal. */
KVS_MUST_USE int mvcc_probe_range(struct mvcc *m,
                                  struct kvs_view key,
                                  struct kvs_view range_end,
                                  struct mvcc_budget *budget);
KVS_MUST_USE int
mvcc_probe_prefix(struct mvcc *m, struct kvs_view prefix, struct mvcc_budget *budget);
KVS_MUST_USE int mvcc_probe_lease(struct mvcc *m, kvs_lease_id lease, struct mvcc_budget *budget);

struct mvcc_walk;

/* All zero: there are none. */
struct mvcc_walks {
    struct arena arena;
    struct mvcc_walk *first;
    struct mvcc_walk *last;
};

/* On the thread of `r`, whose generations must not grow meanwhile: a store with the state of `r`,
 * for one transaction and for mvcc_measure. It records into `walks`, and uses the budget of `r`.
 * It borrows both. KVS_E_NOMEM. */
KVS_MUST_USE int
mvcc_stand_in_open(const struct mvcc_read *r, struct mvcc_walks *walks, struct mvcc **ret_store);
void mvcc_stand_in_close(struct mvcc *m);

/* The next entry takes these results, which were recorded on the store's present state. Borrows
 * them until it is called with NULL, which must happen before another entry. */
void mvcc_recall_walks(struct mvcc *m, const struct mvcc_walks *walks);

#endif
