/* Tables of the kinds of resource.k8s.io. */
#include "kube/object/printer/printer_int.h"

static const struct kube_column plain_columns[] = {PRINTER_NAME, PRINTER_AGE};

static void plain_cells(struct kube_row *row)
{
    kube_cell_name(row);
    kube_cell_age(row);
}

static const struct kube_column claim_columns[] = {
    PRINTER_NAME,
    {"State", "string", "", 0,
     PRINTER_SAYS("A summary of the current state (allocated, pending, reserved, etc.).")},
    PRINTER_AGE,
};

static void claim_cells(struct kube_row *row)
{
    struct printer_words states = {0};

    if (printer_str(row->object, "metadata.deletionTimestamp").len > 0) {
        printer_words_add(&states, VIEW_LITERAL("deleted"), NULL);
    }
    if (kube_json_is_set(printer_at(row->object, "status.allocation"))) {
        printer_words_add(&states, VIEW_LITERAL("allocated"), NULL);
    }
    if (!kube_json_is_empty(printer_at(row->object, "status.reservedFor"))) {
        printer_words_add(&states, VIEW_LITERAL("reserved"), NULL);
    }
    kube_cell_name(row);
    printer_cell_words(row, &states, ",", "pending");
    kube_cell_age(row);
}

static const struct kube_column slice_columns[] = {
    PRINTER_NAME,
    {"Node", "string", "", 0, PRINTER_DOC("resource.v1.ResourceSliceSpec", "nodeName")},
    {"Driver", "string", "", 0, PRINTER_DOC("resource.v1.ResourceSliceSpec", "driver")},
    {"Pool", "string", "", 0, PRINTER_DOC("resource.v1.ResourcePool", "name")},
    PRINTER_AGE,
};

static void slice_cells(struct kube_row *row)
{
    kube_cell_name(row);
    printer_cell_str(row, "spec.nodeName");
    printer_cell_str(row, "spec.driver");
    printer_cell_str(row, "spec.pool.name");
    kube_cell_age(row);
}

static const struct kube_column rule_columns[] = {
    PRINTER_NAME,
    {"Key", "string", "", 0, PRINTER_DOC("resource.v1.DeviceTaint", "key")},
    {"Value", "string", "", 0, PRINTER_DOC("resource.v1.DeviceTaint", "value")},
    {"Effect", "string", "", 0, PRINTER_DOC("resource.v1.DeviceTaint", "effect")},
    {"TimeAdded", "string", "", 0, PRINTER_DOC("resource.v1.DeviceTaint", "timeAdded")},
    PRINTER_AGE,
};

static void rule_cells(struct kube_row *row)
{
    kube_cell_name(row);
    printer_cell_str(row, "spec.taint.key");
    printer_cell_str(row, "spec.taint.value");
    printer_cell_str(row, "spec.taint.effect");
    kube_cell_since(row, printer_str(row->object, "spec.taint.timeAdded"));
    kube_cell_age(row);
}

const struct kube_printer printers_device[] = {
    PRINTER_OF(KUBE_RES_DEVICE_TAINT_RULE, rule_columns, rule_cells),
    PRINTER_OF(KUBE_RES_DEVICE_CLASS, plain_columns, plain_cells),
    PRINTER_OF(KUBE_RES_RESOURCE_CLAIM, claim_columns, claim_cells),
    PRINTER_OF(KUBE_RES_RESOURCE_CLAIM_TEMPLATE, plain_columns, plain_cells),
    PRINTER_OF(KUBE_RES_RESOURCE_SLICE, slice_columns, slice_cells),
    {0},
};
