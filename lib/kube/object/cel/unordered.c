#include "kube/object/cel/unordered.h"

#include <string.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/view.h"
#include "cel/collection.h"
#include "kube/object/cel/schema.h"

static size_t length(const struct cel_value *list)
{
    return list->u.ref.class->len(list);
}

static bool next(struct cel_run *run,
                 const struct cel_value *list,
                 struct cel_cursor *cursor,
                 struct cel_value *ret_item)
{
    struct cel_value index;

    return cel_step(run, 1) && list->u.ref.class->next(run, list, cursor, &index, ret_item);
}

/* ---- what identifies an item: all of it in a set, its keys in a map ---- */

static uint64_t hash_number(uint64_t n)
{
    return checksum64(&n, sizeof n, 0);
}

/* Values that cel_equal takes for equal have the same hash. */
static uint64_t hash_value(struct cel_run *run, const struct cel_value *v)
{
    struct cel_cursor cursor = {0};
    struct cel_value member;
    uint64_t sum = 0;

    if (v->kind == CEL_STRING || v->kind == CEL_BYTES) {
        return checksum64(v->u.text.data, v->u.text.len, 0);
    }
    if (cel_is_number(v)) {
        double real = v->kind == CEL_DOUBLE ? v->u.real
                      : v->kind == CEL_INT  ? (double)v->u.integer
                                            : (double)v->u.natural;

        return real == 0 ? 0 : checksum64(&real, sizeof real, 0);
    }
    if (v->kind == CEL_TIMESTAMP || v->kind == CEL_DURATION) {
        return hash_number((uint64_t)v->u.integer) + (uint64_t)v->nanos;
    }
    if (v->kind != CEL_LIST && v->kind != CEL_MAP && v->kind != CEL_OBJECT) {
        return v->kind == CEL_BOOL && v->u.boolean;
    }
    while (v->u.ref.class->next != NULL && next(run, v, &cursor, &member)) {
        sum += hash_number(hash_value(run, &member));
    }
    return sum;
}

/* Null if the item lacks it. */
static struct cel_value
key_of(struct cel_run *run, const struct cel_value *item, struct kvs_view name)
{
    const struct cel_value field = cel_string(name);
    struct cel_value key;

    return (item->kind == CEL_OBJECT || item->kind == CEL_MAP) && cel_find(run, item, &field, &key)
               ? key
               : cel_null();
}

static uint64_t hash_item(struct cel_run *run, const char *keys, const struct cel_value *item)
{
    struct kvs_view name;
    uint64_t hash = 0;

    if (keys == NULL) {
        return hash_value(run, item);
    }
    while (view_next_item(&keys, &name)) {
        const struct cel_value key = key_of(run, item, name);

        hash = hash_number(hash) + hash_value(run, &key);
    }
    return hash;
}

static bool is_same_item(struct cel_run *run,
                         const char *keys,
                         const struct cel_value *a,
                         const struct cel_value *b)
{
    struct kvs_view name;

    if (keys == NULL) {
        return cel_equal(run, a, b);
    }
    while (view_next_item(&keys, &name)) {
        const struct cel_value key_a = key_of(run, a, name);
        const struct cel_value key_b = key_of(run, b, name);

        if (!cel_equal(run, &key_a, &key_b)) {
            return false;
        }
    }
    return true;
}

/* ---- items by their identity ---- */

struct slot {
    struct cel_value *item; /* NULL: free */
    bool is_matched;
};

/* Not in the run's arena, which would keep one for each turn of a loop. */
struct table {
    const char *keys; /* NULL: of a set */
    struct cel_value *items;
    size_t n_items;
    size_t n_distinct;
    struct slot *slots;
    size_t n_slots;
};

/* The item's slot, or the free one where it belongs. Any slot if the run is over. */
static struct slot *table_slot(struct cel_run *run, struct table *t, const struct cel_value *item)
{
    size_t at = hash_item(run, t->keys, item) % t->n_slots;

    while (t->slots[at].item != NULL && cel_step(run, 1) &&
           !is_same_item(run, t->keys, t->slots[at].item, item)) {
        at = (at + 1) % t->n_slots;
    }
    return &t->slots[at];
}

static struct cel_value *table_append(struct table *t, const struct cel_value *item)
{
    t->items[t->n_items] = *item;
    return &t->items[t->n_items++];
}

