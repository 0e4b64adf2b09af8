/* Internals of a feed: feed.c has the states and the watch, feed_list.c decoding and the list. */
#ifndef KUBE_FEED_INT_H
#define KUBE_FEED_INT_H

#include <stdatomic.h>

#include "kube/storage/registry/feed.h"
#include "kube/storage/registry/page_size.h"
#include "kube/storage/registry/progress.h"

enum feed_state {
    FEED_LISTING,
    FEED_WATCHING,
    FEED_PAUSED,
    FEED_CLOSED,
};

struct kube_feed {
    struct loop *loop;
    struct kube_store *store;
    struct log *log;
    struct kvs_view prefix;
    struct kvs_view end;
    struct kvs_view events; /* their prefix, if `prefix` is that of all resources */
    const struct kube_feed_target *targets;
    size_t n_targets;
    enum feed_state state;
    struct loop_timer retry;
    struct loop_timer hurry;
    /* the page that is being read */
    struct kube_store_message page;
    bool page_under_way;
    unsigned n_pages;
    struct kube_page_size page_size;
    bool by_target; /* the store permits no range across several targets */
    size_t run;     /* the first of the adjacent targets that are being read */
    enum kube_loaded loaded;
    uint64_t n_loads;
    struct list loading;     /* struct kube_loading_wait.node */
    bool is_store_behind;    /* a member did not have the list's revision yet */
    struct kube_feed *first; /* kube_feed_open_after; both may be NULL */
    struct kube_feed *second;
    struct loop_timer yield;
    int page_status;
    int list_error; /* of the page before */
    const struct kvs_range_resp *page_resp;
    struct kvs_blob from;  /* where the next page begins */
    kvs_revision revision; /* of the list */
    /* the watch */
    struct kvs_watch *watch;
    struct kube_store_message ended;
    int ended_code;
    struct list held; /* struct feed_message.message.node: the first waits for a key */
    bool is_held;
    _Atomic(struct feed_message *) unparsed; /* a stack of posted messages */
    bool asked; /* progress was requested; no reply yet, or no trusted one */
    bool again; /* the watch is closing: its events are ignored, and a list follows */
    struct kube_progress trust;
    struct loop_timer doubt;
    kvs_revision told;    /* the reported progress while it is in doubt; else 0 */
    struct list recalls;  /* feed_history.c */
    struct kube_tap *tap; /* tap.h; NULL: none */
    kvs_revision tapped;
    /* encrypted objects */
    struct buf plain;
    struct kvs_blob *sealed; /* of each target: the key of an object that cannot be decrypted */
    size_t n_sealed;
    struct kube_feed_delegate delegate;
    bool *delegated; /* of each target: the delegate fills its cache */
    bool needs_all;
    bool has_new_keys; /* since the list began */
    struct kube_seal_wait keys;
    bool ready;
    void (*ready_cb)(void *ctx);
    void *ready_ctx;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

/* --- feed.c --- */

void feed_wake(struct kube_feed *f);
void feed_pause(struct kube_feed *f);
void feed_maybe_closed(struct kube_feed *f);
/* Runs the callbacks of kube_feed_await_more, which may close the feed. */
void feed_tell_loaded(struct kube_feed *f);
/* The list is complete. */
void feed_watch(struct kube_feed *f);
/* Lists everything again: at once, or when the watch has ended. */
void feed_list_again(struct kube_feed *f);

/* --- feed_list.c --- */

/* The target of a key; NULL if there is none, or if it has been delegated. */
const struct kube_feed_target *feed_target(const struct kube_feed *f, struct kvs_view key);
struct kvs_view feed_key(const struct kube_feed_target *t, struct kvs_view key);

enum { FEED_BATCH_MAX = 250 };

/* Values to be parsed on all cores, ahead of feed_item. */
struct feed_batch {
    const struct kube_feed *feed;
    size_t n;
    size_t bytes;
    const struct kvs_kv *kvs[FEED_BATCH_MAX];
    struct kube_store_write *writes[FEED_BATCH_MAX]; /* with a draft of the item; may be NULL */
    struct kube_item **items[FEED_BATCH_MAX];
};

void feed_batch_init(struct feed_batch *b, const struct kube_feed *f);
/* `*item` is NULL, and may be set up to the end of feed_batch_run. */
void feed_batch_add(struct feed_batch *b, const struct kvs_kv *kv, struct kube_item **item);
void feed_batch_run(struct feed_batch *b);

/* May move `*parsed`, the result of a batch.
 * The item is NULL if the key has no target or the value cannot be decoded. An object that cannot
 * be decrypted makes its whole resource unavailable: see feed_is_sealed. KVS_E_NOMEM. */
KVS_MUST_USE int feed_item(struct kube_feed *f,
                           const struct kvs_kv *kv,
                           struct kube_item **parsed,
                           const struct kube_feed_target **ret_target,
                           struct kube_item **ret_item);

/* True if an object cannot be decrypted. The resource's cache then stays empty and not loaded,
 * since a partial list would look complete. */
bool feed_is_sealed(const struct kube_feed *f, const struct kube_feed_target *t);
/* True if `key` is that object. */
bool feed_is_sealed_by(const struct kube_feed *f,
                       const struct kube_feed_target *t,
                       struct kvs_view key);

void feed_read_page(struct kube_feed *f);
void feed_yield_over(struct loop_timer *t);
/* The list has ended, in any way. */
void feed_list_over(struct kube_feed *f);
void feed_list(struct kube_feed *f);
void feed_forget_sealed(struct kube_feed *f);

/* --- tap.c --- */

void feed_tap(struct kube_feed *f, kvs_revision to, const struct kvs_watch_resp *resp);

/* --- custom.c --- */

struct kube_registry;
/* NULL unless the key is of a custom resource that has a cache already. */
const struct kube_feed_target *feed_custom_target(const struct kube_registry *r,
                                                  struct kvs_view key);

/* --- feed_history.c --- */

void feed_end_recalls(struct kube_feed *f);

#endif
