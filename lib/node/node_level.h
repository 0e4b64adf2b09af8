/* Keeps what a member cannot read out of the log (docs/internals/decisions/018-levels.md). The
 * process asks the other members for their levels (kvs_node_probe.c) and tells the node. A node on
 * which node_levels_open was not called takes all members for this program, as in the simulator. */
#ifndef NODE_NODE_LEVEL_H
#define NODE_NODE_LEVEL_H

#include "apply/feature.h"
#include "node/node.h"

/* Before node_start. Reads the levels that were known at the last stop; a missing or damaged file
 * leaves them unknown. KVS_E_NOMEM. */
KVS_MUST_USE int node_levels_open(struct node *n);

/* The connection to a member has come up or gone down. */
void node_level_connected(struct node *n, uint64_t id, bool connected);

/* The connected member has shown its level by its behaviour. */
void node_level_observed(struct node *n, uint64_t id, uint32_t level);

/* The connected member has answered with a report. KVS_E_MALFORMED: it is none. */
KVS_MUST_USE int node_level_reported(struct node *n, uint64_t id, struct kvs_view report);

/* Appends this member's report. `n` may be NULL. */
void node_levels_report(const struct node *n, struct buf *to);

/* 0: all members can read `feature`. KVS_E_BUSY: an answer is outstanding; ask again later.
 * KVS_E_NOT_CAPABLE: one cannot, or its level is unknown; if `arena` is not NULL, `*ret_text` is a
 * message in it that names the member (NULL without memory). */
KVS_MUST_USE int node_feature_check(struct node *n,
                                    enum feature feature,
                                    struct arena *arena,
                                    const char **ret_text);

/* True if the member is connected, and its process has shown at least `level`. */
bool node_level_hears(const struct node *n, uint64_t id, uint32_t level);

/* True if the last level that is known of the member is lower. */
bool node_level_is_below(const struct node *n, uint64_t id, uint32_t level);

/* False while the member might stop at an entry that is already in the log. */
bool node_level_may_vote(struct node *n, uint64_t id);

#endif
