/* The status of a custom resource definition, written by the server itself. A definition may have
 * megabytes of schemas, and hundreds may come at a time: only what is beside them is read and
 * checked, and they are stored as they are. Loop thread. */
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

/* What a definition has beside its schemas, as an object of `doc`; its spec has group and names
 * only. `from` is the whole of it. NULL if there is no memory. */
yyjson_mut_val *kube_definition_outline(yyjson_mut_doc *doc, yyjson_doc *from);

/* `outline` is one with another status than `old`, both of `from`, which is what `item` has. The
 * callback follows, not from within, unless it fails: KVS_E_NOMEM, KVS_E_UNAVAILABLE. Not busy. */
KVS_MUST_USE int kube_definition_write(struct kube_definition_writer *w,
                                       const struct kube_item *item,
                                       yyjson_doc *from,
                                       yyjson_mut_doc *doc,
                                       yyjson_mut_val *old,
                                       yyjson_mut_val *outline);

/* False: the callback still has to come. */
bool kube_definition_writer_stop(struct kube_definition_writer *w);

#endif
