/* Raft's rule for elections: the log with the later last term is newer, then the longer one. The
 * newest log of any majority has every committed entry. */
#include "base/error.h"
#include "etcd/choose.h"

#include <stdlib.h>
#include <string.h>

#include "apply/entry.h"
#include "base/alloc.h"
#include "etcd/db.h"
#include "etcd/log_files.h"

enum { CHANGE_ADD_VOTER = 0, CHANGE_REMOVE = 1 }; /* raftpb.ConfChangeType */

struct position {
    uint64_t cluster_id;
    uint64_t member_id;
    uint64_t term; /* of the log's last entry */
    uint64_t index;
    uint64_t db_index;
    uint64_t voters[APPLY_MEMBERS_MAX]; /* as this member knows them */
    size_t n_voters;
};

static void voter_set(struct position *p, uint64_t id, bool votes)
{
    for (size_t i = 0; i < p->n_voters; i++) {
        if (p->voters[i] == id) {
            p->voters[i] = p->voters[--p->n_voters];
            break;
        }
    }
    if (votes && p->n_voters < ARRAY_LEN(p->voters)) {
        p->voters[p->n_voters++] = id;
    }
}

/* The key is the id in hexadecimal, the value JSON. */
static int member_read(void *ctx, struct kvs_view key, struct kvs_view value)
{
    static const char learner[] = "\"isLearner\":true";
    char id[17] = "";

    if (key.len == 0 || key.len >= sizeof id || value.len == 0) {
        return KVS_E_DAMAGED;
    }
    memcpy(id, key.data, key.len);
    voter_set(ctx, strtoull(id, NULL, 16),
              memmem(value.data, value.len, learner, sizeof learner - 1) == NULL);
    return 0;
}

static int log_position(const struct etcd_log *log, struct position *p)
{
    uint64_t owner[4] = {0}; /* etcdserverpb.Metadata: member, cluster */
    struct kvs_view rest;

    if (!etcd_fields_read(log->metadata, 0, owner, &rest)) {
        return KVS_E_DAMAGED;
    }
    p->member_id = owner[1];
    p->cluster_id = owner[2];
    p->term = log->last_term;
    p->index = log->last_index;
    for (size_t i = 0; i < log->n_entries; i++) {
        uint64_t change[4] = {0}; /* raftpb.ConfChange: request, type, member */

        if (log->entries[i].configuration &&
            etcd_fields_read(log->entries[i].data, 4, change, &rest) &&
            change[2] <= CHANGE_REMOVE) {
            voter_set(p, change[3], change[2] == CHANGE_ADD_VOTER);
        }
    }
    return 0;
}

static int
source_position(const struct import_source *s, struct position *p, struct kvs_error *ret_error)
{
    struct etcd_log_files files;
    struct etcd_meta meta;
    int err;

    if (etcd_meta_read(&s->bolt, &meta) != 0 ||
        etcd_bucket_scan(&s->bolt, "members", member_read, p) != 0) {
        return error_set(ret_error, KVS_E_DAMAGED, "the etcd database in %s is damaged", s->path);
    }
    p->db_index = meta.index;
    err = etcd_log_files_read(s, meta.index, &files, ret_error);
    if (err == 0 && log_position(&files.log, p) != 0) {
        err = error_set(ret_error, KVS_E_DAMAGED, "etcd's log in %s is damaged", s->wal);
    }
    etcd_log_files_fini(&files);
    return err;
}

/* `alone`: there is nothing to compare it with, so it may be a snapshot file too. */
static int
path_position(const char *path, bool alone, struct position *p, struct kvs_error *ret_error)
{
    struct import_source *s = NULL;
    int err = import_open(path, &s, ret_error);

    if (err == 0 && import_is_directory(s)) {
        err = source_position(s, p, ret_error);
    } else if (err == 0 || err == KVS_E_NOT_FOUND) {
        err = alone ? 0
                    : error_set(ret_error, KVS_E_INVALID,
                                "%s is not an etcd data directory; multiple arguments must all "
                                "be etcd data directories",
                                path);
    }
    import_close(s);
    return err;
}

/* Equal logs are ordered too: every new member must choose alike, in any order of the paths. */
static bool is_newer(const struct position *a, const struct position *b)
{
    return a->term != b->term           ? a->term > b->term
           : a->index != b->index       ? a->index > b->index
           : a->db_index != b->db_index ? a->db_index > b->db_index
                                        : a->member_id > b->member_id;
}

static size_t voters_given(const struct position *newest, const struct position *all, size_t n)
{
    struct position missing = *newest;

    for (size_t i = 0; i < n; i++) {
        voter_set(&missing, all[i].member_id, false);
    }
    return newest->n_voters - missing.n_voters;
}

int etcd_choose(const char *const *paths,
                size_t n_paths,
                struct kvs_snapshot_choice *ret_choice,
                struct kvs_error *ret_error)
{
    struct position *all;
    size_t newest = 0;
    int err = 0;

    if (n_paths == 0) {
        return error_set(ret_error, KVS_E_INVALID, "no data directory given");
    }
    all = kvs_calloc(n_paths, sizeof *all);
    if (all == NULL) {
        return error_set(ret_error, KVS_E_NOMEM, "out of memory");
    }
    for (size_t i = 0; i < n_paths && err == 0; i++) {
        err = path_position(paths[i], n_paths == 1, &all[i], ret_error);
        if (err == 0 && all[i].cluster_id != all[0].cluster_id) {
            err = error_set(ret_error, KVS_E_INVALID, "%s and %s belong to different clusters",
                            paths[0], paths[i]);
        }
        newest = is_newer(&all[i], &all[newest]) ? i : newest;
    }
    if (err == 0) {
        *ret_choice = (struct kvs_snapshot_choice){
            .newest = newest,
            .term = all[newest].term,
            .index = all[newest].index,
            .n_voters = all[newest].n_voters,
            .n_voters_given = voters_given(&all[newest], all, n_paths),
        };
    }
    kvs_free(all);
    return err;
}
