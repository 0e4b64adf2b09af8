/* falsify DATA_DIR KEY: changes the value of a key in a stopped member's store, in all tables that
 * have it and with the right sums, as no disk would: what is left to notice it is the comparison
 * with other members. */
#include <stdio.h>
#include <string.h>

#include "backend/backend.h"
#include "base/buf.h"
#include "base/view.h"
#include "mvcc/index.h"
#include "mvcc/record.h"

static int decode(struct backend_txn *txn,
                  struct rev rev,
                  struct kvs_view from,
                  struct record *ret_record,
                  struct links *ret_links)
{
    return backend_has_sums(txn) ? version_decode(rev, from, ret_record, ret_links)
                                 : record_hist_decode(rev, from, true, ret_record);
}

/* The newest record of `key`. 0, or KVS_E_NOT_FOUND and others. */
static int find(struct backend_txn *txn,
                struct kvs_view key,
                struct record *ret_record,
                struct links *ret_links)
{
    struct backend_cursor *c;
    struct kvs_view at;
    struct kvs_view value;
    int found = KVS_E_NOT_FOUND;
    int err = backend_cursor_open(txn, BACKEND_HIST, &c);

    for (err = err != 0 ? err : backend_seek(c, (struct kvs_view){0}, &at, &value); err == 0;
         err = backend_next(c, &at, &value)) {
        struct record r;
        struct links links = {0};
        struct rev rev;

        if (record_rev_decode(at, &rev) == 0 && decode(txn, rev, value, &r, &links) == 0 &&
            view_equal(r.key, key)) {
            *ret_record = r;
            *ret_links = links;
            found = 0;
        }
    }
    backend_cursor_close(c);
    return found;
}

static int change(struct backend_txn *txn, struct kvs_view key)
{
    uint8_t rev[RECORD_REV_BYTES];
    char value[256];
    struct record r;
    struct links links;
    BUF(hist);
    BUF(cur);
    int err = find(txn, key, &r, &links);

    if (err != 0) {
        return err;
    }
    /* Of the same length, which the index of format 2 has too. */
    if (r.value.len == 0 || r.value.len > sizeof value) {
        return KVS_E_INVALID;
    }
    memcpy(value, r.value.data, r.value.len);
    value[0] ^= 1;
    r.value = view_make(value, r.value.len);
    record_rev_encode(r.mod, rev);
    if (backend_has_sums(txn)) {
        version_encode(&r, &links, &hist);
    } else {
        record_hist_encode(&r, &hist);
        record_cur_encode(&r, key, &cur);
    }
    err = backend_put(txn, BACKEND_HIST, view_make(rev, sizeof rev), buf_view(&hist));
    if (err == 0 && cur.len > 0) {
        err = backend_put(txn, BACKEND_CUR, key, buf_view(&cur));
    }
    return err;
}

int main(int argc, char **argv)
{
    char dir[4096];
    struct backend_options options = {.dir = dir};
    struct backend *b = NULL;
    struct backend_txn *txn;
    int err = argc == 3 ? 0 : KVS_E_INVALID;

    if (err == 0) {
        (void)snprintf(dir, sizeof dir, "%s/store", argv[1]);
        err = backend_open(&options, &b, NULL);
    }
    if (err == 0) {
        err = backend_write_begin(b, &txn);
    }
    if (err == 0) {
        err = change(txn, view_str(argv[2]));
        if (err == 0) {
            err = backend_commit(txn);
        } else {
            backend_end(txn);
        }
    }
    backend_unref(b);
    if (err != 0) {
        (void)fprintf(stderr, "falsify: %s\n", kvs_strerror(err));
    }
    return err == 0 ? 0 : 1;
}
