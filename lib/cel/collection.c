#include "cel/collection.h"

#include <math.h>
#include <string.h>

#include "base/assert.h"

/* ---- lists ---- */

/* Shared by all values that are a beginning of it. */
struct cel_array {
    const struct arena *owner; /* only runs with this arena add to it */
    size_t used;
    size_t capacity;
    struct cel_value items[];
};

static size_t array_len(const struct cel_value *v)
{
    return v->u.ref.more.len;
}

static struct cel_value array_at(struct cel_run *run, const struct cel_value *v, size_t index)
{
    const struct cel_array *array = v->u.ref.data;

    (void)run;
    return array->items[index];
}

static bool array_next(struct cel_run *run,
                       const struct cel_value *v,
                       struct cel_cursor *cursor,
                       struct cel_value *ret_key,
                       struct cel_value *ret_value)
{
    if (cursor->index >= v->u.ref.more.len) {
        return false;
    }
    *ret_key = cel_int((int64_t)cursor->index);
    *ret_value = array_at(run, v, cursor->index++);
    return true;
}

static const struct cel_class array_class = {
    .name = "list", .len = array_len, .at = array_at, .next = array_next};

struct cel_value cel_list(void)
{
    return (struct cel_value){.kind = CEL_LIST, .u.ref.class = &array_class};
}

/* Room for `more` items behind the list's own. */
static struct cel_array *array_reserve(struct cel_run *run, struct cel_value *list, size_t more)
{
    const struct cel_array *old = list->u.ref.data;
    size_t len = list->u.ref.more.len;
    size_t capacity = len + more < 4 ? 4 : (len + more) * 2;
    struct cel_array *array;

    if (old != NULL && old->owner == run->arena && old->used == len &&
        old->capacity - len >= more) {
        return (struct cel_array *)list->u.ref.data;
    }
    if (len == 0) {
        capacity = more < 4 ? 4 : more;
    }
    array = arena_alloc(run->arena, sizeof *array + capacity * sizeof array->items[0]);
    if (array == NULL) {
        (void)cel_no_memory(run);
        return NULL;
    }
    array->owner = run->arena;
    array->capacity = capacity;
    array->used = len;
    if (len > 0) {
        memcpy(array->items, old->items, len * sizeof array->items[0]);
    }
    list->u.ref.data = array;
    return array;
}

/* A list of another class becomes one of ours. */
static bool array_own(struct cel_run *run, struct cel_value *list)
{
    struct cel_value from = *list;

    if (list->u.ref.class == &array_class) {
        return true;
    }
    *list = cel_list();
    return cel_list_add_all(run, list, &from);
}

bool cel_list_add(struct cel_run *run, struct cel_value *list, const struct cel_value *item)
{
    struct cel_array *array = array_own(run, list) ? array_reserve(run, list, 1) : NULL;

    if (array == NULL) {
        return false;
    }
    array->items[array->used++] = *item;
    list->u.ref.more.len = array->used;
    return true;
}

bool cel_list_add_all(struct cel_run *run, struct cel_value *list, const struct cel_value *from)
{
    size_t more = from->u.ref.class->len(from);
    struct cel_cursor cursor = {0};
    struct cel_array *array;
    struct cel_value key;

    if (more == 0) {
        return array_own(run, list);
    }
    if (!array_own(run, list) || !cel_step(run, more)) {
        return false;
    }
    array = array_reserve(run, list, more);
    if (array == NULL) {
        return false;
    }
    while (more-- > 0 &&
           from->u.ref.class->next(run, from, &cursor, &key, &array->items[array->used])) {
        array->used++;
    }
    list->u.ref.more.len = array->used;
    return true;
}

struct cel_value cel_list_at(struct cel_run *run, const struct cel_value *list, size_t index)
{
    return list->u.ref.class->at(run, list, index);
}

/* ---- maps ---- */

struct table_entry {
    struct cel_value key;
    struct cel_value value;
};

/* Members in the order in which they came, found by their hash. */
struct cel_table {
    size_t n;
    size_t n_max;
    uint32_t mask;   /* of the slots */
    uint32_t *slots; /* index of an entry + 1; 0: free */
    struct table_entry entries[];
};

