/* A write transaction builds on the meta page, the list of tables and the list of free pages, none
 * of which has a checksum. Damage there would make it continue an older state, overwrite pages that
 * are in use, or overrun LMDB's heap. So they are summed up after each commit, and compared before
 * the next transaction. */
#include "backend/backend_int.h"
#include "backend/pages.h"
#include "base/checksum.h"

static int roots_visit(void *ctx, struct kvs_view key, struct kvs_view value)
{
    uint64_t *sum = ctx;

    *sum = checksum64(value.data, value.len, checksum64(key.data, key.len, *sum));
    return 0;
}

static int roots_sum(struct backend *b, uint64_t *ret_sum)
{
    struct pages_walk w = {.visit = roots_visit, .ctx = ret_sum, .until_read = UINT64_MAX};
    struct pages p = {0};
    int err = backend_translate(b, mdb_env_get_fd(b->env, &p.fd));

    buf_init(&p.value);
    if (err == 0 && (err = pages_read_meta(&p)) == 0) {
        const uint64_t meta[] = {p.txn_id, p.n_pages, p.main.root, p.free.root};

        *ret_sum = checksum64(meta, sizeof meta, 0);
        if ((err = pages_walk(&p, &p.main, &w)) == 0) {
            err = pages_walk(&p, &p.free, &w);
        }
    }
    buf_fini(&p.value);
    return err;
}

static int roots_result(struct backend *b, int err)
{
    return err == 0 || err == KVS_E_NOMEM
               ? err
               : backend_set_damaged(b, "the lists of tables or free pages have changed on disk");
}

int backend_note_roots(struct backend *b)
{
    return b->is_draft ? 0 : roots_result(b, roots_sum(b, &b->roots_sum));
}

int backend_check_roots(struct backend *b)
{
    uint64_t sum = b->roots_sum;
    int err = b->is_draft ? 0 : roots_sum(b, &sum);

    return roots_result(b, err == 0 && sum != b->roots_sum ? KVS_E_DAMAGED : err);
}
