/* Inside lib/mvcc only: the store, its views, and what its files offer each other. */
#ifndef MVCC_MVCC_INT_H
#define MVCC_MVCC_INT_H

#include "base/buf.h"
#include "mvcc/compact.h"
#include "mvcc/count_cache.h"
#include "mvcc/gen.h"
#include "mvcc/mvcc.h"
#include "mvcc/rehearsal.h"

#define STORE_PATH_MAX     4096
#define STORE_FILE         "data.mdb"
#define STORE_MIGRATE_PART "migrate.part"

/* An LMDB snapshot and what it holds. References: views. Loop thread. */
struct snap {
    unsigned refs;
    struct backend *backend; /* one reference */
    struct backend_txn *txn;
    struct state_record state;
};

/* A constant set of sources, newest first: generations, then the snapshot. References: the store
 * (its current one) and reads. Loop thread. */
struct mvcc_view {
    unsigned refs;
    struct snap *snap;
    struct gen *gens[2];
    unsigned n_gens;
    uint64_t hash_seed;
};

enum job_kind {
    JOB_NONE,
    JOB_STORE,   /* writes m->view's frozen generation */
    JOB_COMPACT, /* one step of deleting compacted history */
    JOB_SHRINK,  /* the same data in a file without free pages, or in format 2 */
    JOB_SCRUB,   /* one step of verifying the file */
};

/* The one job of the store that can be in flight. Everything that completing it needs is
 * allocated before it is submitted, so that the completion cannot fail for lack of memory. */
struct store_job {
    struct backend_job job;
    enum job_kind kind;
    struct mvcc *m;
    struct backend *backend; /* borrowed: the store keeps it while the job is in flight */
    struct gen *gen;         /* JOB_STORE: pinned, immutable */
    size_t gen_bytes;
    const struct clock *clock; /* NULL: none */
    uint64_t took_ns;          /* out, if there is a clock */
    uint64_t commit_ns;        /* out, likewise: JOB_STORE, from the last write to the end */
    uint64_t n_deleted;        /* out: revisions that compaction has removed */
    uint32_t compact_step;
    uint32_t compact_step_ms;
    size_t compact_window_bytes;
    struct compact_window *window;     /* JOB_COMPACT: the store's, borrowed */
    struct compacted_record compacted; /* in: before; out: after */
    kvs_revision compact_target;
    const char *dir;          /* JOB_SHRINK: the store's; borrowed */
    size_t map_bytes;         /* likewise */
    bool migrates;            /* likewise */
    bool pass_ended;          /* out: JOB_SCRUB */
    struct backend *fresh;    /* out: the environment in the new file */
    int shrink_err;           /* out: why there is none */
    struct backend_size size; /* out */
    struct snap *snap;        /* out: opened right after the commit */
    struct mvcc_view *view;   /* the next one */
};

enum walk_kind { WALK_COMPARE, WALK_DELETE, WALK_LEASE, WALK_MEASURE };

/* What a rehearsal has found in one range. */
struct mvcc_walk {
    struct mvcc_walk *next;
    enum walk_kind kind;
    bool holds;            /* WALK_COMPARE */
    uint64_t count;        /* of keys; WALK_LEASE: 0 if they are not swept */
    int64_t bytes;         /* WALK_MEASURE */
    uint64_t outcome;      /* WALK_DELETE: that of the entry, after these keys */
    struct kvs_view *keys; /* WALK_DELETE; NULL if they are swept */
};

/* The transaction being applied. */
struct apply {
    bool open;
    uint64_t index;
    uint64_t term;
    uint32_t n_changes;
    int64_t keys_added;
    uint64_t outcome;
    bool swept;          /* n_changes is not the number of events, which are not kept any more */
    bool prev_values;    /* see mvcc_want_prev_values */
    struct rcbuf *owner; /* see mvcc_txn_lend; borrowed */
    struct arena scratch;
    struct kvs_event *events;
    size_t events_capacity;
    const struct mvcc_walk *recalls; /* the next one; see mvcc_recall_walks */
    struct mvcc_walks *records;      /* only in a stand-in ... */
    struct mvcc_budget *budget;      /* ... like this */
};

struct mvcc {
    struct mvcc_options options;
    char *dir;
    struct backend *backend;
    struct mvcc_view *view; /* gens[0] is the active generation */
    int failure;
    unsigned format;

