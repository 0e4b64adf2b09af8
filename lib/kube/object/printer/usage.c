/* Resource usage of nodes and pods, with the columns of metrics-server 0.7. */
#include "kube/object/printer/printer_int.h"
#include "kube/object/text/quantity.h"

static const struct kube_column usage_columns[] = {
    PRINTER_NAME,
    {"cpu", "string", "quantity", 0, PRINTER_SAYS("CPU in use, in cores.")},
    {"memory", "string", "quantity", 0, PRINTER_SAYS("Memory in use, in bytes.")},
    {"Window", "string", "duration", 0, PRINTER_SAYS("The time over which CPU use was measured.")},
};

static void node_usage_cells(struct kube_row *row)
{
    kube_cell_name(row);
    printer_cell_str_or(row, "usage.cpu", "0");
    printer_cell_str_or(row, "usage.memory", "0");
    printer_cell_str(row, "window");
}

/* The sum over the pod's containers. */
static void pod_usage_cell(struct kube_row *row, const char *path)
{
    yyjson_mut_val *containers = kube_json_get(row->object, "containers");
    struct kube_quantity sum = {0};
    char text[KUBE_QUANTITY_TEXT_MAX];
    yyjson_mut_val *container;
    size_t i;
    size_t n;

    yyjson_mut_arr_foreach(containers, i, n, container)
    {
        struct kube_quantity one;

        if (kube_quantity_parse(printer_str(container, path), &one, NULL) == 0) {
            kube_quantity_add(&sum, &one);
        }
    }
    n = kube_quantity_print(&sum, text);
    kube_cell_text(row, view_make(text, n));
}

static void pod_usage_cells(struct kube_row *row)
{
    kube_cell_name(row);
    pod_usage_cell(row, "usage.cpu");
    pod_usage_cell(row, "usage.memory");
    printer_cell_str(row, "window");
}

const struct kube_printer printers_usage[] = {
    PRINTER_OF(KUBE_RES_NODE_METRICS, usage_columns, node_usage_cells),
    PRINTER_OF(KUBE_RES_POD_METRICS, usage_columns, pod_usage_cells),
    {0},
};
