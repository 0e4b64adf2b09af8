/* The requests that give one store the users and roles of another, from their snapshot files. */
#ifndef ETCD_AUTH_DIFF_H
#define ETCD_AUTH_DIFF_H

#include "kvstore/node.h"

/* As kvs_snapshot_auth_diff. */
KVS_MUST_USE int etcd_auth_diff(const char *wanted_path,
                                const char *present_path,
                                kvs_auth_change_fn fn,
                                void *ctx,
                                struct kvs_error *ret_error);

#endif