/* Has the items of `list`, and room for `more`. False if the run is over; needs fini even then. */
static bool
table_init(struct cel_run *run, struct table *t, const struct cel_value *list, size_t more)
{
    const struct kube_node *node = list->u.ref.more.context;
    size_t n = length(list) + more + 1;
    struct cel_cursor cursor = {0};
    struct cel_value item;

    *t = (struct table){.keys = node->list_type == KUBE_LIST_MAP ? node->list_keys : NULL,
                        .items = kvs_calloc(n, sizeof *t->items),
                        .slots = kvs_calloc(2 * n, sizeof *t->slots),
                        .n_slots = 2 * n};
    if (t->items == NULL || t->slots == NULL) {
        (void)cel_no_memory(run);
        return false;
    }
    while (next(run, list, &cursor, &item)) {
        struct slot *slot = table_slot(run, t, &item);

        t->n_distinct += slot->item == NULL;
        slot->item = table_append(t, &item);
    }
    return !run->is_over;
}

static void table_fini(struct table *t)
{
    kvs_free(t->items);
    kvs_free(t->slots);
}

/* ---- equality ---- */

bool kube_cel_unordered_equal(struct cel_run *run,
                              const struct cel_value *a,
                              const struct cel_value *b)
{
    struct cel_cursor cursor = {0};
    struct cel_value item;
    struct table t;
    size_t n_matched = 0;
    bool is_equal;

    if (length(a) != length(b)) {
        return false;
    }
    is_equal = table_init(run, &t, a, 0);
    while (is_equal && next(run, b, &cursor, &item)) {
        struct slot *slot = table_slot(run, &t, &item);

        is_equal = slot->item != NULL && (t.keys == NULL || cel_equal(run, slot->item, &item));
        n_matched += !slot->is_matched;
        slot->is_matched = true;
    }
    table_fini(&t);
    /* Before 1.37, Kubernetes takes the set [1, 2] for equal to [1, 1]. */
    return is_equal && !run->is_over &&
           (n_matched == t.n_distinct || container_of(run, struct kube_cel_run, run)->minor < 37);
}

/* ---- addition ---- */

/* The data of a sum is an ordinary list. */
static size_t sum_len(const struct cel_value *v)
{
    return length(v->u.ref.data);
}

static struct cel_value sum_at(struct cel_run *run, const struct cel_value *v, size_t index)
{
    return cel_list_at(run, v->u.ref.data, index);
}

static bool sum_next(struct cel_run *run,
                     const struct cel_value *v,
                     struct cel_cursor *cursor,
                     struct cel_value *ret_key,
                     struct cel_value *ret_value)
{
    const struct cel_value *list = v->u.ref.data;

    return list->u.ref.class->next(run, list, cursor, ret_key, ret_value);
}

static const struct cel_class sum_class = {.name = "list",
                                           .len = sum_len,
                                           .at = sum_at,
                                           .next = sum_next,
                                           .equal = kube_cel_unordered_equal,
                                           .add = kube_cel_unordered_add};

static struct cel_value sum_of(struct cel_run *run, const struct table *t, const void *node)
{
    struct cel_value *list = arena_alloc(run->arena, sizeof *list);

    if (list == NULL) {
        return cel_no_memory(run);
    }
    *list = cel_list();
    for (size_t i = 0; i < t->n_items; i++) {
        if (!cel_list_add(run, list, &t->items[i])) {
            return cel_no_memory(run);
        }
    }
    return (struct cel_value){.kind = CEL_LIST,
                              .u.ref = {.class = &sum_class, .data = list, .more.context = node}};
}

struct cel_value
kube_cel_unordered_add(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    struct cel_cursor cursor = {0};
    struct cel_value item;
    struct cel_value sum;
    struct table t;
    bool is_ready = table_init(run, &t, a, length(b));

    while (is_ready && next(run, b, &cursor, &item)) {
        struct slot *slot = table_slot(run, &t, &item);

        if (slot->item == NULL) {
            struct cel_value *added = table_append(&t, &item);

            /* In a map, Kubernetes appends a new key as often as `b` has it. */
            slot->item = t.keys == NULL ? added : NULL;
        } else if (t.keys != NULL) {
            *slot->item = item;
        }
    }
    sum = is_ready ? sum_of(run, &t, a->u.ref.more.context) : cel_no_memory(run);
    table_fini(&t);
    return sum;
}
