/* The frame of a list: what stands before its items, and the token by which a client goes on where
 * a page has ended. */
#ifndef KUBE_LIST_H
#define KUBE_LIST_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "kube/object/rest/route.h"
#include "kube/object/rest/status.h"
#include "kube/object/schema/resource.h"

struct kube_list_facts {
    uint64_t revision;
    struct kvs_view continue_token; /* empty: this is the end */
    uint64_t remaining;             /* with a token; 0: not known */
};

/* Appends the ListMeta. */
void kube_list_write_meta(const struct kube_list_facts *facts, struct buf *to);
/* Appends the list up to its items: {"kind":"PodList",...,"items":[ */
void kube_list_begin(const struct kube_resource *r,
                     const struct kube_list_facts *facts,
                     struct buf *to);

/* Appends the members with which objects of the resource begin: {"kind":"Pod",... */
void kube_list_type(const struct kube_resource *r, struct buf *to);
/* How many bytes of the JSON are `type`, which goes without saying in a list; 0: it begins
 * otherwise. Behind them the object goes on, and lacks its first bracket. */
size_t kube_list_typed(struct kvs_view json, struct kvs_view type);
/* Appends the object as an item. */
void kube_list_add(struct kvs_view json, struct kvs_view type, bool is_first, struct buf *to);

/* A resourceVersion; empty: 0. KVS_E_INVALID with the status set. */
KVS_MUST_USE int
kube_revision_parse(struct kvs_view text, uint64_t *ret_revision, struct kube_status *status);

/* Do the options of a list or watch go together? KVS_E_INVALID with the status set; KVS_E_NOMEM. */
KVS_MUST_USE int kube_list_options_check(const struct kube_query *query,
                                         struct kube_status *status);

/* Where a page ended. The text is that of Kubernetes, so a token of one kind of server is
 * understood by the other on the same store. */
struct kube_continue {
    int64_t revision;      /* -1: of now */
    struct kvs_view start; /* key behind the last one, below the resource and its namespace */
};

/* Appends the token. Out of memory marks the buffer. */
void kube_continue_write(const struct kube_continue *c, struct buf *to);
/* `ret_continue` borrows from `arena`. KVS_E_INVALID with the status set; KVS_E_NOMEM. */
KVS_MUST_USE int kube_continue_parse(struct arena *arena,
                                     struct kvs_view token,
                                     struct kube_continue *ret_continue,
                                     struct kube_status *status);

#endif
