/* A member that is about to stop gives up its vote, and then its membership if it is to leave.
 *
 *   none -> giving up the vote -> leaving -> done
 *
 * It tells the leader each tick; node_voters.c does the rest there. Each step has a deadline, since
 * the member must stop whatever the others do. */
#include "base/view.h"
#include "node/node_int.h"

enum { RESIGN_TIMEOUTS = 3 }; /* election timeouts for each step */

static bool resign_has_successor(struct node *n)
{
    struct transport *t = n->env.transport;
    size_t n_members;
    const struct kvs_member *members = apply_members(n->apply, &n_members);

    for (size_t i = 0; i < n_members; i++) {
        struct transport_peer_stats stats;

        if (!members[i].is_learner && members[i].id != n->config.member_id &&
            !core_conf_is_voter(&n->confs[0].conf, members[i].id) &&
            t->ops->peer_stats(t, members[i].id, &stats) && stats.connected) {
            return true;
        }
    }
    return false;
}

static void resign_enter(struct node *n, enum node_resign_step step)
{
    n->resign.step = step;
    n->resign.deadline_ms = node_now_ms(n) + (uint64_t)RESIGN_TIMEOUTS * n->config.election_ms;
}

static bool resign_vote_is_settled(struct node *n)
{
    const struct core_conf *conf = &n->confs[0].conf;
    uint64_t leader = replica_leader(n->replica);
    const uint8_t message = NODE_MSG_RESIGN;
    bool votes = core_conf_is_voter(conf, n->config.member_id);
    bool waits = core_conf_is_joint(conf) || (votes && resign_has_successor(n));

    if (!node_has_standbys(n) || leader == n->config.member_id) {
        return true;
    }
    if (leader != 0 && (waits || !votes || n->config.voters != 0)) {
        node_send(n, leader, view_make(&message, 1));
    }
    return !waits;
}

void node_resign_tick(struct node *n, uint64_t now_ms)
{
    const uint8_t message = NODE_MSG_LEAVE;
    uint64_t leader = replica_leader(n->replica);
    struct node_resign *r = &n->resign;

    if (r->step == NODE_RESIGN_VOTE && (now_ms >= r->deadline_ms || resign_vote_is_settled(n))) {
        resign_enter(n, NODE_RESIGN_LEAVE);
    }
    if (r->step != NODE_RESIGN_LEAVE) {
        return;
    }
    if (now_ms >= r->deadline_ms || !r->leaves || node_has_left(n) || !node_can_spare_member(n)) {
        r->step = NODE_RESIGN_DONE;
    } else if (leader != 0 && leader != n->config.member_id) {
        node_send(n, leader, view_make(&message, 1));
    }
}

void node_resign(struct node *n, bool leaves)
{
    n->resign.leaves = leaves;
    if (!n->started || n->failed != 0 || n->n_confs == 0 || replica_leader(n->replica) == 0) {
        n->resign.step = NODE_RESIGN_DONE;
        return;
    }
    resign_enter(n, NODE_RESIGN_VOTE);
    node_resign_tick(n, node_now_ms(n));
    n->env.wake(n->env.ctx);
}

bool node_has_resigned(const struct node *n)
{
    return n->resign.step == NODE_RESIGN_DONE || n->failed != 0;
}

bool node_has_left(const struct node *n)
{
    return n->resign.leaves && (n->failed == KVS_E_MEMBER_NOT_FOUND ||
                                apply_member_was_removed(n->apply, n->config.member_id));
}
