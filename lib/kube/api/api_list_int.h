/* Shared by the files that serve lists. */
#ifndef KUBE_API_LIST_INT_H
#define KUBE_API_LIST_INT_H

#include "kube/api/hooks/batch.h"
#include "kube/api/api_int.h"
#include "kube/object/cache/item_proto.h"
#include "kube/storage/registry/page.h"

struct api_list_call {
    struct api_call *call;
    struct kube_filter filter;
    struct api_fresh fresh;
    struct kube_page page;
    uint64_t revision; /* that the cache must have reached; 0: the latest */
    bool exact;        /* the list is at exactly that revision */
    bool probed;       /* the store was asked whether it still has that revision */
    bool any;          /* any revision in the cache will do */
    bool holds_heap;   /* heap_hold */
    uint64_t bytes;    /* of the items */
    size_t n_sent;
    struct loop_timer pause;               /* for a pause, or a client that does not read */
    void (*resume)(struct rpc_call *call); /* NULL: it waits for the client to read */
    struct api_list_yaml *yaml;            /* the item that a worker is writing; NULL: none */
    struct buf type;                       /* the prefix of each item that is omitted */
    struct buf tail;                       /* in YAML, the text after the items */
    struct kube_proto_memo memo;           /* during the first pass */
    struct buf scratch;
    struct rcbuf *block; /* items that are not queued yet; NULL: none */
    /* While a webhook converts the objects: */
    struct api_batch *batch;
    struct kube_item **converted; /* a reference each */
    size_t n_converted;
    size_t capacity;
};

/* Converts the page's objects in batches and replaces them with the results; then measures the
 * list. */
void api_list_convert(struct rpc_call *call);
/* Harmless if nothing was converted. */
void api_list_convert_end(struct api_list_call *l);

/* api_list_yaml.c: encodes a large item as YAML on a worker, sends it, and calls `go_on` in the
 * call's turn. l->yaml is set meanwhile. KVS_E_NOMEM. */
KVS_MUST_USE int api_list_yaml_start(struct api_list_call *l,
                                     struct kube_item *item,
                                     void (*go_on)(struct rpc_call *call));
/* Call it before the list is freed. Harmless if no worker has an item. */
void api_list_yaml_cancel(struct api_list_call *l);

/* api_list_block.c: adds l->scratch and then `p` (may be NULL) without its first `skip` bytes to
 * the response. Flush before anything else is written. KVS_E_NOMEM, KVS_E_CLOSED. */
KVS_MUST_USE int api_list_write(struct api_list_call *l, const struct kube_packed *p, size_t skip);
KVS_MUST_USE int api_list_flush(struct api_list_call *l);

/* The first pass. */
void api_list_measure(struct rpc_call *call);

/* Each completes the call. */
void api_list_answer(struct api_list_call *l, struct kube_status *status);
void api_list_refuse(struct api_list_call *l, int err);
/* Ends a list whose client has disconnected. */
void api_list_drop(struct api_list_call *l);

#endif
