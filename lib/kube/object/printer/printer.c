/* Which printer a resource has, and the default one. */
#include "kube/object/printer/printer.h"

#include "kube/object/printer/printer_int.h"
#include "kube/object/schema/schema.h"
#include "kube/object/text/timestamp.h"

/* ---- any kind ---- */

static const struct kube_column any_columns[] = {
    PRINTER_NAME,
    {"Created At", "date", "", 0, PRINTER_META("ObjectMeta"), "creationTimestamp"},
};

static void created_cell(struct kube_row *row)
{
    struct kvs_view text = printer_str(row->object, "metadata.creationTimestamp");
    struct kube_time at;
    char created[KUBE_TIME_TEXT_MAX];
    size_t len;

    if (text.len == 0 || kube_time_parse(text, &at, NULL) != 0) {
        kube_cell_text(row, VIEW_LITERAL("0001-01-01T00:00:00Z")); /* Go's zero time */
        return;
    }
    len = kube_time_print(at, created);
    kube_cell_text(row, view_make(created, len));
}

static void any_cells(struct kube_row *row)
{
    kube_cell_name(row);
    created_cell(row);
}

static const struct kube_printer any_printer = PRINTER_OF(KUBE_RES_OTHER, any_columns, any_cells);

/* ---- custom resource definitions ---- */

static const struct kube_column definition_columns[] = {
    PRINTER_NAME,
    {"Scope", "string", "", 0, PRINTER_SAYS("Whether objects belong to a namespace.")},
    {"Versions", "string", "", 0, PRINTER_SAYS("The versions that are served.")},
    {"Created At", "date", "", 0, PRINTER_META("ObjectMeta"), "creationTimestamp"},
    {"Group", "string", "", 1, PRINTER_SAYS("The API group of the objects.")},
    {"Kind", "string", "", 1, PRINTER_SAYS("The kind of the objects.")},
    {"ShortNames", "string", "", 1, PRINTER_SAYS("Abbreviations of the resource's name.")},
    {"Established", "boolean", "", 1, PRINTER_SAYS("Whether the resource is served.")},
};

static void versions_cell(struct kube_row *row)
{
    struct printer_words versions = {0};
    struct buf text;

    JSON_EACH(version, printer_at(row->object, "spec.versions")) {
        if (printer_true(version, "served")) {
            printer_words_add(&versions, printer_str(version, "name"), version);
        }
    }
    printer_words_sort(&versions);
    buf_init(&text);
    for (size_t i = 0; i < versions.count; i++) {
        buf_append_str(&text, i == 0 ? "" : ",");
        buf_append_view(&text, versions.items[i].text);
        buf_append_str(&text, printer_true(versions.items[i].value, "storage") ? "(storage)" : "");
    }
    text.failed = text.failed || versions.failed;
    kube_cell_buf(row, &text);
    printer_words_fini(&versions);
}

static void definition_cells(struct kube_row *row)
{
    struct printer_words short_names = {0};

    kube_cell_name(row);
    printer_cell_str(row, "spec.scope");
    versions_cell(row);
    created_cell(row);
    printer_cell_str(row, "spec.group");
    printer_cell_str(row, "spec.names.kind");
    printer_words_add_list(&short_names, printer_at(row->object, "spec.names.shortNames"));
    printer_cell_words(row, &short_names, ",", "");
    kube_cell_bool(row,
                   printer_condition(printer_at(row->object, "status.conditions"), "Established"));
}

static const struct kube_printer definition_printer =
    PRINTER_OF(KUBE_RES_CUSTOM_RESOURCE_DEFINITION, definition_columns, definition_cells);

/* ---- scale ---- */

static const struct kube_column scale_columns[] = {
    {"Name", "string", "", 0, PRINTER_META("ObjectMeta"), "name"},
    {"Desired", "integer", "", 0, PRINTER_DOC("autoscaling.v1.ScaleSpec", "replicas")},
    {"Available", "integer", "", 0, PRINTER_DOC("autoscaling.v1.ScaleStatus", "replicas")},
    PRINTER_AGE,
};

static void scale_cells(struct kube_row *row)
{
    kube_cell_name(row);
    printer_cell_int(row, "spec.replicas");
    printer_cell_int(row, "status.replicas");
    kube_cell_age(row);
}

static const struct kube_printer scale_printer =
    PRINTER_OF(KUBE_RES_OTHER, scale_columns, scale_cells);

const struct kube_printer *kube_printer_scale(void)
{
    return &scale_printer;
}

/* ---- all ---- */

static const struct kube_printer *const printers[] = {
    printers_pod,          printers_workload,  printers_batch,       printers_core,
    printers_node,         printers_event,     printers_network,     printers_endpoints,
    printers_storage,      printers_csi,       printers_policy,      printers_flow,
    printers_access,       printers_admission, printers_autoscaling, printers_usage,
    printers_registration, printers_device,
};

const struct kube_printer *kube_printer_find(const struct kube_resource *r, unsigned minor)
{
    for (size_t i = 0; i < sizeof printers / sizeof printers[0]; i++) {
        for (const struct kube_printer *p = printers[i]; p->id != KUBE_RES_OTHER; p++) {
            if (p->id == r->id && (p->last_minor == 0 || minor <= p->last_minor)) {
                return p;
            }
        }
    }
    return r->id == definition_printer.id && minor >= 37 ? &definition_printer : &any_printer;
}

void kube_printer_write(const struct kube_printer *p,
                        yyjson_mut_val *object,
                        uint64_t now_ns,
                        unsigned minor,
                        struct buf *to)
{
    struct kube_row row = {
        .object = object, .now_ns = now_ns, .minor = minor, .to = to, .printer = p};

    p->cells(&row);
}

const char *kube_column_description(const struct kube_column *c)
{
    const struct kube_message *m;
    const struct kube_field *f;

    if (c->field == NULL) {
        return c->description;
    }
    m = kube_message_find(view_str(c->description));
    f = m == NULL ? NULL : kube_field_named(m, view_str(c->field));
    return f == NULL ? "" : kube_field_doc(f);
}
