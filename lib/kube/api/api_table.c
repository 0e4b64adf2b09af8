/* Tables: what kubectl shows, made of the kind's printer. */

#include "base/attr.h"
#include "base/view.h"
#include "kube/api/api_int.h"
#include "kube/api/api_row.h"
#include "kube/object/json/json.h"
#include "kube/object/kinds/workloads/autoscaler_annotations.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/printer/printer.h"

static unsigned table_minor(const struct api_call *c)
{
    return kube_gates_minor(kube_registry_gates(c->api->registry));
}

/* One for the whole answer, though a definition may change meanwhile. */
static const struct kube_printer *table_printer(struct api_call *c)
{
    const struct kube_resource *r = c->route.resource;

    if (c->printer == NULL) {
        c->printer = c->route.sub == KUBE_SUB_SCALE ? kube_printer_scale()
                     : r->custom != NULL            ? kube_printer_custom(c->arena, r)
                                                    : kube_printer_find(r, table_minor(c));
    }
    return c->printer != NULL ? c->printer : kube_printer_scale(); /* no memory for any answer */
}

static void table_text(const char *text, struct buf *to)
{
    yyjson_mut_val value = {0};

    (void)yyjson_mut_set_str(&value, text);
    if (kube_json_write(to, &value) != 0) {
        to->failed = true;
    }
}

static void table_columns(const struct kube_printer *p, struct buf *to)
{
    buf_append_str(to, "\"columnDefinitions\":[");
    for (size_t i = 0; i < p->n_columns; i++) {
        const struct kube_column *c = &p->columns[i];

        buf_append_str(to, i == 0 ? "{\"name\":" : ",{\"name\":");
        table_text(c->name, to);
        buf_append_str(to, ",\"type\":");
        table_text(c->type, to);
        buf_append_str(to, ",\"format\":");
        table_text(c->format, to);
        buf_append_str(to, ",\"description\":");
        table_text(kube_column_description(c), to);
        buf_printf(to, ",\"priority\":%u}", c->priority);
    }
    buf_append_str(to, "],");
}

bool api_table_check(const struct api_call *c, struct kube_status *status)
{
    static const char *const values[] = {"", "Metadata", "Object", "None"};
    struct kvs_view given = c->query.include_object;

    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        if (c->format != API_TABLE || view_equal_str(given, values[i])) {
            return true;
        }
    }
    kube_status_bad_request(status,
                            "Unable to convert to Table as requested: includeObject: Invalid "
                            "value: \"%.*s\": must be 'Metadata', 'Object', 'None', or empty",
                            (int)given.len, (const char *)given.data);
    return false;
}

/* Kubernetes keeps these as fields internally, and adds the annotations only to whole objects. */
static void table_drop_annotations(const struct kube_resource *r, yyjson_mut_val *object)
{
    yyjson_mut_val *annotations = kube_meta_annotations(object);

    if (r->custom != NULL) {
        return;
    }
    if (r->id == KUBE_RES_DAEMON_SET) {
        kube_json_remove(annotations, "deprecated.daemonset.template.generation");
    } else if (r->id == KUBE_RES_DEPLOYMENT) {
        kube_json_remove(annotations, "deprecated.deployment.rollback.to");
    } else if (r->id == KUBE_RES_HORIZONTAL_POD_AUTOSCALER) {
        autoscaler_annotations_remove(object);
    }
    if (yyjson_mut_obj_size(annotations) == 0) {
        kube_meta_remove(object, "annotations");
    }
}

static bool table_shows_objects(const struct api_call *c)
{
    return view_equal_str(c->query.include_object, "Object");
}

/* What follows the cells: nothing, the object, or its metadata. True in the last case: the caller
 * appends that and two closing braces. */
static bool table_object(const struct api_call *c, struct kvs_view json, struct buf *to)
{
    bool is_none = view_equal_str(c->query.include_object, "None");

    buf_append_str(to, "\"object\":");
    if (is_none || table_shows_objects(c)) {
        buf_append_view(to, is_none ? VIEW_LITERAL("null") : json);
        buf_append_str(to, "}");
        return false;
    }
    buf_append_str(to, "{\"kind\":\"PartialObjectMetadata\",\"apiVersion\":\"");
    buf_append_str(to, api_shape_version(c));
    buf_append_str(to, "\",\"metadata\":");
    return true;
}

static void table_conditions(const struct kube_printer *p, yyjson_mut_val *object, struct buf *to)
{
    const char *conditions = p->conditions == NULL ? NULL : p->conditions(object);

    if (conditions != NULL) {
        buf_append_str(to, "\"conditions\":");
        buf_append_str(to, conditions);
        buf_append_str(to, ",");
    }
}

