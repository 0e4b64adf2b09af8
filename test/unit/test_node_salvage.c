/* Damages the files of a member, salvages them, and compares the new store and the report with a
 * model. A sample by default; KEELSON_SALVAGE_ALL=1 runs every case, KEELSON_SEED other contents.
 */
#include "test_base.h"

#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "backend/pages.h"
#include "base/rand.h"
#include "base/tree.h"
#include "base/view.h"
#include "node/salvage.h"
#include "replica/wal_format.h"
#include "temp_dir.h"

enum { KEYS = 64, STEPS = 12, LEASES = STEPS, REVISIONS = 400, BYTES = 10000, ID = 7, PATH = 96 };

/* How far back the log reaches: to the file's last state, to the one before, to the start. */
enum reach { LAST, PREVIOUS, START, REACHES };

struct cell {
    kvs_revision create; /* 0: absent */
    kvs_revision mod;
    int64_t version;
    kvs_lease_id lease;
};

static struct {
    char dir[64];
    char file[PATH];
    char to[PATH];
    char logs[REACHES][PATH];
    bool all;
    size_t page;
    struct rng rng;
    struct buf images[STEPS]; /* of the file, after each step */
    struct buf damaged;

    struct cell model[REVISIONS][KEYS];
    kvs_revision revision;
    kvs_revision compact;
    uint64_t stored_index;
    uint64_t hash;

    struct backend_inline device;
    struct mvcc *store;
    struct apply *apply;
    struct wal *wals[REACHES];
    struct kvs_view url;
    struct repair_members members;
    char label[80];
    unsigned outcomes[4];
} w;

enum outcome { NOTHING, HISTORY, NAMED, UNKNOWN };

#define CHECK(condition) check(condition, #condition)

static void check(bool holds, const char *text)
{
    if (!holds) {
        fail_msg("%s: %s", w.label, text);
    }
}

static struct kvs_view key_of(size_t k)
{
    static char keys[KEYS][600];

    if (keys[k][0] == '\0') {
        (void)snprintf(keys[k], sizeof keys[k], "%0*zu", k % 30 == 29 ? 500 : 90, k);
    }
    return view_str(keys[k]);
}

static struct kvs_view value_of(size_t k, kvs_revision revision)
{
    static char value[BYTES];
    size_t len = k % 16 == 5 ? BYTES : 40;

    memset(value, 'v', len);
    (void)snprintf(value, len, "value %zu at %" PRId64 ".", k, revision);
    return view_make(value, len);
}

static void file_load(const char *path, struct buf *to)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    off_t size = lseek(fd, 0, SEEK_END);

    assert_int_equal(pread(fd, buf_reserve(to, (size_t)size), (size_t)size, 0), size);
    to->len = (size_t)size;
    assert_int_equal(close(fd), 0);
}

static void file_save(const char *path, const struct buf *from)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    assert_int_equal(write(fd, from->data, from->len), from->len);
    assert_int_equal(ftruncate(fd, (off_t)from->len), 0);
    assert_int_equal(close(fd), 0);
}

static void store_open(const char *dir)
{
    struct mvcc_options options;

    backend_inline_init(&w.device);
    mvcc_options_init(&options);
    options.dir = dir;
    options.device = &w.device.device;
    assert_int_equal(mvcc_open(&options, &w.store, NULL), 0);
    assert_int_equal(apply_new(w.store, 0, &w.apply), 0);
}

static void store_close(void)
{
    apply_free(w.apply);
    mvcc_close(w.store);
}

/* ---- the member's life ---- */

static void log_begin(enum reach reach)
{
    const struct wal_options options = {.dir = w.logs[reach],
                                        .disk = disk_posix(),
                                        .cluster_id = ID,
                                        .member_id = ID,
                                        .segment_bytes_first = WAL_SEGMENT_BYTES_MIN};
    struct kvs_node_log log = {0};
    uint64_t index = mvcc_applied_index(w.store);
    char path[PATH];

    (void)snprintf(path, PATH, "%s/log%d", w.dir, (int)reach);
    memcpy(w.logs[reach], path, PATH);
    assert_int_equal(wal_open(&options, &log.found, &log.wal, NULL), 0);
    assert_int_equal(
        reach == START ? kvs_node_found_log(&log, 1) : kvs_node_begin_log(log.wal, index, 1, 1), 0);
    w.wals[reach] = log.wal;
}

