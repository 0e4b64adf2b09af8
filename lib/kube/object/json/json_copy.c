#include "kube/object/json/json_copy.h"

#include "base/poison.h"
#include "kube/object/json/ring.h"
#include "kube/object/schema/schema.h"

enum {
    /* Longer strings are copied, so that a document's memory limit also bounds its text. */
    SHARED_BYTES_MAX = 64,
    CHUNKS_SEARCHED = 4,
};

/* Both trees have their values in the order of the text. `to` is a container with children; returns
 * the number of values in it, itself included, or 0 if it is too deep. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static size_t adopt_children(yyjson_mut_val *to, const yyjson_val *from, unsigned depth_left)
{
    size_t at = 1;
    size_t last = 1;

    if (depth_left <= 1) {
        return 0;
    }
    for (size_t n = ring_size(to); n > 0; n--) {
        size_t size = 1;

        last = at;
        to[at].tag = from[at].tag;
        to[at].uni = from[at].uni;
        if (unsafe_yyjson_is_ctn(&to[at]) && unsafe_yyjson_get_len(&to[at]) > 0) {
            size = adopt_children(&to[at], &from[at], depth_left - 1);
            if (size == 0) {
                return 0;
            }
        }
        at += size;
        to[last].next = &to[at];
    }
    to[last].next = &to[1];
    to->uni.ptr = &to[last - unsafe_yyjson_is_obj(to)];
    return at;
}

/* Parsed strings lie side by side in their text, where the sanitizer cannot see their ends. */
static bool separate_strings(yyjson_mut_doc *doc, yyjson_mut_val *values, size_t n)
{
    for (yyjson_mut_val *v = values; v < values + n; v++) {
        if (unsafe_yyjson_is_str(v)) {
            v->uni.str = unsafe_yyjson_mut_strncpy(doc, v->uni.str, unsafe_yyjson_get_len(v));
            if (v->uni.str == NULL) {
                return false;
            }
        }
    }
    return true;
}

int kube_json_adopt(yyjson_mut_doc *doc,
                    yyjson_doc *read,
                    unsigned depth_max,
                    yyjson_mut_val **ret_value)
{
    size_t n = yyjson_doc_get_val_count(read);
    yyjson_mut_val *to = unsafe_yyjson_mut_val(doc, n);

    if (to == NULL) {
        return KVS_E_NOMEM;
    }
    to->tag = read->root->tag;
    to->uni = read->root->uni;
    if (n > 1 && adopt_children(to, read->root, depth_max) == 0) {
        return KVS_E_TOO_LONG;
    }
    if (KVS_POISONS && !separate_strings(doc, to, n)) {
        return KVS_E_NOMEM;
    }
    *ret_value = to;
    return 0;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static yyjson_val *flatten_ring(
    yyjson_mut_val *from, size_t n, unsigned levels, yyjson_val *to, const yyjson_val *limit)
{
    for (; n > 0 && to < limit; n--, from = from->next) {
        yyjson_val *value = to++;

        *value = (yyjson_val){from->tag, from->uni};
        if (unsafe_yyjson_is_ctn(from)) {
            if (levels == 0) {
                unsafe_yyjson_set_len(value, 0);
            } else {
                to = flatten_ring(ring_first(from), ring_size(from), levels - 1, to, limit);
            }
            if (to == NULL) {
                return NULL;
            }
            value->uni.ofs = (size_t)(to - value) * sizeof *to;
        }
    }
    return n == 0 ? to : NULL;
}

bool kube_json_flatten(yyjson_mut_val *value, unsigned levels, yyjson_val *to, size_t room)
{
    return flatten_ring(value, 1, levels, to, to + room) != NULL;
}

/* Strings never change, so a copy within one document can point to the original. */
static bool can_share(const yyjson_mut_doc *doc, struct kvs_view text)
{
    const yyjson_str_chunk *chunk = doc->str_pool.chunks;

    if (kube_is_schema_string(text.data)) {
        return ((const char *)text.data)[text.len] == '\0';
    }
    for (int i = 0; chunk != NULL && i < CHUNKS_SEARCHED; i++, chunk = chunk->next) {
        if ((uintptr_t)text.data - (uintptr_t)chunk < chunk->chunk_size) {
            return text.len <= SHARED_BYTES_MAX && ((const char *)text.data)[text.len] == '\0';
        }
    }
    return false;
}

/* Copies `n` neighbours of a ring into an array that is a ring of its own. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static yyjson_mut_val *copy_ring(yyjson_mut_doc *doc, yyjson_mut_val *from, size_t n)
{
    yyjson_mut_val *first = unsafe_yyjson_mut_val(doc, n);

    for (yyjson_mut_val *to = first; to != NULL; to++, from = from->next) {
        *to = (yyjson_mut_val){from->tag, from->uni, to + 1};
        if (unsafe_yyjson_is_str(from) || unsafe_yyjson_is_raw(from)) {
            if (!can_share(doc, ring_text(from))) {
                to->uni.str = unsafe_yyjson_mut_strncpy(doc, from->uni.str, ring_text(from).len);
            }
            if (to->uni.str == NULL) {
                return NULL;
            }
        } else if (unsafe_yyjson_is_ctn(from) && unsafe_yyjson_get_len(from) > 0) {
            yyjson_mut_val *children = copy_ring(doc, ring_first(from), ring_size(from));

            if (children == NULL) {
                return NULL;
            }
            to->uni.ptr = &children[ring_size(from) - 1 - unsafe_yyjson_is_obj(from)];
        }
        if (--n == 0) {
            to->next = first;
            break;
        }
    }
    return first;
}

yyjson_mut_val *kube_json_copy(yyjson_mut_doc *doc, yyjson_mut_val *value)
{
    return doc == NULL || value == NULL ? NULL : copy_ring(doc, value, 1);
}
