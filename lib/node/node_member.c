/* Membership: what may change (decided by the leader, inside the core's policy call), and what this
 * member tells the others of itself. Who can be reached: node_peers.c.
 *
 * A new voter enters Raft's configuration as a learner, although the member table calls it a voter
 * from the start: the answer to MemberAdd may not wait for a process that its caller starts only
 * afterwards, and a member that has nothing yet may not count towards a majority. The leader makes
 * it a voter as soon as it has caught up (node_voters.c). */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/sabotage.h"
#include "base/view.h"
#include "node/ident.h"
#include "node/node_int.h"
#include "node/node_level.h"

/* --- asking for a change --- */

static void node_change_finish(struct node_change *c, int status)
{
    list_remove(&c->link);
    buf_fini(&c->entry);
    c->status = status;
    c->cb(c);
}

/* Busy: the other change may be one that no client knows of, the promotion of a new voter.
 * Unhealthy: after each of the leader's quorum checks, nobody is active until the next answer. */
static bool node_change_may_wait(struct node_change *c, int refusal)
{
    uint64_t now_ms = node_now_ms(c->node);

    if (refusal == KVS_E_UNHEALTHY && c->unhealthy_until_ms == 0) {
        c->unhealthy_until_ms = now_ms + c->node->config.election_ms / 2;
    }
    return refusal == KVS_E_BUSY || (refusal == KVS_E_UNHEALTHY && now_ms < c->unhealthy_until_ms);
}

/* The replica's word comes just before the entry itself is applied: a success is passed on at the
 * end of the batch, when the member table shows it. */
static void node_change_conf_cb(struct replica_conf_change *conf)
{
    struct node_change *c = container_of(conf, struct node_change, conf);

    if (node_change_may_wait(c, conf->status)) {
        c->is_waiting = true;
        return;
    }
    if (conf->status != 0) {
        node_change_finish(c, conf->status);
        return;
    }
    list_remove(&c->link);
    list_push_back(&c->node->changes_made, &c->link);
}

void node_changes_applied(struct node *n)
{
    struct list *it;

    while ((it = list_pop_front(&n->changes_made)) != NULL) {
        node_change_finish(list_entry(it, struct node_change, link), 0);
    }
}

static const struct {
    enum apply_member_op op;
    enum core_change_type core;
} node_change_map[] = {
    [NODE_CHANGE_ADD] = {APPLY_MEMBER_ADD, CORE_ADD_LEARNER},
    [NODE_CHANGE_ADD_LEARNER] = {APPLY_MEMBER_ADD, CORE_ADD_LEARNER},
    [NODE_CHANGE_REMOVE] = {APPLY_MEMBER_REMOVE, CORE_REMOVE},
    [NODE_CHANGE_UPDATE] = {APPLY_MEMBER_UPDATE, CORE_UPDATE},
    [NODE_CHANGE_PROMOTE] = {APPLY_MEMBER_PROMOTE, CORE_ADD_VOTER},
    [NODE_CHANGE_JOIN] = {APPLY_MEMBER_ADD, CORE_ADD_LEARNER},
};

bool node_url_is_allowed(const struct node *n, struct kvs_view url)
{
    return !n->config.has_secret || view_starts_with(url, "https://");
}

static int node_change_check_urls(const struct node *n, const struct node_change *c)
{
    for (size_t i = 0; i < c->n_peer_urls; i++) {
        if (!ident_url_is_valid(c->peer_urls[i]) || !node_url_is_allowed(n, c->peer_urls[i])) {
            return KVS_E_MEMBER_BAD_URLS;
        }
    }
    return c->n_peer_urls > 0 && c->n_peer_urls <= IDENT_URLS_MAX ? 0 : KVS_E_MEMBER_BAD_URLS;
}

/* Checks what needs no leader, and numbers a new member as etcd does. */
static int node_change_prepare(struct node *n, struct node_change *c)
{
    bool adds = c->type == NODE_CHANGE_ADD || c->type == NODE_CHANGE_ADD_LEARNER;
    int err = node_serve_check(n, false);

    if (err == 0 && (adds || c->type == NODE_CHANGE_JOIN)) {
        err = node_change_check_urls(n, c);
    }
    if (err == 0 && adds) {
        uint64_t now_s = n->env.clock->wall_ns(n->env.clock->ctx) / 1000000000u;

        c->member_id =
            ident_member_id(c->peer_urls, c->n_peer_urls, n->config.cluster_token, now_s);
        err = c->member_id != 0 ? 0 : KVS_E_NOMEM;
    }
    return err;
}

/* What the table here already refuses need not travel to the leader. */
static int node_change_encode(struct node *n, struct node_change *c)
{
    const struct apply_entry entry = {
        .kind = APPLY_MEMBER_CHANGE,
        .u.change = {.op = node_change_map[c->type].op,
                     .id = c->member_id,
                     .is_learner = c->type == NODE_CHANGE_ADD_LEARNER,
                     .peer_urls = c->peer_urls,
                     .n_peer_urls = c->n_peer_urls},
    };
    int err = apply_member_check(n->apply, &entry.u.change, n->config.max_learners);

    if (err == 0 && c->type == NODE_CHANGE_UPDATE) {
        err = node_change_check_urls(n, c);
    }
    return err != 0 ? err : apply_encode(&entry, &c->entry);
}

