#include "node/kvs_node_repair.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/backoff.h"
#include "base/error.h"
#include "base/view.h"
#include "node/ident_info.h"
#include "node/repair_files.h"
#include "node/salvage.h"

enum {
    REPAIR_POLL_MS = 50, /* for kvs_node_stop, which cannot wake the loop */
    RETRY_MS_MIN = 100,
    RETRY_MS_MAX = 3000,
    RETRY_LOG_MS = 60000, /* of the same reason */
    /* Between two copies, so that a bad disk here does not keep the others busy. */
    PAUSE_MS_MIN = 1000,
    PAUSE_MS_MAX = 30000,
    PAUSE_FORGET_MS = 300000,
    MESSAGE_PATH_MAX = 100, /* the rest of a message has to fit behind it */
    MESSAGE_DAMAGE_MAX = 150,
};

static uint64_t repair_now_ms(const struct kvs_node *k)
{
    return clock_ms(loop_clock(k->loop));
}

/* --- plan --- */

static void plan_add_source(struct repair *r, const struct net_addr *addr)
{
    for (size_t i = 0; i < r->n_sources; i++) {
        if (r->sources[i].port == addr->port && r->sources[i].tls == addr->tls &&
            strcmp(r->sources[i].host, addr->host) == 0) {
            return;
        }
    }
    if (r->n_sources < REPAIR_SOURCES_MAX) {
        r->sources[r->n_sources++] = *addr;
    }
}

static void
plan_add_sources(struct repair *r, const struct ident_cluster *c, uint64_t self, bool tls_only)
{
    for (size_t i = 0; i < c->n_members; i++) {
        for (size_t u = 0; c->members[i].id != self && u < c->members[i].n_peer_urls; u++) {
            struct net_addr addr;

            if (repair_parse_url(c->members[i].peer_urls[u], &addr) && (addr.tls || !tls_only)) {
                plan_add_source(r, &addr);
            }
        }
    }
}

/* The flag may be years old: a member that has certificates takes no store from a plain URL. */
static void plan_add_initial_cluster(struct repair *r)
{
    const struct kvs_node_options *o = &r->k->options;
    struct kvs_error error;
    struct ident_cluster named;
    const struct kvs_member *self;

    if (o->initial_cluster != NULL &&
        ident_parse_cluster(o->initial_cluster, "", &r->arena, &named, &error) == 0 &&
        named.n_members > 1) {
        self = ident_find_name(&named, o->name);
        plan_add_sources(r, &named, self != NULL ? self->id : 0, r->k->peer_client_tls != NULL);
    }
}

/* The identity of a damaged log is that in the file `members`; without it there is no source. */
static void plan_sources(struct repair *r)
{
    struct kvs_node *k = r->k;
    struct repair_members saved;
    bool known = kvs_node_members_load(k, &r->arena, &saved) == 0;

    if (known && r->log_damaged) {
        k->cluster_id = saved.cluster.cluster_id;
        k->member_id = saved.member_id;
    }
    known = known && saved.cluster.cluster_id == k->cluster_id && saved.member_id == k->member_id;
    if (known) {
        plan_add_sources(r, &saved.cluster, k->member_id, false);
        r->removed = saved.removed;
    }
    if (known ? r->n_sources > 0 : !r->log_damaged) {
        plan_add_initial_cluster(r);
    }
}

/* KVS_E_NOT_FOUND: there is no log. */
static int plan_read_log(struct repair *r, struct wal_recovered *ret_found, struct kvs_error *error)
{
    struct kvs_node *k = r->k;
    const struct wal_options options = {.dir = k->paths.wal, .disk = disk_posix(), .log = k->log};
    struct wal *wal;
    int err = wal_exists(options.disk, options.dir) ? wal_open(&options, ret_found, &wal, error)
                                                    : KVS_E_NOT_FOUND;

    if (err != 0) {
        return err;
    }
    (void)wal_close(wal); /* a failure shows at the next start */
    /* Either its records are gone, or it is new: then it has no file `members` and no repair. */
    if (ret_found->last_index == 0 && ret_found->hard.term == 0) {
        *error = k->damage;
        return KVS_E_DAMAGED;
    }
    k->cluster_id = ret_found->cluster_id;
    k->member_id = ret_found->member_id;
    r->index_min = ret_found->base_index > 0 ? ret_found->base_index : 1;
    return 0;
}

