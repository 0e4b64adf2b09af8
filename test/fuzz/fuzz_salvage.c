/* The salvage of a member's store and log. The first byte chooses how far back the log reaches and
 * what is known of the members. The rest is a list of damages to valid files. The new store
 * verifies and has only values that were written. Each key that the report does not name is as it
 * was at the revision reached. */
#include <inttypes.h>

#include "input.h"
#include "node/salvage.h"
#include "replica/wal_format.h"
#include "work_dir.h"

enum { KEYS = 40, STEPS = 4, REVISIONS = 128, ID = 7, PAGE = 4096, SECTOR = 512, DAMAGES_MAX = 64 };
enum { BUMP = 1000000000 }; /* of the revision, if keys may differ */
enum reach { FROM_START, FROM_MIDDLE, LOGS };
enum damage { BYTE, ZERO_SECTOR, ZERO_PAGE, OTHER_PAGE, OLDER_PAGE, CUT, DAMAGE_COUNT };

static struct {
    char file[WORK_PATH_BYTES];
    char to[WORK_PATH_BYTES];
    char logs[LOGS][WORK_PATH_BYTES];
    char segments[LOGS][WORK_PATH_BYTES];
    struct buf images[STEPS]; /* of the store, after each step */
    struct buf log_images[LOGS];
    struct wal *wals[LOGS];

    kvs_revision written[REVISIONS][KEYS]; /* when each key got its value; 0: it is absent */
    kvs_revision revision;

    struct backend_inline device;
    struct mvcc *store;
    struct apply *apply;
    struct kvs_view url;
    struct repair_members members;
} world;

static struct kvs_view key_of(size_t k)
{
    static char key[600];

    return view_make(key, (size_t)snprintf(key, sizeof key, "%0*zu", k == 9 ? 500 : 90, k));
}

static struct kvs_view value_of(size_t k, kvs_revision revision)
{
    static char value[5000];

    memset(value, 0, 32);
    (void)snprintf(value, 32, "%zu at %" PRId64, k, revision);
    return view_make(value, k == 5 ? sizeof value : 32);
}

static void store_open(const char *dir)
{
    struct mvcc_options options;

    backend_inline_init(&world.device);
    mvcc_options_init(&options);
    options.dir = dir;
    options.device = &world.device.device;
    kvs_assert(mvcc_open(&options, &world.store, NULL) == 0);
    kvs_assert(apply_new(world.store, 0, &world.apply) == 0);
}

static void store_close(void)
{
    apply_free(world.apply);
    mvcc_close(world.store);
}

/* --- the valid files -------------------------------------------------------------------------- */

static void log_begin(enum reach which, const char *name, const char *segment)
{
    const struct wal_options options = {.dir = work_path(world.logs[which], name),
                                        .disk = disk_posix(),
                                        .cluster_id = world.members.cluster.cluster_id,
                                        .member_id = ID,
                                        .segment_bytes_first = WAL_SEGMENT_BYTES_MIN};
    struct kvs_node_log log = {0};

    (void)work_path(world.segments[which], segment);
    kvs_assert(wal_open(&options, &log.found, &log.wal, NULL) == 0);
    kvs_assert((which == FROM_START
                    ? kvs_node_found_log(&log, 1)
                    : kvs_node_begin_log(log.wal, mvcc_applied_index(world.store), 1, 1)) == 0);
    world.wals[which] = log.wal;
}

static void commit(struct apply_entry e)
{
    const struct apply_input input = {.index = mvcc_applied_index(world.store) + 1, .term = 1};
    struct apply_result result;
    BUF(bytes);

    e.caller.kind = AUTH_CALLER_PROCESS;
    kvs_assert(apply_encode(&e, &bytes) == 0);
    kvs_assert(apply_entry(world.apply, &input, buf_view(&bytes), &result) == 0);
    kvs_assert(result.status == 0 && result.revision == world.revision);
    for (size_t i = 0; i < LOGS && world.wals[i] != NULL; i++) {
        const struct wal_entry entry = {input.index, 1, CORE_ENTRY_DATA, buf_view(&bytes)};

        kvs_assert(wal_append(world.wals[i], NULL, &entry, 1) == 0 && wal_sync(world.wals[i]) == 0);
    }
}

