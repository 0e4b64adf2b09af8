/* A list, or a page of one, as of a given revision. The cache has it if nothing has changed since
 * then; else the store is asked for its past, as far as that has not been compacted.
 *
 *     take, or read --cb--> next ... (facts are complete) -> rewind -> next ... -> close
 *
 * What stands before the objects of a list says how it ends, so there are two passes. In between
 * and during them the loop may turn: see kube_page_hold.
 *
 * A page ends with a token if there is more: the next one goes on behind the last key, at the same
 * revision, so the pages are one list whatever is written meanwhile. Loop thread. */
#ifndef KUBE_PAGE_H
#define KUBE_PAGE_H

#include "kube/storage/registry/filter.h"
#include "kube/storage/registry/page_size.h"
#include "kube/storage/registry/registry.h"
#include "kube/storage/registry/scan.h"
#include "kube/object/rest/list.h"

struct kube_page {
    void (*cb)(struct kube_page *p);      /* in */
    struct kube_registry *registry;       /* in */
    const struct kube_resource *resource; /* in */
    struct kube_cache *cache;             /* in: of the resource; NULL: not for kube_page_take */
    const struct kube_filter *filter;     /* in */
    struct arena *arena;                  /* in: of the results */
    uint64_t revision;                    /* in; 0: of now */
    struct kvs_view start;                /* in: key below the namespace, or below the resource */
    uint64_t limit;                       /* in; 0: everything */
    bool dropped;                         /* in, at any time: nobody waits for it any more */
    int status;                           /* out: 0, KVS_E_COMPACTED, KVS_E_FUTURE_REV, ... */
    struct kvs_view sealed;       /* out, with KVS_E_PERMISSION: the key that cannot be decrypted */
    struct kube_list_facts facts; /* out: of the cache's, when the first pass has ended */
    struct kube_item **items;     /* out, of the store: a reference each, the caller's or close's */
    size_t n;                     /* out: objects; SIZE_MAX: not counted yet */

    size_t at; /* given by this pass */
    bool ended;
    struct kube_scan scan; /* of the cache */
    struct kube_keymap_at begin;
    const struct kube_item *last;

    struct list turn; /* the page's, from here on */
    struct kube_store_message message;
    const struct kvs_range_resp *resp;
    bool probing;
    struct kube_page_size size;
    size_t capacity;
    struct kvs_view prefix; /* of the resource's keys */
    struct buf from;        /* next key to read */
    struct kvs_view end;
};

/* From the cache; false if it does not show that revision. The status is KVS_E_NOMEM or 0. */
bool kube_page_take(struct kube_page *p);

/* From the store: `cb` runs once, later. An error: it never runs. */
KVS_MUST_USE int kube_page_read(struct kube_page *p);

/* Only asks the store whether it still has the revision, which the cache may show for longer. The
 * status says so when `cb` runs, as for kube_page_read; the page may be taken or read then. */
KVS_MUST_USE int kube_page_probe(struct kube_page *p);

/* The next object, borrowed until the page is closed. NULL: the budget is used up (kube_scan_next),
 * or the pass has `ended`, or the status is KVS_E_NOMEM. */
struct kube_item *kube_page_next(struct kube_page *p, size_t *budget);

/* How many objects this pass may have left, at most. */
size_t kube_page_left(const struct kube_page *p);

/* From the first object again, in the turn in which the pass ended or was given up. */
void kube_page_rewind(struct kube_page *p);

/* Before the loop turns: what is left stays as it is. KVS_E_NOMEM. */
KVS_MUST_USE int kube_page_hold(struct kube_page *p);

/* Puts others in the place of the objects, once a pass has ended: at most as many, in the same
 * order, a reference each. `items` is of the page's arena. The next pass begins. */
void kube_page_replace(struct kube_page *p, struct kube_item **items, size_t n);

/* Gives back what the page refers to. Also of one that was never begun (all zero but what is in),
 * or is closed. */
void kube_page_close(struct kube_page *p);

#endif
