/* A store as an etcd's file. Against the file that an etcd 3.4 wrote (etcd/README): what came from
 * there goes back as it was, byte by byte. */
#include "mvcc_fixture.h"

#include "base/buf.h"
#include "etcd/bolt.h"
#include "etcd/export.h"
#include "etcd/import.h"
#include "test_base.h"

static void export_all(struct fixture *f, struct buf *to)
{
    struct backend *b = mvcc_backend_ref(f->m);
    struct export_file *e;
    struct kvs_view bytes = {0};
    int err;

    buf_clear(to);
    assert_int_equal(export_open(b, &e), 0);
    backend_unref(b);
    while ((err = export_measure(e, 5)) == KVS_E_AGAIN) {
    }
    assert_int_equal(err, 0);
    do {
        assert_int_equal(export_next(e, &bytes), 0);
        buf_append_view(to, bytes);
    } while (bytes.len > 0);
    assert_int_equal(to->len, export_size_bytes(e));
    export_close(e);
}

static void bucket_text(const struct bolt *b, const char *name, struct buf *to)
{
    struct bolt_bucket bucket;
    struct bolt_cursor c;
    struct kvs_view key;
    struct kvs_view value;

    assert_int_equal(bolt_find(b, name, &bucket), 0);
    assert_int_equal(bolt_begin(b, &bucket, &c), 0);
    while (bolt_next(&c, &key, &value, NULL) == 0) {
        buf_printf(to, "%s %zu %zu ", name, key.len, value.len);
        buf_append_view(to, key);
        buf_append_view(to, value);
    }
}

static void file_text(struct kvs_view file, struct buf *to)
{
    static const char *const buckets[] = {"alarm",     "auth", "authRoles",
                                          "authUsers", "key",  "lease"};
    struct bolt b;

    buf_init(to);
    assert_int_equal(bolt_open(file, &b), 0);
    for (size_t i = 0; i < ARRAY_LEN(buckets); i++) {
        bucket_text(&b, buckets[i], to);
    }
}

TEST_WITH(test_what_came_from_etcd_goes_back, fixture_setup, fixture_teardown)
{
    static uint8_t original[64 * 1024];
    struct fixture *f = *state;
    struct import_source *source;
    FILE *in = fopen(ETCD_FILES "/etcd.db", "rbe");
    BUF(file);
    struct buf theirs;
    struct buf ours;
    size_t len;

    assert_non_null(in);
    len = fread(original, 1, sizeof original, in);
    (void)fclose(in);
    assert_int_equal(import_open(ETCD_FILES "/etcd.db", &source, NULL), 0);
    assert_int_equal(import_run(source, f->m, &f->device, NULL), 0);
    import_close(source);
    export_all(f, &file);
    file_text(view_make(original, len), &theirs);
    file_text(buf_view(&file), &ours);
    assert_int_equal(ours.len, theirs.len);
    assert_memory_equal(ours.data, theirs.data, theirs.len);
    buf_fini(&ours);
    buf_fini(&theirs);
}

TEST_WITH(test_an_empty_store, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    BUF(file);
    struct buf text;

    export_all(f, &file);
    file_text(buf_view(&file), &text);
    assert_int_equal(text.len, 30);
    assert_memory_equal(text.data, "auth 12 8 authRevision\0\0\0\0\0\0\0\1", 30);
    buf_fini(&text);
}

/* The last compaction takes three records a step here. */
TEST_WITH(test_a_compaction_under_way_does_not_show, fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    char key[600] = {0};
    BUF(first);
    BUF(now);
    int steps = 0;

    for (int i = 0; i < 60; i++) {
        memset(key, 'k', i % 5 == 0 ? 500 : 5); /* longer than LMDB's keys */
        key[i % 5 == 0 ? 500 : 5] = (char)('a' + i % 9);
        if (i % 4 == 3) {
            (void)fixture_delete(f, key, "");
        }
        fixture_put(f, key, "value");
    }
    fixture_store(f);
    assert_int_equal(fixture_compact(f, mvcc_revision(f->m) - 7), 0);
    mvcc_flush(f->m);
    assert_true(backend_inline_step(&f->device)); /* from here on it is known */
    export_all(f, &first);
    for (; mvcc_physical_revision(f->m) < mvcc_compact_revision(f->m); steps++) {
        mvcc_tick(f->m, (uint64_t)(steps + 1) * 1000);
        (void)backend_inline_step(&f->device);
        export_all(f, &now);
        assert_int_equal(now.len, first.len);
        assert_memory_equal(now.data, first.data, first.len);
    }
    assert_true(steps > 10);
}

TEST_WITH(test_a_key_as_long_as_a_request, fixture_setup, fixture_teardown)
{
    enum { KEY_BYTES = 1500000 };
    struct fixture *f = *state;
    char *key = malloc(KEY_BYTES + 1);
    struct bolt_bucket bucket;
    struct bolt_cursor c;
    struct kvs_view name;
    struct kvs_view value;
    BUF(file);
    struct bolt b;

    assert_non_null(key);
    memset(key, 'k', KEY_BYTES);
    key[KEY_BYTES] = '\0';
    fixture_put(f, key, "long");
    fixture_put(f, "short", "");
    fixture_store(f);
    export_all(f, &file);
    assert_int_equal(bolt_open(buf_view(&file), &b), 0);
    assert_int_equal(bolt_find(&b, "key", &bucket), 0);
    assert_int_equal(bolt_begin(&b, &bucket, &c), 0);
    assert_int_equal(bolt_next(&c, &name, &value, NULL), 0);
    assert_true(value.len > KEY_BYTES && memcmp((const char *)value.data + 4, key, KEY_BYTES) == 0);
    free(key);
}
