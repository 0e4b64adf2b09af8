#include "kube/object/cache/cache.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/cache/cache_int.h"
#include "kube/object/cache/cache_pack.h"
#include "kube/object/cache/cache_tidy.h"

enum {
    NAMESPACE_MAX = 253,
    WINDOW_FIRST = 8,       /* most resources never have more events */
    WINDOW_MAX = 64 * 1024, /* events, however patient */
    PATIENCE_BYTES = 32 << 20,
    OLD_BYTES_MAX = 48 << 20,    /* of old objects in a window, whoever has not seen them, ... */
    OLD_BYTES_PER_OBJECT = 2048, /* ... and so many more for each object of the cache */
    TRIMMED_AT_ONCE = 256,
};

#define SEQUENCE_FIRST (UINT64_C(1) << 32) /* leaves room for kube_cache_prepend */

static void cache_ref_item(void *item)
{
    (void)kube_item_ref(item);
}

static void cache_unref_item(void *item)
{
    kube_item_unref(item);
}

int kube_cache_init(struct kube_cache *c, const struct kube_resource *r, size_t window_size)
{
    static const struct kube_keymap_counting counting = {cache_ref_item, cache_unref_item};

    kvs_assert(window_size > 0 && (window_size & (window_size - 1)) == 0);
    *c = (struct kube_cache){.resource = r,
                             .window_size = window_size < WINDOW_FIRST ? window_size : WINDOW_FIRST,
                             .window_least = window_size,
                             .first = SEQUENCE_FIRST,
                             .end = SEQUENCE_FIRST,
                             .patience = PATIENCE_BYTES};
    c->window = kvs_calloc(c->window_size, sizeof *c->window);
    if (c->window == NULL) {
        return KVS_E_NOMEM;
    }
    kube_keymap_init_counting(&c->objects, &counting);
    list_init(&c->watches);
    list_init(&c->waiters);
    map_init(&c->sleepers);
    map_init(&c->by_node);
    return 0;
}

/* Of objects that only the window has. */
static size_t cache_old_bytes(const struct kube_event *e)
{
    return (e->prev == NULL ? e->cold_bytes : e->prev->json.len) +
           (e->last == NULL ? 0 : e->last->json.len);
}

static void cache_drop_oldest(struct kube_cache *c)
{
    struct kube_event *e = cache_slot(c, c->first);

    kvs_assert(c->first < c->end && c->old_bytes >= cache_old_bytes(e));
    c->since = e->revision;
    c->floor = c->since;
    c->old_bytes -= cache_old_bytes(e);
    kube_item_unref(e->item);
    kube_item_unref(e->prev);
    kube_item_unref(e->last);
    c->first++;
    cache_drop_cold(c);
}

/* The objects are about to change: who still reads them has their copy. */
static void cache_drop_snapshot(struct kube_cache *c)
{
    kube_snapshot_unref(c->snapshot);
    c->snapshot = NULL;
}

static void cache_forget(struct kube_cache *c)
{
    while (c->first != c->end) {
        cache_drop_oldest(c);
    }
    kvs_assert(c->old_bytes == 0);
    cache_index_reset(c);
    cache_drop_snapshot(c);
    kube_keymap_fini(&c->objects);
}

bool kube_cache_is_read(const struct kube_cache *c)
{
    return !list_empty(&c->watches) || c->sleepers.count > 0 || !list_empty(&c->waiters);
}

void kube_cache_fini(struct kube_cache *c)
{
    kvs_assert(!kube_cache_is_read(c));
    cache_forget(c);
    kube_snapshot_unref(c->former);
    cache_pack_fini(c);
    kvs_free(c->window);
}

/* --- feeding ---------------------------------------------------------------------------------- */

void kube_cache_reset(struct kube_cache *c)
{
    if (c->keeps_former && c->loaded && c->former == NULL) {
        c->former = kube_cache_snapshot(c);
    }
    cache_forget(c);
    c->loaded = false;
    c->unserved = false;
    c->generation++;
    c->watches_due = true;
    c->wake_needed = true;
}

