/* Salvages the tables that are not about keys. Their records change in place, so an intact one may
 * be outdated unless its table is proven. */
#include "apply/stored.h"
#include "base/bytes.h"
#include "base/map.h"
#include "base/view.h"
#include "node/salvage.h"

#define LOST_LEASE_TTL_S 3600

/* Above the revision of any token that was signed before. */
#define LOST_AUTH_REVISION (UINT64_C(1) << 40)

/* In the table `members` (docs/internals/format.md). */
#define MEMBERS_AUTH_IS_ON 'a'
#define MEMBERS_LIMITS     'l'

static char tag_of(const struct carved *r)
{
    return *(const char *)r->key.data;
}

static bool is_whole(const struct salvage *s, enum backend_table table)
{
    return s->file.proofs[table] == CARVE_WHOLE;
}

static void lose_table(struct salvage *s, const char *sentence)
{
    salvage_unknown(s, sentence);
    s->diverged = true;
}

static int copy_record(struct salvage *s, const struct carved *r)
{
    struct kvs_view value;
    int err = carve_value(s->file.carve, r, &value);

    return err != 0 ? err : mvcc_meta_put(s->store, r->table, r->key, value);
}

/* `tag` 0: all live records. */
static int copy_table(struct salvage *s, enum backend_table table, char tag)
{
    size_t n;
    const struct carved *all = carve_table(s->file.carve, table, &n);
    int err = 0;

    for (size_t i = 0; err == 0 && i < n; i++) {
        if (all[i].live && !all[i].broken && (tag == 0 || tag_of(&all[i]) == tag)) {
            err = copy_record(s, &all[i]);
        }
    }
    return err;
}

static bool table_has(const struct salvage *s, enum backend_table table, char tag)
{
    size_t n;
    const struct carved *all = carve_table(s->file.carve, table, &n);

    for (size_t i = 0; i < n; i++) {
        if (all[i].live && !all[i].broken && tag_of(&all[i]) == tag) {
            return true;
        }
    }
    return false;
}

/* ---- leases ---- */

static int lease_replace(struct salvage *s, kvs_lease_id id)
{
    uint8_t key[8];
    uint8_t value[17] = {1};

    salvage_lose(s,
                 (struct kvs_loss){.kind = KVS_LOSS_LEASE, .first = id, .last = LOST_LEASE_TTL_S});
    store_be64(key, (uint64_t)id);
    store_le64(value + 1, LOST_LEASE_TTL_S);
    return mvcc_meta_put(s->store, BACKEND_LEASES, view_make(key, sizeof key),
                         view_make(value, sizeof value));
}

