/* Disks that do not answer: the replica watches the log's, this file the store's. A commit may take
 * long, and nobody notices; it matters when writes wait for it. */
#include "node/node_int.h"

void node_stall_tick(struct node *n)
{
    uint64_t stored = mvcc_stored_index(n->mvcc);
    bool waits = mvcc_is_busy(n->mvcc) && stored == n->stall_index;

    n->stall_index = stored;
    n->stall_ticks = waits ? n->stall_ticks + 1 : 0;
    replica_store_stalled(n->replica,
                          n->stall_ticks * n->config.tick_ms >= 2 * n->config.election_ms);
}

const char *node_stalled(const struct node *n)
{
    switch (replica_stalled(n->replica)) {
    case REPLICA_STALL_LOG:
        return "the disk of the write-ahead log is stalled";
    case REPLICA_STALL_STORE:
        return "writes are waiting for the disk of the store";
    case REPLICA_STALL_NONE:
        break;
    }
    return NULL;
}