int kube_cache_put(struct kube_cache *c, struct kube_item *item)
{
    void *old;
    int err;

    kvs_assert(!c->loaded);
    cache_drop_snapshot(c);
    err = kube_keymap_put(&c->objects, item->key, item, &old);
    if (err != 0) {
        return err;
    }
    cache_pack(c, item, old);
    kube_item_unref(old);
    return 0;
}

void kube_cache_loaded(struct kube_cache *c, uint64_t revision)
{
    kvs_assert(!c->loaded);
    c->loaded = true;
    c->since = revision;
    c->floor = 0;
    c->revision = revision;
    c->watches_due = !list_empty(&c->watches); /* the owner of an expired one may wait for this */
    c->wake_needed = true;
}

/* Without memory it stays as it is. */
static void cache_resize(struct kube_cache *c, size_t size)
{
    struct kube_event *window = kvs_calloc(size, sizeof *window);

    kvs_assert(c->end - c->first <= size);
    if (window == NULL) {
        return;
    }
    for (uint64_t i = c->first; i != c->end; i++) {
        window[i & (size - 1)] = *cache_slot(c, i);
    }
    kvs_free(c->window);
    c->window = window;
    c->window_size = size;
}

uint64_t cache_slowest(const struct kube_cache *c)
{
    uint64_t slowest = c->end;

    for (const struct list *at = c->watches.next; at != &c->watches; at = at->next) {
        const struct kube_cache_watch *w = container_of(at, struct kube_cache_watch, node);

        if (!kube_cache_watch_expired(c, w) && w->next < slowest) {
            slowest = w->next;
        }
    }
    return slowest;
}

/* True if a watch has yet to read the oldest event. All are looked at only when the window has come
 * up to where the slowest was. */
static bool cache_oldest_is_wanted(struct kube_cache *c)
{
    if (c->first < c->slowest) {
        return false;
    }
    c->slowest = cache_slowest(c);
    return c->slowest == c->first;
}

/* Whoever has just listed many objects has to find the events since then, so the window grows with
 * their number; and it grows for those who are behind in a burst: if they had to list again, that
 * would cost more than what is kept for them. */
static void cache_make_room(struct kube_cache *c)
{
    size_t size = c->window_size * 2;

    while (c->old_bytes > OLD_BYTES_MAX + c->objects.count * OLD_BYTES_PER_OBJECT) {
        cache_drop_oldest(c);
    }
    if (c->end - c->first < c->window_size) {
        return;
    }
    if (size <= c->window_least || (c->window_grows && size <= c->objects.count / 4) ||
        (size <= WINDOW_MAX && c->old_bytes < c->patience && cache_oldest_is_wanted(c))) {
        cache_resize(c, size);
    }
    if (c->end - c->first == c->window_size) {
        cache_drop_oldest(c);
    }
}

static size_t cache_usual_events(const struct kube_cache *c)
{
    size_t usual = c->window_grows ? c->objects.count / 4 : 0;

    return usual < c->window_least ? c->window_least : usual;
}

bool kube_cache_has_room(const struct kube_cache *c, size_t n_events, size_t bytes)
{
    return c->end - c->first + n_events <= cache_usual_events(c) &&
           c->old_bytes + bytes <= OLD_BYTES_MAX + c->objects.count * OLD_BYTES_PER_OBJECT;
}

bool kube_cache_prepend(struct kube_cache *c,
                        uint64_t since,
                        const struct kube_event *events,
                        size_t n)
{
    size_t size = c->window_size;

    kvs_assert(c->loaded && c->floor <= since && since < c->since);
    while (size < c->end - c->first + n) {
        size *= 2;
    }
    cache_resize(c, size);
    if (c->window_size != size || cache_warm(c, c->first) != 0) {
        return false;
    }
    while (n > 0) {
        struct kube_event *e = cache_slot(c, --c->first);

        *e = events[--n];
        cache_set_topics(e);
        c->old_bytes += cache_old_bytes(e);
    }
    c->since = since;
    return true;
}

