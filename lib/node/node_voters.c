/* The leader gives and takes votes as voters.h decides.
 *
 * Only Raft's configuration changes. The member table calls every member a voter that may become
 * one, so that members of earlier releases can apply these entries. A voter of the table that has
 * no vote is a standby. */
#include <string.h>

#include "node/node_int.h"
#include "node/node_level.h"
#include "node/voters.h"

enum {
    VOTERS_AWAY_TIMEOUTS = 10,  /* election timeouts: a restart does not cost the vote */
    VOTERS_RESIGN_TIMEOUTS = 3, /* a member that has said that it stops is silent by then */
    VOTERS_TOLERANT = 3,        /* the fewest that outlast a failure */
};

bool node_serves(const struct node *n)
{
    const struct kvs_member *self;

    if (!node_is_learner(n)) {
        return true;
    }
    self = apply_member_find(n->apply, n->config.member_id);
    return node_has_standbys(n) && self != NULL && !self->is_learner;
}

static size_t node_count_reachable(const struct node *n, const struct core_set *voters)
{
    size_t count = 0;

    for (uint32_t i = 0; i < voters->n; i++) {
        count += node_peer_is_connected(n, voters->ids[i]);
    }
    return count;
}

bool node_has_settled(const struct node *n)
{
    const struct core_conf *conf = &n->confs[0].conf;

    if (!node_has_standbys(n) || n->has_settled) {
        return true;
    }
    return core_conf_is_member(conf, n->config.member_id) && !core_conf_is_joint(conf) &&
           (core_conf_is_voter(conf, n->config.member_id) ||
            node_count_reachable(n, &conf->voters) >= VOTERS_TOLERANT || !node_serves(n));
}

size_t node_list_members(const struct node *n, struct kvs_member ret_members[APPLY_MEMBERS_MAX])
{
    size_t n_members;
    const struct kvs_member *members = apply_members(n->apply, &n_members);

    for (size_t i = 0; i < n_members; i++) {
        ret_members[i] = members[i];
        if (node_has_standbys(n) && !core_conf_is_voter(&n->confs[0].conf, members[i].id)) {
            ret_members[i].is_learner = true;
        }
    }
    return n_members;
}

static struct voters_member *node_observed(struct node *n, uint64_t id)
{
    for (size_t i = 0; i < n->n_observed; i++) {
        if (n->observed[i].id == id) {
            return &n->observed[i];
        }
    }
    return NULL;
}

bool node_voters_message(struct node *n, uint64_t from, struct kvs_view data)
{
    struct voters_member *m = node_observed(n, from);
    uint8_t kind = data.len == 1 ? *(const uint8_t *)data.data : 0;

    if (kind != NODE_MSG_RESIGN && kind != NODE_MSG_LEAVE) {
        return false;
    }
    if (m != NULL) {
        m->leaves = kind == NODE_MSG_LEAVE;
        m->resigns_ms = (uint64_t)VOTERS_RESIGN_TIMEOUTS * n->config.election_ms;
    }
    return true;
}

/* Counted in ticks, so that a pause of this process is nobody's absence. */
static void node_observe_time(struct node *n, bool is_active, struct voters_member *m)
{
    const struct voters_member *before = node_observed(n, m->id);
    uint64_t tick_ms = n->config.tick_ms;

    m->away_ms = is_active ? 0 : tick_ms + (before != NULL ? before->away_ms : 0);
    m->resigns_ms = before != NULL ? before->resigns_ms : 0;
    m->leaves = before != NULL && before->leaves;
    if (is_active) {
        m->resigns_ms -= m->resigns_ms < tick_ms ? m->resigns_ms : tick_ms;
    }
}

static void node_observe(struct node *n)
{
    struct voters_member now[ARRAY_LEN(n->observed)];
    struct replica_status status;
    size_t n_now = 0;

    replica_status(n->replica, &status);
    now[n_now++] =
        (struct voters_member){.id = status.core.id, .leads = true, .votes = status.is_voter};
    if (n->resign.step == NODE_RESIGN_LEAVE) {
        now[0].leaves = true;
        now[0].resigns_ms = n->config.tick_ms;
    }
    for (size_t i = 0; i < status.n_peers; i++) {
        const struct replica_peer_status *p = &status.peers[i];
        const struct kvs_member *m = apply_member_find(n->apply, p->id);

        if (m != NULL && p->id != status.core.id) {
            now[n_now++] = (struct voters_member){
                .id = p->id,
                .match = p->match,
                .votes = p->voter,
                .may_vote = !p->voter && !m->is_learner &&
                            replica_learner_ready(n->replica, p->id) &&
                            node_level_may_vote(n, p->id),
            };
            node_observe_time(n, p->active, &now[n_now - 1]);
        }
    }
    memcpy(n->observed, now, n_now * sizeof *now);
    n->n_observed = n_now;
}

