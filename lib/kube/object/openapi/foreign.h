/* Includes the schemas of other API servers in our OpenAPI documents. They are read in v2, which
 * every server has, and converted for v3. Their content is untrusted. Any thread. */
#ifndef KUBE_FOREIGN_H
#define KUBE_FOREIGN_H

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/types.h"

/* A version of a group that another server describes; never one that we serve ourselves. */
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

/* Extracts a group version from another server's document: the paths below /apis/GROUP/VERSION, and
 * every definition that they refer to. Appends these as JSON. KVS_E_MALFORMED: not an OpenAPI v2
 * document; KVS_E_NOMEM. */
KVS_MUST_USE int kube_foreign_take(struct kvs_view document,
                                   struct kvs_view group,
                                   struct kvs_view version,
                                   struct buf *to);

/* Appends a v3 document with everything in `taken`. KVS_E_NOMEM. */
KVS_MUST_USE int kube_foreign_v3(struct kvs_view taken, struct buf *to);

#endif