/* Puts or deletes a key, in a transaction that depends on its value if it has one. */
static void change(size_t k, kvs_lease_id lease, bool deletes)
{
    kvs_revision before = world.written[world.revision++][k];
    kvs_revision *now = world.written[world.revision];
    struct kvs_compare compare = {.target = KVS_COMPARE_VALUE, .key = key_of(k)};
    struct kvs_op op = {.type = KVS_OP_DELETE, .u.del.key = key_of(k)};
    BUF(old);

    memcpy(now, world.written[world.revision - 1], sizeof world.written[0]);
    now[k] = deletes ? 0 : world.revision;
    buf_append_view(&old, value_of(k, before));
    compare.value = buf_view(&old);
    if (!deletes) {
        op = (struct kvs_op){
            .type = KVS_OP_PUT,
            .u.put = {.key = key_of(k), .value = value_of(k, world.revision), .lease = lease}};
    }
    commit(before == 0
               ? (struct apply_entry){.kind = APPLY_PUT, .u.put = op.u.put}
               : (struct apply_entry){
                     .kind = APPLY_TXN,
                     .u.txn = {
                         .compares = &compare, .n_compares = 1, .success = &op, .n_success = 1}});
}

static void live_step(size_t step)
{
    kvs_lease_id lease = (kvs_lease_id)step + 1;

    commit((struct apply_entry){.kind = APPLY_LEASE_GRANT,
                                .u.lease_grant = {.id = lease, .ttl_s = 100}});
    commit((struct apply_entry){
        .kind = APPLY_AUTH,
        .u.auth = {.op = KVS_AUTH_USER_ADD, .user = key_of(step), .no_password = true}});
    for (size_t k = step; k < KEYS; k += step == 0 ? 1 : 7) {
        change(k, k % 3 == 0 ? lease : 0, step > 0 && k > 30);
    }
    if (step == 2) {
        commit((struct apply_entry){.kind = APPLY_COMPACT, .u.compact.revision = KEYS + 3});
    }
}

static void world_open(void)
{
    struct rcbuf *conf;

    work_dir_make();
    (void)work_path(world.file, "data.mdb");
    (void)work_path(world.to, "new");
    world.revision = 1;
    world.url = view_str("http://localhost:2380");
    world.members.member_id = ID;
    world.members.cluster =
        (struct ident_cluster){.cluster_id = ident_cluster_id(&world.members.member_id, 1),
                               .members = {{.id = ID, .peer_urls = &world.url, .n_peer_urls = 1}},
                               .n_members = 1};
    store_open(work_dir);
    kvs_assert(kvs_node_first_conf(&world.members.cluster, &conf) == 0);
    kvs_assert(apply_bootstrap(world.apply, world.members.cluster.cluster_id,
                               world.members.cluster.members, 1, rcbuf_view(conf)) == 0);
    rcbuf_unref(conf);
    log_begin(FROM_START, "start", "start/0000000000000001.wal");
    for (size_t step = 0; step < STEPS; step++) {
        live_step(step);
        kvs_assert(remains_store(world.store, &world.device, true) == 0);
        work_read(world.file, &world.images[step]);
        if (step == STEPS - 2) {
            log_begin(FROM_MIDDLE, "middle", "middle/0000000000000001.wal");
        }
    }
    live_step(STEPS); /* only the logs have this one */
    store_close();
    for (size_t i = 0; i < LOGS; i++) {
        kvs_assert(wal_close(world.wals[i]) == 0);
        work_read(world.segments[i], &world.log_images[i]);
    }
}

/* --- damage ----------------------------------------------------------------------------------- */

/* Four bytes: a page, an offset in it, and a new byte or the source of a page. */
static void damage(struct buf *file, enum damage kind, struct kvs_view *input)
{
    size_t n_pages = file->len / PAGE;
    size_t page = take_byte(input);
    size_t offset = take_byte(input);
    const struct buf *older;
    uint8_t byte;

    offset = (offset | (size_t)take_byte(input) << 8) % PAGE;
    byte = take_byte(input);
    older = &world.images[byte % STEPS];
    if (n_pages == 0) {
        return;
    }
    page = page % n_pages * PAGE;
    if (kind == BYTE) {
        file->data[page + offset] = byte;
    } else if (kind == ZERO_SECTOR) {
        memset(file->data + page + offset / SECTOR * SECTOR, 0, SECTOR);
    } else if (kind == ZERO_PAGE) {
        memset(file->data + page, 0, PAGE);
    } else if (kind == OTHER_PAGE) {
        memmove(file->data + page, file->data + byte % n_pages * PAGE, PAGE);
    } else if (kind == CUT) {
        file->len = page + offset;
    } else if (page + PAGE <= older->len) {
        memcpy(file->data + page, older->data + page, PAGE);
    }
}

