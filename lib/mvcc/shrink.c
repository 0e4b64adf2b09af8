/* Gives free pages back to the file system. LMDB uses them again, but its file never gets smaller:
 * it is copied without them. Meanwhile reads see the old file and writes wait in memory, as they do
 * for any job; who still reads the old one afterwards keeps it until then. */
#include "base/assert.h"
#include "mvcc/mvcc_int.h"

int shrink_job(struct store_job *j)
{
    const struct backend_options options = store_backend_options(j->m);
    struct backend_size size;
    bool replaced = false;
    int err = backend_get_size(j->backend, &size);

    if (err == 0 && !backend_can_map(size.in_use_bytes)) {
        err = KVS_E_NOMEM;
    }
    if (err == 0) {
        err = j->migrates ? migrate_file(j, &replaced)
                          : backend_shrink(j->backend, j->dir, &replaced);
    }
    if (!replaced) {
        j->shrink_err = err;
        return err == KVS_E_DAMAGED ? backend_set_damaged(j->backend, "a copy failed its check")
                                    : 0;
    }
    if (err == 0) {
        err = backend_open(&options, &j->fresh, NULL);
    }
    if (err == 0) {
        j->backend = j->fresh;
    }
    return err;
}

uint64_t mvcc_shrink(struct mvcc *m)
{
    bool running = m->storing && m->job.kind == JOB_SHRINK;

    m->shrink = true;
    m->flush = m->flush || mvcc_active(m)->dirty; /* deletions among it */
    store_kick(m);
    /* One that runs may have begun before what the caller wants to be rid of was removed. */
    return m->n_shrinks + (running ? 2 : 1);
}

uint64_t mvcc_migrate(struct mvcc *m)
{
    m->migrate = true;
    return mvcc_shrink(m);
}

bool mvcc_has_shrunk(const struct mvcc *m, uint64_t ticket, int *ret_err)
{
    *ret_err = m->shrink_err;
    return m->n_shrinks >= ticket;
}