/* A key without its lease would never expire. */
static int leases_complete(struct salvage *s)
{
    KVS_CLEANUP(map_fini) struct map known = {0};
    size_t n;
    const struct carved *all = carve_table(s->file.carve, BACKEND_LEASES, &n);
    struct mvcc_iter *it = NULL;
    struct mvcc_read read;
    struct kvs_kv kv;
    int err = 0;

    lose_table(s, "The table of leases is incomplete. Leases without keys may be missing, and "
                  "ended ones may be back until they expire.");
    for (size_t i = 0; err == 0 && i < n; i++) {
        if (all[i].live && !all[i].broken && all[i].key.len == 8) {
            err = map_put(&known, load_be64(all[i].key.data), s);
        }
    }
    mvcc_read_begin(s->store, &read);
    if (err == 0 &&
        (err = mvcc_iter_open(&read, view_make("", 1), view_make("", 1), 0, &it)) == 0) {
        mvcc_iter_skip_values(it);
    }
    while (err == 0 && (err = mvcc_iter_next(it, &kv)) == 0) {
        if (kv.lease != 0 && map_get(&known, (uint64_t)kv.lease) == NULL &&
            (err = map_put(&known, (uint64_t)kv.lease, s)) == 0) {
            err = lease_replace(s, kv.lease);
        }
    }
    mvcc_iter_close(it);
    mvcc_read_end(&read);
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

/* ---- users and roles ---- */

static bool auth_is_proven(const struct salvage *s)
{
    return is_whole(s, BACKEND_AUTH) || (s->file.proofs[BACKEND_AUTH] == CARVE_BROKEN &&
                                         table_has(s, BACKEND_AUTH, STORED_AUTH_STATE));
}

/* An outdated record may grant what was revoked, so without a proof none is kept. */
static int auth_copy(struct salvage *s)
{
    size_t n;
    const struct carved *all = carve_table(s->file.carve, BACKEND_AUTH, &n);
    bool proven = auth_is_proven(s);

    for (size_t i = 0; i < n; i++) {
        char tag = tag_of(&all[i]);

        if ((tag == STORED_AUTH_USER || tag == STORED_AUTH_ROLE) &&
            (!proven || (all[i].live && all[i].broken))) {
            salvage_lose(s, (struct kvs_loss){.kind = tag == STORED_AUTH_USER ? KVS_LOSS_USER
                                                                              : KVS_LOSS_ROLE,
                                              .name = view_skip(all[i].key, 1)});
        }
    }
    if (!is_whole(s, BACKEND_AUTH)) {
        lose_table(s, proven ? "Damaged users, roles and logins are left out. Their names may be "
                               "damaged too."
                             : "All users, roles and logins are left out, since they may be "
                               "outdated. Their list may be incomplete, or name deleted ones.");
    }
    return proven ? copy_table(s, BACKEND_AUTH, 0) : 0;
}

/* Writing the state also writes its mark among the members. */
static int auth_complete(struct salvage *s)
{
    struct auth_state state = *auth_state(apply_auth_store(s->apply));

    if (!auth_is_proven(s)) {
        state.enabled =
            !is_whole(s, BACKEND_MEMBERS) || table_has(s, BACKEND_MEMBERS, MEMBERS_AUTH_IS_ON);
        state.revision = LOST_AUTH_REVISION + s->base.is.index;
    } else if (!state.enabled || is_whole(s, BACKEND_MEMBERS)) {
        return 0;
    }
    return apply_load_auth_state(s->apply, &state);
}

/* ---- members ---- */

/* NULL: there is no file `members` of this member. */
static const struct repair_members *members_saved(const struct salvage *s)
{
    const struct repair_members *m = s->job->members;

    return m != NULL && (s->log.member_id == 0 || (m->member_id == s->log.member_id &&
                                                   m->cluster.cluster_id == s->log.cluster_id))
               ? m
               : NULL;
}

static void members_identify(struct salvage *s)
{
    const struct repair_members *saved = members_saved(s);
    struct salvage_job *job = s->job;
    size_t n;
    const struct kvs_member *members = apply_members(s->apply, &n);

    job->cluster_id = saved != NULL ? saved->cluster.cluster_id : s->log.cluster_id;
    job->member_id = saved != NULL ? saved->member_id : s->log.member_id;
    if (job->member_id == 0) {
        job->member_id = n > 0 ? members[0].id : 1;
        job->cluster_id = n > 0 ? apply_cluster_id(s->apply) : 1;
    }
    if (n > 0 && apply_cluster_id(s->apply) != job->cluster_id) {
        salvage_doubt_all(s, "The store and the log are of different clusters.");
    }
}

/* Of this member, in memory that outlasts the table of members. */
static int members_describe(struct salvage *s, struct kvs_member *ret)
{
    const struct kvs_node_options options = {.initial_advertise_peer_urls = s->job->peer_urls};
    const struct repair_members *saved = members_saved(s);

    for (size_t i = 0; saved != NULL && i < saved->cluster.n_members; i++) {
        if (saved->cluster.members[i].id == s->job->member_id) {
            *ret = saved->cluster.members[i];
            ret->is_learner = false;
            return 0;
        }
    }
    if (s->job->peer_urls == NULL) {
        salvage_unknown(s, "The member's peer URLs are lost. Set them with kvctl member update.");
    }
    *ret = (struct kvs_member){.id = s->job->member_id};
    return ident_parse_urls(kvs_node_peer_urls(&options), &s->scratch, &ret->peer_urls,
                            &ret->n_peer_urls);
}

/* Makes this member the only one. All others count as removed, so they stop if they come back. */
static int members_refound(struct salvage *s)
{
    const struct repair_members *saved = members_saved(s);
    struct ident_cluster alone = {.n_members = 1};
    struct rcbuf *conf = NULL;
    const struct kvs_member *members;
    size_t n;
    const uint64_t *removed = apply_members_removed(s->apply, &n);
    BUF(ids);
    int err;

    buf_append(&ids, removed, n * sizeof *removed);
    members = apply_members(s->apply, &n);
    if (saved != NULL && n == 0) {
        buf_append(&ids, saved->removed.ids, saved->removed.n * sizeof *removed);
        members = saved->cluster.members;
        n = saved->cluster.n_members;
    }
    for (size_t i = 0; i < n; i++) {
        buf_append(&ids, &members[i].id, sizeof *removed);
    }
    err = ids.failed ? KVS_E_NOMEM : members_describe(s, &alone.members[0]);
    if (err == 0 && (err = kvs_node_first_conf(&alone, &conf)) == 0) {
        err = apply_refound(s->apply, s->job->cluster_id, alone.members, 1, rcbuf_view(conf));
    }
    rcbuf_unref(conf);
    removed = (void *)ids.data;
    for (size_t i = 0; err == 0 && i < ids.len / sizeof *removed; i++) {
        err = removed[i] != s->job->member_id ? apply_refound_without(s->apply, removed[i]) : 0;
    }
    return err;
}

/* Without the table, the file `members` tells, or an id that was made of this member's alone. */
static bool members_is_alone(const struct salvage *s)
{
    const struct repair_members *saved = members_saved(s);
    uint64_t id = s->job->member_id;
    struct core_conf conf;

    if (apply_cluster_id(s->apply) != s->job->cluster_id ||
        core_conf_entry_decode(apply_raft_conf(s->apply), &conf, NULL) != 0 ||
        !core_conf_is_voter(&conf, id) ||
        conf.voters.n + conf.outgoing.n + conf.learners.n + conf.learners_next.n > 1) {
        return false;
    }
    return is_whole(s, BACKEND_MEMBERS) ||
           (saved != NULL ? saved->cluster.n_members == 1
                          : s->from_empty && ident_cluster_id(&id, 1) == s->job->cluster_id);
}

/* ---- all of them ---- */

static int tables_copy(struct salvage *s)
{
    int err = copy_table(s, BACKEND_LEASES, 0);

    if (err == 0 && !is_whole(s, BACKEND_LEASES)) {
        err = leases_complete(s);
    }
    if (!is_whole(s, BACKEND_MEMBERS)) {
        lose_table(s, "The table of members is incomplete. Limits may be missing or outdated.");
    }
    if (!is_whole(s, BACKEND_ALARMS)) {
        lose_table(s, "The alarms are lost.");
    } else if (err == 0) {
        err = copy_table(s, BACKEND_ALARMS, 0);
    }
    if (err == 0) {
        err = copy_table(s, BACKEND_MEMBERS, is_whole(s, BACKEND_MEMBERS) ? 0 : MEMBERS_LIMITS);
    }
    if (err != 0 || (err = auth_copy(s)) != 0) {
        return err;
    }
    return remains_store(s->store, &s->device, true);
}

int salvage_tables_load(struct salvage *s)
{
    int err = s->from_empty ? apply_new(s->store, 0, &s->apply) : 0;

    if (err != 0 || (err = mvcc_load_end(s->store, s->base.is.revision, s->base.is.compact)) != 0) {
        return err;
    }
    mvcc_set_applied(s->store, s->base.is.index, s->base.is.term);
    if (!s->from_empty && (err = tables_copy(s)) == 0 &&
        (err = apply_new(s->store, 0, &s->apply)) == 0) {
        err = auth_complete(s);
    }
    if (err != 0) {
        return err;
    }
    members_identify(s);
    return is_whole(s, BACKEND_MEMBERS) ? 0 : members_refound(s);
}

int salvage_tables_end(struct salvage *s)
{
    struct auth_state state = *auth_state(apply_auth_store(s->apply));
    bool enabled = (state.enabled || s->needs_auth) && !s->job->disable_auth;
    int err = 0;

    s->report->is.auth_enabled = enabled;
    if (enabled != state.enabled) {
        state.enabled = enabled;
        err = apply_load_auth_state(s->apply, &state);
    }
    if (err != 0 || members_is_alone(s)) {
        return err;
    }
    salvage_doubt_all(s, "Other members may have had later writes. They are removed.");
    return members_refound(s);
}
