/* The request in an entry of etcd's log, decoded into our types. */
#ifndef ETCD_ENTRY_H
#define ETCD_ENTRY_H

#include "apply/entry.h"

struct etcd_request {
    uint64_t id;
    struct auth_caller caller;
    struct apply_entry entry; /* kind 0: the request changes nothing that is imported */
    struct kvs_auth_req auth; /* for kind APPLY_AUTH, instead of entry.u.auth */
};

/* The result borrows from `data` and `arena`. KVS_E_DAMAGED, KVS_E_NOMEM. */
KVS_MUST_USE int
etcd_entry_read(struct kvs_view data, struct arena *arena, struct etcd_request *ret_request);

#endif