/* NULL: nothing stands in the way. */
static const char *plan_obstacle(const struct repair *r, const struct wal_recovered *found)
{
    if (r->k->options.force_new_cluster) {
        return "--force-new-cluster disables repair";
    }
    /* It may have lost an earlier disk, and only finds that out in its first term. */
    return found->hard.vote == CORE_VOTE_NEW ? "this member has never connected to the others"
                                             : NULL;
}

static int plan_store(struct repair *r, const struct wal_recovered *found, struct kvs_error *error)
{
    struct kvs_node *k = r->k;
    const char *obstacle = plan_obstacle(r, found);
    char path[REPAIR_PATH_MAX];
    size_t len = strlen(repair_path(path, k->paths.store, "data.mdb"));
    bool cut = len > MESSAGE_PATH_MAX;

    log_error(k->log, "the store is damaged", LOG_STR("path", path),
              LOG_STR("error", k->damage.msg),
              LOG_STR("next", obstacle != NULL ? "stopping; see kvctl snapshot restore --help"
                                               : "asking the other members for a copy"));
    if (obstacle == NULL) {
        return 0;
    }
    return error_set(error, KVS_E_DAMAGED,
                     "%s%s: stored data is damaged, and %s; restore a backup with: kvctl "
                     "snapshot restore FILE --data-dir NEW",
                     cut ? "..." : "", cut ? path + len - MESSAGE_PATH_MAX : path, obstacle);
}

/* `error` names the file and the damage. */
static int plan_log(struct repair *r, const struct wal_recovered *found, struct kvs_error *error)
{
    const char *obstacle = plan_obstacle(r, found);
    const struct kvs_error damage = *error;
    size_t len = strlen(damage.msg);
    bool cut = len > MESSAGE_DAMAGE_MAX;

    log_error(r->k->log, "the log is damaged", LOG_STR("error", damage.msg),
              LOG_STR("next", obstacle != NULL ? "stopping; see kvctl snapshot restore --help"
                                               : "asking all other members for their term"));
    if (obstacle == NULL) {
        return 0;
    }
    return error_set(error, KVS_E_DAMAGED,
                     "%s%s; replace this member or, if it is the only one, run: kvctl "
                     "snapshot restore BACKUP --data-dir NEW",
                     cut ? "..." : "", damage.msg + (cut ? len - MESSAGE_DAMAGE_MAX : 0));
}

static int plan_make(struct repair *r, struct kvs_error *error)
{
    struct kvs_node *k = r->k;
    struct wal_recovered found = {0};
    int err = plan_read_log(r, &found, error);

    if (err == KVS_E_NOT_FOUND) { /* decision 014: a member without a log does not come back */
        *error = k->damage;
        return KVS_E_DAMAGED;
    }
    if (err != 0 && err != KVS_E_DAMAGED) {
        return err;
    }
    r->log_damaged = err != 0;
    plan_sources(r);
    if (r->n_sources == 0 && !k->options.force_new_cluster) {
        return kvs_node_salvage(k, r->log_damaged, error);
    }
    if (!r->log_damaged) {
        return plan_store(r, &found, error);
    }
    return plan_log(r, &found, error);
}

void kvs_node_drop_repair(struct kvs_node *k)
{
    if (k->repair != NULL) {
        arena_fini(&k->repair->arena);
        buf_fini(&k->repair->why);
        kvs_free(k->repair);
        k->repair = NULL;
    }
}

int kvs_node_plan_repair(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct kvs_error error = {0};
    int err;

    kvs_node_reset(k);
    kvs_node_standin_serve(k);
    k->repair = kvs_calloc(1, sizeof *k->repair);
    if (k->repair == NULL) {
        return error_set(ret_error, KVS_E_NOMEM, "out of memory");
    }
    k->repair->k = k;
    arena_init(&k->repair->arena, 0);
    buf_init(&k->repair->why);
    err = plan_make(k->repair, &error);
    if (err != 0) {
        kvs_node_drop_repair(k);
        return error_set(ret_error, err, "%s", error.msg);
    }
    return 0;
}

