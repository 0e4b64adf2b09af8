/* Inside lib/backend only: the records of a snapshot, found without LMDB. Results and errors are
 * those of the calls of the same names in backend.h. A path's slot is its table. */
#ifndef BACKEND_READER_H
#define BACKEND_READER_H

#include "backend/btree.h"

/* In a table with duplicates, the first value that is not below `from`. */
KVS_MUST_USE int reader_get(struct btree_path *path,
                            struct kvs_view key,
                            struct kvs_view from,
                            struct kvs_view *ret_value);

KVS_MUST_USE int reader_seek(struct btree_path *path,
                             struct kvs_view key,
                             struct kvs_view *ret_key,
                             struct kvs_view *ret_value);
KVS_MUST_USE int
reader_next(struct btree_path *path, struct kvs_view *ret_key, struct kvs_view *ret_value);

/* As backend_key_before. */
KVS_MUST_USE int reader_key_before(struct btree_path *path,
                                   struct kvs_view key,
                                   uint64_t n,
                                   struct kvs_view *ret_key);

#endif
