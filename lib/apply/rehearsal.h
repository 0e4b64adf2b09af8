/* The part of an entry whose cost grows with the data, for another thread (mvcc/rehearsal.h).
 *
 * apply_entry says when an entry needs one. The owner then makes the rehearsal, begins a read of
 * the store, and has that thread run it. If only the answer is costly, the entry is applied
 * meanwhile. Otherwise it is applied afterwards. */
#ifndef APPLY_REHEARSAL_H
#define APPLY_REHEARSAL_H

#include "apply/apply.h"

/* For the entry that apply_entry has just put off. Copies it. `reply` is only looked at for its
 * limit; NULL: nobody waits for an answer. KVS_E_NOMEM. */
KVS_MUST_USE int apply_rehearsal_new(const struct apply *a,
                                     struct kvs_view entry,
                                     const struct arena *reply,
                                     struct apply_rehearsal **ret_rehearsal);
void apply_rehearsal_free(struct apply_rehearsal *r); /* NULL is allowed */

/* Once, on the thread of `read`, which shows the state before the entry. KVS_E_CANCELED,
 * KVS_E_NOMEM, KVS_E_DAMAGED: the rehearsal is of no use. */
KVS_MUST_USE int apply_rehearsal_run(struct apply_rehearsal *r, const struct mvcc_read *read);

/* After that, completes the result of the entry, if its status is 0. KVS_E_NOMEM: the answer does
 * not fit into `reply`. */
KVS_MUST_USE int apply_rehearsal_answer(const struct apply_rehearsal *r,
                                        struct arena *reply,
                                        struct apply_result *result);

#endif
