/* Tells options.event_fn how the node's state differs from what it was told last. */
#include "node/kvs_node.h"

/* Election timeouts without a leader. An ordinary election is over sooner. */
enum { EVENTS_QUORUM_TIMEOUTS = 3 };

void kvs_node_tell(struct kvs_node *k, enum kvs_node_event event)
{
    if (k->told.fn != NULL) {
        k->told.fn(k->options.event_ctx, event, k->told.leader);
    }
}

static void events_leader(struct kvs_node *k, uint64_t leader)
{
    if (leader == k->told.leader) {
        return;
    }
    k->told.leader = leader;
    if (leader == 0) {
        k->told.leaderless_since_ms = loop_now_ms(k->loop);
        kvs_node_tell(k, KVS_NODE_EVENT_NO_LEADER);
    } else {
        kvs_node_tell(k,
                      leader == k->member_id ? KVS_NODE_EVENT_LEADING : KVS_NODE_EVENT_FOLLOWING);
    }
}

static void events_quorum(struct kvs_node *k, bool quorum)
{
    if (quorum != k->told.quorum) {
        k->told.quorum = quorum;
        kvs_node_tell(k, quorum ? KVS_NODE_EVENT_QUORUM_GAINED : KVS_NODE_EVENT_QUORUM_LOST);
    }
}

void kvs_node_tell_changes(struct kvs_node *k)
{
    uint64_t patience_ms = (uint64_t)EVENTS_QUORUM_TIMEOUTS * k->options.election_ms;
    bool is_down = k->node == NULL || k->failed != 0;

    if (k->told.fn == NULL) {
        return;
    }
    events_leader(k, is_down ? 0 : replica_leader(node_replica(k->node)));
    if (k->told.leader == 0) {
        if (is_down || loop_now_ms(k->loop) - k->told.leaderless_since_ms >= patience_ms) {
            events_quorum(k, false);
        }
    } else if (node_is_ready(k->node) && atomic_load(&k->state) == KVS_NODE_READY) {
        events_quorum(k, true);
    }
}