static int node_change_propose(struct node *n, struct node_change *c)
{
    const struct core_change change = {node_change_map[c->type].core, c->member_id};

    return replica_change_conf(n->replica, &change, 1, buf_view(&c->entry), &c->conf);
}

int node_change_members(struct node *n, struct node_change *c)
{
    int err = node_change_prepare(n, c);

    buf_init(&c->entry);
    c->conf = (struct replica_conf_change){.cb = node_change_conf_cb};
    if (err == 0) {
        err = node_change_encode(n, c);
    }
    if (err == 0) {
        err = node_change_propose(n, c);
    }
    if (err != 0) {
        buf_fini(&c->entry);
        return err;
    }
    c->node = n;
    c->is_waiting = false;
    c->unhealthy_until_ms = 0;
    c->deadline_ms = node_deadline_ms(n);
    list_push_back(&n->changes, &c->link);
    n->env.wake(n->env.ctx);
    return 0;
}

void node_change_cancel(struct node *n, struct node_change *c)
{
    replica_conf_cancel(n->replica, &c->conf);
    list_remove(&c->link);
    buf_fini(&c->entry);
}

/* Callbacks may cancel any other change: nothing but the front of the list is held on to. */
static void node_changes_finish_all(struct node *n, struct list *changes, int status)
{
    struct list *it;

    while ((it = list_pop_front(changes)) != NULL) {
        struct node_change *c = list_entry(it, struct node_change, link);

        replica_conf_cancel(n->replica, &c->conf);
        node_change_finish(c, status);
    }
}

static void node_changes_expire(struct node *n, uint64_t now_ms)
{
    struct list due;

    list_init(&due);
    LIST_FOREACH_SAFE(it, after, &n->changes)
    {
        struct node_change *c = list_entry(it, struct node_change, link);

        if (c->deadline_ms <= now_ms) {
            list_remove(&c->link);
            list_push_back(&due, &c->link);
        }
    }
    node_changes_finish_all(n, &due, KVS_E_TIMEOUT);
}

/* The oldest one: the leader takes one at a time. */
static void node_changes_retry(struct node *n)
{
    LIST_FOREACH(it, &n->changes)
    {
        struct node_change *c = list_entry(it, struct node_change, link);

        if (c->is_waiting) {
            c->is_waiting = node_change_propose(n, c) != 0;
            return;
        }
    }
}

void node_changes_stop(struct node *n, int err)
{
    node_changes_applied(n); /* made, whether or not their batch came to its end */
    node_changes_finish_all(n, &n->changes, err);
}

/* --- policy, on the leader --- */

struct node_voters {
    size_t total;
    size_t started; /* have published their name: were up at least once */
    size_t active;  /* answer now, ourselves included */
};

static bool node_peer_is_active(const struct replica_status *s, uint64_t id)
{
    for (size_t i = 0; i < s->n_peers; i++) {
        if (s->peers[i].id == id) {
            return s->peers[i].active;
        }
    }
    return id == s->core.id;
}

static bool node_member_counts(const struct node *n, const struct kvs_member *m)
{
    return node_has_standbys(n) ? core_conf_is_voter(replica_conf(n->replica), m->id)
                                : !m->is_learner;
}

static void node_count_voters(struct node *n, uint64_t without, struct node_voters *ret)
{
    struct replica_status status;
    size_t n_members;
    const struct kvs_member *members = apply_members(n->apply, &n_members);

    replica_status(n->replica, &status);
    *ret = (struct node_voters){0};
    for (size_t i = 0; i < n_members; i++) {
        if (!node_member_counts(n, &members[i]) || members[i].id == without) {
            continue;
        }
        ret->total++;
        ret->started += members[i].name.len > 0;
        ret->active += node_peer_is_active(&status, members[i].id);
    }
}

/* etcd's --strict-reconfig-check: a change must leave a quorum of started members, and of members
 * that answer now. For the latter, a new learner counts as the voter that it is to become. A
 * standby counts for nothing, so that a join that was given up blocks no other. */
static int node_strict_check(struct node *n, const struct apply_member_change *change)
{
    bool removes = change->op == APPLY_MEMBER_REMOVE;
    bool adds = change->op == APPLY_MEMBER_ADD || change->op == APPLY_MEMBER_PROMOTE;
    bool adds_learner = change->op == APPLY_MEMBER_ADD && change->is_learner;
    const struct kvs_member *member = apply_member_find(n->apply, change->id);
    struct node_voters v;
    size_t quorum;

    if (!n->config.strict_reconfig || (!removes && !adds) || (adds && node_has_standbys(n)) ||
        (removes && member != NULL && !node_member_counts(n, member))) {
        return 0;
    }
    node_count_voters(n, removes ? change->id : 0, &v);
    if (adds && v.total == 1 && (adds_learner || v.started == 1)) {
        return 0; /* from one to two: the only way to grow */
    }
    quorum = (v.total + (adds ? 1 : 0)) / 2 + 1;
    if (!adds_learner && v.started < quorum && !(removes && v.started == v.total)) {
        return KVS_E_MEMBER_NOT_ENOUGH_STARTED;
    }
    return v.active >= (removes ? v.total / 2 + 1 : quorum) ? 0 : KVS_E_UNHEALTHY;
}

