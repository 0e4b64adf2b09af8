/* What the files of lists share. */
#ifndef KUBE_API_LIST_INT_H
#define KUBE_API_LIST_INT_H

#include "kube/api/hooks/batch.h"
#include "kube/api/api_int.h"
#include "kube/storage/registry/page.h"

struct api_list_call {
    struct api_call *call;
    struct kube_filter filter;
    struct api_fresh fresh;
    struct kube_page page;
    uint64_t revision; /* that the cache has to have seen; 0: all there is */
    bool exact;        /* and the list is of that revision */
    bool probed;       /* the store was asked whether it still has it */
    bool any;          /* whatever the cache has will do */
    uint64_t bytes;    /* of the items */
    size_t n_sent;
    struct loop_timer pause;               /* of the client */
    void (*resume)(struct rpc_call *call); /* NULL: it waits for the client to read */
    struct api_list_yaml *yaml;            /* the item that a worker is writing; NULL: none */
    struct buf type;                       /* with which each item begins, and which is left out */
    struct buf tail;                       /* in YAML, what stands behind the items */
    /* While a webhook converts the objects: */
    struct api_batch *batch;
    struct kube_item **converted; /* a reference each */
    size_t n_converted;
    size_t capacity;
};

/* Has the page's objects converted, some at a time, and puts the results in their place; then the
 * list is measured. */
void api_list_convert(struct rpc_call *call);
/* Harmless if nothing was converted. */
void api_list_convert_end(struct api_list_call *l);

/* api_list_yaml.c: has a worker write a large item as YAML, sends that, and calls `go_on` in the
 * call's turn. l->yaml is set meanwhile. KVS_E_NOMEM. */
KVS_MUST_USE int api_list_yaml_start(struct api_list_call *l,
                                     struct kube_item *item,
                                     void (*go_on)(struct rpc_call *call));
/* The list is about to be freed. Harmless if no worker has an item. */
void api_list_yaml_cancel(struct api_list_call *l);

/* The first pass. */
void api_list_measure(struct rpc_call *call);

/* Each completes the call. */
void api_list_answer(struct api_list_call *l, struct kube_status *status);
void api_list_refuse(struct api_list_call *l, int err);
/* Nobody waits for it any more. */
void api_list_drop(struct api_list_call *l);

#endif
