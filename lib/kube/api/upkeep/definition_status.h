/* Writes the status of a custom resource definition. A definition may have megabytes of schemas,
 * and hundreds may arrive at once. So only the other fields are parsed and validated, and the
 * schemas are stored unchanged. Loop thread. */
#ifndef KUBE_DEFINITION_STATUS_H
#define KUBE_DEFINITION_STATUS_H

#include "kube/storage/registry/registry.h"

struct kube_definition_writer {
    struct kube_registry *registry; /* in; likewise below */
    struct kube_cache *cache;       /* of the definitions */
    /* The cache has seen the definition as it is now. False: the write failed. */
    void (*cb)(struct kube_definition_writer *w, bool ok);
    bool busy;
    bool is_waiting; /* for the cache */
    bool is_stopped;
    struct kube_store_write write;
    struct kube_cache_wait wait;
    struct buf key;
    struct buf value;
};

/* Returns the definition `from` without its schemas, as an object of `doc`. The spec has only group
 * and names. NULL if out of memory. */
yyjson_mut_val *kube_definition_outline(yyjson_mut_doc *doc, yyjson_doc *from);

/* `outline` and `old` are outlines of `from`, the object of `item`, and differ in their status. The
 * writer must not be busy. The callback runs later, except after KVS_E_NOMEM or
 * KVS_E_UNAVAILABLE. */
KVS_MUST_USE int kube_definition_write(struct kube_definition_writer *w,
                                       const struct kube_item *item,
                                       yyjson_doc *from,
                                       yyjson_mut_doc *doc,
                                       yyjson_mut_val *old,
                                       yyjson_mut_val *outline);

/* False: the callback still has to come. */
bool kube_definition_writer_stop(struct kube_definition_writer *w);

#endif
