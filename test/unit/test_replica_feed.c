/* Followers that are served from the log's files. */
#include "replica_cluster.h"

/* A round is one message, and the window takes the first 1,024. */
enum { ROUNDS = 2500, PER_ROUND = 6, ENTRIES = ROUNDS * PER_ROUND };

static const struct replica_limits limits = {
    .keep_entries = 10,
    .keep_entries_max = 20,
    .keep_bytes_max = 4096,
    .snapshot_chunk_bytes = 4096,
    .snapshot_window = 2,
};

struct lagging {
    struct cluster *c;
    struct member *leader;
    struct member *slow;
};

static struct replica_status status_of(const struct member *m)
{
    struct replica_status status;

    replica_status(m->r, &status);
    return status;
}

static void write_round(struct lagging *l, unsigned n, unsigned ms)
{
    cluster_propose(l->c, l->leader->id, "an entry for a follower that is slow", n);
    cluster_run(l->c, ms);
    cluster_store(l->c);
}

/* The follower answers heartbeats, but its disk stalls for several election timeouts. */
static struct lagging lagging_new(size_t hold_bytes_max)
{
    struct replica_limits mine = limits;
    struct lagging l;

    mine.hold_bytes_max = hold_bytes_max;
    l.c = cluster_new(3, &mine);
    CLUSTER_UNTIL(l.c, cluster_leader(l.c) != 0, 10000);
    l.leader = &l.c->members[cluster_leader(l.c)];
    l.slow = &l.c->members[l.leader->id % 3 + 1];
    write_round(&l, 1, 500);
    l.slow->stalled = true;
    for (unsigned i = 0; i < ROUNDS; i++) {
        write_round(&l, PER_ROUND, TURN_MS);
        assert_true(status_of(l.leader).log_bytes < 32768);
    }
    cluster_run(l.c, 100);
    assert_int_equal(l.leader->live.n_data, ENTRIES + 1);
    return l;
}

static int count_segment(void *ctx, const char *name)
{
    *(unsigned *)ctx += strstr(name, ".wal") != NULL;
    return 0;
}

static unsigned segments_of(const struct member *m)
{
    unsigned n = 0;

    assert_int_equal(disk_posix()->list(NULL, m->dir, count_segment, &n), 0);
    return n;
}

TEST(test_slow_follower_needs_no_memory_and_no_snapshot)
{
    struct lagging l = lagging_new(0);

    assert_true(segments_of(l.leader) > 10);
    l.slow->stalled = false;
    for (unsigned i = 0; i < 200; i++) {
        write_round(&l, 10, 10);
    }
    CLUSTER_UNTIL(l.c, cluster_same(l.c), 100);
    assert_int_equal(l.slow->n_installed, 0);
    assert_in_range(status_of(l.leader).entries_fed, ENTRIES / 2, ENTRIES + 2000);
    CLUSTER_UNTIL(l.c, segments_of(l.leader) <= 2, 1000);
    cluster_free(l.c);
}

TEST(test_lost_messages_are_sent_again)
{
    struct lagging l = lagging_new(0);
    uint64_t rounds = 0;

    l.slow->stalled = false;
    for (; !cluster_same(l.c); rounds++) {
        assert_true(rounds < 1000);
        cluster_run(l.c, 60);
        if (rounds % 2 == 0) {
            l.c->cut[l.leader->id][l.slow->id] = true;
        } else {
            l.c->cut[l.slow->id][l.leader->id] = true;
        }
        cluster_run(l.c, 15);
        cluster_cut(l.c, l.slow->id, false);
    }
    assert_true(rounds > 3);
    assert_int_equal(l.slow->n_installed, 0);
    cluster_free(l.c);
}

TEST(test_files_are_bounded)
{
    struct lagging l = lagging_new(200000);

    assert_true(segments_of(l.leader) <= 5);
    l.slow->stalled = false;
    CLUSTER_UNTIL(l.c, cluster_same(l.c) && l.slow->n_installed > 0, 60000);
    cluster_free(l.c);
}

TEST(test_files_are_released_when_the_follower_is_gone)
{
    struct lagging l = lagging_new(0);

    member_stop(l.slow);
    CLUSTER_UNTIL(l.c, segments_of(l.leader) <= 2, 3000);
    cluster_free(l.c);
}

static int truncate_segment(void *ctx, const char *name)
{
    char path[512];

    (void)snprintf(path, sizeof path, "%s/%s", (const char *)ctx, name);
    return strcmp(name, "000000000000000a.wal") == 0 ? truncate(path, 5000) : 0;
}

TEST(test_unreadable_files_lead_to_a_snapshot)
{
    struct lagging l = lagging_new(0);

    assert_int_equal(disk_posix()->list(NULL, l.leader->dir, truncate_segment, l.leader->dir), 0);
    l.slow->stalled = false;
    CLUSTER_UNTIL(l.c, cluster_same(l.c) && l.slow->n_installed == 1, 60000);
    assert_int_equal(l.leader->fatal, 0);
    cluster_free(l.c);
}

TEST(test_leader_stops_while_it_reads)
{
    for (unsigned turns = 1; turns <= 4; turns++) {
        struct lagging l = lagging_new(0);

        l.slow->stalled = false;
        cluster_run(l.c, turns * TURN_MS);
        member_stop(l.leader);
        CLUSTER_UNTIL(l.c, cluster_same(l.c), 60000);
        cluster_free(l.c);
    }
}