/* --- one attempt --- */

/* `term` 0: any. */
static int attempt_install(struct repair *r,
                           const struct repair_reply *reply,
                           uint64_t index_min,
                           uint64_t term,
                           struct mvcc_snapshot *ret_copy)
{
    struct kvs_node *k = r->k;
    struct kvs_error error = {0};
    int err = repair_files_verify(&k->paths, k->cluster_id, ret_copy, &error);

    if (err != 0) {
        return repair_note(r, NULL, err, "the copy from %" PRIx64 " is unusable: %s",
                           reply->member_id, error.msg);
    }
    if (ret_copy->index < index_min || (term != 0 && ret_copy->term != term)) {
        return repair_note(r, NULL, KVS_E_UNAVAILABLE,
                           "the copy from %" PRIx64 " is not the requested one", reply->member_id);
    }
    err = repair_files_replace_store(&k->paths, reply->file_bytes, !r->log_damaged);
    if (err != 0) {
        return repair_note(r, NULL, err, "%s: %s", k->paths.store, kvs_strerror(err));
    }
    return 0;
}

static void attempt_log_success(const struct repair *r,
                                const char *message,
                                uint64_t from,
                                const struct mvcc_snapshot *copy)
{
    log_warn(r->k->log, message, LOG_HEX("peer-id", from), LOG_U64("index", copy->index),
             LOG_I64("revision", copy->revision));
}

/* A member outside the majority may have diverged too. It will do once all of those have left. */
static int attempt_check_source(struct repair *r, const struct net_addr *source)
{
    const struct core_set *majority = &r->k->majority;
    struct repair_reply reply;
    int err = repair_ask(r, source, 0, &reply);

    if (err != 0 || core_set_has(majority, reply.member_id)) {
        return err;
    }
    for (size_t i = 0; i < reply.answer.cluster.n_members; i++) {
        if (core_set_has(majority, reply.answer.cluster.members[i].id)) {
            return repair_note(r, source, KVS_E_UNAVAILABLE,
                               "it is not one of the majority that agreed");
        }
    }
    return 0;
}

static int attempt_store(struct repair *r, const struct net_addr *source)
{
    struct repair_reply reply;
    struct mvcc_snapshot copy;
    int err = r->k->majority.n > 0 ? attempt_check_source(r, source) : 0;

    if (err == 0) {
        err = repair_ask(r, source, r->index_min, &reply);
    }
    if (err == 0) {
        err = attempt_install(r, &reply, r->index_min, 0, &copy);
    }
    if (err == 0) {
        attempt_log_success(r, "repaired the store", reply.member_id, &copy);
    }
    return err;
}

/* The store first: until the log is replaced, a crash leads to the same repair again. */
static int attempt_log(struct repair *r, const struct net_addr *source)
{
    struct kvs_node *k = r->k;
    struct repair_survey survey;
    struct repair_reply reply;
    struct mvcc_snapshot copy;
    struct kvs_error error = {0};
    int err = r->survey.leader == 0 ? repair_survey(r, source) : 0;

    if (err != 0) {
        return err;
    }
    survey = r->survey;
    err = repair_ask(r, &survey.leader_addr, survey.last_index, &reply);
    /* Under load a new survey would always end in entries that are not committed yet. */
    if (err != KVS_E_AGAIN || !reply.answer.is_leader || reply.answer.term != survey.term) {
        r->survey.leader = 0;
    }
    if (err == 0) {
        err = attempt_install(r, &reply, survey.last_index, survey.term, &copy);
    }
    if (err != 0) {
        return err;
    }
    err = repair_files_replace_log(&k->paths, k->cluster_id, k->member_id,
                                   &(struct wal_hard_state){survey.term, survey.leader, copy.index},
                                   &error);
    if (err != 0) {
        return repair_note(r, NULL, err, "%s", error.msg);
    }
    attempt_log_success(r, "repaired the log", reply.member_id, &copy);
    return 0;
}

