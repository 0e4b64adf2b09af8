#include "kube/object/json/list_index.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/view.h"

enum { SHORT_MAX = 8 };

struct kube_list_slot {
    uint64_t hash;
    size_t order;
    yyjson_mut_val *item;
};

/* Values that kube_json_equal considers equal have the same hash. */
static uint64_t value_hash(yyjson_mut_val *value, uint64_t seed)
{
    uint64_t words[2] = {yyjson_mut_get_type(value), yyjson_mut_get_bool(value)};

    if (yyjson_mut_is_str(value)) {
        return checksum64(yyjson_mut_get_str(value), yyjson_mut_get_len(value), seed);
    }
    if (yyjson_mut_is_num(value)) {
        double number = yyjson_mut_get_num(value) + 0.0; /* -0 becomes 0 */

        return checksum64(&number, sizeof number, seed);
    }
    JSON_EACH(next, value) {
        words[1] = value_hash(next, seed + words[1]);
    }
    JSON_EACH_KEY(next, value) {
        words[1] += value_hash(yyjson_mut_obj_iter_get_val(next), value_hash(next, seed));
    }
    return checksum64(words, sizeof words, seed);
}

/* The seed differs from run to run, so that clients cannot choose items that collide. */
static uint64_t item_hash(const struct kube_list_index *index, yyjson_mut_val *item)
{
    uint64_t hash = (uintptr_t)index->slots;
    const char *keys = index->keys;
    struct kvs_view key;

    if (keys == NULL) {
        return value_hash(item, hash);
    }
    while (view_next_item(&keys, &key)) {
        hash = value_hash(kube_json_get_view(item, key), hash);
    }
    return hash;
}

static bool items_match(const char *keys, yyjson_mut_val *a, yyjson_mut_val *b)
{
    struct kvs_view key;

    if (keys == NULL) {
        return kube_json_equal(a, b);
    }
    while (view_next_item(&keys, &key)) {
        if (!kube_json_equal(kube_json_get_view(a, key), kube_json_get_view(b, key))) {
            return false;
        }
    }
    return true;
}

static int compare_slots(const void *a, const void *b)
{
    const struct kube_list_slot *x = a;
    const struct kube_list_slot *y = b;

    if (x->hash != y->hash) {
        return x->hash < y->hash ? -1 : 1;
    }
    return x->order < y->order ? -1 : x->order > y->order;
}

void kube_list_index_init(struct kube_list_index *index, yyjson_mut_val *list, const char *keys)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    size_t n = yyjson_mut_arr_size(list);

    *index = (struct kube_list_index){.list = list,
                                      .keys = keys,
                                      .slots = n > SHORT_MAX ? kvs_calloc(n, sizeof *index->slots)
                                                             : NULL};
    if (index->slots == NULL) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *item = yyjson_mut_arr_iter_next(&it);

        index->slots[i] = (struct kube_list_slot){item_hash(index, item), i, item};
    }
    qsort(index->slots, n, sizeof *index->slots, compare_slots);
}

void kube_list_index_fini(struct kube_list_index *index)
{
    kvs_free(index->slots);
    index->slots = NULL;
}

static yyjson_mut_val *index_walk(const struct kube_list_index *index, yyjson_mut_val *like)
{
    JSON_EACH(item, index->list) {
        if (items_match(index->keys, item, like)) {
            return item;
        }
    }
    return NULL;
}

yyjson_mut_val *kube_list_index_find(const struct kube_list_index *index, yyjson_mut_val *like)
{
    size_t n = yyjson_mut_arr_size(index->list);
    size_t low = 0;
    size_t high = n;
    uint64_t hash;

    if (index->slots == NULL) {
        return index_walk(index, like);
    }
    hash = item_hash(index, like);
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (index->slots[middle].hash < hash) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    for (; low < n && index->slots[low].hash == hash; low++) {
        if (items_match(index->keys, index->slots[low].item, like)) {
            return index->slots[low].item;
        }
    }
    return NULL;
}
