#include "node/salvage.h"

#include "base/alloc.h"
#include "base/error.h"

#define SALVAGE_STATES_MAX 16 /* that are tried; older ones have lost their pages */
#define SALVAGE_BUMP       1000000000

/* What a state lacks. Each is worse than all those before it. */
#define COST_HISTORY UINT64_C(1)
#define COST_VALUE   UINT64_C(2)
#define COST_TABLE   (UINT64_C(1) << 48)
#define COST_KEYS    (UINT64_C(1) << 56)

static const struct remains_state empty_state = {
    .is = {.index = 1, .term = 1, .revision = 1, .compact = -1}};

/* ---- where to begin ---- */

static uint64_t plan_cost(const struct remains *file)
{
    uint64_t cost = (file->has_all_keys ? 0 : COST_KEYS) + (file->floor > 0 ? COST_HISTORY : 0) +
                    file->lost.len / sizeof(struct remains_key) * COST_VALUE;

    for (size_t table = BACKEND_LEASES; table < BACKEND_TABLE_COUNT; table++) {
        cost += (uint64_t)(CARVE_WHOLE - file->proofs[table]) * COST_TABLE;
    }
    return cost;
}

/* The best of the states from which the log leads to the newest one. A restore changes the revision
 * without an entry, so no entry leads on from the state before it. */
static int choose_state(struct salvage *s)
{
    const struct remains_state *states = (void *)s->file.states.data;
    size_t n = s->file.states.len / sizeof *states;
    uint64_t best = UINT64_MAX;

    for (size_t i = 0; best > 0 && i < n && i < SALVAGE_STATES_MAX; i++) {
        int err;

        if (!wal_remains_has(&s->log, states[i].is.index, s->newest.is.index) ||
            (i > 0 && states[i].is.index == states[i - 1].is.index &&
             states[i].is.revision != states[i - 1].is.revision)) {
            break;
        }
        err = remains_plan(&s->file, &states[i]);
        if (err != 0) {
            return err;
        }
        if (plan_cost(&s->file) < best) {
            best = plan_cost(&s->file);
            s->base = states[i];
        }
    }
    s->from_empty =
        n == 0 || (best > 0 && s->log.founded && wal_remains_has(&s->log, 1, s->newest.is.index));
    if (s->from_empty) {
        s->base = empty_state;
    }
    return best == 0 ? 0 : remains_plan(&s->file, &s->base);
}

/* Takes the newest record of each key. Nobody knows which entries they lack, so none is applied. */
static int choose_no_state(struct salvage *s)
{
    struct state_record *base = &s->base.is;

    s->base = (struct remains_state){.is = s->newest.is};
    base->index = s->log.last_index > base->index ? s->log.last_index : base->index;
    base->revision = s->file.revision > base->revision ? s->file.revision : base->revision;
    salvage_doubt_all(s, "The store's last state is lost, and the log does not reach back to an "
                         "earlier one. No entry of the log is applied.");
    return remains_plan(&s->file, &s->base);
}

static int choose(struct salvage *s, struct kvs_error *ret_error)
{
    bool has_state = s->file.states.len > 0;
    bool is_outdated;
    bool continues;

    s->newest = has_state ? *(struct remains_state *)(void *)s->file.states.data : empty_state;
    is_outdated = has_state && !s->newest.record->live;
    continues = s->log.last_index >= s->newest.is.index && (has_state || s->log.founded) &&
                wal_remains_has(&s->log, s->newest.is.index, s->log.last_index);
    if (!continues && (is_outdated || s->file.revision > s->newest.is.revision)) {
        return choose_no_state(s);
    }
    if (!has_state && !s->log.founded && !wal_remains_has(&s->log, 1, 2)) {
        return error_set(ret_error, KVS_E_DAMAGED,
                         "%s is missing, has format 1 or has no intact key, and the log does not "
                         "reach back to the start",
                         s->job->file);
    }
    if (has_state ? is_outdated && s->newest.is.index == s->log.reset_index && !s->log.founded
                  : !s->log.founded) {
        salvage_doubt_all(s, "What a restore may have written before the log began is lost.");
        s->needs_auth = !has_state;
    }
    return choose_state(s);
}

/* ---- the new store ---- */

static int salvage_load(struct salvage *s)
{
    const struct remains_key *uncertain = (void *)s->file.uncertain.data;
    struct mvcc_options options;
    int err;

    if (!s->from_empty && !s->file.has_all_keys) {
        salvage_unknown(s, "Both the index and the history are incomplete. Keys may be missing "
                           "whose names are lost.");
        s->keys_differ = true;
        s->diverged = true;
    }
    for (size_t i = 0; i < s->file.uncertain.len / sizeof *uncertain; i++) {
        salvage_doubt(s, uncertain[i].key, (struct kvs_view){0});
    }
    /* A member that is restarted again and again should not write a copy in vain each time. */
    if (s->job->complete_only &&
        (!s->report->is.complete || s->log.open_end ||
         !wal_remains_has(&s->log, s->base.is.index, s->log.last_index) ||
         (s->file.lost.len > 0 && s->log.last_index == s->base.is.index))) {
        s->report->is.complete = false;
        return KVS_E_DAMAGED;
    }
    mvcc_options_init(&options);
    options.dir = s->job->to_dir;
    options.device = &s->device.device;
    if ((err = mvcc_open(&options, &s->store, NULL)) != 0 ||
        (err = remains_load(&s->file, s->store, &s->device)) != 0) {
        return err;
    }
    return salvage_tables_load(s);
}