    struct state_record state;  /* as applied */
    struct state_record stored; /* as in LMDB */
    struct compacted_record compacted;
    struct backend_size size;
    struct mvcc_figures figures;

    struct compact_window window; /* the job's while `storing` */
    struct backend_heap heap;     /* the job's, too: of the backend's thread, for large batches */
    uint64_t scrub_at_ms;         /* the scrub's next step; 0: not planned yet */
    uint64_t scrub_began_ms;      /* this pass */
    uint64_t map_due_ms;          /* next look at whether the file is still read */
    bool map_is_used;             /* it was read since its pages were released */
    struct store_job job;
    bool storing;       /* the job is with the device */
    bool flush;         /* store as soon as possible */
    bool shrink;        /* as soon as nothing else is stored */
    bool migrate;       /* ... and in format 2 */
    uint64_t n_shrinks; /* ended */
    int shrink_err;     /* of the last one */
    bool due;           /* the active generation is old or large enough */
    bool dirty_seen;    /* dirty_since_ms is valid */
    uint64_t now_ms;    /* as of the last tick */
    uint64_t dirty_since_ms;
    uint64_t small_at_ms;   /* a small generation is not due before */
    uint64_t changed_ms;    /* last tick that found an entry applied since the one before */
    uint64_t changed_index; /* what was applied at that tick */
    size_t batch_bytes;     /* of the generation stored last */
    size_t batch_max_bytes; /* ... of the largest since the environment was opened */
    unsigned turn;          /* see mvcc_take_turns */
    unsigned n_turns;
    uint64_t n_releases;
    uint64_t compact_at_ms; /* next step not before */
    unsigned n_reads;       /* open struct mvcc_read */

    struct count_cache counts;
    struct apply apply;
};

static inline struct gen *mvcc_active(const struct mvcc *m)
{
    return m->view->gens[0];
}

/* shrink.c: exchanges the file and opens the new one. An error is one of the store: the old file is
 * gone. What failed before that is in j->shrink_err. */
KVS_MUST_USE int shrink_job(struct store_job *j);

/* migrate.c: as backend_shrink. */
KVS_MUST_USE int migrate_file(struct store_job *j, bool *ret_replaced);

/* ---- verify.c ------------------------------------------------------------------------------ */

/* KVS_E_IO if it is too long. */
int store_path(const char *dir, const char *name, char path[STORE_PATH_MAX]);

bool verify_old_record(enum backend_table table, struct kvs_view key, struct kvs_view value);
KVS_MUST_USE int verify_file(const char *path, struct kvs_error *ret_error);
KVS_MUST_USE int verify_open(struct mvcc *m, struct kvs_error *ret_error);
void verify_at_next_start(const char *dir);

/* Fills `ret_error` (may be NULL); returns `err`. */
int verify_describe(struct kvs_error *ret_error, int err, const char *path, const char *what);

/* Plans the first scrub, and reports damage that reads have found. */
void verify_tick(struct mvcc *m);
KVS_MUST_USE int scrub_job_step(struct store_job *j);
void scrub_job_done(struct mvcc *m, const struct store_job *j);

/* Returns `err`; if it is KVS_E_DAMAGED, that is the store's failure from now on. Any thread. */
int read_result(struct backend_txn *txn, int err);

/* ---- view.c -------------------------------------------------------------------------------- */

/* Opens a snapshot of what is committed. Any thread. */
KVS_MUST_USE int snap_open(struct backend *b, struct snap **ret_snap);
void snap_unref(struct snap *s); /* NULL is allowed */

/* Empty, one reference. */
struct mvcc_view *view_new(uint64_t hash_seed);
struct mvcc_view *view_ref(struct mvcc_view *v);
void view_unref(struct mvcc_view *v); /* NULL is allowed */

/* A read of the store's current view that is not counted or pinned: for use within one call. */
struct mvcc_read read_internal(struct mvcc *m, kvs_revision revision);

KVS_MUST_USE int budget_refill(struct mvcc_budget *b);

/* `b` may be NULL. */
static inline int budget_spend(struct mvcc_budget *b, size_t records)
{
    if (b == NULL) {
        return 0;
    }
    b->spent += records;
    b->left -= (int64_t)records;
    return b->left >= 0 ? 0 : budget_refill(b);
}

