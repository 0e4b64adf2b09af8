/* Lists and maps that expressions build, in the arena of their run. They are read like any other,
 * through their class. */
#ifndef CEL_COLLECTION_H
#define CEL_COLLECTION_H

#include "cel/function.h"

/* A list without items; it takes no memory. */
struct cel_value cel_list(void);

/* Adds an item. Other values that share the list keep their length, so a list that grows item by
 * item is not copied each time. False: the run is out of memory. */
KVS_MUST_USE bool
cel_list_add(struct cel_run *run, struct cel_value *list, const struct cel_value *item);

/* Adds all items of another list, of any class. */
KVS_MUST_USE bool
cel_list_add_all(struct cel_run *run, struct cel_value *list, const struct cel_value *from);

/* Item `index` of a list, of any class; `index` is below its length. */
struct cel_value cel_list_at(struct cel_run *run, const struct cel_value *list, size_t index);

/* A map that will have `n_max` members at most. An error if the run is out of memory. */
struct cel_value cel_map(struct cel_run *run, size_t n_max);

/* False if there is a member of that key already. */
KVS_MUST_USE bool cel_map_add(struct cel_run *run,
                              struct cel_value *map,
                              const struct cel_value *key,
                              const struct cel_value *value);

/* The member of a map or object of any class, or false. */
bool cel_find(struct cel_run *run,
              const struct cel_value *map,
              const struct cel_value *key,
              struct cel_value *ret_value);

/* Makes room for one more member in a result of cel_map; a full one is copied. False: the run is
 * out of memory. */
KVS_MUST_USE bool cel_map_reserve(struct cel_run *run, struct cel_value *map);

/* A record is the result of `name{field: value}`: a result of cel_map, as an object of this class.
 */
struct cel_class cel_record_class(const char *name);
bool cel_is_record(const struct cel_value *v);

#endif
