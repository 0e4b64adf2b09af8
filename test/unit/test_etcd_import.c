/* A snapshot file and the beginning of a log that an etcd 3.4 wrote (etcd/README): what becomes
 * of them, and that no damaged one does harm. */
#include "mvcc_fixture.h"

#include "apply/apply.h"
#include "base/pb_wire.h"
#include "etcd/crc32c.h"
#include "etcd/db.h"
#include "etcd/entry.h"
#include "etcd/log.h"
#include "etcd/replay.h"
#include "etcd/restored.h"
#include "etcd/import.h"
#include "test_base.h"

enum { FILE_BYTES_MAX = 64 * 1024 };

struct file {
    uint8_t bytes[FILE_BYTES_MAX];
    size_t len;
};

static struct file *file_read(const char *name)
{
    struct file *f = calloc(1, sizeof *f);
    char path[512];
    FILE *in;

    assert_non_null(f);
    (void)snprintf(path, sizeof path, "%s/%s", ETCD_FILES, name);
    in = fopen(path, "rbe");
    assert_non_null(in);
    f->len = fread(f->bytes, 1, sizeof f->bytes, in);
    (void)fclose(in);
    assert_true(f->len > 0 && f->len < sizeof f->bytes);
    return f;
}

/* etcdutl moves the revision by a record without a key. */
TEST(test_a_revision_without_change)
{
    uint8_t key[ETCD_REVISION_BYTES];
    struct mvcc_change change;

    etcd_revision_write(10008, 0, key);
    assert_int_equal(etcd_change_read(view_make(key, sizeof key), view_make("", 0), &change), 0);
    assert_int_equal(change.kv.key.len, 0);
    assert_int_equal(change.kv.mod_revision, 10008);
    assert_int_equal(etcd_change_read(view_make(key, sizeof key), VIEW_LITERAL("\x0a\1k"), &change),
                     KVS_E_DAMAGED);
}

/* ---- the whole file ---- */

static void import(struct fixture *f)
{
    struct import_source *source;
    struct kvs_error error = {0};

    if (import_open(ETCD_FILES "/etcd.db", &source, &error) != 0 ||
        import_run(source, f->m, &f->device, &error) != 0) {
        fail_msg("%s", error.msg);
    }
    import_close(source);
}

static void history_write(struct fixture *f, struct buf *to)
{
    struct mvcc_history *h;
    struct mvcc_read read;
    struct kvs_event e;

    mvcc_read_begin(f->m, &read);
    assert_int_equal(mvcc_history_open(&read, 5, 0, &h), 0);
    while (mvcc_history_next(h, &e) == 0) {
        buf_printf(to, "%d %.*s", (int)e.kv.mod_revision, (int)e.kv.key.len,
                   (const char *)e.kv.key.data);
        if (e.type == KVS_EVENT_PUT) {
            buf_printf(to, "=%.*s created %d version %d lease %d", (int)e.kv.value.len,
                       (const char *)e.kv.value.data, (int)e.kv.create_revision, (int)e.kv.version,
                       (int)e.kv.lease);
        }
        buf_append_str(to, "\n");
    }
    mvcc_history_close(h);
    mvcc_read_end(&read);
}

TEST_WITH(test_history_is_kept, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    BUF(text);

    import(f);
    mvcc_check(f->m);
    assert_int_equal(mvcc_revision(f->m), 8);
    assert_int_equal(mvcc_compact_revision(f->m), 5);
    history_write(f, &text);
    buf_append_u8(&text, 0);
    assert_string_equal((const char *)text.data, "5 c=4 created 5 version 1 lease 0\n"
                                                 "6 b\n"
                                                 "7 c=5 created 5 version 2 lease 77\n"
                                                 "8 a=6 created 2 version 3 lease 0\n"
                                                 "8 c\n"
                                                 "8 d=7 created 8 version 1 lease 0\n");
}

TEST_WITH(test_leases_are_kept, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct apply *apply;
    struct lease_info info;

    import(f);
    assert_int_equal(apply_new(f->m, 0, &apply), 0);
    assert_int_equal(lease_count(apply_leases(apply)), 1);
    assert_true(lease_get(apply_leases(apply), 77, &info));
    assert_int_equal(info.granted_ttl_s, 600);
    apply_free(apply);
}

