/* Discovery of what other API servers serve, added to the documents about our own. Any thread. */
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
    bool is_current;           /* it answers */
};

/* Sorts `list`, and adds it to an APIGroupList or APIGroupDiscoveryList, behind the groups that are
 * there. What both have is the other server's. KVS_E_NOMEM, KVS_E_MALFORMED. */
KVS_MUST_USE int kube_extend_discovery(struct buf *json, struct kube_extension *list, size_t n);

/* Makes the APIGroup of that name of an APIGroupList, which has it. KVS_E_NOMEM, KVS_E_MALFORMED.
 */
KVS_MUST_USE int kube_extend_pick(struct buf *json, struct kvs_view group);

#endif
