/* What other API servers say of their kinds, as a part of our documents. They tell it in OpenAPI
 * v2, which every one of them has; v3 is made of that. What is theirs may be anything. Any thread.
 */
#ifndef KUBE_FOREIGN_H
#define KUBE_FOREIGN_H

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/types.h"

/* A version of a group that another server describes; none that we serve ourselves. */
struct kube_foreign {
    struct kvs_view group;
    struct kvs_view version;
    struct kvs_view taken; /* by kube_foreign_take */
    uint64_t hash;         /* of that */
};

struct kube_foreigns {
    struct kube_foreign *items;
    size_t n;
};

/* Takes of another server's document what it says of a group's version: the paths below
 * /apis/GROUP/VERSION, and every definition that they lead to. Appends these as JSON.
 * KVS_E_MALFORMED: it is no such document; KVS_E_NOMEM. */
KVS_MUST_USE int kube_foreign_take(struct kvs_view document,
                                   struct kvs_view group,
                                   struct kvs_view version,
                                   struct buf *to);

/* Appends a document of v3 with all that was taken. KVS_E_NOMEM. */
KVS_MUST_USE int kube_foreign_v3(struct kvs_view taken, struct buf *to);

#endif
