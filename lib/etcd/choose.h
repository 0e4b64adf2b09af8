/* Which of an etcd cluster's data directories to import. */
#ifndef ETCD_CHOOSE_H
#define ETCD_CHOOSE_H

#include "kvstore/node.h"

/* As kvs_snapshot_choose. */
KVS_MUST_USE int etcd_choose(const char *const *paths,
                             size_t n_paths,
                             struct kvs_snapshot_choice *ret_choice,
                             struct kvs_error *ret_error);

#endif
