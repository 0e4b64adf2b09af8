/* The object in the response to a request. */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/cache/version_text.h"
#include "kube/object/kinds/convert.h"
#include "kube/storage/registry/registry_int.h"

/* Writes the response: the object or its Scale, with the revision of its last change; for an
 * action, only a success Status. */
static int request_answer(struct kube_request *q, unsigned code, uint64_t revision)
{
    yyjson_mut_val *metadata = kube_json_get(q->object, "metadata");
    yyjson_mut_val *shown = q->object;
    char text[24];
    yyjson_mut_val *value;
    int err = 0;

    q->code = code;
    if (request_is_action(q)) {
        q->code = 201;
        buf_append_str(&q->json, "{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"metadata\":{},"
                                 "\"status\":\"Success\",\"code\":201}");
        return REQUEST_ANSWERED;
    }
    if (revision > 0) {
        (void)snprintf(text, sizeof text, "%llu", (unsigned long long)revision);
        value = yyjson_mut_strcpy(q->doc, text);
        if (value == NULL ||
            !yyjson_mut_obj_put(metadata, yyjson_mut_str(q->doc, "resourceVersion"), value)) {
            return KVS_E_NOMEM;
        }
    }
    if (q->route->sub == KUBE_SUB_SCALE) {
        err = request_scale_of(q, q->object, &shown);
    }
    if (err == 0) {
        err = kube_json_write(&q->json, shown);
    }
    return err == 0 ? REQUEST_ANSWERED : err;
}

static unsigned request_code(const struct kube_request *q)
{
    return q->base_revision == 0 ? 201 : 200;
}

bool request_answers_with_value(const struct kube_request *q)
{
    return q->draft.version_at > 0 && q->route->sub != KUBE_SUB_SCALE && !request_is_action(q);
}

static bool answer_from_value(struct kube_request *q, uint64_t revision)
{
    struct kube_store_draft *d = &q->draft;

    if (revision == 0 || !request_answers_with_value(q)) {
        return false;
    }
    q->code = request_code(q);
    if (d->text_revision == revision && q->json.len == 0) {
        buf_fini(&q->json);
        q->json = d->text;
        buf_init(&d->text);
        d->text_revision = 0;
    } else {
        kube_version_append(&q->json, buf_view(&q->value), d->version_at, revision);
    }
    return true;
}

int request_answer_write(struct kube_request *q, uint64_t revision)
{
    yyjson_mut_val *metadata = kube_json_get(q->object, "metadata");
    int err;

    if (q->gone && q->route->action == KUBE_ACTION_DELETE &&
        !kube_resource_has(q->route->resource, KUBE_TRAIT_SHOWS_DELETED)) {
        q->code = 200;
        kube_status_write_deleted(q->route->resource, q->route->name,
                                  kube_json_get_str(metadata, "uid"), &q->json);
        return REQUEST_ANSWERED;
    }
    if (answer_from_value(q, revision)) {
        return REQUEST_ANSWERED;
    }
    /* An update that removes the last finalizer shows the version before it, as in Kubernetes. */
    if (q->gone && q->route->action != KUBE_ACTION_DELETE) {
        revision = 0;
    }
    err = request_restore_doc(q);
    return err != 0 ? err : request_answer(q, request_code(q), revision);
}

int request_answer_same(struct kube_request *q)
{
    return request_answer(q, request_code(q), q->base_revision);
}

static int show_value(struct kube_request *q, struct kvs_view stored, uint64_t revision)
{
    int err = request_fresh(q);

    if (err == 0) {
        err = request_decode_stored(q, q->route->resource, stored, revision, &q->object);
    }
    if (err == 0 && q->route->resource->custom != NULL) {
        err = request_default(q, q->object);
    }
    return err == 0 ? request_answer(q, 200, 0) : err;
}

int request_show(struct kube_request *q, struct kvs_view stored, uint64_t revision)
{
    return request_in_version(q, stored, revision, show_value);
}

struct kvs_view request_key_below(const struct kube_request *q)
{
    size_t below = strlen(q->registry->prefix) + strlen(q->route->resource->storage) + 1;

    return view_make((const char *)q->key.data + below, q->key.len - below);
}

struct kube_item *request_cached(const struct kube_request *q, const struct kube_cache *cache)
{
    return kube_cache_get(cache, request_key_below(q));
}

int request_show_cached(struct kube_request *q, const struct kube_cache *cache)
{
    const struct kube_resource *r = q->route->resource;
    struct kube_item *item = request_cached(q, cache);
    int err;

    if (item == NULL) {
        return request_not_found(q);
    }
    if (q->route->sub == KUBE_SUB_SCALE || !request_is_converted(q, item) ||
        (r->custom == NULL && kube_resource_has_versions(r))) {
        return request_show(q, kube_item_json(item), item->revision);
    }
    err = kube_convert_item(r, item, &item);
    if (err != 0) {
        return err;
    }
    q->code = 200;
    buf_append_view(&q->json, kube_item_json(item));
    kube_item_unref(item);
    return q->json.failed ? KVS_E_NOMEM : REQUEST_ANSWERED;
}