/* `rev` as a request gives it -> the revision to read at. KVS_E_COMPACTED, KVS_E_FUTURE_REV. */
KVS_MUST_USE int
read_revision(const struct mvcc_read *r, kvs_revision rev, kvs_revision *ret_revision);

/* detach.c: adds the versions to the view's first generation, without copying their values. */
KVS_MUST_USE int
view_share_versions(struct mvcc_view *v, struct gen_version *const *versions, size_t n_versions);

/* rehearsal.c. A stand-in keeps a copy of `walk`; for a real store nothing happens. */
KVS_MUST_USE int walk_record(struct mvcc *m, const struct mvcc_walk *walk);
/* NULL: the walk has to be done. */
const struct mvcc_walk *walk_recall(struct mvcc *m, enum walk_kind kind);

/* ---- get.c --------------------------------------------------------------------------------- */

uint64_t view_hash(const struct mvcc_view *v, struct kvs_view key);

/* True if a sweep before `until` has deleted this version. */
bool view_swept(const struct mvcc_view *v, const struct record *r, struct rev until);

/* The live record of `key` as of `rev`; without `with_value` it may be bare. KVS_E_NOT_FOUND if
 * there is none or it is deleted. */
KVS_MUST_USE int view_get(const struct mvcc_view *v,
                          struct kvs_view key,
                          uint64_t hash,
                          kvs_revision rev,
                          bool with_value,
                          struct record *ret_record);

/* The record of exactly `rev`, a tombstone included. KVS_E_NOT_FOUND. */
KVS_MUST_USE int view_get_rev(const struct mvcc_view *v, struct rev rev, struct record *ret_record);

/* The same in the snapshot alone. */
KVS_MUST_USE int
txn_get_rev(struct backend_txn *txn, struct rev rev, bool verify, struct record *ret_record);

/* Decodes a record of table hist in the format that `txn` has. */
KVS_MUST_USE int txn_decode_version(struct backend_txn *txn,
                                    struct rev rev,
                                    struct kvs_view value,
                                    bool verify,
                                    struct record *ret_record);

/* ---- scan.c: the snapshot's keys of a range in key order --------------------------------------
 */

struct scan {
    const struct snap *snap;
    struct mvcc_budget *budget; /* of the iterator that it is part of, too; may be NULL */
    kvs_revision rev;           /* the snapshot's or less */
    bool indexed;               /* format 2: records may be bare */
    bool past;        /* format 1 at a lesser revision: through idx instead of cur alone */
    bool count_only;  /* fill in nothing but the key, if it is cheap */
    bool with_values; /* format 1: they are verified */
    bool started;
    bool ended;
    bool pending; /* raw_* is the next entry, not used yet */
    struct kvs_view begin;
    struct kvs_view end;         /* empty: to the end of the key space */
    struct backend_cursor *main; /* on cur, or on idx for the past */
    struct backend_cursor *cur;  /* for the past: follows `main` */
    bool cur_started;
    struct kvs_view cur_key;
    struct kvs_view cur_value;
    struct kvs_view raw_key;
    struct kvs_view raw_value;
    struct record *bunch; /* long keys of one prefix, sorted */
    size_t n_bunch;
    size_t bunch_at;
    size_t bunch_capacity;
};

/* Borrows begin and end. `end` empty means to the end. Nothing to close after an error. */
KVS_MUST_USE int scan_open(struct scan *s,
                           const struct snap *snap,
                           kvs_revision rev,
                           struct kvs_view begin,
                           struct kvs_view end);

/* KVS_E_NOT_FOUND at the end. */
KVS_MUST_USE int scan_next(struct scan *s, struct record *ret_record);
void scan_close(struct scan *s);

/* A key from which on the snapshot has at least `n` entries, live or not, before `end` (empty: the
 * end of the key space). It lives as long as the snapshot. KVS_E_NOT_FOUND: there are fewer in all.
 */
KVS_MUST_USE int
scan_step_back(const struct snap *snap, struct kvs_view end, uint64_t n, struct kvs_view *ret_key);

/* ---- iter.c: all sources of a view in key order ------------------------------------------------
 */

struct iter_gen {
    struct gen_key *key; /* next candidate, with a version at or below the revision */
    const struct gen_version *version;
};