static void commit(struct apply_entry e)
{
    const struct apply_input input = {.index = mvcc_applied_index(w.store) + 1, .term = 1};
    struct apply_result result;
    BUF(bytes);

    e.caller.kind = AUTH_CALLER_PROCESS;
    assert_int_equal(apply_encode(&e, &bytes), 0);
    assert_int_equal(apply_entry(w.apply, &input, buf_view(&bytes), &result), 0);
    assert_int_equal(result.status, 0);
    assert_int_equal(result.revision, w.revision);
    for (size_t i = 0; i < REACHES; i++) {
        const struct wal_entry entry = {input.index, 1, CORE_ENTRY_DATA, buf_view(&bytes)};

        assert_true(w.wals[i] == NULL ||
                    (wal_append(w.wals[i], NULL, &entry, 1) == 0 && wal_sync(w.wals[i]) == 0));
    }
}

static struct cell *next_revision(void)
{
    w.revision++;
    return memcpy(w.model[w.revision], w.model[w.revision - 1], sizeof w.model[0]);
}

static struct kvs_put_req model_put(size_t k, kvs_lease_id lease)
{
    struct cell *c = &next_revision()[k];

    *c = (struct cell){c->create != 0 ? c->create : w.revision, w.revision, c->version + 1, lease};
    return (struct kvs_put_req){.key = key_of(k), .value = value_of(k, w.revision), .lease = lease};
}

static void put(size_t k, kvs_lease_id lease)
{
    commit((struct apply_entry){.kind = APPLY_PUT, .u.put = model_put(k, lease)});
}

/* Two keys in one revision. */
static void delete_pair(size_t k)
{
    struct kvs_op ops[] = {{.type = KVS_OP_DELETE, .u.del.key = key_of(k)},
                           {.type = KVS_OP_DELETE, .u.del.key = key_of(k + 1)}};

    memset(&next_revision()[k], 0, 2 * sizeof(struct cell));
    commit((struct apply_entry){.kind = APPLY_TXN, .u.txn = {.success = ops, .n_success = 2}});
}

static void change_user(int op, const char *user)
{
    commit((struct apply_entry){
        .kind = APPLY_AUTH,
        .u.auth = {.op = op, .user = view_str(user), .role = view_str(user), .no_password = true}});
}

/* The keys 0 to 3 are left to the cases that aim at them. */
static void live_step(int step)
{
    commit((struct apply_entry){.kind = APPLY_LEASE_GRANT,
                                .u.lease_grant = {.id = step + 1, .ttl_s = 100}});
    for (int i = 0; i < 12; i++) {
        size_t k = rng_between(&w.rng, 4, KEYS - 2);

        if (w.model[w.revision][k].create != 0 && rng_percent(&w.rng, 25)) {
            delete_pair(k);
        } else {
            put(k, rng_percent(&w.rng, 20) ? step + 1 : 0);
        }
    }
    if (step == 3 || step == 7) {
        w.compact = w.revision - 5;
        commit((struct apply_entry){.kind = APPLY_COMPACT, .u.compact.revision = w.compact});
    }
    if (step == 9) {
        put(1, 0);
        change_user(KVS_AUTH_USER_DELETE, "dismissed");
        change_user(KVS_AUTH_USER_ADD, "hired");
        change_user(KVS_AUTH_ENABLE, "");
    }
}

/* What only the log has: key 2 is replaced, and so is key 3 if it has its first value. */
static void live_tail(void)
{
    BUF(first);
    struct kvs_compare compare = {.target = KVS_COMPARE_VALUE, .key = key_of(3)};
    struct kvs_op op = {.type = KVS_OP_PUT};

    put(2, 0);
    buf_append_view(&first, value_of(3, w.model[w.revision][3].mod));
    compare.value = buf_view(&first);
    op.u.put = model_put(3, 0);
    commit((struct apply_entry){
        .kind = APPLY_TXN,
        .u.txn = {.compares = &compare, .n_compares = 1, .success = &op, .n_success = 1}});
    put(4, LEASES);
}

