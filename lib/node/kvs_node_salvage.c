/* A member that has nobody to ask salvages itself, if that loses nothing but history. The new store
 * has all entries of the log and is put in place first, so a crash leads to the same result. */
#include <stdio.h>

#include "base/error.h"
#include "base/tree.h"
#include "node/repair_files.h"
#include "node/salvage.h"

#define SALVAGE_PART "salvage.part"

struct attempt {
    struct loop_work work;
    const struct kvs_node_paths *paths;
    struct salvage_job job;
    bool log_damaged;
    bool done;
    struct kvs_error error;
};

static int attempt_store(struct attempt *a)
{
    char made[REPAIR_PATH_MAX];
    char part[REPAIR_PATH_MAX];
    struct mvcc_snapshot copy;
    int err;

    (void)tree_remove(a->job.to_dir); /* left by a crash */
    err = salvage_run(&a->job, &a->error);
    (void)repair_path(part, a->paths->store, REPAIR_PART);
    if (err == 0 && rename(repair_path(made, a->job.to_dir, "data.mdb"), part) != 0) {
        err = error_errno(&a->error, part);
    }
    (void)tree_remove(a->job.to_dir);
    if (err != 0 ||
        (err = repair_files_verify(a->paths, a->job.cluster_id, &copy, &a->error)) != 0) {
        return err;
    }
    err = repair_files_replace_store(a->paths, 0, true);
    return err != 0 ? error_set(&a->error, err, "%s: %s", part, kvs_strerror(err)) : 0;
}

static void attempt_run(struct loop_work *w)
{
    struct attempt *a = container_of(w, struct attempt, work);
    const struct salvage_job *job = &a->job;

    a->error.code = attempt_store(a);
    if (a->error.code == 0 && a->log_damaged) {
        const struct wal_hard_state hard = {job->term, job->member_id, job->index};

        a->error.code =
            repair_files_replace_log(a->paths, job->cluster_id, job->member_id, &hard, &a->error);
    }
}

static void attempt_done(struct loop_work *w)
{
    container_of(w, struct attempt, work)->done = true;
}

/* `damage` names the file. The log has all of it, the message what fits. */
static int attempt_failed(struct kvs_node *k,
                          const struct attempt *a,
                          const char *damage,
                          struct kvs_error *ret_error)
{
    bool apart = k->options.wal_dir != NULL;
    char command[3 * KVS_NODE_PATH_MAX];

    (void)snprintf(command, sizeof command, "kvctl salvage %s%s%s --data-dir NEW",
                   k->options.data_dir, apart ? " --from-wal-dir " : "", apart ? k->paths.wal : "");
    log_error(k->log, "cannot repair this member from its own files; stopping",
              LOG_STR("error", damage), LOG_STR("reason", a->error.msg), LOG_STR("next", command));
    return error_set(ret_error, KVS_E_DAMAGED, "%s; no other member is known, so run: %s", damage,
                     command);
}

int kvs_node_salvage(struct kvs_node *k, bool log_damaged, struct kvs_error *error)
{
    char file[REPAIR_PATH_MAX];
    char part[REPAIR_PATH_MAX];
    struct attempt a = {.work = {attempt_run, attempt_done},
                        .paths = &k->paths,
                        .job = {.file = repair_path(file, k->paths.store, "data.mdb"),
                                .wal_dir = k->paths.wal,
                                .to_dir = repair_path(part, k->paths.store, SALVAGE_PART),
                                .peer_urls = kvs_node_peer_urls(&k->options),
                                .applied_index = k->members.index,
                                .complete_only = true},
                        .log_damaged = log_damaged};
    struct repair_members members;
    ARENA(arena);

    log_error(k->log, log_damaged ? "the log is damaged" : "the store is damaged",
              LOG_STR("path", log_damaged ? k->paths.wal : file),
              LOG_STR("error", log_damaged ? error->msg : k->damage.msg),
              LOG_STR("next", "rebuilding the store from what is intact"));
    if (!log_damaged) {
        (void)error_set(error, KVS_E_DAMAGED, "%s: %s", file, kvs_strerror(KVS_E_DAMAGED));
    }
    a.job.members = kvs_node_members_load(k, &arena, &members) == 0 ? &members : NULL;
    if (loop_work_submit(k->loop, &a.work) != 0) {
        return error_set(error, KVS_E_NOMEM, "out of memory");
    }
    while (!a.done) {
        (void)loop_turn(k->loop, true);
    }
    if (a.error.code == 0 && a.job.report->n_losses > 0) {
        log_warn(k->log, "superseded versions are lost, so the history is compacted",
                 LOG_I64("compact-revision", a.job.report->losses[0].last + 1));
    }
    if (a.error.code == 0) {
        log_warn(k->log, log_damaged ? "repaired the log" : "repaired the store",
                 LOG_U64("index", a.job.index), LOG_I64("revision", a.job.report->revision));
    }
    kvs_salvage_report_free(a.job.report);
    return a.error.code == 0 ? 0 : attempt_failed(k, &a, error->msg, error);
}
