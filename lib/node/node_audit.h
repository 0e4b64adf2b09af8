/* Each member compares the outcomes of the entries that it has applied with those of the voters
 * (docs/internals/decisions/025-digests.md). One that a majority contradicts fails with
 * KVS_E_CORRUPT. */
#ifndef NODE_NODE_AUDIT_H
#define NODE_NODE_AUDIT_H

#include "node/node.h"

#define NODE_DIVERGED_TEXT "this member has applied entries differently from the majority"

struct node_audit_status {
    uint64_t confirmed_index; /* the end of the last range on which a majority agreed */
    uint64_t n_mismatches;    /* answers that differed from this member's digest */
    uint64_t diverged_index;  /* the end of the range in which it has diverged; 0: it has not */
    struct core_set majority; /* who agreed against it */
};

/* Borrowed from the node. */
const struct node_audit_status *node_audit_status(const struct node *n);

/* The rest is for the node's own files. KVS_E_NOMEM. */
KVS_MUST_USE int node_audit_init(struct node *n);
/* At the start and after a snapshot: counts from the store's state. */
void node_audit_begin(struct node *n);
void node_audit_applied(struct node *n, const struct apply_result *result);
void node_audit_tick(struct node *n, uint64_t now_ms);
/* False: the message is of another kind. */
bool node_audit_message(struct node *n, uint64_t from, struct kvs_view data);

#endif
