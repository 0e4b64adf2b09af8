#include "kube/api/warning.h"

#include <string.h>

#include "base/buf.h"
#include "kube/object/cache/keymap.h"

enum { TOTAL_MAX = 4096, CUT_MAX = 256 };

/* How many bytes the first `max` characters take; `*ret_count`: how many there are. */
static size_t warning_cut(struct kvs_view text, size_t max, size_t *ret_count)
{
    const uint8_t *at = text.data;
    size_t n = 0;

    for (size_t i = 0; i < text.len; i++) {
        bool begins = (at[i] & 0xc0) != 0x80;

        if (begins && n == max) {
            *ret_count = n;
            return i;
        }
        n += begins ? 1 : 0;
    }
    *ret_count = n;
    return text.len;
}

static const char *warning_value(struct kvs_view text, struct arena *arena)
{
    const char *at = text.data;
    BUF(out);

    buf_append_str(&out, "299 - \"");
    for (size_t i = 0; i < text.len; i++) {
        if (at[i] == '"' || at[i] == '\\') {
            buf_append_u8(&out, '\\');
        }
        buf_append_u8(&out, (uint8_t)at[i]);
    }
    buf_append_str(&out, "\"");
    return out.failed ? NULL : arena_strndup(arena, (const char *)out.data, out.len);
}

/* Collects the distinct texts, in order, and counts their characters. */
static size_t
warning_collect(struct kvs_view texts, struct kvs_view ret[KUBE_WARNINGS_MAX], size_t *ret_total)
{
    const char *at = texts.data;
    const char *end = at + texts.len;
    struct kube_keymap seen;
    size_t n = 0;

    *ret_total = 0;
    kube_keymap_init(&seen);
    while (texts.len > 0 && at < end && n < KUBE_WARNINGS_MAX) {
        struct kvs_view text = view_make(at, strlen(at));
        void *before = NULL;
        size_t count;

        at += text.len + 1;
        if (text.len == 0 || kube_keymap_get(&seen, text) != NULL) {
            continue;
        }
        if (kube_keymap_put(&seen, text, &ret[n], &before) != 0) {
            break;
        }
        (void)warning_cut(text, SIZE_MAX, &count);
        *ret_total += count;
        ret[n++] = text;
    }
    kube_keymap_fini(&seen);
    return n;
}

size_t kube_warnings_print(struct kvs_view texts,
                           struct arena *arena,
                           const char *ret_values[KUBE_WARNINGS_MAX])
{
    struct kvs_view found[KUBE_WARNINGS_MAX];
    size_t total;
    size_t n_found = warning_collect(texts, found, &total);
    size_t max = total > TOTAL_MAX ? CUT_MAX : SIZE_MAX;
    size_t written = 0;
    size_t n = 0;

    for (size_t i = 0; i < n_found && written < TOTAL_MAX; i++) {
        size_t count;
        size_t len = warning_cut(found[i], max, &count);
        const char *value = warning_value(view_make(found[i].data, len), arena);

        written += count;
        if (value != NULL) {
            ret_values[n++] = value;
        }
    }
    return n;
}
