/* Decodes a feed's objects and reads its initial list. An object that cannot be decrypted is not
 * simply skipped: clients that list the others would think it was deleted. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/registry/feed_int.h"
#include "kube/storage/registry/store_metrics.h"
#include "loop/heap.h"
#include "loop/stream.h"
#include "loop/workers.h"

enum {
    PAGE_KEYS = 250,
    PAGE_PODS = 1000,
    PARSED_BYTES_PER_US = 250,
    DRAFT_TIMES_CHEAPER = 6,
    BULK_PAGES = 40,
    YIELD_MS = 200
};

/* --- objects ---------------------------------------------------------------------------------- */

const struct kube_feed_target *feed_target(const struct kube_feed *f, struct kvs_view key)
{
    size_t low = 0;
    size_t high = f->n_targets;

    while (low < high) { /* the last target whose prefix is <= key */
        size_t middle = low + (high - low) / 2;

        if (view_compare(f->targets[middle].prefix, key) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low == 0) {
        return NULL;
    }
    low--;
    if (f->delegated[low] || key.len <= f->targets[low].prefix.len ||
        memcmp(key.data, f->targets[low].prefix.data, f->targets[low].prefix.len) != 0) {
        return NULL;
    }
    return &f->targets[low];
}

struct kvs_view feed_key(const struct kube_feed_target *t, struct kvs_view key)
{
    return view_make((const char *)key.data + t->prefix.len, key.len - t->prefix.len);
}

/* --- encrypted objects ------------------------------------------------------------------------ */

static struct kvs_blob *feed_sealed(const struct kube_feed *f, const struct kube_feed_target *t)
{
    return &f->sealed[t - f->targets];
}

bool feed_is_sealed(const struct kube_feed *f, const struct kube_feed_target *t)
{
    return feed_sealed(f, t)->data != NULL;
}

bool feed_is_sealed_by(const struct kube_feed *f,
                       const struct kube_feed_target *t,
                       struct kvs_view key)
{
    const struct kvs_blob *by = feed_sealed(f, t);

    return by->data != NULL && view_equal(view_make(by->data, by->len), key);
}

static int feed_delegate(struct kube_feed *f, const struct kube_feed_target *t)
{
    int err;

    kube_cache_reset(t->cache);
    err = f->delegate.fill(f->delegate.ctx, t->cache);
    if (err == 0) {
        f->delegated[t - f->targets] = true;
        log_info(f->log, "objects are encrypted in the store; watching them through the API server",
                 LOG_STR("resource", t->cache->resource->plural));
    }
    return err;
}

/* KVS_E_NOMEM. */
static int feed_seal(struct kube_feed *f, const struct kube_feed_target *t, const struct kvs_kv *kv)
{
    char *key = kvs_strndup(kv->key.data, kv->key.len);

    if (key == NULL) {
        return KVS_E_NOMEM;
    }
    *feed_sealed(f, t) = (struct kvs_blob){key, kv->key.len};
    f->n_sealed++;
    kube_cache_reset(t->cache);
    t->cache->sealed = true;
    log_error(
        f->log,
        kube_store_sealer(f->store) != NULL || !f->needs_all
            ? "cannot decrypt a stored object; its resource cannot be watched until the key is "
              "in --encryption-provider-config"
            : "cannot decrypt a stored object; only kube-apiserver has keys: add --kubeconfig",
        LOG_STR("resource", t->cache->resource->plural), LOG_STR("key", key));
    return 0;
}

void feed_forget_sealed(struct kube_feed *f)
{
    for (size_t i = 0; i < f->n_targets; i++) {
        kvs_free(f->sealed[i].data);
        f->sealed[i] = (struct kvs_blob){NULL, 0};
        f->targets[i].cache->sealed = false;
    }
    f->n_sealed = 0;
}

static void feed_has_keys(struct kube_seal_wait *w)
{
    struct kube_feed *f = container_of(w, struct kube_feed, keys);

    kube_sealer_await_keys(kube_store_sealer(f->store), w);
    f->has_new_keys = true;
    if (f->state == FEED_WATCHING && f->n_sealed > 0) {
        feed_list_again(f);
    }
}

static void feed_await_keys(struct kube_feed *f)
{
    struct kube_sealer *sealer = kube_store_sealer(f->store);

    f->has_new_keys = false;
    if (sealer != NULL && f->keys.cb == NULL) {
        f->keys.cb = feed_has_keys;
        kube_sealer_await_keys(sealer, &f->keys);
    }
}

/* --- decoding --------------------------------------------------------------------------------- */

void feed_batch_init(struct feed_batch *b, const struct kube_feed *f)
{
    b->feed = f;
    b->n = 0;
    b->bytes = 0;
}

static void feed_batch_parse(void *ctx, size_t i)
{
    const struct feed_batch *b = ctx;
    const struct kvs_kv *kv = b->kvs[i];
    const struct kube_feed_target *t = feed_target(b->feed, kv->key);
    struct kube_item *item;

    if (t == NULL) {
        return;
    }
    item = b->writes[i] == NULL ? NULL : kube_store_finish_draft(b->writes[i], kv);
    /* feed_item reports a failure. */
    if (item != NULL || kube_cache_item(t->cache, feed_key(t, kv->key), kv->value,
                                        (uint64_t)kv->mod_revision, &item) == 0) {
        kube_cache_pack_ahead(t->cache, item);
        *b->items[i] = item;
    }
}

void feed_batch_run(struct feed_batch *b)
{
    loop_parallel(b->feed->loop, b->n, b->bytes / PARSED_BYTES_PER_US, feed_batch_parse, b);
    feed_batch_init(b, b->feed);
}

/* Only plain JSON: the sealer belongs to the loop. */
void feed_batch_add(struct feed_batch *b, const struct kvs_kv *kv, struct kube_item **item)
{
    if (kv->value.len == 0 || *(const char *)kv->value.data != '{' ||
        feed_target(b->feed, kv->key) == NULL) {
        return;
    }
    b->writes[b->n] = kube_store_claim_draft(b->feed->store, kv);
    b->bytes += kv->value.len / (b->writes[b->n] == NULL ? 1 : DRAFT_TIMES_CHEAPER);
    b->kvs[b->n] = kv;
    b->items[b->n++] = item;
    if (b->n == FEED_BATCH_MAX) {
        feed_batch_run(b);
    }
}

int feed_item(struct kube_feed *f,
              const struct kvs_kv *kv,
              struct kube_item **parsed,
              const struct kube_feed_target **ret_target,
              struct kube_item **ret_item)
{
    const struct kube_feed_target *t = feed_target(f, kv->key);
    struct kvs_view value;
    int err;

    *ret_item = NULL;
    *ret_target = t;
    if (t == NULL || feed_is_sealed(f, t)) {
        return 0;
    }
    err = kube_store_open(f->store, kv, &f->plain, &value);
    if (err == KVS_E_PERMISSION) {
        return f->delegate.fill != NULL ? feed_delegate(f, t) : feed_seal(f, t, kv);
    }
    if (err == 0 && *parsed != NULL) {
        *ret_item = *parsed;
        *parsed = NULL;
    } else if (err == 0) {
        err = kube_cache_item(t->cache, feed_key(t, kv->key), value, (uint64_t)kv->mod_revision,
                              ret_item);
    }
    if (err == KVS_E_MALFORMED) {
        char key[512];

        (void)snprintf(key, sizeof key, "%.*s", (int)kv->key.len, (const char *)kv->key.data);
        log_error(f->log, "cannot decode a stored object",
                  LOG_STR("resource", t->cache->resource->plural), LOG_STR("key", key),
                  LOG_I64("revision", kv->mod_revision));
        return 0;
    }
    return err;
}

/* --- the list --------------------------------------------------------------------------------- */

/* On the client's thread. */
static void
feed_page_cb(void *ctx, const struct kvs_error *error, const struct kvs_range_resp *resp)
{
    struct kube_feed *f = ctx;

    f->page_status = error->code;
    f->page_resp = resp;
    if (resp != NULL) {
        kvs_resp_keep(resp);
    }
    kube_store_post(f->store, &f->page);
}

/* Each page costs a round trip. Pods are many and small; other objects are often
 * large. */
static int64_t feed_page_keys(const struct kube_feed *f)
{
    const struct kube_feed_target *t =
        f->n_pages >= BULK_PAGES ? feed_target(f, view_make(f->from.data, f->from.len)) : NULL;

    return t != NULL && t->cache->resource->id == KUBE_RES_POD ? PAGE_PODS : PAGE_KEYS;
}

/* One range covers a run of adjacent targets. The store counts all keys of a range, and most keys
 * are events, so a run also ends before those. Returns the target after the current run. */
static size_t feed_run_end(const struct kube_feed *f)
{
    const struct kube_feed_target *t = f->targets;
    size_t i = f->run + 1;

    while (i < f->n_targets && !f->by_target && t[i].is_late == t[f->run].is_late &&
           !(view_compare(t[i - 1].prefix, f->events) < 0 &&
             view_compare(f->events, t[i].prefix) < 0)) {
        i++;
    }
    return i;
}

/* The first such target from `i` on; n_targets if there is none. */
static size_t feed_find_run(const struct kube_feed *f, size_t i, bool is_late)
{
    while (i < f->n_targets && f->targets[i].is_late != is_late) {
        i++;
    }
    return i < f->n_targets ? i : f->n_targets;
}

static bool feed_reads_late(const struct kube_feed *f)
{
    return f->run < f->n_targets && f->targets[f->run].is_late;
}

/* Moves to the first run from target `i` on, or else to the first late one. False: none is left. */
static bool feed_next_run(struct kube_feed *f, size_t i, bool is_late)
{
    f->from.len = 0;
    f->run = feed_find_run(f, i, is_late);
    if (f->run == f->n_targets && !is_late) {
        f->run = feed_find_run(f, 0, true);
    }
    return f->run < f->n_targets;
}

/* Pages of a fixed revision are the same on all members, so they need no quorum read. */
void feed_read_page(struct kube_feed *f)
{
    bool has_run = f->run < f->n_targets; /* a feed without targets still needs a revision */
    struct kvs_view first = has_run ? f->targets[f->run].prefix : f->prefix;
    struct kvs_view last = has_run ? f->targets[feed_run_end(f) - 1].prefix : f->prefix;
    int64_t n_keys = kube_page_size_ask(&f->page_size, feed_page_keys(f), loop_now_ms(f->loop));
    struct kvs_range_req req = {.key =
                                    f->from.len == 0 ? first : view_make(f->from.data, f->from.len),
                                .limit = n_keys,
                                .revision = f->revision,
                                .serializable = f->revision != 0 && !f->is_store_behind};
    BUF(end);

    if (buf_reserve(&end, last.len) == NULL) {
        feed_pause(f);
        return;
    }
    req.range_end = view_make(end.data, kvs_prefix_end(last, end.data));
    if (++f->n_pages == BULK_PAGES) {
        heap_set_bulk(true);
    }
    if (kube_store_range(f->store, &req, feed_page_cb, f) != 0) {
        feed_pause(f);
        return;
    }
    f->page_under_way = true;
}

void feed_yield_over(struct loop_timer *t)
{
    feed_read_page(container_of(t, struct kube_feed, yield));
}

void feed_list_over(struct kube_feed *f)
{
    loop_timer_stop(&f->yield);
    if (f->n_pages >= BULK_PAGES) {
        heap_set_bulk(false);
    }
    f->n_pages = 0;
}

/* The next page begins after `key`: at the key with a 0 byte added. */
static int feed_advance(struct kube_feed *f, struct kvs_view key)
{
    char *from = kvs_realloc(f->from.data, key.len + 1);

    if (from == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(from, key.data, key.len);
    from[key.len] = '\0';
    f->from = (struct kvs_blob){from, key.len + 1};
    return 0;
}

/* Nodes that reconnect after a restart have a deadline; a feed with low priority has none. */
static bool feed_must_yield(const struct kube_feed *f)
{
    return f->first != NULL && list_empty(&f->targets[0].cache->waiters) &&
           loop_has_connection_burst(f->loop);
}

/* The key after which the current run continues; empty at its end. A page without any wanted object
 * is not followed by more of that kind. */
static struct kvs_view feed_run_after(const struct kube_feed *f, const struct kvs_range_resp *resp)
{
    size_t end = feed_run_end(f);
    struct kvs_view last;

    if (!resp->more || resp->n_kvs == 0 || f->n_targets == 0) {
        return view_make("", 0);
    }
    last = resp->kvs[resp->n_kvs - 1].key;
    if (feed_target(f, resp->kvs[0].key) != NULL || feed_target(f, last) != NULL) {
        return last;
    }
    for (size_t i = f->run; i < end; i++) {
        if (view_compare(f->targets[i].prefix, last) >= 0) {
            return f->targets[i].prefix;
        }
    }
    return view_make("", 0);
}

/* Asks for the page after `resp`; false if no target is left. */
static bool feed_ask_after(struct kube_feed *f, const struct kvs_range_resp *resp)
{
    struct kvs_view last = feed_run_after(f, resp);

    if (last.len == 0 && !feed_next_run(f, feed_run_end(f), feed_reads_late(f))) {
        return false;
    }
    if (last.len > 0 && feed_advance(f, last) != 0) {
        feed_pause(f);
    } else if (feed_must_yield(f)) {
        loop_timer_start(&f->yield, YIELD_MS);
    } else {
        feed_read_page(f);
    }
    return true;
}

/* Without workers: the store is the slower side, and they would delay the next page. */
static int feed_take_page(struct kube_feed *f, const struct kvs_range_resp *resp)
{
    int err = 0;

    for (size_t i = 0; err == 0 && i < resp->n_kvs; i++) {
        const struct kube_feed_target *t;
        struct kube_item *parsed = NULL;
        struct kube_item *item;

        err = feed_item(f, &resp->kvs[i], &parsed, &t, &item);
        if (err == 0 && item != NULL) {
            err = kube_cache_put(t->cache, item);
            if (err != 0) {
                kube_item_unref(item);
            }
        }
    }
    return err;
}

static void feed_set_loaded(struct kube_feed *f, enum kube_loaded loaded)
{
    kvs_assert(loaded > f->loaded);
    f->loaded = loaded;
    for (size_t i = 0; i < f->n_targets; i++) {
        const struct kube_feed_target *t = &f->targets[i];

        if ((!t->is_late || loaded == KUBE_LOADED_ALL) && !feed_is_sealed(f, t) &&
            !f->delegated[i] && !t->cache->loaded) {
            kube_cache_loaded(t->cache, (uint64_t)f->revision);
        }
    }
}

static void feed_listed_early(struct kube_feed *f)
{
    feed_set_loaded(f, KUBE_LOADED_EARLY);
    feed_tell_loaded(f);
    feed_wake(f);
}

static void feed_listed(struct kube_feed *f)
{
    feed_list_over(f);
    if (f->n_sealed > 0 && f->has_new_keys) {
        feed_list(f);
        return;
    }
    feed_set_loaded(f, KUBE_LOADED_ALL);
    feed_watch(f);
}

static void feed_page(struct kube_store_message *m)
{
    struct kube_feed *f = container_of(m, struct kube_feed, page);
    const struct kvs_range_resp *resp = f->page_resp;
    int err = f->list_error != 0 ? f->list_error : f->page_status;
    bool is_long = false; /* the late targets take more than a page */
    bool more = false;
    bool was_too_large;

    kvs_assert(f->page_under_way && (f->state == FEED_LISTING || f->state == FEED_CLOSED));
    if (resp != NULL && !kube_store_can_open(f->store, m, resp->kvs, resp->n_kvs)) {
        return;
    }
    f->page_under_way = false;
    f->page_resp = NULL;
    was_too_large = kube_page_size_retries(&f->page_size, err, loop_now_ms(f->loop));
    if (f->state == FEED_LISTING && err == 0) {
        f->revision = f->revision == 0 ? resp->header.revision : f->revision;
        is_long = feed_reads_late(f) && resp->more;
        /* The store reads the next page while this one is decoded. */
        more = feed_ask_after(f, resp);
        err = feed_take_page(f, resp);
    }
    kvs_resp_free(resp);
    if (f->state == FEED_CLOSED) {
        feed_maybe_closed(f);
    } else if (more) {
        f->list_error = err;
        if (is_long && f->page_under_way && f->loaded == KUBE_LOADED_NOTHING) {
            feed_listed_early(f);
        }
    } else if (was_too_large) {
        log_warn(f->log, "cannot list the store in time; asking for fewer objects at once",
                 LOG_I64("objects", f->page_size.most));
        feed_read_page(f);
    } else if (err == KVS_E_FUTURE_REV && !f->is_store_behind) {
        f->is_store_behind = true;
        feed_read_page(f);
    } else if (err == KVS_E_PERMISSION_DENIED && !f->by_target && f->needs_all &&
               f->n_targets > 0) {
        f->by_target = true;
        feed_list(f);
    } else if (err != 0) {
        log_warn(f->log, "cannot list the store", LOG_STR("reason", kvs_strerror(err)));
        feed_pause(f);
    } else {
        feed_listed(f);
    }
}

void feed_list(struct kube_feed *f)
{
    kvs_assert(f->state != FEED_CLOSED && f->watch == NULL && !f->page_under_way);
    for (size_t i = 0; i < f->n_targets; i++) {
        if (!f->delegated[i]) {
            kube_cache_reset(f->targets[i].cache);
        }
    }
    feed_forget_sealed(f);
    feed_await_keys(f);
    f->state = FEED_LISTING;
    f->again = false;
    f->page.deliver = feed_page;
    f->revision = 0;
    f->loaded = KUBE_LOADED_NOTHING;
    f->n_loads++;
    (void)feed_next_run(f, 0, false);
    f->list_error = 0;
    f->is_store_behind = false;
    if (f->first == NULL || f->first->ready) {
        feed_read_page(f);
    }
    feed_wake(f);
}
