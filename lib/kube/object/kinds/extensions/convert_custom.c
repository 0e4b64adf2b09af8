/* Converts custom objects for responses. Their versions differ only in apiVersion, unless the
 * definition names a conversion webhook. An item caches each converted form (shape): most are
 * needed more than once, by lists and by each watch. */
#include "kube/object/kinds/convert.h"

#include "base/view.h"
#include "kube/object/custom/custom.h"

bool kube_convert_by_webhook(const struct kube_resource *r)
{
    return r->custom != NULL && r->custom->has_versions && kube_defined_of(r)->has_webhook;
}

/* A stored object may be older than the definition, so unknown fields are pruned and defaults are
 * applied. A webhook's input already had the defaults of its version. */
static int shape_form(const struct kube_resource *r,
                      yyjson_mut_doc *doc,
                      yyjson_mut_val *object,
                      bool has_defaults)
{
    const struct kube_structural *schema;
    struct kube_report report;
    int err = kube_custom_schema(kube_defined_of(r), &schema);

    kube_report_init(&report, false);
    report.mend = true;
    err = err != 0 ? err : kube_structural_prune(schema, doc, object, &report);
    kube_report_fini(&report);
    return err == 0 && !has_defaults ? kube_structural_default(schema, doc, object) : err;
}

/* `is_final`: the shape is marked as needing no further conversion itself. */
static int shape_keep(const struct kube_resource *r,
                      struct kube_item *item,
                      yyjson_mut_val *object,
                      bool is_final)
{
    uint64_t definition = kube_defined_of(r)->checksum;
    struct kube_item *shape = NULL;
    BUF(json);
    int err;

    err = kube_json_write(&json, object);
    if (err == 0 && !view_equal(buf_view(&json), kube_item_json(item))) {
        err = kube_item_new(r, item->key, buf_view(&json), item->revision, &shape);
    }
    if (err == 0 && shape != NULL && is_final) {
        err = kube_item_set_shape(shape, r, definition, NULL);
    }
    if (err != 0) {
        kube_item_unref(shape);
        return err;
    }
    return kube_item_set_shape(item, r, definition, shape);
}

/* Converts without the webhook, if possible. */
static int shape_make(const struct kube_resource *r, struct kube_item *item, yyjson_mut_doc *doc)
{
    const struct kube_defined *c = kube_defined_of(r);
    yyjson_mut_val *object = yyjson_mut_doc_get_root(doc);
    int err;

    if (kube_convert_by_webhook(r) &&
        kube_custom_version(c, kube_json_get_str(object, "apiVersion")) != c) {
        return KUBE_CONVERT_ASKS;
    }
    err = kube_convert(doc, object, r, r, NULL);
    err = err != 0 ? err : shape_form(r, doc, object, false);
    return err != 0 ? err : shape_keep(r, item, object, false);
}

static int shape_open(const struct kube_item *item, yyjson_mut_doc **ret_doc)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};

    return kube_json_read(kube_item_json(item), &limits, kube_json_heap(), ret_doc, NULL);
}

static int shape_error(int err)
{
    return err >= 0 || err == KVS_E_NOMEM ? err : KVS_E_MALFORMED;
}

int kube_convert_custom(const struct kube_resource *r,
                        struct kube_item *item,
                        struct kube_item **ret_item)
{
    uint64_t definition = kube_defined_of(r)->checksum;
    const struct kube_item_shape *shape = kube_item_shape(item, r, definition);
    yyjson_mut_doc *doc;
    int err;

    if (shape == NULL) {
        err = shape_open(item, &doc);
        if (err == 0) {
            err = shape_make(r, item, doc);
            yyjson_mut_doc_free(doc);
        }
        if (err != 0) {
            return shape_error(err);
        }
        shape = kube_item_shape(item, r, definition);
    }
    *ret_item = kube_item_ref(shape->item != NULL ? shape->item : item);
    return 0;
}

int kube_convert_source(const struct kube_resource *r,
                        struct kube_item *item,
                        struct kube_item **ret_item)
{
    const struct kube_defined *own;
    yyjson_mut_doc *doc;
    int err = shape_open(item, &doc);

    if (err != 0) {
        return shape_error(err);
    }
    own = kube_custom_version(kube_defined_of(r),
                              kube_json_get_str(yyjson_mut_doc_get_root(doc), "apiVersion"));
    yyjson_mut_doc_free(doc);
    if (own != NULL) {
        return kube_convert_custom(&own->resource, item, ret_item);
    }
    *ret_item = kube_item_ref(item); /* the definition no longer has that version */
    return 0;
}

int kube_convert_keep(const struct kube_resource *r,
                      struct kube_item *item,
                      yyjson_mut_doc *doc,
                      yyjson_mut_val *object)
{
    int err = shape_form(r, doc, object, true);

    return shape_error(err != 0 ? err : shape_keep(r, item, object, true));
}

bool kube_convert_is_outdated(const struct kube_resource *r, struct kvs_view value)
{
    const struct kube_defined *own;
    yyjson_val *version;
    yyjson_doc *doc;

    if (r->custom == NULL || !r->custom->has_versions) {
        return false;
    }
    doc = yyjson_read_opts((char *)(uintptr_t)value.data, value.len, 0, kube_json_heap(), NULL);
    version = yyjson_obj_get(yyjson_doc_get_root(doc), "apiVersion");
    own = version == NULL
              ? NULL
              : kube_custom_version(kube_defined_of(r),
                                    view_make(yyjson_get_str(version), yyjson_get_len(version)));
    yyjson_doc_free(doc);
    return own == NULL || &own->resource != r->custom->storage;
}
