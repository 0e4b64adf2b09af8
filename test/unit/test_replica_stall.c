/* Disks that do not answer: a member keeps serving, and a leader hands over if it lasts. Each
 * test lives through several seeds. */
#include "replica_cluster.h"

enum { SEEDS = 20, ELECTION_MS = 10 * TICK_MS };

static struct cluster *new_led(size_t n, uint64_t seed, uint64_t *ret_leader)
{
    struct cluster *c = cluster_new_seeded(n, NULL, seed);

    CLUSTER_UNTIL(c, cluster_leader(c) != 0, 20000);
    *ret_leader = cluster_leader(c);
    cluster_propose(c, *ret_leader, "before", 1);
    CLUSTER_UNTIL(c, cluster_same(c) && c->members[1].live.n_data == 1, 2000);
    return c;
}

static enum replica_stall stall_of(const struct cluster *c, uint64_t id)
{
    return replica_stalled(c->members[id].r);
}

/* Somebody else leads, and everybody but `out` knows. */
static uint64_t leader_without(struct cluster *c, uint64_t out)
{
    uint64_t leader = cluster_leader(c);

    for (size_t i = 1; i <= c->n; i++) {
        if (i != out && c->members[i].leader != leader) {
            return 0;
        }
    }
    return leader != out ? leader : 0;
}

TEST(test_leader_hands_over)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        uint64_t old;
        struct cluster *c = new_led(3, seed, &old);
        struct member *m = &c->members[old];
        uint64_t next;

        m->stalled = true;
        cluster_propose(c, old, "meanwhile", 1);
        CLUSTER_UNTIL(c, leader_without(c, old) != 0, 12 * ELECTION_MS + 3 * TICK_MS);
        next = leader_without(c, old);
        assert_int_equal(stall_of(c, old), REPLICA_STALL_LOG);
        assert_int_equal(stall_of(c, next), REPLICA_STALL_NONE);
        cluster_propose(c, next, "after", 1);
        CLUSTER_UNTIL(c, c->members[next].live.n_data == 3, 500);

        /* It does not come back when the other has gone. */
        cluster_cut(c, next, true);
        cluster_run(c, 5 * ELECTION_MS);
        assert_false(m->leads);
        cluster_cut(c, next, false);

        m->stalled = false;
        CLUSTER_UNTIL(c, stall_of(c, old) == REPLICA_STALL_NONE, 5 * ELECTION_MS);
        CLUSTER_UNTIL(c, cluster_leader(c) != 0 && cluster_same(c), 10 * ELECTION_MS);
        cluster_free(c);
    }
}

static void read_cb(struct replica_read *read)
{
    assert_int_equal(read->status, 0);
}

TEST(test_stalled_member_serves_and_the_leader_stays)
{
    for (uint64_t slow = 1; slow <= 3; slow++) {
        uint64_t leader;
        struct cluster *c = new_led(3, 1, &leader);
        struct member *m = &c->members[slow];
        uint64_t term = m->term;

        m->stalled = true;
        for (unsigned i = 0; i < 80; i++) {
            struct replica_read read = {.cb = read_cb};

            cluster_propose(c, slow, "x", 1);
            CLUSTER_UNTIL(c, m->live.n_data == 2 + i, 3 * TICK_MS);
            assert_int_equal(replica_read(m->r, &read), 0);
            cluster_run(c, TICK_MS);
            assert_int_equal(read.index, m->live.index);
        }
        m->stalled = false;
        CLUSTER_UNTIL(c, cluster_same(c) && stall_of(c, slow) == REPLICA_STALL_NONE, 2000);
        assert_int_equal(m->term, term);
        cluster_free(c);
    }
}

TEST(test_leader_with_a_large_backlog_hands_over_early)
{
    static const char large[1 << 20];
    uint64_t old;
    struct cluster *c = new_led(3, 1, &old);

    c->members[old].stalled = true;
    for (unsigned i = 0; i < 17; i++) {
        assert_int_equal(replica_propose(c->members[old].r, view_make(large, sizeof large), NULL),
                         0);
    }
    CLUSTER_UNTIL(c, leader_without(c, old) != 0, 3 * ELECTION_MS);
    c->members[old].stalled = false;
    cluster_free(c);
}

struct handover {
    struct replica_transfer transfer;
    unsigned n_calls;
};

static void handover_cb(struct replica_transfer *t)
{
    container_of(t, struct handover, transfer)->n_calls++;
}

/* Commits do not wait for it; it is not elected, even if an operator asks; later it can be. */
TEST(test_follower_is_no_candidate)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        uint64_t leader;
        struct cluster *c = new_led(3, seed, &leader);
        uint64_t slow = leader % 3 + 1;
        struct handover h = {.transfer = {.cb = handover_cb}};

        c->members[slow].stalled = true;
        for (unsigned i = 0; i < 30; i++) {
            cluster_propose(c, leader, "x", 1);
            CLUSTER_UNTIL(c, c->members[leader].live.n_data == 2 + i, 100);
            cluster_run(c, TICK_MS);
        }
        assert_int_equal(stall_of(c, slow), REPLICA_STALL_LOG);
        assert_int_equal(replica_transfer(c->members[leader].r, slow, 5000, &h.transfer), 0);
        CLUSTER_UNTIL(c, h.n_calls == 1, 6000);
        assert_int_equal(h.transfer.status, KVS_E_TIMEOUT_LEADER_TRANSFER);
        assert_int_equal(cluster_leader(c), leader);

        c->members[slow].stalled = false;
        CLUSTER_UNTIL(c, cluster_same(c) && stall_of(c, slow) == REPLICA_STALL_NONE, 2000);
        assert_int_equal(replica_transfer(c->members[leader].r, slow, 5000, &h.transfer), 0);
        CLUSTER_UNTIL(c, h.n_calls == 2, 6000);
        assert_int_equal(h.transfer.status, 0);
        assert_int_equal(cluster_leader(c), slow);
        cluster_free(c);
    }
}

/* If nobody's disk answers there is nobody better: the cluster waits and goes on as it was. */
TEST(test_all_disks_stall)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        uint64_t leader;
        struct cluster *c = new_led(3, seed, &leader);
        uint64_t term = c->members[leader].term;

        for (size_t i = 1; i <= c->n; i++) {
            c->members[i].stalled = true;
        }
        cluster_propose(c, leader, "late", 1);
        cluster_run(c, 10 * ELECTION_MS);
        for (size_t i = 1; i <= c->n; i++) {
            assert_int_equal(stall_of(c, i), REPLICA_STALL_LOG);
            assert_int_equal(c->members[i].live.n_data, 1);
            c->members[i].stalled = false;
        }
        CLUSTER_UNTIL(c, cluster_same(c) && c->members[leader].live.n_data == 2, 1000);
        assert_int_equal(cluster_leader(c), leader);
        assert_true(c->members[leader].term == term);
        cluster_free(c);
    }
}

TEST(test_leader_whose_store_stalls)
{
    uint64_t leader;
    struct cluster *c = new_led(3, 1, &leader);

    replica_store_stalled(c->members[leader].r, true);
    assert_int_equal(stall_of(c, leader), REPLICA_STALL_STORE);
    CLUSTER_UNTIL(c, leader_without(c, leader) != 0, ELECTION_MS);
    replica_store_stalled(c->members[leader].r, false);
    assert_int_equal(stall_of(c, leader), REPLICA_STALL_NONE);
    cluster_free(c);
}