TEST_WITH(test_users_and_roles_are_kept, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    const struct auth_role *reader;
    struct auth_store *auth;
    struct apply *apply;

    import(f);
    assert_int_equal(apply_new(f->m, 0, &apply), 0);
    auth = apply_auth_store(apply);
    reader = auth_role_find(auth, view_str("reader"));
    assert_int_equal(auth_user_count(auth), 1);
    assert_int_equal(auth_role_count(auth), 1);
    assert_true(auth_user_find(auth, view_str("root"))->hash.len == 60);
    assert_non_null(reader);
    assert_false(auth_state(auth)->enabled);
    assert_true(auth_state(auth)->revision > 1);
    apply_free(apply);
}

/* etcdctl 3.4: {"hash":3480316056,"revision":8,"totalKey":17,"totalSize":20480} */
TEST(test_summary_is_etcdctls)
{
    struct import_source *source;
    struct import_summary s;

    assert_int_equal(import_open(ETCD_FILES "/etcd.db", &source, NULL), 0);
    assert_int_equal(import_summarise(source, &s), 0);
    import_close(source);
    assert_true(s.hash == 3480316056 && s.revision == 8 && s.n_records == 17 &&
                s.size_bytes == 20480);
}

/* ---- damage ---- */

/* The next put would overflow them. A store that was bumped as far as it goes is no damage. */
TEST_WITH(test_counters_at_their_end_are_damage, fixture_setup, fixture_teardown)
{
    const kvs_revision bumped = INT64_MAX / 2 + 1000;
    const struct kvs_kv good = {
        .key = VIEW_LITERAL("a"), .create_revision = 2, .mod_revision = bumped, .version = 1};
    struct mvcc_change late = {.kv = good};
    struct mvcc_change old = {.kv = good};
    struct fixture *f = *state;

    late.kv.mod_revision = INT64_MAX;
    old.kv.version = INT64_MAX;
    assert_int_equal(mvcc_load(f->m, &late), KVS_E_DAMAGED);
    assert_int_equal(mvcc_load(f->m, &old), KVS_E_DAMAGED);
    assert_int_equal(mvcc_load_end(f->m, INT64_MAX, INT64_MAX), KVS_E_DAMAGED);
    assert_int_equal(mvcc_load(f->m, &(struct mvcc_change){.kv = good}), 0);
    assert_int_equal(mvcc_load_end(f->m, bumped, bumped), 0);
}