static void live(void)
{
    struct rcbuf *conf;

    store_open(w.dir);
    assert_int_equal(kvs_node_first_conf(&w.members.cluster, &conf), 0);
    assert_int_equal(apply_bootstrap(w.apply, ID, w.members.cluster.members, 1, rcbuf_view(conf)),
                     0);
    rcbuf_unref(conf);
    log_begin(START);
    change_user(KVS_AUTH_USER_ADD, "root");
    change_user(KVS_AUTH_USER_GRANT_ROLE, "root");
    change_user(KVS_AUTH_USER_ADD, "dismissed");
    for (size_t k = 0; k < KEYS; k++) {
        put(k, 0);
    }
    for (int step = 0; step < STEPS; step++) {
        live_step(step);
        if (step >= STEPS - 2) {
            log_begin(step == STEPS - 1 ? LAST : PREVIOUS);
        }
        put(KEYS - 1, 0);
        assert_int_equal(remains_store(w.store, &w.device, true), 0);
        file_load(w.file, &w.images[step]);
    }
    w.stored_index = mvcc_stored_index(w.store);
    live_tail();
    assert_int_equal(apply_state_hash(w.apply, &w.hash), 0);
    store_close();
    for (size_t i = 0; i < REACHES; i++) {
        assert_int_equal(wal_close(w.wals[i]), 0);
    }
}

static int set_up(void **state)
{
    const char *seed = getenv("KEELSON_SEED"); /* NOLINT(concurrency-mt-unsafe) */

    (void)state;
    (void)snprintf(w.dir, sizeof w.dir, "/dev/shm/salvage.XXXXXX");
    assert_true(mkdtemp(w.dir) != NULL || temp_dir_create(w.dir, sizeof w.dir, "salvage"));
    (void)snprintf(w.file, sizeof w.file, "%s/data.mdb", w.dir);
    (void)snprintf(w.to, sizeof w.to, "%s/new", w.dir);
    w.all = getenv("KEELSON_SALVAGE_ALL") != NULL; /* NOLINT(concurrency-mt-unsafe) */
    rng_init(&w.rng, seed != NULL ? strtoull(seed, NULL, 10) : 1);
    w.revision = 1;
    w.url = view_str("http://localhost:2380");
    w.members.member_id = ID;
    w.members.cluster =
        (struct ident_cluster){.cluster_id = ID,
                               .members = {{.id = ID, .peer_urls = &w.url, .n_peer_urls = 1}},
                               .n_members = 1};
    live();
    w.page = load_le32(w.images[0].data + 40);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < STEPS; i++) {
        buf_fini(&w.images[i]);
    }
    buf_fini(&w.damaged);
    print_message("lost nothing: %u, history: %u, what is named: %u, perhaps more: %u\n",
                  w.outcomes[NOTHING], w.outcomes[HISTORY], w.outcomes[NAMED], w.outcomes[UNKNOWN]);
    return tree_remove(w.dir);
}

/* ---- the comparison ---- */

static bool names(const struct kvs_salvage_report *r, enum kvs_loss_kind kind, struct kvs_view name)
{
    for (size_t i = 0; i < r->n_losses; i++) {
        if (r->losses[i].kind == kind &&
            view_in_range(name, r->losses[i].name, r->losses[i].range_end)) {
            return true;
        }
    }
    return false;
}

static bool says(const struct kvs_salvage_report *r, const char *words)
{
    for (size_t i = 0; i < r->n_losses; i++) {
        const struct kvs_loss *l = &r->losses[i];

        if (l->kind == KVS_LOSS_UNKNOWN &&
            memmem(l->name.data, l->name.len, words, strlen(words)) != NULL) {
            return true;
        }
    }
    return false;
}

