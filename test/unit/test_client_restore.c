/* A member from a snapshot file: what goes on, what is refused, and what a failure leaves behind.
 */
#include "local_store.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"

enum { SUM_BYTES = 32, PATH_BYTES = 128 };

/* ---- a snapshot to begin with ---- */

struct saved {
    char dir[64];
    char file[PATH_BYTES];
    char data_dir[PATH_BYTES]; /* not there yet */
    kvs_revision revision;
    struct kvs_node_options options;
};

static int write_chunk(void *ctx, struct kvs_view blob, uint64_t remaining_bytes)
{
    (void)remaining_bytes;
    return fwrite(blob.data, 1, blob.len, ctx) == blob.len ? 0 : KVS_E_IO;
}

/* `before`, the path, `after`: one word of the shell's. */
static void run(const char *before, const char *path, const char *after)
{
    char command[2 * PATH_BYTES];

    (void)snprintf(command, sizeof command, "%s %s%s", before, path, after);
    assert_int_equal(system(command), 0);
}

static int setup(void **state)
{
    struct saved *s = calloc(1, sizeof *s);
    struct local_store store;
    FILE *out;

    assert_non_null(s);
    assert_true(temp_dir_create(s->dir, sizeof s->dir, "restore"));
    (void)snprintf(s->file, sizeof s->file, "%s/file", s->dir);
    (void)snprintf(s->data_dir, sizeof s->data_dir, "%s/above/data", s->dir);
    local_store_start(&store);
    for (int i = 0; i < 50; i++) {
        s->revision = local_put(store.client, "k", "v");
    }
    out = fopen(s->file, "wbe");
    assert_non_null(out);
    assert_int_equal(kvs_snapshot_sync(store.client, NULL, write_chunk, out, NULL), 0);
    assert_int_equal(fclose(out), 0);
    local_store_stop(&store);
    kvs_node_options_init(&s->options);
    s->options.data_dir = s->data_dir;
    s->options.log_fn = local_log_nothing;
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct saved *s = *state;

    run("rm -rf", s->dir, "");
    free(s);
    return 0;
}

static bool exists(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0;
}

static void assert_restored(struct saved *s, const char *file, bool skip_hash_check)
{
    struct kvs_error error;

    if (kvs_snapshot_restore(file, &s->options, skip_hash_check, &error) != 0) {
        fail_msg("%s", error.msg);
    }
}

/* Nothing of it stays. */
static void assert_refused(struct saved *s, const char *file, bool skip, int code, const char *text)
{
    struct kvs_error error;
    int err = kvs_snapshot_restore(file, &s->options, skip, &error);

    if (err != code || error.code != code || strstr(error.msg, text) == NULL) {
        fail_msg("%d, not %d \"%s\": %s", err, code, text, error.msg);
    }
    assert_int_equal(kvs_snapshot_restore(file, &s->options, skip, NULL), code);
    assert_false(exists(s->data_dir));
}

/* The store that was restored goes on where the snapshot ended. */
static void assert_goes_on(struct saved *s)
{
    struct local_store store = {0};
    struct kvs_error error;

    if (kvs_node_open(&s->options, &store.node, &error) != 0) {
        fail_msg("%s", error.msg);
    }
    local_store_attach(&store);
    assert_true(local_put(store.client, "k", "w") == s->revision + 1);
    kvs_client_close(store.client);
    kvs_node_close(store.node);
}

/* Whoever remembers a revision of the time after the snapshot is told to begin anew. */
static void assert_old_revisions_are_gone(struct saved *s, kvs_revision now)
{
    struct local_store store = {0};
    struct kvs_range_req get = {.key = {"k", 1}};
    const struct kvs_range_resp *resp;
    struct kvs_error error;

    assert_int_equal(kvs_node_open(&s->options, &store.node, &error), 0);
    local_store_attach(&store);
    assert_int_equal(kvs_range_sync(store.client, &get, NULL, &resp, &error), 0);
    assert_true(resp->header.revision == now && resp->kvs[0].mod_revision == s->revision);
    kvs_resp_free(resp);
    get.revision = s->revision + 5;
    assert_int_equal(kvs_range_sync(store.client, &get, NULL, &resp, &error), KVS_E_COMPACTED);
    kvs_client_close(store.client);
    kvs_node_close(store.node);
}

