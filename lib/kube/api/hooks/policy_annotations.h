/* Collects the auditAnnotations that admission policies give one request. Any thread. */
#ifndef KUBE_POLICY_ANNOTATIONS_H
#define KUBE_POLICY_ANNOTATIONS_H

#include "base/arena.h"
#include "base/buf.h"

struct policy_annotations {
    struct arena arena;
    struct buf entries;
    size_t bytes; /* of all keys and values */
};

void policy_annotations_init(struct policy_annotations *a);
void policy_annotations_fini(struct policy_annotations *a);

/* Copies the first 10 KiB of the value. Beyond 1 MiB in all, nothing is added. KVS_E_NOMEM. */
KVS_MUST_USE int policy_annotations_add(struct policy_annotations *a,
                                        struct kvs_view policy,
                                        const char *key,
                                        struct kvs_view value);

/* Appends ,"policy/key":"value" for each key. Different values of one key are sorted and joined
 * with ", ". Lack of memory marks `to`. */
void policy_annotations_write(struct policy_annotations *a, struct buf *to);

#endif