/* What was kept for slow watches goes when they have read it, a few events at a time. */
static void cache_trim(struct kube_cache *c)
{
    size_t usual = cache_usual_events(c);

    for (unsigned i = 0; i < TRIMMED_AT_ONCE && c->end - c->first > usual; i++) {
        if (cache_oldest_is_wanted(c)) {
            return;
        }
        cache_drop_oldest(c);
    }
    if (c->window_size > c->window_least && c->end - c->first <= c->window_size / 4) {
        cache_resize(c, c->window_size / 2);
    }
}

void kube_cache_age(struct kube_cache *c, uint64_t revision)
{
    uint64_t floor = c->floor;
    size_t size = c->window_size;

    while ((c->end - c->first > CACHE_AGED_EVENTS || c->old_bytes > CACHE_AGED_BYTES) &&
           cache_slot(c, c->first)->revision <= revision && !cache_oldest_is_wanted(c)) {
        cache_drop_oldest(c);
    }
    /* If a part of a revision is left, prepending that revision would repeat the part. */
    if (c->first == c->end || cache_slot(c, c->first)->revision > c->since) {
        c->floor = floor;
    }
    while (size > WINDOW_FIRST && c->end - c->first <= size / 4) {
        size /= 2;
    }
    if (size < c->window_size) {
        cache_resize(c, size);
    }
}

/* Takes over the references. */
static void cache_record(struct kube_cache *c,
                         enum kube_event_type type,
                         struct kube_item *item,
                         struct kube_item *prev)
{
    struct kube_event e = {.type = type, .revision = item->revision, .item = item, .prev = prev};

    cache_set_topics(&e);
    cache_index_event(c, &e);
    cache_make_room(c);
    kvs_assert(c->end - c->first < c->window_size);
    c->old_bytes += prev == NULL ? 0 : prev->json.len;
    *cache_slot(c, c->end++) = e;
    c->revision = item->revision;
    c->watches_due = true;
    c->wake_needed = true;
}

int kube_cache_apply_put(struct kube_cache *c, struct kube_item *item)
{
    void *old;
    int err;

    kvs_assert(c->loaded && item->revision >= c->revision);
    cache_drop_snapshot(c);
    err = kube_keymap_put(&c->objects, item->key, item, &old);
    if (err != 0) {
        kube_item_unref(item);
        return err;
    }
    cache_pack(c, item, old);
    cache_record(c, old == NULL ? KUBE_EVENT_ADDED : KUBE_EVENT_MODIFIED, kube_item_ref(item), old);
    return 0;
}

int kube_cache_apply_delete(struct kube_cache *c, struct kvs_view key, uint64_t revision)
{
    struct kube_item *prev = kube_keymap_get(&c->objects, key);
    struct kube_item *last;
    int err;

    kvs_assert(c->loaded && revision >= c->revision);
    if (prev == NULL) {
        kube_cache_progress(c, revision);
        return 0;
    }
    cache_drop_snapshot(c);
    err = kube_keymap_part(&c->objects, key);
    if (err == 0) {
        err = kube_item_at_revision(c->resource, prev, revision, &last);
    }
    if (err != 0) {
        return err;
    }
    (void)kube_keymap_remove(&c->objects, key); /* it is `prev` */
    cache_record(c, KUBE_EVENT_DELETED, last, prev);
    return 0;
}

void kube_cache_progress(struct kube_cache *c, uint64_t revision)
{
    if (revision > c->revision) {
        c->revision = revision;
        c->wake_needed = c->wake_needed || !list_empty(&c->waiters);
    }
    if (c->window_size > c->window_least) { /* each event comes here for every cache */
        cache_trim(c);
    }
}

/* Callbacks may remove any watch or waiter, so lists are detached first. */
static void cache_wake_waiters(struct kube_cache *c)
{
    struct list due;

    list_init(&due);
    while (!list_empty(&c->waiters)) {
        struct kube_cache_wait *w = container_of(c->waiters.next, struct kube_cache_wait, node);

        if (w->revision > c->revision) {
            break;
        }
        list_remove(&w->node);
        list_push_back(&due, &w->node);
    }
    while (!list_empty(&due)) {
        struct kube_cache_wait *w = container_of(due.next, struct kube_cache_wait, node);

        list_remove(&w->node);
        list_init(&w->node);
        w->cb(w);
    }
}

