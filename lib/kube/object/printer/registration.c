/* APIServices. */
#include "kube/object/printer/printer_int.h"

static const struct kube_column service_columns[] = {
    PRINTER_NAME,
    {"Service", "string", "", 0,
     PRINTER_SAYS("The reference to the service that hosts this API endpoint.")},
    {"Available", "string", "", 0, PRINTER_SAYS("Whether this service is available.")},
    PRINTER_AGE,
};

static void service_cells(struct kube_row *row)
{
    yyjson_mut_val *service = printer_at(row->object, "spec.service");
    yyjson_mut_val *condition =
        printer_with(printer_at(row->object, "status.conditions"), "type", "Available");
    struct kvs_view status = printer_str(condition, "status");
    struct kvs_view reason = printer_str(condition, "reason");
    struct buf text;

    kube_cell_name(row);
    buf_init(&text);
    if (yyjson_mut_is_obj(service)) {
        buf_append_view(&text, printer_str(service, "namespace"));
        buf_append_str(&text, "/");
        buf_append_view(&text, printer_str(service, "name"));
    } else {
        buf_append_str(&text, "Local");
    }
    kube_cell_buf(row, &text);
    buf_init(&text);
    buf_append_view(&text, condition == NULL ? view_str("Unknown") : status);
    if (condition != NULL && !view_equal_str(status, "True") && reason.len > 0) {
        buf_printf(&text, " (%.*s)", (int)reason.len, (const char *)reason.data);
    }
    kube_cell_buf(row, &text);
    kube_cell_age(row);
}

const struct kube_printer printers_registration[] = {
    PRINTER_OF(KUBE_RES_API_SERVICE, service_columns, service_cells),
    {0},
};
