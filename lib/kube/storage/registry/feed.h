/* Feeds watch caches from the store: one list of a prefix, at one revision, then one watch from
 * there on, for all resources below the prefix. After a gap (the history that the watch needed has
 * been compacted) it lists again. The list reads the late targets after all others.
 *
 *     LISTING --last page--> WATCHING --compacted--> LISTING
 *        |  ^                    `--ended--> PAUSED --timer--> LISTING
 *        v  |
 *      PAUSED (after an error)                        close: any --> CLOSED
 *
 * Loop thread. */
#ifndef KUBE_FEED_H
#define KUBE_FEED_H

#include "base/log.h"
#include "kube/object/cache/cache.h"
#include "kube/storage/registry/loading.h"
#include "kube/storage/registry/store.h"

struct kube_feed;

/* The cache that keeps objects whose keys begin with `prefix`. */
struct kube_feed_target {
    struct kvs_view prefix; /* "/registry/pods/" */
    struct kube_cache *cache;
    bool is_late;
};

/* Borrows store, `targets` (sorted by prefix, none a prefix of another) and the caches until the
 * feed is closed. Values below `prefix` that belong to no target are ignored. Values that cannot be
 * read are logged and left out. `log` may be NULL. KVS_E_NOMEM. */
KVS_MUST_USE int kube_feed_open(struct loop *l,
                                struct kube_store *store,
                                struct kvs_view prefix,
                                const struct kube_feed_target *targets,
                                size_t n_targets,
                                struct log *log,
                                struct kube_feed **ret_feed);

/* Not ready while stored objects cannot be decrypted: for programs that would act on what they do
 * not see. Others do without the resources of those. Before the loop turns. */
void kube_feed_need_all(struct kube_feed *f);

/* A feed of one target with low priority. It starts when `first` is ready, and loads slowly during
 * a burst of connections unless a request waits for it. One per `first`, which is closed later. */
KVS_MUST_USE int kube_feed_open_after(struct kube_feed *first,
                                      const struct kube_feed_target *target,
                                      struct kube_feed **ret_feed);

/* Takes over, for good, the filling of a cache whose objects cannot be decrypted here. KVS_E_*: the
 * feed keeps the cache and lists again. */
struct kube_feed_delegate {
    int (*fill)(void *ctx, struct kube_cache *cache);
    void *ctx;
};

/* Copies `delegate`, whose `fill` may be NULL. Before the loop turns. */
void kube_feed_set_delegate(struct kube_feed *f, const struct kube_feed_delegate *delegate);

/* `cb` (may be NULL) runs once, when nothing is under way any more; at once if nothing was. */
void kube_feed_close(struct kube_feed *f, void (*cb)(void *ctx), void *ctx);

/* All caches are loaded and followed, but for those of resources that cannot be decrypted
 * (kube_cache.sealed). */
bool kube_feed_is_ready(const struct kube_feed *f);

/* As the functions of loading.h. */
enum kube_loaded kube_feed_loaded(const struct kube_feed *f);
uint64_t kube_feed_n_loads(const struct kube_feed *f);
bool kube_feed_has_sealed(const struct kube_feed *f);
void kube_feed_await_more(struct kube_feed *f, struct kube_loading_wait *w);

/* The store tells what happens: false while it cannot be reached. */
bool kube_feed_is_following(const struct kube_feed *f);

/* Runs when the feed becomes ready for the first time. */
void kube_feed_on_ready(struct kube_feed *f, void (*cb)(void *ctx), void *ctx);

/* A cache has got a new waiter (kube_cache_wait): asks the store how far it is. */
void kube_feed_hurry(struct kube_feed *f);

/* Tries to extend the cache's window back to `revision`, and then runs the callback of `w`, whose
 * owner may have to ask again. False: those events cannot be had, and the callback does not run. */
bool kube_feed_recall(struct kube_feed *f,
                      struct kube_cache *c,
                      struct kube_cache_wait *w,
                      uint64_t revision);

#endif
