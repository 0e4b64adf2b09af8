/* The deletion of a collection: what the selectors find once the caches are up to date (of a
 * resource that is not followed, in the store), each object by a request of its own, a few at a
 * time. What has gone meanwhile is no error; after any other one no further object is touched. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/kinds/convert.h"
#include "kube/storage/registry/conversion.h"
#include "kube/storage/registry/filter.h"
#include "kube/storage/registry/page.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/object/rest/list.h"

enum { PARTS_MAX = 16, CONVERTED_MAX = 100, NOT_FOUND = 404, BYTES_MAX = 256 * 1024 };

struct collection;

/* One deletion under way. */
struct collection_part {
    struct collection *of; /* NULL: the part is free */
    size_t bytes;
    struct arena arena;
    struct kube_route route;
    struct kube_request request;
};

struct collection {
    struct kube_request *request;
    struct kube_item **items; /* a reference each */
    size_t n;
    size_t n_left; /* that the limit spares */
    size_t next;
    size_t n_under_way;
    size_t bytes_under_way;
    uint64_t revision;
    struct kube_filter filter;
    struct kube_page page; /* without a cache */
    struct kube_conversion conversion;
    size_t n_converted;
    struct collection_part parts[PARTS_MAX];
};

/* --- the answer ------------------------------------------------------------------------------- */

/* The objects as they were found. A token says that there are more than the limit; whoever comes
 * with it finds those first, as what stood before them has gone. */
static void collection_write(const struct collection *c, struct buf *to)
{
    const struct kube_resource *r = c->request->route->resource;
    struct kube_list_facts facts = {.revision = c->revision, .remaining = c->n_left};
    struct buf token;
    struct buf type;

    buf_init(&token);
    buf_init(&type);
    if (c->n_left > 0) {
        kube_continue_write(&(struct kube_continue){-1, view_make("", 1)}, &token);
        facts.continue_token = buf_view(&token);
    }
    kube_list_type(r, &type);
    kube_list_begin(r, &facts, to);
    for (size_t i = 0; i < c->n; i++) {
        kube_list_add(kube_item_json(c->items[i]), buf_view(&type), i == 0, to);
    }
    buf_append_str(to, "]}");
    to->failed = to->failed || token.failed || type.failed;
    buf_fini(&token);
    buf_fini(&type);
}

/* The first objects, up to the limit. */
static void collection_cut(struct collection *c)
{
    uint64_t limit = c->request->query->limit;

    while (limit > 0 && c->n > limit) {
        kube_item_unref(c->items[--c->n]);
        c->n_left++;
    }
}

static void collection_free(struct collection *c)
{
    kvs_assert(c->n_under_way == 0 && c->bytes_under_way == 0);
    for (size_t i = 0; i < c->n; i++) {
        kube_item_unref(c->items[i]);
    }
    kube_filter_fini(&c->filter);
    kvs_free(c);
}

static void collection_end(struct collection *c)
{
    struct kube_request *q = c->request;

    if (q->status.code == 0) {
        q->code = 200;
        collection_write(c, &q->json);
    }
    collection_free(c);
    request_end(q, 0);
}

/* --- the parts -------------------------------------------------------------------------------- */

static bool collection_fill(struct collection *c);

/* The first refusal is the answer; what it borrows goes with the part. */
static void collection_take_status(struct kube_request *q, struct kube_status *status)
{
    struct kube_status none = q->status;

    q->status = *status;
    *status = none;
    if (arena_copy(q->arena, q->status.name, &q->status.name) != 0) {
        q->status.name = view_make("", 0);
    }
    q->status.uid = view_make("", 0);
}

static void collection_part_done(struct kube_request *part_request)
{
    struct collection_part *part = container_of(part_request, struct collection_part, request);
    struct collection *c = part->of;
    struct kube_request *q = c->request;

    kvs_assert(c->n_under_way > 0 && c->bytes_under_way >= part->bytes);
    if (part->request.status.code != 0 && part->request.status.code != NOT_FOUND &&
        q->status.code == 0) {
        collection_take_status(q, &part->request.status);
    }
    kube_request_fini(&part->request);
    arena_fini(&part->arena);
    c->n_under_way--;
    c->bytes_under_way -= part->bytes;
    part->of = NULL;
    if (!collection_fill(c)) {
        collection_end(c);
    }
}

/* False if there is nothing more to do now. A decoded object takes many times its size. */
static bool collection_next(struct collection *c, struct collection_part *part)
{
    struct kube_request *q = c->request;
    const struct kube_item *item;
    int err;

    if (c->next == c->n || q->status.code != 0 || c->bytes_under_way >= BYTES_MAX) {
        return false;
    }
    item = c->items[c->next++];
    part->of = c;
    part->bytes = item->json.len + q->body.len;
    c->bytes_under_way += part->bytes;
    part->route = *q->route;
    part->route.action = KUBE_ACTION_DELETE;
    part->route.namespace = item->namespace;
    part->route.name = item->name;
    arena_init(&part->arena, 0);
    kube_request_init(&part->request);
    part->request.cb = collection_part_done;
    part->request.arena = &part->arena;
    part->request.route = &part->route;
    part->request.query = q->query;
    part->request.media = q->media;
    part->request.body = q->body;
    part->request.user_agent = q->user_agent;
    part->request.user = q->user;
    part->request.hook = q->hook;
    part->request.hook_ctx = q->hook_ctx;
    part->request.pacer = q->pacer;
    part->request.pacer_ctx = q->pacer_ctx;
    c->n_under_way++;
    err = kube_registry_submit(q->registry, &part->request);
    kvs_assert(err == 0);
    return true;
}