static void cache_wake_watches(struct kube_cache *c)
{
    struct list all;

    list_init(&all);
    list_splice_back(&all, &c->watches);
    while (!list_empty(&all)) {
        struct kube_cache_watch *w = container_of(all.next, struct kube_cache_watch, node);

        list_remove(&w->node);
        list_push_back(&c->watches, &w->node);
        if (w->waiting && (w->next != c->end || kube_cache_watch_expired(c, w))) {
            w->waiting = false;
            w->readable(w);
        }
    }
}

void kube_cache_wake(struct kube_cache *c)
{
    if (!c->wake_needed) {
        return;
    }
    c->wake_needed = false;
    if (c->loaded) {
        cache_wake_waiters(c);
    }
    if (c->watches_due) {
        c->watches_due = false;
        cache_wake_watches(c);
    }
}

/* --- reading ---------------------------------------------------------------------------------- */

struct kube_item *kube_cache_get(const struct kube_cache *c, struct kvs_view key)
{
    return kube_keymap_get(&c->objects, key);
}

struct kube_snapshot *kube_cache_snapshot(struct kube_cache *c)
{
    struct kube_snapshot *s = c->snapshot;

    if (s == NULL) {
        s = kvs_calloc(1, sizeof *s);
        if (s == NULL || kube_keymap_copy(&c->objects, &s->objects) != 0) {
            kvs_free(s);
            return NULL;
        }
        s->refs = 1; /* ours, until something changes */
        c->snapshot = s;
    }
    s->refs++;
    return s;
}

void kube_snapshot_unref(struct kube_snapshot *s)
{
    if (s == NULL) {
        return;
    }
    kvs_assert(s->refs > 0);
    if (--s->refs == 0) {
        kube_keymap_fini(&s->objects);
        kvs_free(s);
    }
}

bool kube_cache_shows(const struct kube_cache *c, uint64_t revision)
{
    uint64_t changed = c->first == c->end ? c->since : cache_slot(c, c->end - 1)->revision;

    return c->loaded && changed <= revision && revision <= c->revision;
}

/* Keys are "namespace/name", so those of a namespace stand together: from "namespace/" to
 * "namespace0", since '0' follows '/'. */
static struct kube_keymap_at
objects_seek(const struct kube_keymap *m, struct kvs_view namespace, char behind)
{
    char key[NAMESPACE_MAX + 1];

    if (namespace.len > NAMESPACE_MAX) {
        return (struct kube_keymap_at){m->n_chunks, 0}; /* no object has such a one */
    }
    memcpy(key, namespace.data, namespace.len);
    key[namespace.len] = behind;
    return kube_keymap_seek(m, view_make(key, namespace.len + 1));
}

struct kube_keymap_at kube_objects_seek(const struct kube_keymap *m, struct kvs_view namespace)
{
    return namespace.len == 0 ? (struct kube_keymap_at){0, 0} : objects_seek(m, namespace, '/');
}

size_t
kube_objects_left(const struct kube_keymap *m, struct kube_keymap_at at, struct kvs_view namespace)
{
    struct kube_keymap_at end = {m->n_chunks, 0};

    if (namespace.len > 0) {
        end = objects_seek(m, namespace, '0');
    }
    return kube_keymap_between(m, at, end);
}

struct kube_item *
kube_objects_next(const struct kube_keymap *m, struct kube_keymap_at *at, struct kvs_view namespace)
{
    struct kube_item *item = kube_keymap_next(m, at, NULL);

    return item == NULL || namespace.len == 0 || view_equal(item->namespace, namespace) ? item
                                                                                        : NULL;
}

void kube_cache_wait(struct kube_cache *c, struct kube_cache_wait *w, uint64_t revision)
{
    struct list *at = c->waiters.prev;

    w->revision = revision;
    while (at != &c->waiters &&
           container_of(at, struct kube_cache_wait, node)->revision > revision) {
        at = at->prev;
    }
    list_insert_before(at->next, &w->node);
    c->wake_needed = true;
}

void kube_cache_wait_cancel(struct kube_cache_wait *w)
{
    list_remove(&w->node);
    list_init(&w->node);
}

