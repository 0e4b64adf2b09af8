/* Records of the store's file that are not keys (docs/internals/format.md), for who reads a file
 * without the state machine. Views borrow from the record, arrays are in `arena`. All:
 * KVS_E_DAMAGED, KVS_E_VERSION, KVS_E_NOMEM. Any thread. */
#ifndef APPLY_STORED_H
#define APPLY_STORED_H

#include <stdbool.h>

#include "auth/store.h"
#include "base/arena.h"
#include "base/attr.h"
#include "kvstore/types.h"
#include "lease/lease.h"

/* Table `leases`. */
KVS_MUST_USE int
stored_lease(struct kvs_view key, struct kvs_view value, struct lease_info *ret_lease);

/* Table `alarms`. */
KVS_MUST_USE int stored_alarm(struct kvs_view key, struct kvs_alarm *ret_alarm);

/* Table `members`. Of one that was removed there is the id only. KVS_E_NOT_FOUND: the record is
 * about no member. */
KVS_MUST_USE int stored_member(struct kvs_view key,
                               struct kvs_view value,
                               struct arena *arena,
                               struct kvs_member *ret_member,
                               bool *ret_removed);

/* Table `members`: the key of the record with the cluster's id. */
#define STORED_CLUSTER_KEY "c"

KVS_MUST_USE int stored_cluster_id(struct kvs_view value, uint64_t *ret_id);

/* Table `auth`: the first byte of a record's key, after which comes the name. */
#define STORED_AUTH_STATE 's'
#define STORED_AUTH_USER  'u'
#define STORED_AUTH_ROLE  'r'
#define STORED_AUTH_TOKEN 't'

KVS_MUST_USE int stored_auth_state(struct kvs_view value, struct auth_state *ret_state);
KVS_MUST_USE int stored_auth_user(struct kvs_view name,
                                  struct kvs_view value,
                                  struct arena *arena,
                                  struct auth_user *ret_user);
KVS_MUST_USE int stored_auth_role(struct kvs_view name,
                                  struct kvs_view value,
                                  struct arena *arena,
                                  struct auth_role *ret_role);

#endif
