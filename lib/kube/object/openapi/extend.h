/* Adds the groups of other API servers to our discovery documents. Any thread. */
#ifndef KUBE_EXTEND_H
#define KUBE_EXTEND_H

#include "base/attr.h"
#include "base/buf.h"

/* A version of a group that another server serves. */
struct kube_extension {
    struct kvs_view group;
    struct kvs_view version;
    int64_t group_priority;    /* greater ones first */
    int64_t version_priority;  /* likewise, in the group */
    struct kvs_view resources; /* its APIResourceList; empty: it has not answered yet */
    bool hides_our_group;      /* our own versions of the group are left out */
    bool is_current;           /* the server responds */
};

/* Sorts `list`, and adds it to an APIGroupList or APIGroupDiscoveryList, after the existing groups.
 * For a version that both have, the other server's entry counts. KVS_E_NOMEM, KVS_E_MALFORMED. */
KVS_MUST_USE int kube_extend_discovery(struct buf *json, struct kube_extension *list, size_t n);

/* Replaces an APIGroupList with its APIGroup `group`, which must exist. KVS_E_NOMEM,
 * KVS_E_MALFORMED. */
KVS_MUST_USE int kube_extend_pick(struct buf *json, struct kvs_view group);

#endif