/* NULL, and the buffer marked, if there is no memory: it was JSON when it was encoded. */
static yyjson_mut_doc *table_read(struct kvs_view json, struct buf *to)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;

    if (kube_json_read(json, &limits, kube_json_heap(), &doc, NULL) != 0) {
        to->failed = true;
        return NULL;
    }
    return doc;
}

static uint64_t table_now_ns(const struct api_call *c)
{
    const struct clock *clock = loop_clock(c->api->loop);

    return clock->wall_ns(clock->ctx);
}

/* `json` is the text of `object`. `item` (may be NULL) keeps the row. */
static void table_row(struct api_call *c,
                      yyjson_mut_val *object,
                      struct kvs_view json,
                      struct kube_item *item,
                      struct buf *to)
{
    const struct kube_printer *p = table_printer(c);
    struct kube_row row = {.object = object,
                           .now_ns = table_now_ns(c),
                           .minor = table_minor(c),
                           .to = to,
                           .printer = p};
    size_t begin = to->len;
    size_t cells_end;
    size_t metadata;

    buf_append_str(to, "{\"cells\":[");
    p->cells(&row);
    buf_append_str(to, "],");
    table_conditions(p, object, to);
    cells_end = to->len;
    if (!table_object(c, json, to)) {
        return;
    }
    metadata = to->len;
    table_drop_annotations(c->route.resource, object);
    if (kube_json_write(to, kube_json_get(object, "metadata")) != 0) {
        to->failed = true;
    }
    if (item != NULL && c->route.resource->custom == NULL) { /* their columns can change */
        api_row_keep(item, &row, begin, cells_end, metadata);
    }
    buf_append_str(to, "}}");
}

static void table_begin(const struct api_call *c, struct buf *to)
{
    buf_printf(to, "{\"kind\":\"Table\",\"apiVersion\":\"%s\",\"metadata\":", api_shape_version(c));
}

static void table_begin_rows(struct api_call *c, struct buf *to)
{
    buf_append_str(to, ",");
    /* Only the first event of a watch has the columns. That event chooses the printer. */
    if (c->route.action == KUBE_ACTION_WATCH && c->printer != NULL) {
        buf_append_str(to, "\"columnDefinitions\":null,");
    } else {
        table_columns(table_printer(c), to);
    }
    buf_append_str(to, "\"rows\":[");
}

void api_table_begin(struct api_call *c, const struct kube_list_facts *facts, struct buf *to)
{
    table_begin(c, to);
    kube_list_write_meta(facts, to);
    table_begin_rows(c, to);
}

static void
table_row_of(struct api_call *c, struct kvs_view json, struct kube_item *item, struct buf *to)
{
    yyjson_mut_doc *doc = table_read(json, to);

    if (doc != NULL) {
        table_row(c, yyjson_mut_doc_get_root(doc), json, item, to);
        yyjson_mut_doc_free(doc);
    }
}

void api_table_row(struct api_call *c, struct kvs_view object, struct buf *to)
{
    table_row_of(c, object, NULL, to);
}

void api_table_item(struct api_call *c, struct kube_item *item, struct buf *to)
{
    if (!api_row_cells(item, table_printer(c), table_now_ns(c), to)) {
        table_row_of(c, kube_item_json(item), item, to);
    } else if (table_object(c, table_shows_objects(c) ? kube_item_json(item) : view_make("", 0),
                            to)) {
        api_row_metadata(item, to);
        buf_append_str(to, "}}");
    }
}

void api_table_write(struct api_call *c,
                     struct kube_item *const *items,
                     size_t n,
                     const struct kube_list_facts *facts,
                     struct buf *to)
{
    api_table_begin(c, facts, to);
    for (size_t i = 0; i < n; i++) {
        buf_append_str(to, i == 0 ? "" : ",");
        api_table_item(c, items[i], to);
    }
    buf_append_str(to, "]}");
}

/* The version is that of the object, if it has one. */
static void table_write_version(yyjson_mut_val *object, struct buf *to)
{
    struct kvs_view version =
        kube_json_get_str(kube_json_get(object, "metadata"), "resourceVersion");

    buf_append_str(to, version.len == 0 ? "{" : "{\"resourceVersion\":\"");
    buf_append_view(to, version);
    buf_append_str(to, version.len == 0 ? "}" : "\"}");
}

void api_table_object(struct api_call *c, struct kvs_view object, struct buf *to)
{
    yyjson_mut_doc *doc = table_read(object, to);

    if (doc != NULL) {
        table_begin(c, to);
        table_write_version(yyjson_mut_doc_get_root(doc), to);
        table_begin_rows(c, to);
        table_row(c, yyjson_mut_doc_get_root(doc), object, NULL, to);
        buf_append_str(to, "]}");
        yyjson_mut_doc_free(doc);
    }
}