/* --- the result ------------------------------------------------------------------------------- */

static bool names(const struct kvs_salvage_report *r, enum kvs_loss_kind kind, struct kvs_view key)
{
    for (size_t i = 0; i < r->n_losses; i++) {
        if (r->losses[i].kind == kind &&
            view_in_range(key, r->losses[i].name, r->losses[i].range_end)) {
            return true;
        }
    }
    return false;
}

static void check_keys(const struct kvs_salvage_report *r, bool has_whole_log)
{
    /* Nobody can know of entries whose every trace is gone from the end of the log. */
    kvs_revision reached = r->revision > BUMP ? r->revision - BUMP : r->revision;
    struct mvcc_read read;
    int64_t n_keys = 0;

    kvs_assert(!r->exact || reached <= world.revision);
    kvs_assert(!r->complete || !has_whole_log || r->revision == world.revision);
    mvcc_read_begin(world.store, &read);
    for (size_t k = 0; k < KEYS; k++) {
        bool is_certain = r->exact && !names(r, KVS_LOSS_UNCERTAIN, key_of(k));
        bool was_written = false;
        struct kvs_kv kv;
        int err = mvcc_get(&read, key_of(k), 0, &kv);

        if (err != 0) {
            kvs_assert(err == KVS_E_NOT_FOUND);
            kvs_assert(!is_certain ||
                       names(r, KVS_LOSS_KEY, key_of(k)) == (world.written[reached][k] != 0));
            continue;
        }
        n_keys++;
        for (kvs_revision at = 2; at <= world.revision; at++) {
            was_written |= world.written[at][k] == at && view_equal(kv.value, value_of(k, at));
        }
        kvs_assert(was_written);
        kvs_assert(!is_certain || (kv.mod_revision == world.written[reached][k] &&
                                   view_equal(kv.value, value_of(k, kv.mod_revision))));
        kvs_assert(kv.lease == 0 || lease_get(apply_leases(world.apply), kv.lease, NULL));
    }
    mvcc_read_end(&read);
    kvs_assert(n_keys == r->n_keys);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view input = view_make(data, size);
    uint8_t options = take_byte(&input);
    enum reach which = options % LOGS;
    struct salvage_job job = {.file = world.file,
                              .wal_dir = world.logs[which],
                              .to_dir = world.to,
                              .members = (options & 2) != 0 ? NULL : &world.members,
                              .peer_urls = (options & 16) != 0 ? NULL : world.url.data};
    char path[WORK_PATH_BYTES];
    struct kvs_error error = {0};
    bool has_whole_log;
    BUF(store);
    BUF(log);

    if (world.revision == 0) {
        world_open();
    }
    buf_append_view(&store, buf_view(&world.images[STEPS - 1]));
    buf_append_view(&log, buf_view(&world.log_images[which]));
    for (int i = 0; i < DAMAGES_MAX && input.len > 0; i++) {
        uint8_t kind = take_byte(&input);

        damage(kind < 128 ? &store : &log, kind % 128 % DAMAGE_COUNT, &input);
    }
    has_whole_log = view_equal(buf_view(&log), buf_view(&world.log_images[which]));
    work_write(world.file, buf_view(&store));
    work_write(world.segments[which], buf_view(&log));
    kvs_assert(tree_remove(world.to) == 0);
    if (salvage_run(&job, &error) != 0) {
        kvs_assert(error.code == KVS_E_DAMAGED || error.code == KVS_E_VERSION);
        kvs_assert(!has_whole_log || which != FROM_START || error.code == KVS_E_VERSION);
        return 0;
    }
    kvs_assert(!has_whole_log || which != FROM_START || job.report->complete ||
               (job.members == NULL && job.peer_urls == NULL));
    kvs_assert(mvcc_snapshot_verify(work_path(path, "new/data.mdb"), NULL) == 0);
    store_open(world.to);
    check_keys(job.report, has_whole_log);
    store_close();
    kvs_salvage_report_free(job.report);
    return 0;
}
