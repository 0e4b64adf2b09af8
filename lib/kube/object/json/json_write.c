/* Writes trees as text. yyjson's writer allocates its own buffer for each call, so the structure
 * and the common leaves are written here, straight into the caller's buffer. */
#include "base/alloc.h"
#include "base/number.h"
#include "kube/object/json/json.h"
#include "kube/object/json/ring.h"
#include "kube/object/json/plain.h"

enum { LEAF_BYTES = 24 /* a number, or quotes, and a separator */ };

static int write_by_library(struct buf *to, yyjson_mut_val *value, yyjson_write_flag flags)
{
    yyjson_write_err err = {0};
    size_t len = 0;
    char *text = yyjson_mut_val_write_opts(value, flags, kube_json_heap(), &len, &err);

    if (text == NULL && err.code != YYJSON_WRITE_ERROR_MEMORY_ALLOCATION) {
        return KVS_E_MALFORMED;
    }
    to->failed = to->failed || text == NULL;
    buf_append(to, text, text == NULL ? 0 : len);
    kvs_free(text);
    return to->failed ? KVS_E_NOMEM : 0;
}

static inline char *put_string(struct buf *to, yyjson_mut_val *value)
{
    struct kvs_view text = ring_text(value);
    bool plain = unsafe_yyjson_get_subtype(value) == YYJSON_SUBTYPE_NOESC || plain_is(text);
    char *at = plain || text.len <= 256 ? plain_room(to, (text.len << !plain) + LEAF_BYTES) : NULL;

    if (at != NULL) {
        *at++ = '"';
        at = plain ? short_copy(at, text) : plain_escape(at, text);
    }
    if (at != NULL) {
        *at++ = '"';
    }
    return at;
}

/* Returns the end of the text, with room for a separator; NULL if this is no common leaf. */
static inline char *put_leaf(struct buf *to, yyjson_mut_val *value)
{
    char *at;

    if (unsafe_yyjson_is_str(value)) {
        return put_string(to, value);
    }
    if (unsafe_yyjson_is_raw(value)) {
        at = plain_room(to, ring_text(value).len + 1);
        return at == NULL ? NULL : short_copy(at, ring_text(value));
    }
    at = plain_room(to, LEAF_BYTES);
    if (at == NULL) {
        return NULL;
    }
    if (unsafe_yyjson_is_ctn(value)) {
        at[0] = unsafe_yyjson_is_obj(value) ? '{' : '[';
        at[1] = unsafe_yyjson_is_obj(value) ? '}' : ']';
        return unsafe_yyjson_get_len(value) == 0 ? at + 2 : NULL;
    }
    if (unsafe_yyjson_is_int(value) && value->uni.i64 >= 0) {
        return number_put(at, value->uni.u64);
    }
    return unsafe_yyjson_is_true(value)    ? short_copy(at, VIEW_LITERAL("true"))
           : unsafe_yyjson_is_false(value) ? short_copy(at, VIEW_LITERAL("false"))
           : unsafe_yyjson_is_null(value)  ? short_copy(at, VIEW_LITERAL("null"))
                                           : NULL;
}

/* Writes `n` neighbours of a ring, each followed by a separator. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static int write_ring(struct buf *to, yyjson_mut_val *value, size_t n, bool keyed, unsigned depth)
{
    for (; n > 0; n--, value = value->next) {
        char *end = put_leaf(to, value);
        int err;

        if (end == NULL) {
            if (!to->failed && unsafe_yyjson_is_ctn(value) && depth < KUBE_JSON_DEPTH_MAX) {
                to->len++; /* put_leaf has written the opening bracket */
                err = write_ring(to, ring_first(value), ring_size(value),
                                 unsafe_yyjson_is_obj(value), depth + 1);
                to->data[to->len - 1] = unsafe_yyjson_is_obj(value) ? '}' : ']';
            } else {
                err = write_by_library(to, value, YYJSON_WRITE_NOFLAG);
            }
            end = err == 0 ? plain_room(to, 1) : NULL;
            if (end == NULL) {
                return err != 0 ? err : KVS_E_NOMEM;
            }
        }
        *end++ = keyed && n % 2 == 0 ? ':' : ',';
        to->len = (size_t)((uint8_t *)end - to->data);
    }
    return 0;
}

int kube_json_write(struct buf *to, yyjson_mut_val *value)
{
    size_t before = to->len;
    int err = value == NULL ? KVS_E_MALFORMED
              : to->failed  ? KVS_E_NOMEM
                            : write_ring(to, value, 1, false, 0);

    to->len = err == 0 ? to->len - 1 : before;
    if (err == 0) {
        to->data[to->len] = '\0';
    }
    return err;
}

int kube_json_write_pretty(struct buf *to, yyjson_mut_val *value)
{
    int err = write_by_library(to, value, YYJSON_WRITE_PRETTY_TWO_SPACES);
    char *end = err == 0 ? plain_room(to, 1) : NULL;

    if (end != NULL) {
        *end = '\0';
    }
    return err == 0 && end == NULL ? KVS_E_NOMEM : err;
}