/* `revision` 0: the newest. */
static void compare_keys(const struct kvs_salvage_report *r, kvs_revision revision)
{
    struct mvcc_read read;
    int64_t n_keys = 0;

    mvcc_read_begin(w.store, &read);
    for (size_t k = 0; k < KEYS; k++) {
        const struct cell *c = &w.model[revision > 0 ? revision : w.revision][k];
        bool uncertain = names(r, KVS_LOSS_UNCERTAIN, key_of(k));
        struct kvs_kv kv;
        int err = mvcc_get(&read, key_of(k), revision, &kv);

        if (err != 0) {
            CHECK(err == KVS_E_NOT_FOUND);
            CHECK(uncertain || says(r, "whose names are lost") ||
                  names(r, KVS_LOSS_KEY, key_of(k)) == (c->create != 0));
            continue;
        }
        n_keys++;
        CHECK(!names(r, KVS_LOSS_KEY, key_of(k)) && view_starts_with(kv.value, "value "));
        CHECK(kv.lease == 0 || lease_get(apply_leases(w.apply), kv.lease, NULL));
        CHECK(uncertain || (kv.create_revision == c->create && kv.mod_revision == c->mod &&
                            kv.version == c->version && kv.lease == c->lease &&
                            view_equal(kv.value, value_of(k, c->mod))));
    }
    mvcc_read_end(&read);
    CHECK(revision > 0 || n_keys == r->n_keys);
}

static void compare(const struct kvs_salvage_report *r)
{
    const struct auth_store *auth = apply_auth_store(w.apply);
    kvs_revision compact = mvcc_compact_revision(w.store);
    uint64_t hash;

    compare_keys(r, 0);
    CHECK(r->revision == mvcc_revision(w.store) && apply_cluster_id(w.apply) == ID);
    if (r->revision == w.revision) {
        compare_keys(r, compact);
        compare_keys(r, (compact + w.revision) / 2);
        CHECK(compact == w.compact ||
              (r->n_losses > 0 && r->losses[r->n_losses - 1].last == compact - 1));
    } else {
        CHECK(!r->complete && r->revision > w.revision && compact == r->revision);
    }
    for (kvs_lease_id id = 1; id <= LEASES; id++) {
        CHECK(lease_get(apply_leases(w.apply), id, NULL) || says(r, "lease"));
    }
    CHECK(auth_state(auth)->enabled && auth_user_find(auth, view_str("dismissed")) == NULL);
    CHECK(auth_user_find(auth, view_str("hired")) != NULL || says(r, "All users") ||
          names(r, KVS_LOSS_USER, view_str("hired")));
    CHECK(r->n_losses > 0 || (apply_state_hash(w.apply, &hash) == 0 && hash == w.hash));
}

static uint8_t *begin(const char *what, size_t a, size_t b)
{
    (void)snprintf(w.label, sizeof w.label, "%s %zu %zu", what, a, b);
    buf_clear(&w.damaged);
    buf_append_view(&w.damaged, buf_view(&w.images[STEPS - 1]));
    return w.damaged.data;
}

static size_t n_pages(void)
{
    return w.images[STEPS - 1].len / w.page;
}

/* `ret_first` (may be NULL) is the first loss, without its names. */
static enum outcome salvage(enum reach reach, struct kvs_loss *ret_first)
{
    struct salvage_job job = {
        .file = w.file, .wal_dir = w.logs[reach], .to_dir = w.to, .members = &w.members};
    struct kvs_error error = {0};
    enum outcome outcome;

    assert_int_equal(tree_remove(w.to), 0);
    file_save(w.file, &w.damaged);
    check(salvage_run(&job, &error) == 0, error.msg);
    store_open(w.to);
    compare(job.report);
    store_close();
    outcome = job.report->n_losses == 0 ? NOTHING
              : job.report->complete    ? HISTORY
              : job.report->exact       ? NAMED
                                        : UNKNOWN;
    if (ret_first != NULL) {
        *ret_first = outcome != NOTHING ? job.report->losses[0] : (struct kvs_loss){0};
    }
    kvs_salvage_report_free(job.report);
    w.outcomes[outcome]++;
    return outcome;
}

static bool sampled(unsigned one_in)
{
    return w.all || rng_below(&w.rng, one_in) == 0;
}