/* Asks one source after the other; each attempt begins with another one. */
static int attempt(struct repair *r, uint64_t number)
{
    char part[REPAIR_PATH_MAX];
    int err = KVS_E_UNAVAILABLE;

    buf_clear(&r->why);
    r->costly = false;
    for (size_t i = 0; i < r->n_sources && err != 0 && !repair_is_over(err); i++) {
        const struct net_addr *source = &r->sources[(number + i) % r->n_sources];

        arena_reset(&r->arena);
        err = r->log_damaged ? attempt_log(r, source) : attempt_store(r, source);
        (void)unlink(repair_path(part, r->k->paths.store, REPAIR_PART));
    }
    return err;
}

/* --- attempts and pauses --- */

static void repair_poll_cb(struct loop_timer *timer)
{
    (void)timer; /* it only ends a turn */
}

static int repair_wait(struct kvs_node *k, uint64_t until_ms)
{
    while (!atomic_load(&k->stop_requested) && repair_now_ms(k) < until_ms) {
        (void)loop_turn(k->loop, true);
    }
    return atomic_load(&k->stop_requested) ? KVS_E_CANCELED : 0;
}

static unsigned repair_double(unsigned ms, unsigned min_ms, unsigned max_ms)
{
    return ms < min_ms ? min_ms : backoff_next(ms, min_ms, max_ms);
}

static int repair_until_done(struct repair *r)
{
    struct kvs_node *k = r->k;
    uint64_t logged_ms = 0;
    uint64_t logged_sum = 0;
    unsigned retry_ms = 0;
    int err = repair_wait(k, k->repaired_ms + k->repair_pause_ms);

    /* Without a source, the plan has salvaged the member already. */
    for (uint64_t number = k->seed + k->n_repairs; err == 0 && r->n_sources > 0; number++) {
        uint64_t sum = 0;

        err = attempt(r, number);
        if (err == 0 || repair_is_over(err)) {
            break;
        }
        for (size_t i = 0; i < r->why.len; i++) {
            sum += r->why.data[i]; /* the same reasons in any order */
        }
        if (sum != logged_sum || repair_now_ms(k) - logged_ms >= RETRY_LOG_MS) {
            buf_append_u8(&r->why, '\0');
            log_warn(
                k->log, "cannot repair this member yet; retrying",
                LOG_STR("reason", r->why.failed ? "" : (const char *)r->why.data),
                LOG_STR("advice",
                        "if every member is damaged, stop them all and run kvctl salvage on one"));
            logged_sum = sum;
            logged_ms = repair_now_ms(k);
        }
        retry_ms = r->costly ? repair_double(retry_ms, PAUSE_MS_MIN, PAUSE_MS_MAX)
                             : repair_double(retry_ms, RETRY_MS_MIN, RETRY_MS_MAX);
        err = repair_wait(k, repair_now_ms(k) + retry_ms);
    }
    return err;
}

int kvs_node_repair(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct loop_timer poll;
    int err;

    (void)loop_turn(k->loop, false); /* makes this thread the loop's owner */
    if (repair_now_ms(k) - k->repaired_ms >= PAUSE_FORGET_MS) {
        k->repair_pause_ms = 0;
    }
    loop_timer_init(k->loop, &poll, repair_poll_cb);
    loop_timer_start_repeat(&poll, REPAIR_POLL_MS, REPAIR_POLL_MS);
    err = repair_until_done(k->repair);
    loop_timer_stop(&poll);
    kvs_node_drop_repair(k);
    if (err == KVS_E_MEMBER_NOT_FOUND) {
        log_warn(k->log, "the member has been permanently removed from the cluster",
                 LOG_HEX("member-id", k->member_id));
    }
    if (err != 0) {
        return error_set(ret_error, err, "%s", kvs_strerror(err));
    }
    k->damage.code = 0;
    k->n_repairs++;
    k->repaired_ms = repair_now_ms(k);
    k->repair_pause_ms = repair_double(k->repair_pause_ms, PAUSE_MS_MIN, PAUSE_MS_MAX);
    return 0;
}