static int node_policy_check(struct node *n, const struct apply_member_change *change)
{
    int err = apply_member_check(n->apply, change, n->config.max_learners);

    if (err == 0 && change->op == APPLY_MEMBER_PROMOTE &&
        (!replica_learner_ready(n->replica, change->id) || !node_level_may_vote(n, change->id))) {
        err = KVS_E_LEARNER_NOT_READY;
    }
    return err != 0 ? err : node_strict_check(n, change);
}

int node_conf_policy(void *ctx,
                     const struct core_conf *conf,
                     const struct core_change *changes,
                     size_t n_changes,
                     struct kvs_view context)
{
    struct node *n = ctx;
    struct apply_entry entry;
    struct arena arena;
    int err;

    (void)conf; /* the member table says the same, with addresses */
    arena_init(&arena, 1024 * 1024);
    err = apply_decode(context, &arena, &entry);
    if (err == 0 && (entry.kind != APPLY_MEMBER_CHANGE ||
                     n_changes > (entry.u.change.op == APPLY_MEMBER_UPDATE ? 2U : 1U) ||
                     entry.u.change.id != changes[0].id)) {
        err = KVS_E_MALFORMED;
    }
    if (err == 0) {
        err = node_policy_check(n, &entry.u.change);
    }
    arena_fini(&arena);
    return err;
}

/* --- configurations of the recent past, for snapshots --- */

static void node_take_turns(struct node *n, const struct core_set *voters)
{
    for (uint32_t i = 0; i < voters->n; i++) {
        if (voters->ids[i] == n->config.member_id) {
            mvcc_take_turns(n->mvcc, i, voters->n);
        }
    }
}

void node_conf_remember(struct node *n, uint64_t index, const struct core_conf *conf)
{
    memmove(&n->confs[1], &n->confs[0], sizeof n->confs[0] * (NODE_CONFS - 1));
    n->confs[0] = (struct node_conf){index, *conf};
    if (n->n_confs < NODE_CONFS) {
        n->n_confs++;
    }
    node_take_turns(n, &conf->voters);
}

const struct core_conf *node_conf_at(const struct node *n, uint64_t index)
{
    for (size_t i = 0; i < n->n_confs; i++) {
        if (n->confs[i].index <= index) {
            return &n->confs[i].conf;
        }
    }
    return NULL;
}

/* --- what we publish of ourselves --- */

static bool node_is_published(struct node *n, const struct kvs_member *m)
{
    if (!view_equal_str(m->name, n->config.name) || m->n_client_urls != n->config.n_client_urls) {
        return false;
    }
    for (size_t i = 0; i < m->n_client_urls; i++) {
        if (!view_equal(m->client_urls[i], n->config.client_urls[i])) {
            return false;
        }
    }
    return true;
}

static void node_publish(struct node *n)
{
    struct kvs_view urls[IDENT_URLS_MAX];
    struct apply_entry entry = {
        .kind = APPLY_MEMBER_ATTRIBUTES,
        .u.attributes = {.id = n->config.member_id,
                         .name = view_str(n->config.name),
                         .client_urls = urls,
                         .n_client_urls = n->config.n_client_urls},
    };

    kvs_assert(n->config.n_client_urls <= IDENT_URLS_MAX);
    for (size_t i = 0; i < n->config.n_client_urls; i++) {
        urls[i] = n->config.client_urls[i];
    }
    if (node_submit_quiet(n, &entry) != 0) {
        log_debug(n->env.log,
                  "could not propose this member's attributes"); /* again after a while */
    }
}

void node_member_tick(struct node *n, uint64_t now_ms)
{
    const struct kvs_member *self = apply_member_find(n->apply, n->config.member_id);

    node_changes_expire(n, now_ms);
    node_changes_retry(n);
    node_voters_tick(n, now_ms);
    node_resign_tick(n, now_ms);
    if (!n->is_published && self != NULL && replica_leader(n->replica) != 0 &&
        node_is_published(n, self)) {
        n->is_published = true;
        log_info(n->env.log, "published local member to cluster", LOG_STR("name", n->config.name),
                 LOG_HEX("local-member-id", n->config.member_id));
    }
    if (self == NULL || *n->config.name == '\0' || now_ms < n->publish_due_ms ||
        replica_leader(n->replica) == 0 || node_is_published(n, self)) {
        return;
    }
    n->publish_due_ms = now_ms + NODE_PUBLISH_RETRY_MS;
    node_publish(n);
}