static void salvage_with_any_log(void)
{
    enum reach reach = rng_percent(&w.rng, 10) ? START : rng_percent(&w.rng, 50) ? LAST : PREVIOUS;

    CHECK(salvage(reach, NULL) == NOTHING || reach != START);
}

/* ---- cases ---- */

static void flip_bits(size_t number, size_t len)
{
    for (size_t bit = 0; bit < len * 8; bit++) {
        if (sampled(bit < PAGE_HEAD * (size_t)8 ? 24 : 96)) {
            begin("page, bit", number, bit)[number * w.page + bit / 8] ^= (uint8_t)(1 << bit % 8);
            CHECK(salvage(LAST, NULL) == NOTHING);
        }
    }
}

/* Of each tree the branches and one leaf, and one overflow page. Returns the kinds of pages. */
static unsigned flip_tree(size_t number, unsigned seen)
{
    const uint8_t *page = w.images[STEPS - 1].data + number * w.page;
    unsigned kind = pages_u16(page + 10);
    size_t end = kind == PAGE_OVERFLOW ? PAGE_HEAD : pages_u16(page + 12);

    if ((seen & kind) == 0) {
        flip_bits(number, end);
    }
    seen |= kind;
    for (size_t i = 0; i < (end - PAGE_HEAD) / 2; i++) {
        struct pages_tree tree;
        struct pages_node n = {0};

        assert_true(pages_node_read(page, w.page, i, &n));
        if (kind == PAGE_BRANCH || n.flags == NODE_OVERFLOW) {
            seen = flip_tree(kind == PAGE_BRANCH ? n.child : load_le64(n.inner.data), seen);
        } else if (n.flags == NODE_TREE && pages_tree_parse(n.inner, &tree) && tree.depth > 0) {
            seen |= flip_tree(tree.root, 0);
        }
    }
    return seen;
}

TEST(no_bit_of_a_header_or_of_the_offsets_loses_anything)
{
    struct pages p = {.fd = open(w.file, O_RDONLY | O_CLOEXEC)};

    assert_int_equal(pages_read_meta(&p), 0);
    assert_int_equal(close(p.fd), 0);
    flip_bits(p.txn_id % 2, 152);
    flip_bits(1 - p.txn_id % 2, PAGE_HEAD);
    assert_int_equal(flip_tree(p.free.root, 0), PAGE_LEAF);
    CHECK(flip_tree(p.main.root, 0) == (PAGE_BRANCH | PAGE_LEAF | PAGE_OVERFLOW) || w.page > BYTES);
}

/* One to three at a time. */
TEST(older_pages)
{
    for (size_t i = 0; i < (w.all ? 1000 : 60); i++) {
        uint8_t *file = begin("older pages", i, 0);

        for (size_t left = 1 + i % 3; left > 0;) {
            const struct buf *old = &w.images[rng_below(&w.rng, STEPS - 1)];
            size_t at = rng_below(&w.rng, old->len / w.page) * w.page;

            left -= memcmp(file + at, old->data + at, w.page) != 0;
            memcpy(file + at, old->data + at, w.page);
        }
        salvage_with_any_log();
    }
}

TEST(zeroed_and_misplaced_pages_and_a_short_file)
{
    for (size_t i = 0; i < n_pages(); i++) {
        size_t other = rng_below(&w.rng, n_pages());

        if (!sampled(4)) {
            continue;
        }
        memset(begin("zeroed", i, 0) + i * w.page, 0, w.page);
        salvage_with_any_log();
        memcpy(begin("misplaced", i, other) + i * w.page, w.images[STEPS - 1].data + other * w.page,
               w.page);
        salvage_with_any_log();
        (void)begin("shortened", i, other);
        w.damaged.len = i * w.page + other;
        if (i < n_pages() / 2) { /* perhaps no key is left */
            CHECK(salvage(START, NULL) == NOTHING);
        } else {
            salvage_with_any_log();
        }
    }
}

/* In all copies, the byte at `offset` from the text. */
static void spoil(struct buf *bytes, const char *text, size_t offset)
{
    uint8_t *end = bytes->data + bytes->len;

    for (uint8_t *at = bytes->data;
         (at = memmem(at, (size_t)(end - at), text, strlen(text))) != NULL; at++) {
        at[offset] ^= 1;
    }
}

