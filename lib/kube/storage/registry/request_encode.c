/* The last steps of a write: the value for the store, and sending it. */

#include "base/view.h"
#include "kube/object/codec/null_times.h"
#include "kube/object/json/stored.h"
#include "kube/object/json/tree.h"
#include "kube/object/kinds/convert.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/object/cache/version_text.h"
#include "kube/object/custom/custom.h"
#include "kube/object/custom/structural.h"
#include "kube/object/meta/object_meta.h"
#include <string.h>
#include "kube/object/json/plain.h"

/* The object in the version in which its resource is stored. */
static int request_store_as(struct kube_request *q, yyjson_mut_val **ret_object)
{
    const struct kube_resource *r = q->route->resource;
    const struct kube_resource *storage = kube_resource_storage(r);
    int err;

    *ret_object = q->object;
    if (storage == r) {
        return 0;
    }
    *ret_object = kube_json_copy(q->doc, q->object);
    if (*ret_object == NULL) {
        return KVS_E_NOMEM;
    }
    err = kube_convert(q->doc, *ret_object, r, storage, q->kept);
    /* A custom object keeps fields that only another version's schema knows. */
    return err == 0 && r->custom == NULL ? request_normalise(q, storage, *ret_object) : err;
}

/* Nothing is stored that cannot be read back. An object that an earlier release has stored above
 * the limit may stay there. */
static int request_check_depth(struct kube_request *q)
{
    char text[100];

    if (kube_tree_depth_within(q->object, KUBE_STORED_DEPTH_MAX, NULL)) {
        return 0;
    }
    if (!kube_tree_depth_within(q->old, KUBE_STORED_DEPTH_MAX, NULL)) {
        if (!kube_tree_depth_within(q->object, KUBE_TREE_DEPTH_MAX, NULL)) {
            kube_json_remove(kube_json_get(q->object, "metadata"), "managedFields");
        }
        if (kube_tree_depth_within(q->object, KUBE_TREE_DEPTH_MAX, NULL)) {
            return 0;
        }
    }
    (void)snprintf(text, sizeof text,
                   REQUEST_TOO_DEEP ": more than %d levels, with its managedFields",
                   KUBE_STORED_DEPTH_MAX);
    kube_status_too_much(&q->status, view_str(text));
    return KVS_E_INVALID;
}

/* A new custom object is stored without its status; the response has the defaults of a read. */
static bool response_gains_defaults(const struct kube_request *q)
{
    const struct kube_structural *schema;
    const struct kube_node *status;

    if (q->base_revision != 0) {
        return false;
    }
    if (kube_custom_schema(kube_defined_of(q->route->resource), &schema) != 0) {
        return true;
    }
    status = kube_node_member(kube_structural_root(schema), VIEW_LITERAL("status"));
    return status != NULL && status->default_value != NULL;
}

/* The sorted metadata of a custom object ends with its uid. 0 if that occurs elsewhere, too. */
static size_t end_of_uid(struct kvs_view value, struct kvs_view uid)
{
    const char *at =
        uid.len > 0 && plain_is(uid) ? memmem(value.data, value.len, uid.data, uid.len) : NULL;
    size_t begin = at == NULL ? 0 : view_between(value.data, at).len;

    return at != NULL && memmem(at + 1, value.len - begin - 1, uid.data, uid.len) == NULL
               ? begin + uid.len + 1
               : 0;
}

/* q->value is the text of q->object, so the response and the cache's item can be made from it. */
static void request_draft(struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;
    struct kvs_view value = buf_view(&q->value);
    struct kube_store_draft *d = &q->draft;
    size_t end;

    if (r->custom != NULL) {
        d->version_at =
            response_gains_defaults(q) ? 0 : end_of_uid(value, kube_meta_uid(q->object));
    } else if (!kube_version_find(value, &d->version_at, &end)) {
        d->version_at = 0;
    }
    if (d->version_at > 0 && q->batch.is_on && !q->dry_run) {
        d->item = kube_item_draft(r, request_key_below(q), q->object);
    }
    if (d->item != NULL) {
        d->item->is_normal = r->custom == NULL && !q->keeps_null_times;
        d->wants_text = request_answers_with_value(q);
    }
}

/* The stored value has no resourceVersion: that is the revision of the write. */
static int request_encode(struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;
    yyjson_mut_val *metadata = kube_json_get(q->object, "metadata");
    yyjson_mut_val *stored;
    int err;

    (void)yyjson_mut_obj_remove_key(metadata, "resourceVersion");
    buf_clear(&q->value);
    if (q->source != NULL) {
        buf_append_view(&q->value, kube_item_json(q->source));
        return q->value.failed ? KVS_E_NOMEM : 0;
    }
    (void)buf_reserve(&q->value, q->batch.is_on ? 2 * q->batch.bytes : 0);
    err = request_store_as(q, &stored);
    err = err == 0 ? kube_json_write(&q->value, stored) : err;
    err = err == 0 ? request_spaces_mark(q) : err;
    if (err == 0 && stored == q->object && !q->has_spaces) {
        request_draft(q);
    }
    /* The annotations of a v1 autoscaler are derived from the stored object. */
    if (err == 0 && stored != q->object && r->id == KUBE_RES_HORIZONTAL_POD_AUTOSCALER) {
        q->object = stored;
        err = kube_convert(q->doc, stored, kube_resource_storage(r), r, NULL);
        err = err == 0 ? request_normalise(q, r, stored) : err;
    }
    return err;
}

static int compute_normal(struct kube_request *q)
{
    int err = request_normalise(q, q->route->resource, q->object);

    if (err == 0 && q->keeps_null_times) {
        err = kube_null_times_set(q->doc, q->object, true);
    }
    return err == 0 && !q->gone ? request_check_depth(q) : err;
}

int request_make_normal(struct kube_request *q)
{
    return request_compute(q, compute_normal);
}

/* Converting a custom object needs the definition's other versions, so it stays on the loop. */
int request_make_value(struct kube_request *q)
{
    if (q->gone) {
        return 0;
    }
    return q->route->resource->custom != NULL ? request_encode(q)
                                              : request_compute(q, request_encode);
}

/* Writes the finished object. A dry run only asks the store whether the write would succeed. */
int request_write(struct kube_request *q)
{
    int err = 0;

    if (q->base_revision == 0 && q->route->resource->custom != NULL && q->draft.version_at == 0) {
        err = request_default(q, q->object);
    }
    if (err != 0) {
        return err;
    }
    q->write = (struct kube_store_write){.cb = request_write_cb,
                                         .op = q->dry_run ? KUBE_STORE_CHECK
                                               : q->gone  ? KUBE_STORE_DELETE
                                                          : KUBE_STORE_PUT,
                                         .key = q->key,
                                         .value = buf_view(&q->value),
                                         .expected = q->base_revision,
                                         .lease = request_lease(q),
                                         .parts = q->parts,
                                         .n_parts = q->n_parts,
                                         .draft = &q->draft};
    err = kube_store_write(q->registry->store, &q->write);
    if (err == KVS_E_UNAVAILABLE) {
        kube_status_internal(&q->status,
                             "the object cannot be encrypted: the KMS provider is unavailable");
    }
    return err == 0 ? REQUEST_WRITING : err;
}