/* Everything that an import reads of it. */
static int db_read(struct kvs_view file)
{
    struct bolt b;
    struct bolt_bucket keys;
    struct bolt_cursor c;
    struct kvs_view key;
    struct kvs_view value;
    struct etcd_meta meta;
    struct etcd_lease *leases;
    ARENA(arena);
    size_t n;
    int err = bolt_open(file, &b);

    err = err != 0 ? err : etcd_meta_read(&b, &meta);
    err = err != 0 ? err : etcd_leases_read(&b, &arena, &leases, &n);
    err = err != 0 ? err : bolt_find(&b, "key", &keys);
    err = err != 0 ? err : bolt_begin(&b, &keys, &c);
    while (err == 0 && (err = bolt_next(&c, &key, &value, NULL)) == 0) {
        struct mvcc_change change;

        err = etcd_change_read(key, value, &change);
    }
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

TEST(test_any_byte_may_be_wrong)
{
    struct file *f = file_read("etcd.db");
    size_t refused = 0;

    assert_int_equal(db_read(view_make(f->bytes, f->len)), 0);
    for (size_t i = 0; i < f->len; i++) {
        uint8_t was = f->bytes[i];

        for (unsigned bit = 0; bit < 8; bit += 7) {
            f->bytes[i] = (uint8_t)(was ^ 1u << bit);
            refused += db_read(view_make(f->bytes, f->len)) != 0;
        }
        f->bytes[i] = was;
    }
    assert_true(refused > 500);
    free(f);
}

TEST(test_half_a_file)
{
    struct file *f = file_read("etcd.db");

    for (size_t len = 0; len + 4096 <= f->len; len += 61) {
        uint8_t *half = malloc(len > 0 ? len : 1); /* exact, so that the sanitizer sees its end */

        assert_non_null(half);
        memcpy(half, f->bytes, len);
        assert_int_not_equal(db_read(view_make(half, len)), 0);
        free(half);
    }
    free(f);
}

/* With one of the two first pages damaged, as after a power cut, the other one counts. */
TEST(test_either_first_page_will_do)
{
    struct file *f = file_read("etcd.db");

    memset(f->bytes, 0xff, 512);
    assert_int_equal(db_read(view_make(f->bytes, f->len)), 0);
    memset(f->bytes + 4096, 0xff, 512);
    assert_int_not_equal(db_read(view_make(f->bytes, f->len)), 0);
    free(f);
}

/* ---- the log ---- */

static size_t log_read(const uint8_t *bytes, size_t len, int *ret_err)
{
    struct etcd_log log;
    ARENA(arena);
    struct etcd_request request;
    size_t n;

    etcd_log_init(&log, 0);
    *ret_err = etcd_log_add(&log, view_make(bytes, len), true);
    for (size_t i = 0; i < log.n_entries; i++) {
        if (!log.entries[i].configuration) {
            int err = etcd_entry_read(log.entries[i].data, &arena, &request);

            assert_true(err == 0 || err == KVS_E_DAMAGED);
        }
    }
    n = log.n_entries;
    etcd_log_fini(&log);
    return n;
}

TEST(test_log_ends_where_it_was_cut)
{
    struct file *f = file_read("etcd.wal");
    int err;
    size_t n = log_read(f->bytes, f->len, &err);

    assert_int_equal(err, 0);
    assert_true(n > 15);
    for (size_t len = f->len; len-- > 0;) {
        f->bytes[len] = 0; /* what was not written yet */
        assert_true(log_read(f->bytes, f->len, &err) <= n);
    }
    free(f);
}

TEST(test_damage_is_no_end_of_the_log)
{
    struct file *f = file_read("etcd.wal");
    size_t end = f->len;
    int err;

    while (f->bytes[end - 1] == 0) {
        end--;
    }
    for (size_t i = 0; i < end; i++) {
        f->bytes[i] ^= 0x10;
        (void)log_read(f->bytes, f->len, &err);
        f->bytes[i] ^= 0x10;
    }
    f->bytes[end / 2] ^= 0x10;
    (void)log_read(f->bytes, f->len, &err);
    assert_int_equal(err, KVS_E_DAMAGED);
    free(f);
}

/* Field 11 of InternalRaftRequest: lease 77 has 300 seconds left, and lease 5 was renewed. */
TEST(test_lease_checkpoints_in_the_log)
{
    char entry[] = "\x5a\x0b\x0a\x05\x08\x4d\x10\xac\x02\x0a\x02\x08\x05";
    struct etcd_request request;
    const struct apply_lease_checkpoint *c = &request.entry.u.lease_checkpoint;
    ARENA(arena);

    assert_int_equal(etcd_entry_read(view_str(entry), &arena, &request), 0);
    assert_int_equal(request.entry.kind, APPLY_LEASE_CHECKPOINT);
    assert_int_equal(c->n_items, 2);
    assert_true(c->items[0].id == 77 && c->items[0].remaining_ttl_s == 300);
    assert_true(c->items[1].id == 5 && c->items[1].remaining_ttl_s == 0);
    entry[sizeof entry - 2] = '\x85'; /* a number without an end */
    assert_int_equal(etcd_entry_read(view_str(entry), &arena, &request), KVS_E_DAMAGED);
}

/* Since 3.5 the log has the hash, in base64. Field 1100 adds a user. */
TEST_WITH(test_hashed_passwords_in_the_log, fixture_setup, fixture_teardown)
{
    char entry[] = "\xe2\x44\x0d\x0a\1u\x22\10aGFzaA==";
    struct etcd_replay replay = {.version = 305};
    struct fixture *f = *state;
    struct etcd_request request;
    ARENA(arena);

    assert_int_equal(apply_new(f->m, 0, &replay.state), 0);
    assert_int_equal(etcd_entry_read(view_str(entry), &arena, &request), 0);
    assert_int_equal(etcd_replay_auth(&replay, 1, &request, &arena), 0);
    assert_int_equal(request.entry.kind, APPLY_AUTH);
    assert_true(view_equal_str(request.entry.u.auth.hash, "hash"));
    entry[sizeof entry - 2] = '?';
    assert_int_equal(etcd_entry_read(view_str(entry), &arena, &request), 0);
    assert_int_equal(etcd_replay_auth(&replay, 1, &request, &arena), 0);
    assert_int_equal(request.entry.kind, 0);
    apply_free(replay.state);
}

struct wal_item {
    bool snapshot;
    uint64_t term; /* 0 ends a list */
    uint64_t index;
};

/* Entries are without data, so nothing of the result borrows from the segment. */
static void log_of(const struct wal_item *items, uint64_t after, struct etcd_log *ret_log)
{
    BUF(segment);
    uint32_t sum = 0;

    for (const struct wal_item *i = items; i->term != 0; i++) {
        uint8_t data[32];
        uint8_t record[64];
        uint8_t *end =
            pb_put_number(pb_put_number(data, 2, i->term), i->snapshot ? 1 : 3, i->index);
        struct kvs_view view = view_make(data, (size_t)(end - data));

        sum = crc32c(sum, view.data, view.len);
        end = pb_put_bytes(pb_put_number(pb_put_number(record, 1, i->snapshot ? 5 : 2), 2, sum), 3,
                           view);
        buf_append_le64(&segment, (uint64_t)(end - record));
        buf_append(&segment, record, (size_t)(end - record));
    }
    etcd_log_init(ret_log, after);
    assert_int_equal(etcd_log_add(ret_log, buf_view(&segment), true), 0);
}

TEST(test_what_a_later_leader_replaced_is_gone)
{
    static const struct {
        struct wal_item items[6];
        uint64_t after;
        size_t n_entries;
        struct wal_item last; /* snapshot: the database lacks it */
    } cases[] = {
        /* by an entry that the database has */
        {{{0, 1, 1}, {0, 1, 2}, {0, 1, 3}, {0, 2, 2}}, 2, 0, {0, 2, 2}},
        /* by a snapshot that the database has, or has not */
        {{{0, 1, 1}, {0, 1, 2}, {0, 1, 3}, {1, 2, 2}}, 2, 0, {0, 2, 2}},
        {{{0, 1, 1}, {0, 1, 2}, {1, 1, 9}}, 1, 0, {1, 1, 9}},
        {{{0, 1, 1}, {1, 1, 9}, {0, 1, 10}}, 9, 1, {0, 1, 10}},
        /* the member's own snapshot replaces nothing */
        {{{0, 1, 1}, {0, 1, 2}, {0, 2, 3}, {1, 1, 2}}, 2, 1, {0, 2, 3}},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct etcd_log log;

        log_of(cases[i].items, cases[i].after, &log);
        assert_int_equal(log.n_entries, cases[i].n_entries);
        assert_int_equal(log.last_term, cases[i].last.term);
        assert_int_equal(log.last_index, cases[i].last.index);
        assert_int_equal(log.lacks_snapshot, cases[i].last.snapshot);
        etcd_log_fini(&log);
    }
}

/* ---- a directory that was restored ---- */

static int restored_read(const char *name, struct arena *arena, struct etcd_restored *ret)
{
    struct file *f = file_read(name);
    int err = etcd_restored_parse(view_make(f->bytes, f->len), arena, ret);

    free(f);
    return err;
}

TEST(test_who_was_restored)
{
    struct etcd_restored r;
    ARENA(arena);

    assert_int_equal(restored_read("restored.wal", &arena, &r), 0);
    assert_int_equal(r.n_members, 2);
    assert_true(r.cluster_id != 0 && r.members[0].id < r.members[1].id);
    for (size_t i = 0; i < r.n_members; i++) {
        const struct kvs_member *m = &r.members[i];
        bool own = m->id == r.member_id;

        assert_true(view_equal_str(m->name, own ? "a" : "b"));
        assert_int_equal(m->n_peer_urls, 1);
        assert_true(
            view_equal_str(m->peer_urls[0], own ? "http://127.0.0.1:1" : "http://127.0.0.1:2"));
    }
    assert_int_equal(restored_read("etcd.wal", &arena, &r), KVS_E_NOT_FOUND); /* it has run */
}

TEST(test_damage_to_what_was_restored)
{
    struct file *f = file_read("restored.wal");
    struct etcd_restored r;
    ARENA(arena);

    for (size_t i = 0; i < f->len; i++) {
        f->bytes[i] ^= 0x10;
        if (etcd_restored_parse(view_make(f->bytes, f->len), &arena, &r) == 0) {
            assert_true(r.n_members > 0);
        }
        f->bytes[i] ^= 0x10;
    }
    free(f);
}
