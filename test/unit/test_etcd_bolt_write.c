/* Files of bbolt as we write them: the reader finds in them what was written, and each page belongs
 * to something, as bbolt's own check demands. */
#include "test_base.h"

#include "base/bytes.h"
#include "base/view.h"
#include "etcd/bolt.h"
#include "etcd/bolt_write.h"

struct shape {
    const char *what;
    size_t n;
    size_t key_bytes; /* at least 8 */
    size_t value_bytes;
    size_t other_bytes; /* of each seventh value */
    unsigned depth;     /* pages from root to leaf */
};

static const struct shape shapes[] = {
    {"nothing", 0, 17, 0, 0, 1},
    {"one record", 1, 17, 5, 5, 1},
    {"an empty value", 3, 17, 0, 0, 1},
    {"a full page and one more", 103, 17, 7, 7, 2},
    {"many levels", 30000, 480, 9, 9, 5},
    {"values of about a page", 300, 17, 4000, 4100, 3},
    {"values of several pages", 300, 17, 10000, 100, 3},
    {"small ones beside large ones", 500, 18, 50, 70000, 2},
    {"the largest request", 5, 17, 1572864, 3, 2},
    {"keys larger than a page", 40, 5000, 3, 3, 6},
};

static void key_write(const struct shape *s, size_t i, uint8_t *to)
{
    memset(to, 'k', s->key_bytes);
    store_be64(to, i);
}

static size_t value_bytes(const struct shape *s, size_t i)
{
    return i % 7 == 3 ? s->other_bytes : s->value_bytes;
}

static void bucket_write(struct bolt_writer *w, const struct shape *s, const char *name)
{
    uint8_t *key = malloc(s->key_bytes);

    assert_non_null(key);
    for (size_t i = 0; i < s->n; i++) {
        size_t size = value_bytes(s, i);
        uint8_t *value;

        key_write(s, i, key);
        value = bolt_writer_add(w, view_make(key, s->key_bytes), size);
        assert_true((value != NULL) == (w->out != NULL));
        if (value != NULL) {
            memset(value, (int)(i % 251), size);
        }
    }
    bolt_writer_end_bucket(w, name);
    free(key);
}

static struct bolt_end file_write(const struct shape *s, const struct bolt_end *end, struct buf *to)
{
    struct bolt_writer w;
    struct bolt_end found;

    bolt_writer_init(&w, end, to);
    bucket_write(&w, &shapes[1], "before");
    bucket_write(&w, s, "bucket");
    found = bolt_writer_end(&w);
    assert_false(w.failed);
    bolt_writer_fini(&w);
    return found;
}

static void bucket_check(const struct bolt *b, const struct shape *s)
{
    uint8_t *expected = malloc(s->key_bytes + 1);
    struct bolt_bucket bucket;
    struct bolt_cursor c;
    struct kvs_view key;
    struct kvs_view value;

    assert_non_null(expected);
    assert_int_equal(bolt_find(b, "bucket", &bucket), 0);
    assert_int_equal(bolt_begin(b, &bucket, &c), 0);
    for (size_t i = 0; i < s->n; i++) {
        assert_int_equal(bolt_next(&c, &key, &value, NULL), 0);
        key_write(s, i, expected);
        assert_true(view_equal(key, view_make(expected, s->key_bytes)));
        assert_int_equal(value.len, value_bytes(s, i));
        for (size_t at = 0; at < value.len; at++) {
            assert_int_equal(((const uint8_t *)value.data)[at], i % 251);
        }
        assert_int_equal(c.depth, s->depth);
    }
    assert_int_equal(bolt_next(&c, &key, &value, NULL), KVS_E_NOT_FOUND);
    free(expected);
}

/* Pages that a walk through everything comes to. */
static uint64_t pages_visited(const struct bolt *b)
{
    struct bolt_bucket bucket;
    struct bolt_cursor names;
    struct bolt_cursor records;
    struct kvs_view key;
    struct kvs_view value;
    uint64_t n = 0;

    assert_int_equal(bolt_begin(b, &b->root, &names), 0);
    while (bolt_next(&names, &key, &value, &bucket) == 0) {
        assert_int_equal(bolt_begin(b, &bucket, &records), 0);
        while (bolt_next(&records, &key, &value, NULL) == 0) {
        }
        n += records.n_visited;
    }
    return n + names.n_visited;
}

/* Pages in the file but the first three, without those that continue one. */
static uint64_t pages_present(const struct buf *file)
{
    uint64_t n_pages = file->len / BOLT_PAGE_BYTES;
    uint64_t n = 0;

    for (uint64_t id = 3; id < n_pages; n++) {
        const uint8_t *page = file->data + id * BOLT_PAGE_BYTES;

        assert_int_equal(load_le64(page), id);
        id += 1 + load_le32(page + 12);
    }
    return n;
}

TEST(test_what_is_written_is_read)
{
    for (size_t i = 0; i < ARRAY_LEN(shapes); i++) {
        struct bolt_end counted = file_write(&shapes[i], NULL, NULL);
        struct bolt_end written;
        BUF(file);
        struct bolt b;

        print_message("%s\n", shapes[i].what);
        written = file_write(&shapes[i], &counted, &file);
        assert_memory_equal(&written, &counted, sizeof written);
        assert_int_equal(file.len, counted.n_pages * BOLT_PAGE_BYTES);
        assert_int_equal(bolt_open(buf_view(&file), &b), 0);
        bucket_check(&b, &shapes[i]);
        assert_int_equal(pages_visited(&b), pages_present(&file));
    }
}
