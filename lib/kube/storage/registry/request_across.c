/* Managed fields of a custom object whose managers use several versions, with a conversion webhook.
 *
 * The field manager cannot wait. When it needs a conversion that is not known yet, the try ends,
 * the webhook is called, and the request starts again; the results are kept meanwhile. Such tries
 * run on the loop, because they use the definition's other versions. */
#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/custom/custom.h"
#include "kube/object/json/tree.h"
#include "kube/object/kinds/convert.h"
#include "kube/storage/registry/registry_int.h"

struct kube_across_object {
    struct kube_across_object *next;
    struct buf json;
    struct kube_item *item; /* holds the results */
};

/* These are the same in all versions, and managedFields have times, which differ between tries. */
static const char *const unconverted[] = {"managedFields", "resourceVersion"};

void request_across_forget(struct kube_request *q)
{
    while (q->across.objects != NULL) {
        struct kube_across_object *o = q->across.objects;

        q->across.objects = o->next;
        kube_item_unref(o->item);
        buf_fini(&o->json);
        kvs_free(o);
    }
}

bool request_converts_across(const struct kube_request *q)
{
    return q->base_revision != 0 && q->registry->converter != NULL && !q->across.has_failed &&
           kube_convert_by_webhook(q->route->resource);
}

/* Moves `json`. The webhook gets the object as it is, without the defaults of its version. */
static int across_add(struct kube_request *q, const struct kube_defined *from, struct buf *json)
{
    struct kube_across_object *o = kvs_calloc(1, sizeof *o);
    int err;

    if (o == NULL) {
        return KVS_E_NOMEM;
    }
    *o = (struct kube_across_object){.next = q->across.objects, .json = *json};
    buf_init(json);
    q->across.objects = o;
    err = kube_item_new(&from->resource, request_key_below(q), buf_view(&o->json), 0, &o->item);
    return err != 0 ? err : kube_item_set_shape(o->item, &from->resource, from->checksum, NULL);
}

static int across_find(struct kube_request *q,
                       const struct kube_defined *from,
                       yyjson_mut_val *object,
                       struct kube_item **ret_item)
{
    yyjson_mut_val *copy = kube_json_copy(q->doc, object);
    const struct kube_across_object *o;
    BUF(json);
    int err;

    if (q->across.revision != q->base_revision) {
        request_across_forget(q);
        q->across.revision = q->base_revision;
    }
    for (size_t i = 0; i < ARRAY_LEN(unconverted); i++) {
        (void)yyjson_mut_obj_remove_key(kube_json_get(copy, "metadata"), unconverted[i]);
    }
    err = copy == NULL ? KVS_E_NOMEM : kube_json_write(&json, copy);
    o = q->across.objects;
    while (o != NULL && !view_equal(buf_view(&o->json), buf_view(&json))) {
        o = o->next;
    }
    if (err == 0 && o == NULL) {
        err = across_add(q, from, &json);
        o = q->across.objects;
    }
    *ret_item = err == 0 ? o->item : NULL;
    return err;
}

static int
across_read(struct kube_request *q, const struct kube_item *item, yyjson_mut_val **object)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *metadata = kube_json_get(*object, "metadata");
    int err = kube_json_read_into(q->doc, kube_item_json(item), &limits, object, NULL);

    for (size_t i = 0; err == 0 && i < ARRAY_LEN(unconverted); i++) {
        yyjson_mut_val *value = kube_json_get(metadata, unconverted[i]);

        if (value != NULL) {
            err = kube_tree_set(q->doc, kube_json_get(*object, "metadata"),
                                view_str(unconverted[i]), kube_json_copy(q->doc, value));
        }
    }
    return err;
}

int request_across_convert(void *ctx,
                           struct kvs_view api_version,
                           yyjson_mut_val **object,
                           const struct kube_message **ret_type,
                           const struct kube_structural **ret_schema)
{
    struct kube_request *q = ctx;
    const struct kube_defined *own = kube_defined_of(q->route->resource);
    const struct kube_defined *from;
    const struct kube_defined *to;
    struct kube_item *source;
    struct kube_item *result;
    int err;

    if (q->batch.is_on || q->pace.is_large) {
        q->across.is_wanted = true;
        return KVS_E_BUSY;
    }
    from = kube_custom_version(own, kube_json_get_str(*object, "apiVersion"));
    to = kube_custom_version(own, api_version);
    if (from == NULL || to == NULL) {
        return KVS_E_INVALID;
    }
    *ret_type = NULL;
    err = kube_custom_schema(to, ret_schema);
    err = err != 0 ? err : across_find(q, from, *object, &source);
    err = err != 0 ? err : kube_convert_item(&to->resource, source, &result);
    if (err == KUBE_CONVERT_ASKS) {
        q->across.is_wanted = true;
        q->across.source = source;
        q->across.to = &to->resource;
        return KVS_E_BUSY;
    }
    if (err == 0) {
        err = across_read(q, result, object);
        kube_item_unref(result);
    }
    return err;
}

/* As in Kubernetes, only an apply fails with the webhook. Other writes then compare paths. */
static bool across_may_go_on(struct kube_request *q)
{
    if (q->status.code != 0 && q->media != KUBE_MEDIA_APPLY_PATCH) {
        q->across.has_failed = true;
        kube_status_fini(&q->status);
        kube_status_init(&q->status);
    }
    return q->status.code == 0;
}

static void across_converted(struct kube_conversion *c)
{
    struct kube_request *q = container_of(c, struct kube_request, conversion);

    request_restart(q, across_may_go_on(q) ? 0 : KVS_E_INVALID);
}

static void across_again(struct loop_task *t)
{
    request_restart(container_of(t, struct kube_request, task), 0);
}

int request_across_ask(struct kube_request *q)
{
    const struct kube_resource *to = q->across.to;

    q->across.is_wanted = false;
    q->across.is_on = true;
    q->across.to = NULL;
    if (to != NULL) {
        int err;

        q->conversion = (struct kube_conversion){.cb = across_converted,
                                                 .to = to,
                                                 .items = &q->across.source,
                                                 .n = 1,
                                                 .status = &q->status};
        err = kube_registry_convert(q->registry, &q->conversion);
        if (err != KVS_E_INVALID || !across_may_go_on(q)) {
            return err == 0 ? REQUEST_WAITING : err;
        }
    }
    loop_task_init(&q->task, across_again);
    loop_task_post(q->registry->loop, &q->task);
    return REQUEST_WAITING;
}