static void node_promoted_cb(struct replica_conf_change *change)
{
    struct node *n = container_of(change, struct node, promotion);

    n->promoting = false; /* refused or lost: the next tick looks again */
}

/* The context is an update that changes nothing in the member table. */
static int node_take_step(struct node *n, struct voters_step step)
{
    const struct core_change both[] = {{CORE_ADD_VOTER, step.promote},
                                       {CORE_ADD_LEARNER, step.demote}};
    const struct core_change *changes = step.promote != 0 ? &both[0] : &both[1];
    const struct kvs_member *m = apply_member_find(n->apply, changes->id);
    const struct apply_entry entry = {
        .kind = APPLY_MEMBER_CHANGE,
        .u.change = {.op = APPLY_MEMBER_UPDATE,
                     .id = m->id,
                     .peer_urls = m->peer_urls,
                     .n_peer_urls = m->n_peer_urls},
    };
    int err;

    buf_clear(&n->scratch);
    err = apply_encode(&entry, &n->scratch);
    if (err == 0) {
        n->promotion = (struct replica_conf_change){.cb = node_promoted_cb};
        err =
            replica_change_conf(n->replica, changes, step.promote != 0 && step.demote != 0 ? 2 : 1,
                                buf_view(&n->scratch), &n->promotion);
    }
    if (err == 0 && step.demote != 0) {
        log_info(n->env.log, "making a voter a standby", LOG_HEX("peer-id", step.demote),
                 LOG_HEX("replaced-by", step.promote));
    }
    return err;
}

static void node_evicted_cb(struct node_change *change)
{
    struct node *n = container_of(change, struct node, eviction);

    n->evicting = false;
    if (change->status == 0) {
        const struct voters_member *m = node_observed(n, change->member_id);

        log_warn(n->env.log,
                 m != NULL && m->leaves ? "removed a member that is leaving"
                                        : "removed a member that has stayed away",
                 LOG_HEX("peer-id", change->member_id));
        n->evict_at_ms = 0;
    }
}

bool node_can_spare_member(const struct node *n)
{
    size_t n_members;

    (void)apply_members(n->apply, &n_members);
    return n_members > (n->config.voters != 0 ? n->config.voters : VOTERS_TOLERANT);
}

/* Only the leader can tell who may still leave if several ask at once. */
static void node_evict(struct node *n, uint64_t now_ms)
{
    uint64_t id = node_is_ready(n) && node_can_spare_member(n)
                      ? voters_leaving(n->observed, n->n_observed)
                      : 0;

    if (id == 0 && n->config.remove_absent_ms != 0) {
        id = voters_absent(n->observed, n->n_observed, n->config.remove_absent_ms);
    }
    if (id != 0 && !n->evicting && now_ms >= n->evict_at_ms) {
        n->evict_at_ms = now_ms + n->config.election_ms;
        n->eviction = (struct node_change){
            .cb = node_evicted_cb, .type = NODE_CHANGE_REMOVE, .member_id = id};
        n->evicting = node_change_members(n, &n->eviction) == 0;
    }
}

void node_voters_tick(struct node *n, uint64_t now_ms)
{
    struct voters_step step;

    n->has_settled =
        n->has_settled || (node_is_ready(n) && node_is_current(n) && node_has_settled(n));
    if (n->promoting && n->promotion_deadline_ms <= now_ms) {
        replica_conf_cancel(n->replica, &n->promotion);
        n->promoting = false;
    }
    if (!replica_is_leader(n->replica)) {
        n->n_observed = 0;
        if (n->evicting) { /* it must not be passed on to the next leader */
            node_change_cancel(n, &n->eviction);
            n->evicting = false;
        }
        return;
    }
    node_observe(n);
    if (n->promoting || core_conf_is_joint(replica_conf(n->replica)) || !list_empty(&n->changes)) {
        return;
    }
    step = voters_next(n->observed, n->n_observed, n->config.voters,
                       (uint64_t)VOTERS_AWAY_TIMEOUTS * n->config.election_ms);
    if (step.promote != 0 && n->promotion.status == KVS_E_UNSUPPORTED) {
        step.demote = 0; /* libraft changes one voter at a time; the surplus one goes next */
    }
    if (step.promote != 0 || step.demote != 0) {
        n->promotion_deadline_ms = node_deadline_ms(n);
        n->promoting = node_take_step(n, step) == 0;
    } else {
        node_evict(n, now_ms);
    }
}
