/* Finds the item of a list that has the same keys as another value, without walking the list. */
#ifndef KUBE_LIST_INDEX_H
#define KUBE_LIST_INDEX_H

#include "kube/object/json/json.h"

struct kube_list_index {
    yyjson_mut_val *list;
    const char *keys;
    struct kube_list_slot *slots; /* NULL: the list is short, or there was no memory */
};

/* `keys`: comma-separated member names; NULL: items are compared as a whole. Borrows both, and the
 * list must not change until fini. A value that is not a list has no items. Any thread. */
void kube_list_index_init(struct kube_list_index *index, yyjson_mut_val *list, const char *keys);
void kube_list_index_fini(struct kube_list_index *index);

/* The first item whose keys equal those of `like` (kube_json_equal); NULL if there is none. */
yyjson_mut_val *kube_list_index_find(const struct kube_list_index *index, yyjson_mut_val *like);

#endif
