/* The watch cache of one resource: its objects in the order of lists, and a window of its latest
 * events. It is fed by whoever lists and watches the source (cache_feed.h, or the HTTPS
 * transport), and serves lists and watches from memory.
 *
 *     reset, put ..., loaded(revision)      a list; also after a gap
 *     apply(event), progress(revision)      then the watch, in order of revisions
 *            |
 *            v                       window: [oldest ... newest]
 *     objects by key  <--- events ----------^------^
 *                                        cursor  cursor    one per watch
 *
 * A watch is a cursor into the window, not a queue. For one that is behind in a burst the window
 * grows within a limit; after that the watch has expired, which its client knows as 410 Gone.
 *
 * Invariants, kube_cache_check():
 * 1. `revision` never goes back while loaded.
 * 2. Events in the window ascend by revision; none is newer than `revision`.
 * 3. Every object's revision is at most `revision`.
 *
 * One thread. Callbacks run in kube_cache_wake only, never inside the other calls. */
#ifndef KUBE_CACHE_H
#define KUBE_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "base/map.h"
#include "kube/object/cache/item.h"
#include "kube/object/cache/keymap.h"

enum kube_event_type {
    KUBE_EVENT_ADDED,
    KUBE_EVENT_MODIFIED,
    KUBE_EVENT_DELETED,
    KUBE_EVENT_TYPE_COUNT,
};

struct kube_event {
    enum kube_event_type type;
    uint16_t topics[4];  /* kube_cache_topic of its name, namespace, and node now and before */
    uint32_t cold_bytes; /* of `prev`, while it is compressed; a watch never sees that */
    uint64_t revision;
    struct kube_item *item; /* of a deletion: the last state, at the deletion's revision */
    struct kube_item *prev; /* NULL for ADDED */
    struct kube_item *last; /* kube_cache_last_seen; NULL until somebody asks */
};

struct kube_cache {
    const struct kube_resource *resource;
    struct kube_packer *packer;     /* cache_pack.h; NULL until it is needed */
    struct kube_item *packed_last;  /* counted */
    struct kube_keymap objects;     /* values: struct kube_item, counted */
    struct kube_snapshot *snapshot; /* of `objects`, if somebody asked since they changed */
    /* With `keeps_former`, the objects from before a reset. Whoever set that releases them. */
    struct kube_snapshot *former;
    bool keeps_former;
    struct kube_event *window; /* ring of `window_size`, a power of two */
    struct kube_cold *cold;    /* kube_cache_compress; NULL if nothing is compressed */
    unsigned warm_calls;       /* of kube_cache_compress, that are to do nothing */
    size_t window_size;
    size_t window_least; /* events that are always kept */
    bool window_grows;   /* up to a quarter of the number of objects; the owner's to set */
    size_t patience;     /* bytes of old objects that a window may hold and still grow for a watch
                            that has not seen them (32 MiB) */
    size_t old_bytes;    /* of objects that only the window has */
    uint64_t slowest;    /* no watch that may still go on has to read an event before this one */
    uint64_t first;      /* sequence numbers: window[first & mask] .. window[(end - 1) & mask] */
    uint64_t end;
    uint64_t since;    /* events after this revision are in the window, if there were any */
    uint64_t revision; /* everything up to here is in */
    uint64_t floor;    /* kube_cache_prepend cannot lower `since` below this */
    bool is_lean;      /* kube_cache_item makes lean items; the owner's to set, at first */
    bool loaded;
    bool sealed;   /* whoever feeds cannot decrypt an object: it is not loaded until it can */
    bool unserved; /* the API server has the resource turned off: it counts as loaded and empty */
    bool is_stuck; /* the API server fails to list it, so it is incomplete or out of date */
    uint64_t generation; /* counts loads: an older watch has expired */
    struct list watches; /* struct kube_cache_watch.node */
    struct list waiters; /* struct kube_cache_wait.node, by revision */
    struct map sleepers; /* by topic, a list of the watches that have read everything */
    struct map by_node;  /* struct kube_keymap, by the hash of the node's name */
    bool has_by_node;
    bool wake_needed;
    bool watches_due; /* not for mere progress, which comes with every write to any resource */
    uint64_t n_read;  /* objects that lists and beginnings of watches have looked at, ever */
};

/* `window_size`: events kept, a power of two. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_cache_init(struct kube_cache *c, const struct kube_resource *r, size_t window_size);
/* Watches and waiters have been removed before. */
void kube_cache_fini(struct kube_cache *c);

/* --- feeding ---------------------------------------------------------------------------------- */

/* Makes an item for this cache, as kube_item_new does. Any thread. */
KVS_MUST_USE static inline int kube_cache_item(const struct kube_cache *c,
                                               struct kvs_view key,
                                               struct kvs_view value,
                                               uint64_t revision,
                                               struct kube_item **ret_item)
{
    return c->is_lean ? kube_item_new_lean(c->resource, key, value, revision, ret_item)
                      : kube_item_new(c->resource, key, value, revision, ret_item);
}

/* Does ahead most of the packing of a new item that is about to be put. Any thread, while the
 * cache's thread waits. */
void kube_cache_pack_ahead(const struct kube_cache *c, struct kube_item *item);

/* Forgets all: a list follows. Watches expire, waiters wait on. */
void kube_cache_reset(struct kube_cache *c);
/* An object of the list. Moves `item`. KVS_E_NOMEM. */
KVS_MUST_USE int kube_cache_put(struct kube_cache *c, struct kube_item *item);
/* The list was complete as of `revision`. */
void kube_cache_loaded(struct kube_cache *c, uint64_t revision);