uint64_t kube_cache_wanted(const struct kube_cache *c)
{
    if (list_empty(&c->waiters)) {
        return 0;
    }
    return container_of(c->waiters.prev, struct kube_cache_wait, node)->revision;
}

/* The first event after `revision`. */
static uint64_t cache_after(const struct kube_cache *c, uint64_t revision)
{
    uint64_t low = c->first;
    uint64_t high = c->end;

    while (low < high) {
        uint64_t middle = low + (high - low) / 2;

        if (cache_slot(c, middle)->revision <= revision) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

int kube_cache_watch_open(struct kube_cache *c,
                          struct kube_cache_watch *w,
                          uint64_t revision,
                          void (*readable)(struct kube_cache_watch *w))
{
    uint64_t next;
    int err;

    if (!c->loaded || revision > c->revision) {
        return KVS_E_FUTURE_REV;
    }
    if (revision < c->since) {
        return KVS_E_COMPACTED;
    }
    next = cache_after(c, revision);
    err = cache_warm(c, next);
    if (err != 0) {
        return err;
    }
    *w = (struct kube_cache_watch){
        .next = next, .generation = c->generation, .readable = readable, .waiting = true};
    list_push_back(&c->watches, &w->node);
    c->slowest = w->next < c->slowest ? w->next : c->slowest;
    c->watches_due = c->watches_due || w->next != c->end;
    c->wake_needed = true;
    return 0;
}

void kube_cache_watch_close(struct kube_cache_watch *w)
{
    list_remove(&w->node);
    list_init(&w->node);
    if (w->asleep_in != NULL) {
        cache_leave_sleepers(w);
    }
}

bool kube_cache_watch_expired(const struct kube_cache *c, const struct kube_cache_watch *w)
{
    return w->generation != c->generation || (w->asleep_in == NULL && w->next < c->first);
}

static bool event_has_topic(const struct kube_event *e, uint16_t topic)
{
    return topic == 0 || e->topics[0] == topic || e->topics[1] == topic || e->topics[2] == topic ||
           e->topics[3] == topic;
}

struct kube_event *kube_cache_watch_next(struct kube_cache *c, struct kube_cache_watch *w)
{
    if (w->asleep_in != NULL || kube_cache_watch_expired(c, w)) {
        return NULL;
    }
    kvs_assert(w->next <= c->end);
    while (w->next < c->end && !event_has_topic(cache_slot(c, w->next), w->topic)) {
        w->next++;
    }
    if (w->next == c->end) {
        w->waiting = true;
        if (w->topic != 0) {
            cache_sleep(c, w);
        }
        return NULL;
    }
    kvs_assert(cache_slot(c, w->next)->item != NULL && cache_slot(c, w->next)->cold_bytes == 0);
    return cache_slot(c, w->next++);
}

int kube_cache_last_seen(struct kube_cache *c, struct kube_event *e, struct kube_item **ret_item)
{
    int err = 0;

    if (e->type == KUBE_EVENT_DELETED) {
        *ret_item = e->item;
        return 0;
    }
    kvs_assert(e->prev != NULL);
    if (e->last == NULL) {
        err = kube_item_at_revision(c->resource, e->prev, e->revision, &e->last);
        c->old_bytes += err == 0 ? e->last->json.len : 0;
    }
    *ret_item = e->last;
    return err;
}

void kube_cache_check(const struct kube_cache *c)
{
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *item;
    uint64_t last = c->since;
    size_t old_bytes = 0;

    kube_keymap_check(&c->objects);
    kvs_assert(c->end - c->first <= c->window_size);
    for (uint64_t i = c->first; i != c->end; i++) {
        const struct kube_event *e = cache_slot(c, i);

        kvs_assert(e->revision >= last);
        last = e->revision;
        old_bytes += cache_old_bytes(e);
    }
    kvs_assert(old_bytes == c->old_bytes);
    kvs_assert(!c->loaded || last <= c->revision);
    while ((item = kube_keymap_next(&c->objects, &at, NULL)) != NULL) {
        kvs_assert(!c->loaded || item->revision <= c->revision);
    }
}