/* Raises `floor` to the revision at which the key has got rid of its stand-in. */
static int find_superseded(struct salvage *s, const struct remains_key *lost, kvs_revision *floor)
{
    kvs_revision high = mvcc_revision(s->store);
    int err = 0;

    *floor = s->base.is.revision > *floor ? s->base.is.revision : *floor;
    while (err == 0 && *floor < high) {
        kvs_revision middle = *floor + (high - *floor) / 2;
        bool is_lost;

        err = remains_is_lost(s->store, lost, middle, &is_lost);
        if (is_lost) {
            *floor = middle + 1;
        } else {
            high = middle;
        }
    }
    return err;
}

static int leave_out(struct salvage *s, const struct remains_key *lost)
{
    const struct kvs_delete_req req = {.key = lost->key};
    struct mvcc_commit commit;
    int err;

    salvage_lose(
        s, (struct kvs_loss){.kind = KVS_LOSS_KEY, .name = lost->key, .first = lost->revision});
    s->keys_differ = true;
    mvcc_txn_begin(s->store, mvcc_applied_index(s->store) + 1, mvcc_applied_term(s->store));
    err = mvcc_txn_delete(s->store, &req, &s->scratch, NULL);
    mvcc_txn_end(s->store, &commit);
    return err;
}

/* Afterwards nobody can read a stand-in, or history that has gaps. */
static int salvage_hide(struct salvage *s)
{
    const struct remains_key *lost = (void *)s->file.lost.data;
    kvs_revision revision = mvcc_revision(s->store);
    kvs_revision compact = mvcc_compact_revision(s->store);
    kvs_revision floor = s->file.floor > compact ? s->file.floor : compact;
    int err = 0;

    for (size_t i = 0; err == 0 && i < s->file.lost.len / sizeof *lost; i++) {
        bool is_lost;

        err = remains_is_lost(s->store, &lost[i], 0, &is_lost);
        if (err == 0) {
            err = is_lost ? leave_out(s, &lost[i]) : find_superseded(s, &lost[i], &floor);
        }
    }
    if (err != 0 || (floor == compact && !s->keys_differ)) {
        return err;
    }
    salvage_lose(s, (struct kvs_loss){.kind = KVS_LOSS_HISTORY,
                                      .first = compact > 0 ? compact : 1,
                                      .last = s->keys_differ ? revision : floor - 1});
    if (s->keys_differ) {
        return mvcc_skip(s->store, revision + SALVAGE_BUMP - mvcc_revision(s->store));
    }
    remains_compact(s->store, floor);
    return 0;
}

static int salvage_finish(struct salvage *s)
{
    struct kvs_salvage_report *report = &s->report->is;
    int64_t bytes;
    int err = remains_store(s->store, &s->device, true);

    /* The free pages have the states before salvage_hide, which a later salvage would trust. */
    if (err == 0 &&
        (!report->complete || s->file.floor > 0 || s->file.lost.len > 0 || s->job->disable_auth)) {
        uint64_t ticket = mvcc_shrink(s->store);

        backend_inline_drain(&s->device);
        if (!mvcc_has_shrunk(s->store, ticket, &err)) {
            err = mvcc_failure(s->store) != 0 ? mvcc_failure(s->store) : KVS_E_NOMEM;
        }
    }
    if (err == 0) {
        err = mvcc_measure(s->store, (struct kvs_view){0}, &report->n_keys, &bytes);
    }
    report->revision = mvcc_revision(s->store);
    s->job->index = mvcc_stored_index(s->store);
    s->job->term = mvcc_stored_term(s->store);
    return err != 0 ? err : salvage_report_end(s->report);
}

static int salvage_steps(struct salvage *s, struct kvs_error *ret_error)
{
    const struct salvage_job *job = s->job;
    int err = remains_read(&s->file, job->file);

    if (err != 0) {
        return err == KVS_E_IO ? error_errno(ret_error, job->file) : err;
    }
    err = wal_remains_read(&s->log, job->wal_dir);
    if (err != 0) {
        return error_set(ret_error, err, "%s: %s", job->wal_dir, kvs_strerror(err));
    }
    if ((err = choose(s, ret_error)) == 0 && (err = salvage_load(s)) == 0 &&
        (err = salvage_replay(s)) == 0 && (err = salvage_tables_end(s)) == 0) {
        err = salvage_hide(s);
    }
    if (job->complete_only && !s->report->is.complete) {
        return error_set(ret_error, KVS_E_DAMAGED, "more than history is or may be lost");
    }
    return err != 0 ? err : salvage_finish(s);
}

int salvage_run(struct salvage_job *job, struct kvs_error *ret_error)
{
    struct salvage s = {.job = job, .report = kvs_calloc(1, sizeof *s.report)};
    struct kvs_error error = {0};
    int err;

    if (s.report == NULL) {
        return error_set(ret_error, KVS_E_NOMEM, "out of memory");
    }
    s.report->is = (struct kvs_salvage_report){.complete = true, .exact = true};
    backend_inline_init(&s.device);
    err = salvage_steps(&s, &error);
    backend_inline_drop(&s.device);
    apply_free(s.apply);
    mvcc_close(s.store);
    remains_fini(&s.file);
    wal_remains_fini(&s.log);
    arena_fini(&s.scratch);
    if (err == 0) {
        job->report = &s.report->is;
        return 0;
    }
    kvs_salvage_report_free(&s.report->is);
    return error.code != 0 ? error_set(ret_error, err, "%s", error.msg)
                           : error_set(ret_error, err, "cannot salvage %s into %s: %s", job->file,
                                       job->to_dir, kvs_strerror(err));
}
