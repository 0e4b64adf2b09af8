#include "kube/api/upkeep/definition_status.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/codec/decode.h"
#include "kube/object/json/edit.h"
#include "kube/object/managed/managed_fields.h"
#include "kube/object/meta/object_meta.h"

/* --- the object ------------------------------------------------------------------------------- */

static void outline_copy(
    struct kube_edit *e, yyjson_mut_val *to, yyjson_val *from, const char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        yyjson_val *value = yyjson_obj_get(from, names[i]);

        if (value != NULL) {
            edit_put(e, to, names[i], yyjson_val_mut_copy(e->doc, value));
        }
    }
}

yyjson_mut_val *kube_definition_outline(yyjson_mut_doc *doc, yyjson_doc *from)
{
    static const char *const beside[] = {"kind", "apiVersion", "metadata", "status"};
    static const char *const of_spec[] = {"group", "names"};
    yyjson_val *whole = yyjson_doc_get_root(from);
    struct kube_edit e = {.doc = doc};
    yyjson_mut_val *object = edit_new(&e);

    outline_copy(&e, object, whole, beside, ARRAY_LEN(beside));
    outline_copy(&e, edit_object(&e, object, "spec"), yyjson_obj_get(whole, "spec"), of_spec,
                 ARRAY_LEN(of_spec));
    return e.failed ? NULL : object;
}

static int status_manage(struct kube_definition_writer *w,
                         yyjson_mut_doc *doc,
                         const struct kube_message *type,
                         yyjson_mut_val *old,
                         yyjson_mut_val *outline)
{
    const struct clock *clock = loop_clock(kube_registry_loop(w->registry));
    const struct kube_manager manager = {.doc = doc,
                                         .type = type,
                                         .name = VIEW_LITERAL("kube-apiserver"),
                                         .api_version = VIEW_LITERAL("apiextensions.k8s.io/v1"),
                                         .subresource = "status",
                                         .now_s =
                                             (int64_t)(clock->wall_ns(clock->ctx) / 1000000000),
                                         .has_status = true};

    return kube_managed_update(&manager, old, outline);
}

/* In normal form the outline has its members in the order in which they are stored. */
static int status_join(yyjson_mut_val *outline, yyjson_doc *from, struct buf *to)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(outline);
    const char *separator = "{";
    yyjson_mut_val *key;
    char *spec;
    size_t len;
    int err = 0;

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        buf_append_str(to, separator);
        separator = ",";
        err = kube_json_write(to, key);
        buf_append_str(to, ":");
        if (err != 0 || !yyjson_mut_equals_str(key, "spec")) {
            err = err != 0 ? err : kube_json_write(to, yyjson_mut_obj_iter_get_val(key));
            continue;
        }
        spec = yyjson_val_write_opts(yyjson_obj_get(yyjson_doc_get_root(from), "spec"), 0,
                                     kube_json_heap(), &len, NULL);
        if (spec == NULL) {
            return KVS_E_NOMEM;
        }
        buf_append(to, spec, len);
        kvs_free(spec);
    }
    buf_append_str(to, "}");
    return to->failed ? KVS_E_NOMEM : err;
}

static int status_build(struct kube_definition_writer *w,
                        yyjson_doc *from,
                        yyjson_mut_doc *doc,
                        yyjson_mut_val *old,
                        yyjson_mut_val *outline)
{
    const struct kube_resource *r = w->cache->resource;
    const struct kube_message *type = kube_kind_message(
        kube_kind_find(view_str(r->group), view_str(r->version), view_str(r->kind)));
    struct kube_report report;
    int err = status_manage(w, doc, type, old, outline);

    kube_report_init(&report, false);
    err = err != 0 ? err : kube_decode(doc, type, outline, &report);
    kube_report_fini(&report);
    kube_meta_remove(outline, "resourceVersion"); /* the revision of the write replaces it */
    return err != 0 ? err : status_join(outline, from, &w->value);
}

/* --- writing ---------------------------------------------------------------------------------- */

static void status_end(struct kube_definition_writer *w, bool ok)
{
    buf_fini(&w->key);
    buf_fini(&w->value);
    w->busy = false;
    w->cb(w, ok);
}

static void status_seen(struct kube_cache_wait *wait)
{
    status_end(container_of(wait, struct kube_definition_writer, wait), true);
}

/* A writer that lost a conflict also reconciles again. */
static void status_written(struct kube_store_write *write)
{
    struct kube_definition_writer *w = container_of(write, struct kube_definition_writer, write);

    if (write->status != 0 || w->is_stopped) {
        status_end(w, false);
        return;
    }
    w->wait.cb = status_seen;
    w->is_waiting = true;
    kube_registry_wait(w->registry, w->cache, &w->wait, write->revision);
}

int kube_definition_write(struct kube_definition_writer *w,
                          const struct kube_item *item,
                          yyjson_doc *from,
                          yyjson_mut_doc *doc,
                          yyjson_mut_val *old,
                          yyjson_mut_val *outline)
{
    int err;

    kvs_assert(!w->busy);
    buf_init(&w->key);
    buf_init(&w->value);
    buf_printf(&w->key, "%s%s/", kube_registry_prefix(w->registry), w->cache->resource->storage);
    buf_append_view(&w->key, item->key);
    err = status_build(w, from, doc, old, outline);
    if (err == 0) {
        w->write = (struct kube_store_write){.cb = status_written,
                                             .op = KUBE_STORE_PUT,
                                             .key = buf_view(&w->key),
                                             .value = buf_view(&w->value),
                                             .expected = item->revision};
        err = w->key.failed ? KVS_E_NOMEM
                            : kube_store_write(kube_registry_store(w->registry), &w->write);
    }
    w->is_waiting = false;
    w->busy = err == 0;
    if (err != 0) {
        buf_fini(&w->key);
        buf_fini(&w->value);
    }
    return err;
}

bool kube_definition_writer_stop(struct kube_definition_writer *w)
{
    w->is_stopped = true;
    if (w->busy && w->is_waiting) {
        kube_cache_wait_cancel(&w->wait);
        buf_fini(&w->key);
        buf_fini(&w->value);
        w->busy = false;
    }
    return !w->busy;
}
