/* The parsers of a store's file. The input is a list of changes to a small valid file, which is
 * then verified; if it passes, LMDB must be able to read all of it. A salvage must not
 * prove more or fewer keys than it has. The input as a whole also goes
 * to the decoders of records, which otherwise only see bytes with a right checksum. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/view.h"
#include "mvcc/index.h"
#include "mvcc/mvcc.h"
#include "mvcc/remains.h"

enum { FILE_MAX = 256 << 10, PAGE = 4096 };

static uint8_t valid[FILE_MAX];
static size_t valid_len;

static void put_keys(struct mvcc *m, struct backend_inline *device)
{
    static const char value[5000];
    struct mvcc_commit commit;
    char key[16];

    for (int i = 1; i <= 300; i++) {
        struct kvs_put_req put = {.value = {value, i == 7 ? sizeof value : 8}, .lease = i % 2};

        put.key = view_make(key, (size_t)snprintf(key, sizeof key, "key/%d", i % 200));
        mvcc_txn_begin(m, (uint64_t)i, 1);
        kvs_assert(mvcc_txn_put(m, &put, NULL, NULL) == 0);
        mvcc_txn_end(m, &commit);
        if (i % 150 == 0) {
            mvcc_flush(m);
            backend_inline_drain(device);
        }
    }
}

static void make_valid(void)
{
    char dir[] = "/tmp/pages.XXXXXX";
    struct backend_inline device;
    struct mvcc_options options;
    struct mvcc *m;
    int at;
    int fd;

    backend_inline_init(&device);
    mvcc_options_init(&options);
    options.dir = mkdtemp(dir);
    options.device = &device.device;
    kvs_assert(mvcc_open(&options, &m, NULL) == 0);
    put_keys(m, &device);
    mvcc_close(m);
    at = open(dir, O_RDONLY | O_CLOEXEC);
    fd = openat(at, "data.mdb", O_RDONLY | O_CLOEXEC);
    valid_len = (size_t)read(fd, valid, sizeof valid);
    kvs_assert(valid_len >= PAGE && valid_len < sizeof valid);
    kvs_assert(unlinkat(at, "data.mdb", 0) == 0);
    kvs_assert(close(fd) == 0 && close(at) == 0 && rmdir(dir) == 0);
}

static void read_all(const char *path)
{
    struct mvcc_change change;
    struct backend_txn *txn;
    struct mvcc_dump *dump;
    struct backend *b;
    int err;

    kvs_assert(backend_copy_open(path, &b, &txn) == 0 && mvcc_dump_open(txn, &dump) == 0);
    while ((err = mvcc_dump_next(dump, true, &change)) == 0) {
    }
    kvs_assert(err == KVS_E_NOT_FOUND);
    mvcc_dump_close(dump);
    backend_copy_close(b, txn);
}

static void salvage(const char *path)
{
    struct remains r = {0};
    int err = remains_read(&r, path);
    const struct remains_state *states = (void *)r.states.data;

    for (size_t i = 0; err == 0 && i < r.states.len / sizeof *states; i++) {
        size_t n;
        const struct carved *keys = carve_table(r.carve, BACKEND_CUR, &n);
        size_t n_live = 0;

        err = remains_plan(&r, &states[i]);
        while (n-- > 0) {
            n_live += keys[n].live;
        }
        kvs_assert(r.proofs[BACKEND_CUR] != CARVE_WHOLE ||
                   n_live == (states[i].is.index == 150 ? 150 : 200));
    }
    remains_fini(&r);
}

static void decode(struct kvs_view bytes)
{
    static const char long_key[492];
    struct index_entry entry;
    struct links links;
    struct record r;

    if (index_decode(view_make(long_key, bytes.len % 2 == 0 ? 1 : 492), bytes, &entry) == 0) {
        kvs_assert(entry.n_skips == 0 || rev_compare(entry.skips[0], entry.newest.mod) < 0);
    }
    if (version_decode((struct rev){1000, 5}, bytes, &r, &links) == 0) {
        kvs_assert(r.key.len + r.value.len < bytes.len && links.parent.main <= 1000);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    int fd = memfd_create("pages", MFD_CLOEXEC);
    char path[32];

    if (valid_len == 0) {
        make_valid();
    }
    decode(view_make(data, size));
    kvs_assert(write(fd, valid, valid_len) == (ssize_t)valid_len);
    for (size_t i = 0; i + 4 <= size; i += 4) { /* page, offset, new byte */
        size_t offset = (data[i + 1] | (size_t)data[i + 2] << 8) % PAGE;
        size_t at = (size_t)data[i] % (valid_len / PAGE) * PAGE + offset;

        kvs_assert(pwrite(fd, &data[i + 3], 1, (off_t)at) == 1);
    }
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    if (mvcc_snapshot_verify(path, NULL) == 0) {
        read_all(path);
    }
    salvage(path);
    (void)close(fd);
    return 0;
}