/* ---- tests ---- */

static void test_goes_on_after_the_snapshot(void **state)
{
    struct saved *s = *state;

    assert_restored(s, s->file, false);
    assert_goes_on(s);
    s->revision++;
    assert_goes_on(s); /* from its own log */
}

static void test_log_in_a_directory_of_its_own(void **state)
{
    struct saved *s = *state;
    char wal[PATH_BYTES];

    (void)snprintf(wal, sizeof wal, "%s/disk/log", s->dir);
    s->options.wal_dir = wal;
    assert_refused(s, "/none", false, KVS_E_NOT_FOUND, "open /none: ");
    assert_false(exists(wal));
    assert_restored(s, s->file, false);
    assert_goes_on(s);
    s->revision++;
    assert_goes_on(s);
}

static void test_revisions_are_skipped(void **state)
{
    struct saved *s = *state;
    const struct kvs_restore_options how = {
        .size = sizeof how, .mark_compacted = true, .bump_revision = 1000000};
    struct kvs_error error;

    if (kvs_snapshot_restore_as(s->file, &s->options, &how, &error) != 0) {
        fail_msg("%s", error.msg);
    }
    assert_old_revisions_are_gone(s, s->revision + how.bump_revision);
    s->revision += how.bump_revision;
    assert_goes_on(s);
}

static void test_directory_must_be_empty(void **state)
{
    struct saved *s = *state;
    struct kvs_error error;

    run("mkdir -p", s->data_dir, "");
    assert_restored(s, s->file, false);
    assert_int_equal(kvs_snapshot_restore(s->file, &s->options, false, &error), KVS_E_INVALID);
    assert_non_null(strstr(error.msg, "\" not empty or could not be read"));
    assert_goes_on(s); /* untouched */
    run("rm -r", s->data_dir, "/*");
    assert_int_equal(kvs_snapshot_restore(s->dir, &s->options, false, &error), KVS_E_IO);
    assert_true(exists(s->data_dir)); /* it was there before */
}

static void test_bad_options_are_refused(void **state)
{
    struct saved *s = *state;
    char message[PATH_BYTES];

    s->options.name = "b";
    s->options.initial_cluster = "a=http://h:1";
    assert_refused(s, s->file, false, KVS_E_INVALID, "couldn't find local name \"b\"");
    s->options.name = "a";
    s->options.initial_advertise_peer_urls = "http://h:2";
    assert_refused(s, s->file, false, KVS_E_INVALID, "--initial-advertise-peer-urls=http://h:2");
    s->options.initial_advertise_peer_urls = "http://h:1";
    s->options.initial_cluster = "a=http://h:1,b=http://h:1";
    assert_refused(s, s->file, false, KVS_E_INVALID, "entry \"b=http://h:1\"");
    s->options.initial_cluster = "a";
    assert_refused(s, s->file, false, KVS_E_INVALID, "invalid --initial-cluster entry");
    s->options.initial_cluster = NULL;
    s->options.wal_dir = s->dir; /* the file is in there */
    (void)snprintf(message, sizeof message, "wal-dir \"%s\"", s->dir);
    assert_refused(s, s->file, false, KVS_E_INVALID, message);
    s->options.wal_dir = NULL;
    assert_refused(s, "/none", false, KVS_E_NOT_FOUND, "open /none: ");
    assert_restored(s, s->file, false);
}