/* Begins as many deletions as there is room for. False if none is under way. */
static bool collection_fill(struct collection *c)
{
    for (size_t i = 0;
         i < PARTS_MAX && (c->parts[i].of != NULL || collection_next(c, &c->parts[i])); i++) {
    }
    return c->n_under_way > 0;
}

/* Begins with the first objects. False if there are none. */
static bool collection_start(struct collection *c)
{
    collection_cut(c);
    return collection_fill(c);
}

/* --- what there is ---------------------------------------------------------------------------- */

static void collection_converted(struct kube_conversion *conversion);

/* Converts the objects that the webhook has answered for, and asks it about the next ones. 0 when
 * all are converted; REQUEST_WAITING; an error. */
static int collection_convert(struct collection *c)
{
    struct kube_request *q = c->request;
    struct kube_item *asked[CONVERTED_MAX];
    size_t n = 0;
    int err = 0;

    for (size_t i = c->n_converted; err >= 0 && i < c->n && n < CONVERTED_MAX; i++) {
        struct kube_item *item = c->items[i];

        err = kube_convert_item(q->route->resource, item, &c->items[i]);
        if (err == 0) {
            kube_item_unref(item);
            c->n_converted += n == 0;
        } else if (err == KUBE_CONVERT_ASKS) {
            asked[n++] = item;
        }
    }
    if (err < 0 || n == 0) {
        return err;
    }
    c->conversion = (struct kube_conversion){.cb = collection_converted,
                                             .to = q->route->resource,
                                             .items = asked,
                                             .n = n,
                                             .status = &q->status};
    err = kube_registry_convert(q->registry, &c->conversion);
    return err == 0 ? REQUEST_WAITING : err;
}

/* Keeps what the selector still matches once the webhook has converted it. Results as above. */
static int collection_select(struct collection *c)
{
    size_t n = 0;
    int err;

    if (!kube_filter_needs_webhook(&c->filter)) {
        return 0;
    }
    err = collection_convert(c);
    if (err != 0) {
        return err;
    }
    for (size_t i = 0; i < c->n; i++) {
        if (kube_filter_matches(&c->filter, c->items[i])) {
            c->items[n++] = c->items[i];
        } else {
            kube_item_unref(c->items[i]);
        }
    }
    c->n = n;
    return 0;
}

/* After waiting for the store or the webhook. */
static void collection_resume(struct collection *c, int err)
{
    struct kube_request *q = c->request;

    err = err == 0 ? collection_select(c) : err;
    if (err < 0) {
        collection_free(c);
        request_end(q, err);
    } else if (err == 0 && !collection_start(c)) {
        collection_end(c);
    }
}

static void collection_converted(struct kube_conversion *conversion)
{
    struct collection *c = container_of(conversion, struct collection, conversion);

    collection_resume(c, c->request->status.code != 0 ? KVS_E_INVALID : 0);
}

static void collection_read(struct kube_page *p)
{
    struct collection *c = container_of(p, struct collection, page);

    if (p->sealed.len > 0) {
        kube_status_sealed(&c->request->status, p->sealed);
    }
    c->items = p->items;
    c->n = p->n;
    c->revision = p->facts.revision;
    collection_resume(c, p->status);
}

/* 0: the objects are known. REQUEST_WAITING, or an error. */
static int collection_find(struct collection *c, struct kube_cache *cache)
{
    struct kube_request *q = c->request;
    int err;

    /* Events and custom resources have their own feeds, which a refresh does not wait for. */
    if (cache == NULL || cache->sealed || cache->resource->custom != NULL ||
        kube_resource_is_event(cache->resource)) {
        c->page = (struct kube_page){.cb = collection_read,
                                     .registry = q->registry,
                                     .resource = q->route->resource,
                                     .filter = &c->filter,
                                     .arena = q->arena};
        err = kube_page_read(&c->page);
        return err == 0 ? REQUEST_WAITING : err;
    }
    c->revision = cache->revision;
    err = kube_filter_collect(&c->filter, cache, q->arena, &c->items, &c->n);
    return err == 0 ? collection_select(c) : err;
}

static int collection_check_options(struct kube_request *q)
{
    struct kube_delete_options options;
    int err = request_fresh(q);

    err = err != 0 ? err : request_delete_options(q, &options);
    return err == 0 && request_is_unsafe(q) ? request_check_unsafe(q) : err;
}

int request_delete_collection(struct kube_request *q)
{
    struct kube_cache *cache = kube_registry_cache(q->registry, q->route->resource);
    struct collection *c;
    int err = request_check_loaded(q);

    if (err != 0) {
        return err;
    }
    if (cache != NULL && !q->is_fresh) {
        return REQUEST_REFRESH;
    }
    err = request_may_be_unsafe(q) ? collection_check_options(q) : 0;
    if (err != 0) {
        return err;
    }
    c = kvs_calloc(1, sizeof *c);
    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    c->request = q;
    err = kube_filter_parse(q->route, q->query, &q->registry->gates, &c->filter, &q->status);
    if (err == 0) {
        err = collection_find(c, cache);
    }
    if (err < 0) {
        collection_free(c);
        return err;
    }
    if (err == REQUEST_WAITING || collection_start(c)) {
        return REQUEST_WAITING;
    }
    q->code = 200;
    collection_write(c, &q->json);
    collection_free(c);
    return REQUEST_ANSWERED;
}