static void spoil_first_value(size_t k)
{
    (void)begin("first value", k, 0);
    spoil(&w.damaged, value_of(k, (kvs_revision)k + 2).data, 0);
}

TEST(a_lost_value_costs_what_depends_on_it)
{
    struct kvs_loss loss;

    spoil_first_value(0);
    CHECK(salvage(LAST, &loss) == NAMED && loss.kind == KVS_LOSS_KEY && loss.first == 2);
    CHECK(salvage(START, NULL) == NOTHING);
    for (size_t k = 1; k <= 2; k++) { /* superseded in the file, and in the log */
        spoil_first_value(k);
        CHECK(salvage(LAST, &loss) == HISTORY && loss.first == w.compact &&
              loss.last == w.model[w.revision][k].mod - 1);
    }
    spoil_first_value(3);
    CHECK(salvage(LAST, NULL) == UNKNOWN);
}

TEST(the_previous_state_makes_up_for_the_last_one)
{
    (void)begin("last value", 0, 0);
    spoil(&w.damaged, value_of(KEYS - 1, w.model[w.revision][KEYS - 1].mod).data, 0);
    CHECK(salvage(LAST, NULL) == NAMED && salvage(PREVIOUS, NULL) == NOTHING);
}

TEST(lost_users_and_digests_fail_closed)
{
    (void)begin("user", 0, 0);
    spoil(&w.damaged, "uhired", 12);
    CHECK(salvage(LAST, NULL) == UNKNOWN);
    spoil(&w.damaged, "digests", 20);
    CHECK(salvage(LAST, NULL) == UNKNOWN);
    spoil(&w.damaged, "applied", 20);
    CHECK(salvage(LAST, NULL) == UNKNOWN && salvage(START, NULL) == NOTHING);
}

TEST(a_damaged_log_loses_only_entries_that_the_store_lacks)
{
    char path[2 * PATH];
    struct wal_record record;
    size_t at = WAL_HEADER_BYTES;
    BUF(log);

    (void)snprintf(path, sizeof path, "%s/0000000000000001.wal", w.logs[LAST]);
    file_load(path, &log);
    for (size_t byte = 0, needed = 0; byte <= at; byte++) {
        if (byte == at &&
            wal_record_decode(log.data + at, load_le64(log.data + 4088), at, &record)) {
            needed = record.type == WAL_ENTRIES &&
                     load_le64(log.data + at + WAL_RECORD_HEAD_BYTES) > w.stored_index;
            at += wal_record_bytes(record.len);
        }
        if ((byte < 100 || byte >= 4088) && sampled(30)) {
            (void)begin("byte of the log", byte, 0);
            log.data[byte] ^= 4;
            file_save(path, &log);
            log.data[byte] ^= 4;
            CHECK(salvage(LAST, NULL) == (needed ? UNKNOWN : NOTHING));
        }
    }
    log.len = at - 100;
    file_save(path, &log);
    CHECK(salvage(LAST, NULL) == UNKNOWN);
}

/* That is how an import from etcd may begin. */
TEST(a_restored_log_does_not_prove_an_empty_start)
{
    const struct wal_options options = {.dir = w.to, .disk = disk_posix()};
    struct wal_remains log = {0};
    struct wal_recovered found;
    struct wal *wal;

    assert_int_equal(wal_open(&options, &found, &wal, NULL), 0);
    assert_int_equal(kvs_node_begin_log(wal, 1, 1, 1), 0);
    assert_int_equal(wal_close(wal), 0);
    assert_int_equal(wal_open(&options, &found, &wal, NULL), 0);
    assert_int_equal(kvs_node_found_log(&(struct kvs_node_log){.wal = wal}, 1),
                     0); /* as Raft does */
    assert_int_equal(wal_close(wal), 0);
    assert_int_equal(wal_remains_read(&log, w.to), 0);
    assert_true(log.last_index == 1 && !log.open_end && !log.founded);
    wal_remains_fini(&log);
}

int main(void)
{
    return tests_run(set_up, tear_down);
}