/* `item` was written at its revision, which is above all before. Moves `item`, also on error.
 * KVS_E_NOMEM: the cache is what it was, and has to be reset. */
KVS_MUST_USE int kube_cache_apply_put(struct kube_cache *c, struct kube_item *item);
/* The object at `key` was deleted. One that is not there is no event. KVS_E_NOMEM as above. */
KVS_MUST_USE int
kube_cache_apply_delete(struct kube_cache *c, struct kvs_view key, uint64_t revision);
/* Nothing else happened up to `revision`. */
void kube_cache_progress(struct kube_cache *c, uint64_t revision);

/* True if the window would keep so many more events. */
bool kube_cache_has_room(const struct kube_cache *c, size_t n_events, size_t bytes);
/* `events` are all that happened after `since` and before the window. Takes over their references,
 * unless it returns false for lack of memory. */
bool kube_cache_prepend(struct kube_cache *c,
                        uint64_t since,
                        const struct kube_event *events,
                        size_t n);

/* Runs the callbacks of watches that have something to read and of waiters whose revision has
 * come. Once after one or more of the calls above. */
void kube_cache_wake(struct kube_cache *c);

/* --- reading ---------------------------------------------------------------------------------- */

/* NULL if absent; borrowed until the next change. */
struct kube_item *kube_cache_get(const struct kube_cache *c, struct kvs_view key);

/* A map with at least the objects whose spec.nodeName is `node`; borrowed until the next change.
 * The first call makes an index. */
const struct kube_keymap *kube_cache_of_node(struct kube_cache *c, struct kvs_view node);

/* True if what the cache holds now is what there was at `revision`, too. */
bool kube_cache_shows(const struct kube_cache *c, uint64_t revision);

/* Scans the objects of a namespace (empty: all) in the order of their keys: from a place that
 * kube_objects_seek gives, NULL at the end. Borrowed; no change of the map meanwhile. */
struct kube_keymap_at kube_objects_seek(const struct kube_keymap *m, struct kvs_view namespace);
struct kube_item *kube_objects_next(const struct kube_keymap *m,
                                    struct kube_keymap_at *at,
                                    struct kvs_view namespace);

/* The same in a cache's own map. */
static inline struct kube_keymap_at kube_cache_seek(const struct kube_cache *c,
                                                    struct kvs_view namespace)
{
    return kube_objects_seek(&c->objects, namespace);
}
static inline struct kube_item *
kube_cache_next(const struct kube_cache *c, struct kube_keymap_at *at, struct kvs_view namespace)
{
    return kube_objects_next(&c->objects, at, namespace);
}

/* How many such objects are left behind that place, without a look at them. */
size_t
kube_objects_left(const struct kube_keymap *m, struct kube_keymap_at at, struct kvs_view namespace);

/* The objects as they are now, for who reads them in more than one turn of the loop. Places in the
 * cache's own map are the same in it. All who ask between two changes share one. */
struct kube_snapshot {
    unsigned refs;
    struct kube_keymap objects;
};

/* A reference of the caller's; NULL if there is no memory. */
struct kube_snapshot *kube_cache_snapshot(struct kube_cache *c);
/* NULL is allowed. */
void kube_snapshot_unref(struct kube_snapshot *s);

/* Waits until the cache has seen everything up to a revision. */
struct kube_cache_wait {
    struct list node;
    uint64_t revision;
    void (*cb)(struct kube_cache_wait *w); /* once, from kube_cache_wake */
};

void kube_cache_wait(struct kube_cache *c, struct kube_cache_wait *w, uint64_t revision);
/* Harmless if it has run. */
void kube_cache_wait_cancel(struct kube_cache_wait *w);

/* The greatest revision that anyone waits for; 0 if nobody does: whoever feeds asks its source how
 * far it is. */
uint64_t kube_cache_wanted(const struct kube_cache *c);

struct kube_cache_watch {
    struct list node;
    uint64_t next; /* sequence number */
    uint64_t generation;
    void (*readable)(struct kube_cache_watch *w); /* from kube_cache_wake */
    bool waiting;                                 /* wants to be told of what comes */
    /* The owner's to set before it reads: events without this topic are skipped. 0: none are. */
    uint16_t topic;
    struct kube_cache *asleep_in; /* if not NULL, it is among the sleepers and `next` is stale */
};

/* A hash of an object's name, namespace or spec.nodeName; 0 for an empty one. */
uint16_t kube_cache_topic(struct kvs_view text);

/* Follows events after `revision`. KVS_E_COMPACTED if the window no longer has them all;
 * KVS_E_FUTURE_REV if the cache is not there yet (wait first); KVS_E_NOMEM, only if there are such
 * events. */
KVS_MUST_USE int kube_cache_watch_open(struct kube_cache *c,
                                       struct kube_cache_watch *w,
                                       uint64_t revision,
                                       void (*readable)(struct kube_cache_watch *w));
void kube_cache_watch_close(struct kube_cache_watch *w);

/* The next event, borrowed until the cache changes; NULL: none now, `readable` will run. It is
 * also NULL, for good, once the watch has expired. */
struct kube_event *kube_cache_watch_next(struct kube_cache *c, struct kube_cache_watch *w);
bool kube_cache_watch_expired(const struct kube_cache *c, const struct kube_cache_watch *w);

/* What an event shows to those for whom the object is gone, because it was deleted or no longer
 * matches their selector: what it was, at the revision of the event. Borrowed as the event is.
 * KVS_E_NOMEM. */
KVS_MUST_USE int
kube_cache_last_seen(struct kube_cache *c, struct kube_event *e, struct kube_item **ret_item);

/* Stops the process if an invariant is broken. For tests. */
void kube_cache_check(const struct kube_cache *c);

#endif
