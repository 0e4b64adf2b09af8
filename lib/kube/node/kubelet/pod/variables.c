/* Variables by name, and references to them. */
#include "kube/node/kubelet/pod/variables.h"

#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/assert.h"
#include "base/view.h"

enum { FIRST_CAPACITY = 16 };

struct kubelet_variables kubelet_variables_make(struct arena *arena)
{
    return (struct kubelet_variables){.arena = arena};
}

/* --- by name ---------------------------------------------------------------------------------- */

/* The slot of `name`, or the free slot for it. */
static uint32_t *slot_of(const struct kubelet_variables *v, struct kvs_view name)
{
    size_t mask = v->capacity * 2 - 1;
    size_t at = (size_t)checksum64(name.data, name.len, 0) & mask;

    while (v->slots[at] != 0 && !view_equal(v->items[v->slots[at] - 1].name, name)) {
        at = (at + 1) & mask;
    }
    return &v->slots[at];
}

static void grow(struct kubelet_variables *v)
{
    size_t capacity = v->capacity == 0 ? FIRST_CAPACITY : v->capacity * 2;
    struct kubelet_variable *items = arena_calloc(v->arena, capacity, sizeof *items);
    uint32_t *slots = arena_calloc(v->arena, capacity * 2, sizeof *slots);

    kvs_assert(capacity <= UINT32_MAX / 2);
    if (v->n > 0) {
        memcpy(items, v->items, v->n * sizeof *items);
    }
    v->items = items;
    v->slots = slots;
    v->capacity = capacity;
    for (size_t i = 0; i < v->n; i++) {
        *slot_of(v, items[i].name) = (uint32_t)i + 1;
    }
}

void kubelet_variables_set(struct kubelet_variables *v, struct kvs_view name, struct kvs_view value)
{
    uint32_t *slot;

    if (v->n == v->capacity) {
        grow(v);
    }
    slot = slot_of(v, name);
    if (*slot == 0) {
        v->items[v->n++].name = name;
        *slot = (uint32_t)v->n;
    }
    v->items[*slot - 1].value = value;
}

const struct kubelet_variable *kubelet_variables_get(const struct kubelet_variables *v,
                                                     struct kvs_view name)
{
    uint32_t at = v->n == 0 ? 0 : *slot_of(v, name);

    return at == 0 ? NULL : &v->items[at - 1];
}

/* --- references ------------------------------------------------------------------------------- */

/* A piece of a string with references: literal text, or the name of a variable. */
struct piece {
    struct kvs_view text; /* as written, or the result of an escape */
    struct kvs_view name;
    bool is_name;
};

/* Parses the piece that starts with a $. */
static struct piece reference(const char *text, size_t len, size_t *ret_used)
{
    const char *end;

    *ret_used = 2;
    if (len == 1) {
        *ret_used = 1;
        return (struct piece){.text = view_make(text, 1)};
    }
    if (text[1] == '$') {
        return (struct piece){.text = view_make(text, 1)};
    }
    end = text[1] == '(' ? memchr(text, ')', len) : NULL;
    if (end == NULL) {
        return (struct piece){.text = view_make(text, 2)};
    }
    *ret_used = (size_t)(end - text) + 1;
    return (struct piece){
        .text = view_make(text, *ret_used),
        .name = view_make(text + 2, *ret_used - 3),
        .is_name = true,
    };
}

/* Takes the next piece off `rest`; false at the end. */
static bool next_piece(struct kvs_view *rest, struct piece *ret_piece)
{
    const char *text = rest->data;
    const char *dollar;
    size_t used;

    if (rest->len == 0) {
        return false;
    }
    if (*text == '$') {
        *ret_piece = reference(text, rest->len, &used);
    } else {
        dollar = memchr(text, '$', rest->len);
        used = dollar == NULL ? rest->len : (size_t)(dollar - text);
        *ret_piece = (struct piece){.text = view_make(text, used)};
    }
    *rest = view_make(text + used, rest->len - used);
    return true;
}

static struct kvs_view value_of(const struct piece *piece,
                                const struct kubelet_variables *first,
                                const struct kubelet_variables *second)
{
    const struct kubelet_variable *found = NULL;

    if (piece->is_name) {
        found = kubelet_variables_get(first, piece->name);
        if (found == NULL && second != NULL) {
            found = kubelet_variables_get(second, piece->name);
        }
    }
    return found != NULL ? found->value : piece->text;
}

int kubelet_expand(struct arena *arena,
                   struct kvs_view text,
                   const struct kubelet_variables *first,
                   const struct kubelet_variables *second,
                   struct kvs_view *ret_text)
{
    struct kvs_view rest = text;
    struct piece piece;
    size_t len = 0;
    char *out;

    if (text.len == 0 || memchr(text.data, '$', text.len) == NULL) {
        *ret_text = text;
        return 0;
    }
    while (next_piece(&rest, &piece)) {
        len += value_of(&piece, first, second).len;
        if (len > KUBELET_EXPANDED_MAX) {
            return KVS_E_TOO_LONG;
        }
    }
    out = arena_alloc(arena, len);
    *ret_text = view_make(out, len);
    for (rest = text; next_piece(&rest, &piece);) {
        struct kvs_view value = value_of(&piece, first, second);

        if (value.len > 0) {
            memcpy(out, value.data, value.len);
            out += value.len;
        }
    }
    return 0;
}

/* --- paths ------------------------------------------------------------------------------------ */

static int name_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

/* Lists the names sorted and without duplicates. */
static void say_missing(struct buf *why, struct kvs_view *names, size_t n)
{
    const char *between = "missing value for ";

    qsort(names, n, sizeof *names, name_order);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || !view_equal(names[i], names[i - 1])) {
            buf_append_str(why, between);
            buf_append_view(why, names[i]);
            between = ", ";
        }
    }
}

int kubelet_expand_path(struct arena *arena,
                        struct kvs_view text,
                        const struct kubelet_variables *variables,
                        struct kvs_view *ret_text,
                        struct buf *why)
{
    struct kvs_view *missing = arena_calloc(arena, text.len / 3 + 1, sizeof *missing);
    struct kvs_view rest = text;
    struct piece piece;
    size_t n = 0;

    while (next_piece(&rest, &piece)) {
        if (piece.is_name) {
            const struct kubelet_variable *found = kubelet_variables_get(variables, piece.name);

            if (found == NULL || found->value.len == 0) {
                missing[n++] = piece.name;
            }
        }
    }
    if (n > 0) {
        say_missing(why, missing, n);
        return KVS_E_INVALID;
    }
    return kubelet_expand(arena, text, variables, NULL, ret_text);
}
