#include "kube/api/hooks/policy_annotations.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/json/json.h"
#include "kvstore/err.h"

enum { VALUE_BYTES_MAX = 10 << 10, ALL_BYTES_MAX = 1 << 20 };

struct entry {
    struct kvs_view key;
    struct kvs_view value;
};

void policy_annotations_init(struct policy_annotations *a)
{
    arena_init(&a->arena, 0);
    buf_init(&a->entries);
    a->bytes = 0;
}

void policy_annotations_fini(struct policy_annotations *a)
{
    arena_fini(&a->arena);
    buf_fini(&a->entries);
}

/* Does not cut a character in two. */
static struct kvs_view shortened(struct kvs_view value)
{
    const uint8_t *bytes = value.data;
    size_t len = VALUE_BYTES_MAX;

    if (value.len <= len) {
        return value;
    }
    while (len > 0 && (bytes[len] & 0xc0) == 0x80) {
        len--;
    }
    return view_make(bytes, len);
}

int policy_annotations_add(struct policy_annotations *a,
                           struct kvs_view policy,
                           const char *key,
                           struct kvs_view value)
{
    struct entry entry;
    BUF(name);
    int err = KVS_E_NOMEM;

    if (a->bytes > ALL_BYTES_MAX) {
        return 0;
    }
    buf_append_view(&name, policy);
    buf_printf(&name, "/%s", key);
    if (!name.failed && arena_copy(&a->arena, buf_view(&name), &entry.key) == 0 &&
        arena_copy(&a->arena, shortened(value), &entry.value) == 0) {
        a->bytes += entry.key.len + entry.value.len;
        buf_append(&a->entries, &entry, sizeof entry);
        err = a->entries.failed ? KVS_E_NOMEM : 0;
    }
    return err;
}

static int entry_order(const void *left, const void *right)
{
    const struct entry *a = left;
    const struct entry *b = right;
    int order = view_compare(a->key, b->key);

    return order != 0 ? order : view_compare(a->value, b->value);
}

void policy_annotations_write(struct policy_annotations *a, struct buf *to)
{
    struct entry *entries = (void *)a->entries.data;
    size_t n = a->entries.len / sizeof *entries;
    BUF(joined);

    if (n == 0) {
        return;
    }
    qsort(entries, n, sizeof *entries, entry_order);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || entry_order(&entries[i - 1], &entries[i]) != 0) {
            buf_append_str(&joined, joined.len > 0 ? ", " : "");
            buf_append_view(&joined, entries[i].value);
        }
        if (i + 1 == n || !view_equal(entries[i].key, entries[i + 1].key)) {
            buf_append_str(to, ",");
            kube_json_quote(to, entries[i].key);
            buf_append_str(to, ":");
            kube_json_quote(to, buf_view(&joined));
            to->failed = to->failed || joined.failed;
            buf_clear(&joined);
        }
    }
}
