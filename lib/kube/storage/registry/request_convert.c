/* Custom objects are stored in one version and requested in any. If conversion needs a webhook, a
 * request calls it before it uses the stored object, and twice before it writes: the response is
 * the value to store, converted back. So nothing is written that cannot be returned.
 *
 *   stored -> request_in_version -(webhook)-> the request's version -> steps ...
 *                           ... -> request_convert_new -(webhook)-> to be written
 *                                                      -(webhook)-> to be returned */
#include "base/attr.h"
#include "kube/object/kinds/convert.h"
#include "kube/storage/registry/registry_int.h"

static void convert_done(struct kube_conversion *c)
{
    struct kube_request *q = container_of(c, struct kube_request, conversion);

    request_proceed(q, q->status.code != 0 ? KVS_E_INVALID : q->converted(q));
}

/* Converts q->source to `to`; the caller gets a reference. REQUEST_WAITING: `next` runs later and
 * calls this again. */
static int convert_source(struct kube_request *q,
                          const struct kube_resource *to,
                          int (*next)(struct kube_request *q),
                          struct kube_item **ret_item)
{
    int err = kube_convert_item(to, q->source, ret_item);

    if (err != KUBE_CONVERT_ASKS) {
        return err;
    }
    q->converted = next;
    q->conversion = (struct kube_conversion){
        .cb = convert_done, .to = to, .items = &q->source, .n = 1, .status = &q->status};
    err = kube_registry_convert(q->registry, &q->conversion);
    return err == 0 ? REQUEST_WAITING : err;
}

/* --- stored objects --------------------------------------------------------------------------- */

/* Prefers the cache's item, which may have been converted already. */
static int convert_take(struct kube_request *q, struct kvs_view stored, uint64_t revision)
{
    const struct kube_cache *cache = kube_registry_cache(q->registry, q->route->resource);
    struct kube_item *known = cache == NULL ? NULL : request_cached(q, cache);

    kube_item_unref(q->source);
    q->source = NULL;
    if (known != NULL && known->revision == revision) {
        q->source = kube_item_ref(known);
        return 0;
    }
    return kube_item_new(kube_resource_storage(q->route->resource), request_key_below(q), stored,
                         revision, &q->source);
}

static int convert_open(struct kube_request *q)
{
    struct kube_item *item;
    int outcome = convert_source(q, q->route->resource, convert_open, &item);

    if (outcome == 0) {
        outcome = q->opened(q, kube_item_json(item), item->revision);
        kube_item_unref(item);
    }
    return outcome;
}

int request_in_version(struct kube_request *q,
                       struct kvs_view stored,
                       uint64_t revision,
                       int (*next)(struct kube_request *q,
                                   struct kvs_view value,
                                   uint64_t revision))
{
    int err;

    if (!kube_convert_by_webhook(q->route->resource)) {
        return next(q, stored, revision);
    }
    q->opened = next;
    err = convert_take(q, stored, revision);
    return err != 0 ? err : convert_open(q);
}

bool request_is_converted(const struct kube_request *q, struct kube_item *item)
{
    struct kube_item *shape;

    if (!kube_convert_by_webhook(q->route->resource)) {
        return true;
    }
    if (kube_convert_item(q->route->resource, item, &shape) != 0) {
        return false;
    }
    kube_item_unref(shape);
    return true;
}

/* --- objects to store ------------------------------------------------------------------------- */

static int convert_take_new(struct kube_request *q)
{
    BUF(json);
    int err = request_normalise(q, q->route->resource, q->object);

    kube_item_unref(q->source);
    q->source = NULL;
    (void)yyjson_mut_obj_remove_key(kube_json_get(q->object, "metadata"), "resourceVersion");
    if (err == 0) {
        err = kube_json_write(&json, q->object);
    }
    if (err == 0) {
        err =
            kube_item_new(q->route->resource, request_key_below(q), buf_view(&json), 0, &q->source);
    }
    return err;
}

/* q->source is what will be stored. */
static int convert_answer(struct kube_request *q)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct kube_item *shown;
    int outcome = convert_source(q, q->route->resource, convert_answer, &shown);

    if (outcome != 0) {
        return outcome;
    }
    outcome = kube_json_read_into(q->doc, kube_item_json(shown), &limits, &q->object, NULL);
    kube_item_unref(shown);
    return outcome == 0 ? request_go_on(q) : outcome;
}

static int convert_new_ready(struct kube_request *q)
{
    struct kube_item *stored;
    int outcome =
        convert_source(q, kube_resource_storage(q->route->resource), convert_new_ready, &stored);

    if (outcome != 0) {
        return outcome;
    }
    kube_item_unref(q->source);
    q->source = stored;
    return convert_answer(q);
}

int request_convert_new(struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;
    int err;

    if (q->gone || !kube_convert_by_webhook(r) || kube_resource_storage(r) == r) {
        return 0;
    }
    err = convert_take_new(q);
    return err != 0 ? err : convert_new_ready(q);
}