struct mvcc_iter {
    const struct mvcc_view *view;
    struct rev until;    /* it sees the changes before this one */
    struct kvs_view end; /* empty: to the end of the key space */
    kvs_lease_id lease;  /* only keys that are attached to it; 0: all */
    bool has_sweeps;
    bool releases_map; /* for a single pass over a large range */
    uint64_t n_scanned;
    struct scan scan;
    bool scan_ended;
    bool scan_valid;
    struct record scan_record;
    struct iter_gen gens[2];
    void *owned; /* copies of begin and end */

    /* The next records, whose values are located together. */
    size_t n_ahead;
    size_t ahead_at;
    struct record ahead[BACKEND_LOCATE_MAX];
    struct backend_place places[BACKEND_LOCATE_MAX];
    struct buf *scratch; /* mvcc_iter_use_scratch */
};

/* In the caller's storage; borrows begin and end (an etcd pair that names more than one key). */
KVS_MUST_USE int iter_init(struct mvcc_iter *it,
                           const struct mvcc_view *view,
                           struct kvs_view begin,
                           struct kvs_view range_end,
                           kvs_revision rev);
/* The same for a read, within its budget. */
KVS_MUST_USE int iter_init_read(struct mvcc_iter *it,
                                const struct mvcc_read *r,
                                struct kvs_view begin,
                                struct kvs_view range_end,
                                kvs_revision rev);
KVS_MUST_USE int iter_next(struct mvcc_iter *it, struct record *ret_record);

/* The versions that a sweep of the view deletes, in its order; they may be bare. */
KVS_MUST_USE int
iter_init_swept(struct mvcc_iter *it, const struct mvcc_view *view, const struct gen_sweep *sweep);

/* lease_keys.c: how many keys the lease has in the snapshot. */
KVS_MUST_USE int lease_keys_estimate(const struct mvcc_view *v,
                                     kvs_lease_id lease,
                                     struct mvcc_budget *budget,
                                     uint64_t *ret_n);

/* history.c: as mvcc_history_next. */
KVS_MUST_USE int history_next_record(struct mvcc_history *h, struct record *ret_record);

/* Counts what is left. */
KVS_MUST_USE int iter_count(struct mvcc_iter *it, int64_t *ret_count);
void iter_fini(struct mvcc_iter *it);

/* ---- store.c, release.c, store_job.c, compact.c
 * ------------------------------------------------------------
 */

/* Makes `err` the store's failure if it is fatal for a replica; returns it. */
int mvcc_fail(struct mvcc *m, int err);

/* Submits the next job if there is one to do. */
void store_kick(struct mvcc *m);

/* Opens the environment anew if that gives back much memory and nobody has anything of it in use
 * (release.c). */
void store_release(struct mvcc *m);

/* Runs on the backend thread: one LMDB transaction. */
KVS_MUST_USE int store_job_write(struct store_job *j);
KVS_MUST_USE int compact_job_step(struct store_job *j);

/* Gives the file's mapped pages back when it is no longer read (release.c). */
void store_release_map(struct mvcc *m);

/* A view of the active generation alone; the snapshot is still missing. NULL without memory. */
struct mvcc_view *store_view_new(struct mvcc *m, struct gen *active);
void store_set_view(struct mvcc *m, struct mvcc_view *v);

/* open.c: opens `dir` and reads the state; opens only the environment. */
KVS_MUST_USE int store_load(struct mvcc *m, struct kvs_error *ret_error);
struct backend_options store_backend_options(const struct mvcc *m);

/* The two records of table meta that change; defaults if they are not there. */
KVS_MUST_USE int state_load(struct backend_txn *txn, struct state_record *ret_state);
KVS_MUST_USE int compacted_load(struct backend_txn *txn, struct compacted_record *ret_compacted);
KVS_MUST_USE int format_load(struct backend_txn *txn);

/* Marks an environment that is new. KVS_E_DAMAGED if it has data but no mark. */
KVS_MUST_USE int format_init(struct backend *b);

/* Writes the version that goes with the environment. */
KVS_MUST_USE int format_mark(struct backend_txn *txn);

struct kvs_view meta_key_state(const struct backend_txn *txn);
extern const struct kvs_view meta_key_compacted;

#endif
