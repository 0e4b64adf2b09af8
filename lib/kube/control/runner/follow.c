/* Shows each controller the objects that it watches, and then their changes.
 *
 * Listing a large cluster takes many turns of the loop. In a single one, a slow machine would miss
 * the renewal of the leader's lease, and start again for ever. The objects therefore come from
 * snapshots, and the changes since then wait until the controller has seen all of them. */
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/control/runner/control_int.h"

enum { RECENT_MAX = 256 };

/* --- changes ---------------------------------------------------------------------------------- */

struct deferred {
    struct control_follow *follow;
    struct kube_event event; /* with a reference to `item` and to `prev` */
};

static void follow_event(struct control_follow *f, const struct kube_event *e)
{
    struct control_map m = {.follow = f, .revision = e->revision};

    f->map(&m, e->prev, e->type == KUBE_EVENT_DELETED ? NULL : e->item);
    if (e->type == KUBE_EVENT_DELETED) {
        control_events_forget(f->worker->events, e->item->uid);
    }
}

static void follow_defer(struct control_follow *f, const struct kube_event *e)
{
    const struct deferred d = {f, *e};

    buf_append(&f->worker->deferred, &d, sizeof d);
    if (f->worker->deferred.failed) {
        f->worker->stale = true;
        return;
    }
    (void)kube_item_ref(e->item);
    if (e->prev != NULL) {
        (void)kube_item_ref(e->prev);
    }
}

static void worker_end_deferred(struct control_worker *w, bool maps)
{
    struct deferred *all = (void *)w->deferred.data;

    for (size_t i = 0; i < w->deferred.len / sizeof *all; i++) {
        if (maps) {
            follow_event(all[i].follow, &all[i].event);
        }
        kube_item_unref(all[i].event.item);
        kube_item_unref(all[i].event.prev);
    }
    buf_fini(&w->deferred);
    buf_init(&w->deferred);
}

static void follow_readable(struct kube_cache_watch *watch)
{
    struct control_follow *f = container_of(watch, struct control_follow, watch);
    const struct kube_event *e;

    while ((e = kube_cache_watch_next(f->cache, watch)) != NULL) {
        if (f->worker->is_listing) {
            follow_defer(f, e);
        } else {
            follow_event(f, e);
        }
    }
    if (kube_cache_watch_expired(f->cache, watch)) {
        f->worker->stale = true;
    }
    if (f->worker->stale || f->cache->resource->id == KUBE_RES_CUSTOM_RESOURCE_DEFINITION) {
        loop_hook_mark(&f->worker->control->hook);
    }
}

/* --- the list of one cache -------------------------------------------------------------------- */

/* The cache's revision can be far ahead of this, because other resources advance it too. */
static uint64_t newest_revision(const struct kube_keymap *objects)
{
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *item;
    uint64_t newest = 0;

    while ((item = kube_keymap_next(objects, &at, NULL)) != NULL) {
        newest = item->revision > newest ? item->revision : newest;
    }
    return newest;
}

/* What was under way when the last leader ended is among the newest objects. Returns a revision
 * above which there are at most RECENT_MAX of them. */
static uint64_t recent_after(const struct kube_keymap *objects)
{
    enum { BITS = 63 };
    size_t by_bits[BITS + 1] = {0};
    uint64_t newest = newest_revision(objects);
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *item;
    size_t n = 0;

    while ((item = kube_keymap_next(objects, &at, NULL)) != NULL) {
        by_bits[BITS - __builtin_clzll((newest - item->revision) | 1)]++;
    }
    for (unsigned bits = 0; bits < BITS; bits++) {
        n += by_bits[bits];
        if (n > RECENT_MAX) {
            return newest - (UINT64_C(1) << bits);
        }
    }
    return 0;
}

/* False if the cache is being loaded, or there is no memory. */
static bool follow_begin(struct control_follow *f)
{
    kvs_assert(f->unlisted == NULL);
    if (f->watch.readable != NULL) {
        kube_cache_watch_close(&f->watch);
        f->watch.readable = NULL;
    }
    if (kube_cache_watch_open(f->cache, &f->watch, f->cache->revision, follow_readable) != 0) {
        f->watch.readable = NULL;
        return false;
    }
    f->at = (struct kube_keymap_at){0, 0};
    f->has_recent = false;
    f->unlisted = f->cache->objects.count == 0 ? NULL : kube_cache_snapshot(f->cache);
    return f->cache->objects.count == 0 || f->unlisted != NULL;
}

/* False if the time is over first. It maps at least one object. */
static bool follow_list_until(struct control_follow *f, uint64_t until_ns)
{
    const struct clock *clock = f->worker->control->options.clock;
    struct control_map m = {.follow = f, .is_listing = true};
    struct kube_item *item;

    if (f->unlisted == NULL) {
        return true;
    }
    if (!f->has_recent) {
        f->recent = recent_after(&f->unlisted->objects);
        f->has_recent = true;
    }
    while ((item = kube_keymap_next(&f->unlisted->objects, &f->at, NULL)) != NULL) {
        m.n_ahead = item->revision > f->recent ? RECENT_MAX : 0;
        f->map(&m, NULL, item);
        if (clock_ns(clock) >= until_ns) {
            return false;
        }
    }
    kube_snapshot_unref(f->unlisted);
    f->unlisted = NULL;
    return true;
}

bool control_follow_list(struct control_follow *f)
{
    return follow_begin(f) && follow_list_until(f, UINT64_MAX);
}

/* --- the lists of all controllers ------------------------------------------------------------- */

/* After a gap nobody knows what has changed, so everything that the controller watches is looked
 * at. */
static void worker_list(struct control_worker *w)
{
    w->stale = false;
    w->is_listing = true;
    for (size_t i = 0; i < w->n_follows; i++) {
        if (!follow_begin(&w->follows[i])) {
            w->stale = true;
        }
    }
}

/* False if the time is over first. */
static bool worker_list_until(struct control_worker *w, uint64_t until_ns)
{
    for (size_t i = 0; i < w->n_follows; i++) {
        if (!follow_list_until(&w->follows[i], until_ns)) {
            return false;
        }
    }
    w->is_listing = false;
    worker_end_deferred(w, true);
    control_list_customs(w);
    if (w->controller->period_ms > 0 && control_queue_add(w, view_make("", 0)) != 0) {
        w->stale = true;
    }
    return true;
}

bool control_list_stale(struct control *c, uint64_t until_ns)
{
    bool is_resumed = c->is_listing;
    bool has_gap = false;

    /* All begin at once: a deletion after control_map_vanished must reach an open watch. */
    for (size_t i = 0; !is_resumed && i < c->n_workers; i++) {
        if (c->workers[i].stale) {
            control_map_vanished(c);
            worker_list(&c->workers[i]);
            c->is_listing = true;
        }
    }
    for (size_t i = 0; c->is_listing && i < c->n_workers; i++) {
        if (c->workers[i].is_listing && !worker_list_until(&c->workers[i], until_ns)) {
            return false;
        }
        has_gap = has_gap || (is_resumed && c->workers[i].stale);
    }
    c->is_listing = false;
    return has_gap ? control_list_stale(c, until_ns) : true;
}

void control_list_free(struct control_worker *w)
{
    for (size_t i = 0; i < w->n_follows; i++) {
        kube_snapshot_unref(w->follows[i].unlisted);
    }
    worker_end_deferred(w, false);
}
