/* Looking for damage: in the whole file before it is opened, and in steps while it is in use. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "mvcc/mvcc_int.h"

#define SCRUB_FIRST_MS 10000

int store_path(const char *dir, const char *name, char path[STORE_PATH_MAX])
{
    return path_format(path, STORE_PATH_MAX, "%s/%s", dir, name) ? 0 : KVS_E_IO;
}

/* Format 1 has checksums in these two tables only. */
bool verify_old_record(enum backend_table table, struct kvs_view key, struct kvs_view value)
{
    struct record record;
    struct rev rev;

    if (table == BACKEND_HIST) {
        return record_rev_decode(key, &rev) == 0 &&
               record_hist_decode(rev, value, true, &record) == 0;
    }
    return table != BACKEND_CUR || record_cur_decode(key, value, true, &record) == 0;
}

/* Under systemd's restarts, damage that was found once must not need to be found again. */
void verify_at_next_start(const char *dir)
{
    char path[STORE_PATH_MAX];
    int fd = store_path(dir, MVCC_VERIFY_FILE, path) == 0
                 ? open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600)
                 : -1;

    if (fd >= 0) {
        (void)close(fd);
    }
}

int verify_describe(struct kvs_error *ret_error, int err, const char *path, const char *what)
{
    return error_set(ret_error, err, "%s: %s: %s", path, kvs_strerror(err), what);
}

int verify_file(const char *path, struct kvs_error *ret_error)
{
    struct kvs_error error;
    int err = backend_verify(path, &(struct backend_options){.check = verify_old_record}, &error);

    return err != 0 ? verify_describe(ret_error, err, path, error.msg) : 0;
}

int mvcc_verify_replacement(const struct mvcc *m, const char *path)
{
    const struct backend_options options = store_backend_options(m);

    return backend_verify(path, &options, NULL);
}

int verify_open(struct mvcc *m, struct kvs_error *ret_error)
{
    struct backend_options options = store_backend_options(m);
    char marker[STORE_PATH_MAX];
    char path[STORE_PATH_MAX];
    struct kvs_error error;
    bool marked;
    int err;

    if (store_path(m->dir, MVCC_VERIFY_FILE, marker) != 0 ||
        store_path(m->dir, STORE_FILE, path) != 0) {
        return verify_describe(ret_error, KVS_E_IO, m->dir, "the path is too long");
    }
    marked = access(marker, F_OK) == 0;
    options.verify = marked || (m->options.verify && m->view == NULL);
    err = backend_open(&options, &m->backend, &error);
    if (err == 0 && marked) {
        (void)unlink(marker);
    }
    return err != 0 ? verify_describe(ret_error, err, path, error.msg) : 0;
}

void verify_tick(struct mvcc *m)
{
    uint64_t interval_ms = m->options.scrub_interval_ms;

    if (interval_ms > 0 && m->scrub_at_ms == 0) {
        m->scrub_at_ms = m->now_ms + (interval_ms < SCRUB_FIRST_MS ? interval_ms : SCRUB_FIRST_MS);
        m->scrub_began_ms = m->scrub_at_ms;
    }
    if (m->failure == 0 && mvcc_failure(m) != 0) {
        m->failure = KVS_E_DAMAGED; /* a read has found it, on any thread */
        if (m->options.progress != NULL) {
            m->options.progress(m->options.progress_ctx);
        }
    }
}

int scrub_job_step(struct store_job *j)
{
    int err = backend_scrub_step(j->backend, j->m->options.scrub_step_bytes);

    j->pass_ended = err == 0;
    return err == KVS_E_AGAIN || err == KVS_E_NOMEM ? 0 : err;
}

void scrub_job_done(struct mvcc *m, const struct store_job *j)
{
    uint64_t next_ms = m->scrub_began_ms + m->options.scrub_interval_ms;

    m->scrub_at_ms = m->now_ms + m->options.scrub_pause_ms;
    if (j->pass_ended) {
        m->figures.n_scrubs++;
        m->scrub_at_ms = next_ms > m->scrub_at_ms ? next_ms : m->scrub_at_ms;
        m->scrub_began_ms = m->scrub_at_ms;
    }
}

int mvcc_failure(const struct mvcc *m)
{
    bool damaged = m->backend != NULL && backend_failure(m->backend) == KVS_E_DAMAGED;

    return m->failure == 0 && damaged ? KVS_E_DAMAGED : m->failure;
}

int mvcc_confirm(const struct mvcc *m, int err)
{
    return mvcc_failure(m) == KVS_E_DAMAGED ? KVS_E_DAMAGED : err;
}

const char *mvcc_damage(const struct mvcc *m)
{
    return m->backend != NULL ? backend_damage(m->backend) : "the file cannot be opened again";
}

int read_result(struct backend_txn *txn, int err)
{
    if (err == KVS_E_DAMAGED) {
        (void)backend_damaged(txn, "a record is malformed or has a wrong checksum");
    }
    return err;
}