/* Keys that are equal have one hash: numbers hash as what they are, not as their type. */
static uint32_t key_hash(const struct cel_value *key)
{
    uint64_t hash = 1469598103934665603U;
    const unsigned char *at;
    int64_t whole;

    if (key->kind == CEL_STRING) {
        at = key->u.text.data;
        for (size_t i = 0; i < key->u.text.len; i++) {
            hash = (hash ^ at[i]) * 1099511628211U;
        }
    } else if (key->kind == CEL_BOOL) {
        hash ^= key->u.boolean;
    } else if (cel_to_int(key, &whole)) {
        hash ^= (uint64_t)whole;
    } else if (key->kind == CEL_UINT) {
        hash ^= key->u.natural;
    }
    hash *= 0x9E3779B97F4A7C15U;
    return (uint32_t)(hash >> 32);
}

/* The slot of a key, or the free one where it belongs. */
static uint32_t *
table_slot(struct cel_run *run, const struct cel_table *t, const struct cel_value *key)
{
    uint32_t at = key_hash(key) & t->mask;

    while (t->slots[at] != 0 && !cel_equal(run, &t->entries[t->slots[at] - 1].key, key)) {
        at = (at + 1) & t->mask;
    }
    return &t->slots[at];
}

static size_t table_len(const struct cel_value *v)
{
    return ((const struct cel_table *)v->u.ref.data)->n;
}

static bool table_find(struct cel_run *run,
                       const struct cel_value *v,
                       const struct cel_value *key,
                       struct cel_value *ret_value)
{
    const struct cel_table *t = v->u.ref.data;
    const uint32_t *slot = table_slot(run, t, key);

    if (*slot == 0) {
        return false;
    }
    *ret_value = t->entries[*slot - 1].value;
    return true;
}

static bool table_next(struct cel_run *run,
                       const struct cel_value *v,
                       struct cel_cursor *cursor,
                       struct cel_value *ret_key,
                       struct cel_value *ret_value)
{
    const struct cel_table *t = v->u.ref.data;

    (void)run;
    if (cursor->index >= t->n) {
        return false;
    }
    *ret_key = t->entries[cursor->index].key;
    *ret_value = t->entries[cursor->index++].value;
    return true;
}

static const struct cel_class table_class = {
    .name = "map", .len = table_len, .find = table_find, .next = table_next};

struct cel_value cel_map(struct cel_run *run, size_t n_max)
{
    uint32_t n_slots = 4;
    struct cel_table *t;

    while (n_slots < n_max * 2) {
        n_slots *= 2;
    }
    t = arena_alloc(run->arena, sizeof *t + n_max * sizeof t->entries[0]);
    if (t != NULL) {
        *t = (struct cel_table){.n_max = n_max, .mask = n_slots - 1};
        t->slots = arena_calloc(run->arena, n_slots, sizeof t->slots[0]);
    }
    if (t == NULL || t->slots == NULL) {
        return cel_no_memory(run);
    }
    return (struct cel_value){.kind = CEL_MAP, .u.ref = {.class = &table_class, .data = t}};
}

bool cel_map_add(struct cel_run *run,
                 struct cel_value *map,
                 const struct cel_value *key,
                 const struct cel_value *value)
{
    struct cel_table *t = (struct cel_table *)map->u.ref.data;
    uint32_t *slot = table_slot(run, t, key);

    kvs_assert(map->u.ref.class == &table_class && t->n < t->n_max);
    if (*slot != 0) {
        return false;
    }
    t->entries[t->n++] = (struct table_entry){*key, *value};
    *slot = (uint32_t)t->n;
    return true;
}

bool cel_find(struct cel_run *run,
              const struct cel_value *map,
              const struct cel_value *key,
              struct cel_value *ret_value)
{
    return map->u.ref.class->find != NULL && map->u.ref.class->find(run, map, key, ret_value);
}

bool cel_map_reserve(struct cel_run *run, struct cel_value *map)
{
    const struct cel_table *t = map->u.ref.data;
    bool ok;

    if (t->n < t->n_max) {
        return true;
    }
    *map = cel_map(run, 2 * t->n + 4);
    ok = !cel_is_error(map);
    for (size_t i = 0; ok && i < t->n; i++) {
        ok = cel_map_add(run, map, &t->entries[i].key, &t->entries[i].value);
    }
    return ok;
}

struct cel_class cel_record_class(const char *name)
{
    struct cel_class class = table_class;

    class.name = name;
    return class;
}

bool cel_is_record(const struct cel_value *v)
{
    return v->kind == CEL_OBJECT && v->u.ref.class->find == table_find;
}
