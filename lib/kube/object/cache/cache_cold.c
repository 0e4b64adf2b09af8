/* The old versions in a window that has not changed for a while, compressed into one block.
 *
 * They were allocated during the last burst and lie all over the heap, where they hold three times
 * their size in pages. Only a watch that starts in the past needs them. The events stay in the
 * window, with NULL in place of these versions, and no open watch has such an event to read. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "gzip/block.h"
#include "kube/object/cache/cache_int.h"
#include "kube/object/cache/cache_tidy.h"

enum {
    VERSIONS_MIN = 16, /* fewer do not pay for the work */
    WARM_CALLS = 15,   /* after a watch has needed them: others may be reconnecting, too */
};

struct kube_cold {
    uint64_t end; /* the sequence number after its last event */
    size_t plain_len;
    size_t len;
    uint8_t bytes[]; /* deflated: each version is a struct record, its key and its JSON */
};

struct record {
    uint64_t revision;
    uint64_t as_item; /* the sequence numbers of the events that show it; 0: none does */
    uint64_t as_prev;
    uint32_t key_len;
    uint32_t json_len;
};

static bool
record_next(struct kvs_view *rest, struct record *r, struct kvs_view *key, struct kvs_view *json)
{
    if (rest->len == 0) {
        return false;
    }
    memcpy(r, rest->data, sizeof *r);
    *key = view_make(view_skip(*rest, sizeof *r).data, r->key_len);
    *json = view_make(view_skip(*rest, sizeof *r + r->key_len).data, r->json_len);
    *rest = view_skip(*rest, sizeof *r + r->key_len + r->json_len);
    return true;
}

/* --- expanding -------------------------------------------------------------------------------- */

/* Its events may have been dropped, or have got it back in an attempt that failed later. */
static void cold_put_back(struct kube_cache *c, const struct record *r, struct kube_item *item)
{
    struct kube_event *e = cache_slot(c, r->as_item);

    if (r->as_item >= c->first && e->item == NULL) {
        e->item = kube_item_ref(item);
    }
    e = cache_slot(c, r->as_prev);
    if (r->as_prev >= c->first && e->cold_bytes > 0) {
        e->prev = kube_item_ref(item);
        c->old_bytes = c->old_bytes - e->cold_bytes + item->json.len;
        e->cold_bytes = 0;
    }
}

static void cold_free(struct kube_cache *c)
{
    kvs_free(c->cold);
    c->cold = NULL;
}

/* After a failure it can be called again. */
static int cold_expand(struct kube_cache *c)
{
    BUF(plain);
    struct kvs_view key;
    struct kvs_view json;
    struct record r;

    if (!gzip_inflate(view_make(c->cold->bytes, c->cold->len), c->cold->plain_len, &plain)) {
        return KVS_E_NOMEM;
    }
    for (struct kvs_view rest = buf_view(&plain); record_next(&rest, &r, &key, &json);) {
        struct kube_item *item;
        int err = kube_item_new(c->resource, key, json, r.revision, &item);

        if (err != 0) {
            return err;
        }
        cold_put_back(c, &r, item);
        kube_item_unref(item);
    }
    cold_free(c);
    return 0;
}

int cache_warm(struct kube_cache *c, uint64_t sequence)
{
    if (c->cold == NULL || sequence >= c->cold->end) {
        return 0;
    }
    c->warm_calls = WARM_CALLS;
    return cold_expand(c);
}

void cache_drop_cold(struct kube_cache *c)
{
    if (c->cold != NULL && c->first >= c->cold->end) {
        cold_free(c);
    }
}

/* --- compressing ------------------------------------------------------------------------------ */

static void
record_append(struct buf *to, const struct kube_item *item, uint64_t as_item, uint64_t as_prev)
{
    const struct record r = {item->revision, as_item, as_prev, (uint32_t)item->key.len,
                             (uint32_t)item->json.len};

    buf_append(to, &r, sizeof r);
    buf_append_view(to, item->key);
    kube_packed_append(&item->json, 0, item->json.len, to);
}

/* The event that wrote what the event `sequence` replaced; 0 if it has left the window. */
static uint64_t cold_origin(const struct kube_cache *c, uint64_t sequence)
{
    const struct kube_item *prev = cache_slot(c, sequence)->prev;

    while (sequence-- > c->first) {
        const struct kube_event *e = cache_slot(c, sequence);

        if (e->revision == prev->revision && view_equal(e->item->key, prev->key)) {
            return sequence;
        }
    }
    return 0;
}

static void cold_write(const struct kube_cache *c, struct buf *to)
{
    for (uint64_t i = c->first; i != c->end; i++) {
        const struct kube_event *e = cache_slot(c, i);

        if (e->prev != NULL) {
            record_append(to, e->prev, cold_origin(c, i), i);
        }
        if (e->type == KUBE_EVENT_DELETED) {
            record_append(to, e->item, i, 0);
        }
    }
}

/* NULL if out of memory. */
static struct kube_cold *cold_new(struct kvs_view plain, uint64_t end)
{
    BUF(deflated);
    struct kube_cold *cold =
        gzip_deflate(plain, &deflated) ? kvs_malloc(sizeof *cold + deflated.len) : NULL;

    if (cold == NULL) {
        return NULL;
    }
    *cold = (struct kube_cold){.end = end, .plain_len = plain.len, .len = deflated.len};
    memcpy(cold->bytes, deflated.data, deflated.len);
    return cold;
}

static void release(struct kube_item **item)
{
    kube_item_unref(*item);
    *item = NULL;
}

static void cold_take_out(struct kube_cache *c, struct kvs_view plain)
{
    struct kvs_view key;
    struct kvs_view json;
    struct record r;

    while (record_next(&plain, &r, &key, &json)) {
        if (r.as_item != 0) {
            release(&cache_slot(c, r.as_item)->item);
        }
        if (r.as_prev != 0) {
            struct kube_event *e = cache_slot(c, r.as_prev);

            kvs_assert(r.json_len > 0 && e->cold_bytes == 0);
            e->cold_bytes = r.json_len;
            c->old_bytes -= e->last == NULL ? 0 : e->last->json.len;
            release(&e->prev);
            release(&e->last);
        }
    }
}

static bool cold_is_due(const struct kube_cache *c, uint64_t revision)
{
    size_t n_versions = 0;

    if (c->first == c->end || c->end - c->first > CACHE_AGED_EVENTS ||
        c->old_bytes > CACHE_AGED_BYTES || cache_slot(c, c->end - 1)->revision > revision) {
        return false;
    }
    for (uint64_t i = c->cold == NULL ? c->first : c->cold->end; i != c->end; i++) {
        n_versions += cache_slot(c, i)->prev != NULL;
    }
    return n_versions >= VERSIONS_MIN && cache_slowest(c) == c->end;
}

bool kube_cache_compress(struct kube_cache *c, uint64_t revision)
{
    BUF(plain);

    if (c->warm_calls > 0) {
        c->warm_calls--;
        return false;
    }
    if (!cold_is_due(c, revision) || (c->cold != NULL && cold_expand(c) != 0)) {
        return false;
    }
    cold_write(c, &plain);
    c->cold = plain.failed ? NULL : cold_new(buf_view(&plain), c->end);
    if (c->cold != NULL) {
        cold_take_out(c, buf_view(&plain));
    }
    return c->cold != NULL;
}
