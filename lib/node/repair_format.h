/* The bytes that a repair reads: a member's answer to the question for a copy of its store, and
 * the file `members` (docs/internals/log-format.md, "Repair"). Pure functions, any thread. */
#ifndef NODE_REPAIR_FORMAT_H
#define NODE_REPAIR_FORMAT_H

#include "base/buf.h"
#include "node/ident.h"

struct repair_answer {
    int status; /* 0, or why there is no copy */
    bool is_leader;
    bool settled; /* `cluster` has all members, and no change of them is under way */
    uint64_t term;
    uint64_t last_index;          /* of its log */
    struct ident_cluster cluster; /* decoding only */
};

/* Appends all but the members, which follow as ident_info_encode writes them. */
void repair_answer_encode(struct buf *b, const struct repair_answer *answer);

/* Strings live in `arena`. KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int
repair_answer_decode(struct kvs_view bytes, struct arena *arena, struct repair_answer *ret_answer);

enum { REPAIR_REMOVED_MAX = 1024 };

struct repair_removed {
    uint64_t ids[REPAIR_REMOVED_MAX];
    size_t n;
};

struct repair_members {
    uint64_t member_id; /* of the member that wrote the file */
    struct ident_cluster cluster;
    struct repair_removed removed;
};

/* Fills the empty `b`; `members` is what ident_info_encode has written. Of `removed`, the last
 * REPAIR_REMOVED_MAX are kept. */
void repair_members_encode(struct buf *b,
                           uint64_t cluster_id,
                           uint64_t member_id,
                           const uint64_t *removed,
                           size_t n_removed,
                           struct kvs_view members);

/* Strings live in `arena`. KVS_E_DAMAGED, KVS_E_NOMEM. */
KVS_MUST_USE int
repair_members_decode(struct kvs_view bytes, struct arena *arena, struct repair_members *ret);

#endif
