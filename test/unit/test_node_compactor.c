/* Automatic compaction in a whole node, in virtual time. */

#include "node_drive.h"
#include "test_base.h"

static int setup(void **state)
{
    static struct drive drive;

    drive_init(&drive);
    *state = &drive;
    return 0;
}

static int teardown(void **state)
{
    struct drive *d = *state;

    if (d->node != NULL) {
        drive_close(d);
    }
    drive_fini(d);
    return 0;
}

static void open_alone(struct drive *d)
{
    assert_int_equal(drive_open(d), 0);
    DRIVE_UNTIL(d, node_is_ready(d->node));
}

TEST_WITH(test_compaction_by_revision_keeps_so_many, setup, teardown)
{
    struct drive *d = *state;

    d->compaction_mode = NODE_COMPACT_REVISION;
    d->compaction_retention = 3;
    open_alone(d);
    for (int round = 1; round <= 2; round++) {
        for (int i = 0; i < 10; i++) {
            assert_int_equal(drive_put_wait(d, "k", 3), 0);
        }
        drive_pass_ms(d, 5 * 60 * 1000);
        assert_int_equal(mvcc_compact_revision(node_mvcc(d->node)), 1 + 10 * round - 3);
    }
}

/* One tick after a jump of the clock. */
static void jump_ms(struct drive *d, uint64_t ms)
{
    d->now_ns += (ms - DRIVE_TICK_MS) * 1000000;
    drive_tick(d);
}

/* Also beyond 102 hours, which is what the notes would span at ten an hour. */
TEST_WITH(test_an_idle_store_is_compacted_after_any_retention, setup, teardown)
{
    const uint64_t hour_ms = 3600000;
    const uint64_t retentions_ms[] = {2000,         270000,        hour_ms,
                                      24 * hour_ms, 168 * hour_ms, 720 * hour_ms};
    struct drive *d = *state;

    d->compaction_mode = NODE_COMPACT_PERIODIC;
    for (size_t i = 0; i < ARRAY_LEN(retentions_ms); i++) {
        uint64_t retention_ms = retentions_ms[i];
        uint64_t period_ms = retention_ms < hour_ms ? retention_ms : hour_ms;
        uint64_t latest_ms = retention_ms + retention_ms / 500 + period_ms + period_ms / 2;
        kvs_revision revision;
        uint64_t written_ns;

        d->compaction_retention = retention_ms;
        open_alone(d);
        written_ns = d->now_ns;
        assert_int_equal(drive_put_wait(d, "k", 3), 0);
        revision = mvcc_revision(node_mvcc(d->node));
        while (mvcc_compact_revision(node_mvcc(d->node)) < revision) {
            jump_ms(d, period_ms / 10 + 1);
            assert_true((d->now_ns - written_ns) / 1000000 <= latest_ms);
        }
        assert_true((d->now_ns - written_ns) / 1000000 >= retention_ms);
        drive_close(d);
    }
}

TEST_WITH(test_a_refused_compaction_is_tried_again_soon, setup, teardown)
{
    struct kvs_alarm_req alarm = {.action = KVS_ALARM_ACTIVATE, .type = KVS_ALARM_CORRUPT};
    struct drive *d = *state;
    struct drive_write w[2];

    d->compaction_mode = NODE_COMPACT_PERIODIC;
    d->compaction_retention = 10000;
    open_alone(d);
    assert_int_equal(drive_put_wait(d, "k", 3), 0);
    drive_write_init(d, &w[0]);
    assert_int_equal(node_alarm(d->node, &alarm, &w[0].write), 0);
    drive_pass_ms(d, 14000);
    assert_true(mvcc_compact_revision(node_mvcc(d->node)) <= 0);
    alarm.action = KVS_ALARM_DEACTIVATE;
    drive_write_init(d, &w[1]);
    assert_int_equal(node_alarm(d->node, &alarm, &w[1].write), 0);
    drive_pass_ms(d, 2000);
    assert_int_equal(mvcc_compact_revision(node_mvcc(d->node)), 2);
    drive_write_fini(&w[0]);
    drive_write_fini(&w[1]);
}

/* The last revision is the deletion that frees the space. */
TEST_WITH(test_automatic_compaction_ends_a_full_quota, setup, teardown)
{
    struct drive *d = *state;
    const struct kvs_delete_req all = {.key = VIEW_LITERAL("k"), .range_end = VIEW_LITERAL("l")};
    struct drive_write w;
    char key[16];
    int err = 0;

    d->compaction_mode = NODE_COMPACT_PERIODIC;
    d->compaction_retention = 20000;
    d->quota_bytes = 1024 * 1024;
    open_alone(d);
    for (int i = 0; i < 100 && err == 0; i++) {
        (void)snprintf(key, sizeof key, "k%d", i);
        err = drive_put_wait(d, key, 50000);
    }
    assert_int_equal(err, KVS_E_NO_SPACE);
    drive_write_init(d, &w);
    assert_int_equal(node_delete(d->node, &all, &w.write), 0);
    DRIVE_UNTIL(d, !apply_alarm_is_set(node_apply(d->node), KVS_ALARM_NOSPACE));
    assert_int_equal(drive_put_wait(d, "k", 50000), 0);
    drive_write_fini(&w);
}