static void test_damaged_files_are_refused(void **state)
{
    struct saved *s = *state;
    struct stat st;
    char byte = 'x';
    int fd = open(s->file, O_RDWR | O_CLOEXEC);

    assert_true(fd >= 0);
    assert_int_equal(fstat(fd, &st), 0);
    assert_int_equal(pwrite(fd, &byte, 1, st.st_size / 2), 1);
    assert_refused(s, s->file, false, KVS_E_DAMAGED, "checksum does not match");
    /* Without the sum it is as good as a copied database. */
    assert_int_equal(ftruncate(fd, st.st_size - SUM_BYTES), 0);
    assert_refused(s, s->file, false, KVS_E_DAMAGED, "does not end with a checksum");
    for (off_t left = st.st_size - SUM_BYTES - 4096; left > 0; left -= 4096) {
        assert_int_equal(ftruncate(fd, left), 0);
        assert_refused(s, s->file, true, KVS_E_DAMAGED, "not a kvstored or etcd snapshot");
    }
    assert_int_equal(ftruncate(fd, 0), 0);
    assert_refused(s, s->file, true, KVS_E_DAMAGED, "is empty");
    assert_int_equal(close(fd), 0);
}

static void test_copy_of_a_data_directory(void **state)
{
    struct saved *s = *state;
    char data[2 * PATH_BYTES];
    char copy[2 * PATH_BYTES];

    assert_restored(s, s->file, false);
    assert_goes_on(s);
    s->revision++;
    (void)snprintf(data, sizeof data, "%s/store/data.mdb", s->data_dir);
    (void)snprintf(copy, sizeof copy, "%s/copy", s->dir);
    assert_int_equal(rename(data, copy), 0);
    run("rm -r", s->data_dir, "");
    assert_refused(s, copy, false, KVS_E_DAMAGED, "does not end with a checksum");
    assert_restored(s, copy, true);
    assert_goes_on(s);
}

/* A restore that was killed: what it had begun is in nobody's way, and never looks whole. */
static void test_half_a_restore(void **state)
{
    struct saved *s = *state;
    struct kvs_node *node;
    struct kvs_error error;

    run("mkdir -p", s->data_dir, "/restore.part/store/x");
    assert_int_equal(kvs_node_open(&s->options, &node, &error), KVS_E_DAMAGED);
    assert_non_null(strstr(error.msg, "a snapshot restore was interrupted"));
    assert_restored(s, s->file, false);
    run("test ! -e", s->data_dir, "/restore.part");
    run("rm -r", s->data_dir, "/store"); /* killed between the two names */
    for (int i = 0; i < 2; i++) {
        assert_int_equal(kvs_node_open(&s->options, &node, &error), KVS_E_DAMAGED);
        assert_non_null(strstr(error.msg, "/store/data.mdb: stored data is damaged"));
    }
}

/* ---- without memory ---- */

static long until_failure; /* below 0: never */

static void *failing_realloc(void *ctx, void *old, size_t size)
{
    (void)ctx;
    return until_failure >= 0 && until_failure-- == 0 ? NULL : realloc(old, size);
}

static void failing_free(void *ctx, void *memory)
{
    (void)ctx;
    free(memory);
}

static void test_each_allocation_fails(void **state)
{
    static const struct kvs_allocator failing = {.realloc = failing_realloc, .free = failing_free};
    struct saved *s = *state;
    int err = KVS_E_NOMEM;

    kvs_alloc_set(&failing);
    for (long n = 0; err != 0; n++) {
        until_failure = n;
        err = kvs_snapshot_restore(s->file, &s->options, false, NULL);
        assert_true(err == 0 || err == KVS_E_NOMEM);
        assert_true(exists(s->data_dir) == (err == 0));
        assert_true(err != 0 || until_failure >= 0 || n > 0);
    }
    until_failure = -1;
    kvs_alloc_set(NULL);
    assert_goes_on(s);
}

#define WITH_SAVED(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_SAVED(test_goes_on_after_the_snapshot), WITH_SAVED(test_log_in_a_directory_of_its_own),
        WITH_SAVED(test_revisions_are_skipped),      WITH_SAVED(test_directory_must_be_empty),
        WITH_SAVED(test_bad_options_are_refused),    WITH_SAVED(test_damaged_files_are_refused),
        WITH_SAVED(test_copy_of_a_data_directory),   WITH_SAVED(test_half_a_restore),
        WITH_SAVED(test_each_allocation_fails),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
