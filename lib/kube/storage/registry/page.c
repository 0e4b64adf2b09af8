#include "kube/storage/registry/page.h"

#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/storage/registry/store_metrics.h"

enum {
    CHUNK_KEYS = 250, /* what is decoded in one go */
    READING_MAX = 2,  /* pages that the store works on; everybody else needs it, too */
};

/* --- results ---------------------------------------------------------------------------------- */

/* Moves the reference. */
static int page_add(struct kube_page *p, struct kube_item *item)
{
    if (p->n == p->capacity) {
        size_t capacity = p->capacity == 0 ? 64 : p->capacity * 2;
        struct kube_item **items = arena_alloc(p->arena, capacity * sizeof(struct kube_item *));

        if (items == NULL) {
            kube_item_unref(item);
            return KVS_E_NOMEM;
        }
        if (p->n > 0) {
            memcpy(items, p->items, p->n * sizeof(struct kube_item *));
        }
        p->items = items;
        p->capacity = capacity;
    }
    p->items[p->n++] = item;
    return 0;
}

static bool page_is_full(const struct kube_page *p)
{
    return p->limit > 0 && p->n >= p->limit;
}

/* There is more behind `key` (below the resource's prefix): how the client gets it. */
static int page_continue(struct kube_page *p, struct kvs_view key)
{
    size_t below = p->filter->namespace.len == 0 ? 0 : p->filter->namespace.len + 1;
    char *start = arena_alloc(p->arena, key.len - below + 1);
    struct kube_continue next = {(int64_t)p->facts.revision, view_make(start, key.len - below + 1)};
    struct buf token;
    int err;

    if (start == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(start, (const char *)key.data + below, key.len - below);
    start[key.len - below] = '\0';
    buf_init(&token);
    kube_continue_write(&next, &token);
    err = token.failed ? KVS_E_NOMEM
                       : arena_copy(p->arena, buf_view(&token), &p->facts.continue_token);
    buf_fini(&token);
    return err;
}

/* --- from the cache --------------------------------------------------------------------------- */

bool kube_page_take(struct kube_page *p)
{
    uint64_t revision = p->revision == 0 ? p->cache->revision : p->revision;

    if (!kube_cache_shows(p->cache, revision)) {
        return false;
    }
    p->facts = (struct kube_list_facts){.revision = revision};
    p->n = SIZE_MAX;
    p->status = kube_scan_open(&p->scan, p->cache, p->filter, p->start);
    p->begin = p->scan.at;
    return true;
}

/* The page is full, and the scan has found one more. */
static void page_end_full(struct kube_page *p)
{
    p->ended = true;
    if (kube_filter_is_everything(p->filter)) {
        p->facts.remaining = 1 + kube_scan_left(&p->scan);
    }
    p->status = page_continue(p, p->last->key);
}

static struct kube_item *page_scan(struct kube_page *p, size_t *budget)
{
    struct kube_item *item = kube_scan_next(&p->scan, budget);

    if (item == NULL) {
        p->ended = p->scan.ended;
    } else if (p->limit > 0 && p->at == p->limit) {
        page_end_full(p);
        item = NULL;
    } else {
        p->at++;
        p->last = item;
    }
    return item;
}

/* --- reading ---------------------------------------------------------------------------------- */

struct kube_item *kube_page_next(struct kube_page *p, size_t *budget)
{
    if (p->at == p->n) {
        p->ended = true;
    }
    if (p->ended || *budget == 0) {
        return NULL;
    }
    if (p->items == NULL) {
        return page_scan(p, budget);
    }
    --*budget;
    return p->items[p->at++];
}

size_t kube_page_left(const struct kube_page *p)
{
    return p->n != SIZE_MAX ? p->n - p->at : kube_scan_left(&p->scan);
}

void kube_page_rewind(struct kube_page *p)
{
    p->n = p->ended ? p->at : p->n;
    p->at = 0;
    p->ended = false;
    p->scan.at = p->begin;
    p->scan.ended = false;
}

int kube_page_hold(struct kube_page *p)
{
    return p->items == NULL && !p->ended && p->at != p->n ? kube_scan_hold(&p->scan) : 0;
}

void kube_page_close(struct kube_page *p)
{
    for (size_t i = 0; p->items != NULL && i < p->n; i++) {
        kube_item_unref(p->items[i]);
    }
    p->items = NULL;
    p->n = 0;
    kube_scan_close(&p->scan);
}

void kube_page_replace(struct kube_page *p, struct kube_item **items, size_t n)
{
    kube_page_close(p);
    p->items = items;
    p->n = n;
    p->at = 0;
    p->ended = false;
}

/* --- from the store --------------------------------------------------------------------------- */

/* One object of the store. */
static int page_take_kv(struct kube_page *p, const struct kvs_kv *kv)
{
    const struct kube_resource *r = p->resource;
    struct kvs_view key =
        view_make((const char *)kv->key.data + p->prefix.len, kv->key.len - p->prefix.len);
    struct kube_item *item;
    struct kvs_view value;
    struct buf plain;
    int err;

    buf_init(&plain);
    err = kube_store_open(p->registry->store, kv, &plain, &value);
    if (err == 0) {
        err = kube_item_new(r, key, value, (uint64_t)kv->mod_revision, &item);
    }
    buf_fini(&plain);
    if (err == KVS_E_PERMISSION && arena_copy(p->arena, kv->key, &p->sealed) != 0) {
        return KVS_E_NOMEM;
    }
    if (err != 0) {
        return err == KVS_E_MALFORMED ? 0 : err; /* nobody can read it */
    }
    if (!kube_filter_matches(p->filter, item)) {
        kube_item_unref(item);
        return 0;
    }
    return page_add(p, item);
}

/* `*ret_more`: the page is not full, and there are more keys. */
static int page_take_chunk(struct kube_page *p, const struct kvs_range_resp *resp, bool *ret_more)
{
    struct kvs_view last = {NULL, 0};
    size_t i = 0;
    int err = 0;
    bool more;

    if (p->facts.revision == 0) {
        p->facts.revision = p->revision == 0 ? (uint64_t)resp->header.revision : p->revision;
    }
    for (; err == 0 && i < resp->n_kvs && !page_is_full(p); i++) {
        last = resp->kvs[i].key;
        err = page_take_kv(p, &resp->kvs[i]);
    }
    more = i < resp->n_kvs || resp->more;
    *ret_more = more && !page_is_full(p);
    if (err != 0 || !more) {
        return err;
    }
    if (!*ret_more) {
        p->facts.remaining = kube_filter_is_everything(p->filter) ? (uint64_t)resp->count - i : 0;
        return page_continue(
            p, view_make((const char *)last.data + p->prefix.len, last.len - p->prefix.len));
    }
    buf_clear(&p->from);
    buf_append_view(&p->from, last);
    buf_append_u8(&p->from, 0);
    return p->from.failed ? KVS_E_NOMEM : 0;
}

/* On the client's thread. */
static void page_cb(void *ctx, const struct kvs_error *error, const struct kvs_range_resp *resp)
{
    struct kube_page *p = ctx;

    p->status = error->code;
    p->resp = resp;
    if (resp != NULL) {
        kvs_resp_keep(resp);
    }
    kube_store_post(p->registry->store, &p->message);
}

static int page_ask(struct kube_page *p)
{
    struct kvs_range_req req = {.key = buf_view(&p->from),
                                .range_end = p->end,
                                .revision = (kvs_revision)p->facts.revision,
                                .limit = CHUNK_KEYS};
    int err;

    if (p->probing) {
        req.range_end = view_make(NULL, 0);
        req.count_only = true;
    }
    if (kube_filter_is_everything(p->filter) && p->limit > 0 && p->limit < CHUNK_KEYS) {
        req.limit = (int64_t)p->limit;
    }
    req.limit =
        kube_page_size_ask(&p->size, p->probing ? 1 : req.limit, clock_ms(p->registry->clock));
    err = kube_store_range(p->registry->store, &req, page_cb, p);
    p->registry->n_paging += err == 0;
    return err;
}

static void page_end(struct kube_page *p)
{
    buf_fini(&p->from);
    p->probing = false;
    p->cb(p);
}

/* The pages take turns, one chunk each. Those that nobody waits for any more end here. */
static void page_ask_next(struct kube_registry *r)
{
    while (r->n_paging < READING_MAX && !list_empty(&r->paging)) {
        struct kube_page *p = list_entry(list_pop_front(&r->paging), struct kube_page, turn);
        int err = p->dropped ? KVS_E_CANCELED : page_ask(p);

        if (err != 0) {
            p->status = err;
            page_end(p);
        }
    }
}

static void page_deliver(struct kube_store_message *m)
{
    struct kube_page *p = container_of(m, struct kube_page, message);
    struct kube_registry *r = p->registry;
    const struct kvs_range_resp *resp = p->resp;
    bool more = false;

    if (resp != NULL && !kube_store_can_open(r->store, m, resp->kvs, resp->n_kvs)) {
        return;
    }
    r->n_paging--;
    p->resp = NULL;
    if (kube_page_size_retries(&p->size, p->status, clock_ms(r->clock))) {
        p->status = 0;
        more = true;
    } else if (p->status == 0) {
        p->status = p->dropped ? KVS_E_CANCELED : page_take_chunk(p, resp, &more);
    }
    kvs_resp_free(resp);
    if (p->status == 0 && more) {
        list_push_back(&r->paging, &p->turn);
    } else {
        page_end(p);
    }
    page_ask_next(r);
}

/* The keys to be read: from `start` to the end of the namespace, or of the resource. */
static int page_set_range(struct kube_page *p)
{
    struct kvs_view namespace = p->filter->namespace;
    size_t resource_len;
    char *end;
    int err;

    buf_init(&p->from);
    buf_printf(&p->from, "%s%s/", p->registry->prefix, p->resource->storage);
    resource_len = p->from.len;
    if (namespace.len > 0) {
        buf_append_view(&p->from, namespace);
        buf_append_str(&p->from, "/");
    }
    end = p->from.failed ? NULL : arena_alloc(p->arena, p->from.len);
    if (end == NULL) {
        return KVS_E_NOMEM;
    }
    p->end = view_make(end, kvs_prefix_end(buf_view(&p->from), end));
    err = arena_copy(p->arena, view_make(p->from.data, resource_len), &p->prefix);
    buf_append_view(&p->from, p->start);
    return err != 0 || p->from.failed ? KVS_E_NOMEM : 0;
}

int kube_page_read(struct kube_page *p)
{
    int err = page_set_range(p);

    p->message.deliver = page_deliver;
    p->facts = (struct kube_list_facts){.revision = p->revision};
    if (err == 0 && p->registry->n_paging == READING_MAX) {
        list_push_back(&p->registry->paging, &p->turn);
    } else if (err == 0) {
        err = page_ask(p);
    }
    if (err != 0) {
        buf_fini(&p->from);
    }
    return err;
}

int kube_page_probe(struct kube_page *p)
{
    p->probing = true;
    return kube_page_read(p);
}
