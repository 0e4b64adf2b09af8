/* Look-up by a name within a scope (a namespace, or none): a hash table of entries that their
 * owners embed, so that removing cannot fail. One thread at a time. */
#ifndef KUBE_AUTH_NAME_TABLE_H
#define KUBE_AUTH_NAME_TABLE_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "kvstore/types.h"

/* Caller's storage; `scope` and `name` live as long as the entry is in the table. */
struct name_entry {
    struct kvs_view scope;
    struct kvs_view name;
    uint64_t hash;
    struct name_entry *next; /* of the same bucket */
};

struct name_table {
    struct name_entry **buckets;
    size_t n_buckets; /* a power of two, or 0 */
    size_t count;
};

/* Frees the table, not the entries; it is empty then. All zero is an empty table. */
void name_table_fini(struct name_table *t);

/* Part of the key, for those who look up many names in one scope. */
uint64_t name_table_scope(struct kvs_view scope);

/* NULL if absent. `scope_hash` is name_table_scope(scope). */
struct name_entry *name_table_find(const struct name_table *t,
                                   uint64_t scope_hash,
                                   struct kvs_view scope,
                                   struct kvs_view name);

/* `e` has its scope and name, and there is no entry of these. KVS_E_NOMEM. */
KVS_MUST_USE int name_table_add(struct name_table *t, struct name_entry *e);
void name_table_remove(struct name_table *t, struct name_entry *e);

/* The entry after `last` (NULL: the first), in no order; NULL at the end. */
struct name_entry *name_table_next(const struct name_table *t, const struct name_entry *last);

#endif
