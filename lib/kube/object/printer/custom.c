/* Columns of custom resources, as their definitions name them. */
#include "base/number.h"
#include "kube/object/custom/custom.h"
#include "kube/object/custom/go_value.h"
#include "kube/object/json/json_select.h"
#include "kube/object/printer/printer_int.h"

struct custom_printer {
    struct kube_printer printer;
    struct kube_column *columns;
    const char **paths; /* of the columns after the name */
};

static void custom_number(struct kube_row *row, yyjson_mut_val *value, bool is_integer)
{
    yyjson_mut_val number = {0};

    if (is_integer && yyjson_mut_is_real(value)) {
        kube_cell_int(row, number_to_int(yyjson_mut_get_real(value)));
        return;
    }
    number = *value;
    number.next = NULL;
    kube_cell_json(row, &number);
}

static void custom_text(struct kube_row *row, yyjson_mut_val *value)
{
    struct buf text;

    if (yyjson_mut_is_str(value)) {
        kube_cell_text(row, kube_json_str(value));
        return;
    }
    buf_init(&text);
    if (yyjson_mut_is_null(value)) {
        buf_append_str(&text, "<no value>");
    } else if (yyjson_mut_is_real(value)) {
        kube_go_real(&text, yyjson_mut_get_real(value));
    } else if (kube_json_write_go(&text, value) != 0) {
        text.failed = true;
    }
    kube_cell_buf(row, &text);
}

/* A value whose type differs from the column's is shown as null. */
static void custom_cell(struct kube_row *row, const struct kube_column *c, const char *path)
{
    yyjson_mut_val *value = kube_json_select(row->object, view_str(path));
    struct kvs_view type = view_str(c->type);

    if (value != NULL && view_equal_str(type, "string")) {
        custom_text(row, value);
    } else if (yyjson_mut_is_num(value) &&
               (view_equal_str(type, "integer") || view_equal_str(type, "number"))) {
        custom_number(row, value, view_equal_str(type, "integer"));
    } else if (yyjson_mut_is_bool(value) && view_equal_str(type, "boolean")) {
        kube_cell_bool(row, yyjson_mut_get_bool(value));
    } else if (yyjson_mut_is_str(value) && view_equal_str(type, "date")) {
        kube_cell_since(row, kube_json_str(value));
    } else {
        kube_cell_json(row, NULL);
    }
}

static void custom_cells(struct kube_row *row)
{
    const struct custom_printer *p = container_of(row->printer, struct custom_printer, printer);

    kube_cell_name(row);
    for (size_t i = 1; i < p->printer.n_columns; i++) {
        custom_cell(row, &p->columns[i], p->paths[i]);
    }
}

static const char *custom_description(struct arena *arena, const struct kube_custom_column *c)
{
    BUF(text);
    const char *kept;

    if (c->description[0] != '\0') {
        return c->description;
    }
    buf_printf(&text, "Custom resource definition column (in JSONPath format): %s", c->path);
    kept = text.failed ? NULL : arena_strndup(arena, (const char *)text.data, text.len);
    return kept == NULL ? "" : kept;
}

const struct kube_printer *kube_printer_custom(struct arena *arena, const struct kube_resource *r)
{
    static const struct kube_custom_column age = {
        .name = "Age",
        .type = "date",
        .format = "",
        .description = "",
        .path = ".metadata.creationTimestamp",
    };
    static const struct kube_column name = PRINTER_NAME;
    const struct kube_defined *defined = kube_defined_of(r);
    const struct kube_custom_column *from = defined->n_columns == 0 ? &age : defined->columns;
    size_t n = 1 + (defined->n_columns == 0 ? 1 : defined->n_columns);
    struct custom_printer *p = arena_calloc(arena, 1, sizeof *p);

    if (p != NULL) {
        p->columns = arena_calloc(arena, n, sizeof *p->columns);
        p->paths = arena_calloc(arena, n, sizeof(const char *));
    }
    if (p == NULL || p->columns == NULL || p->paths == NULL) {
        return NULL;
    }
    p->columns[0] = name;
    for (size_t i = 1; i < n; i++, from++) {
        p->columns[i] = (struct kube_column){.name = from->name,
                                             .type = from->type,
                                             .format = from->format,
                                             .priority = from->priority,
                                             .description = custom_description(arena, from)};
        p->paths[i] = from->path;
    }
    p->printer =
        (struct kube_printer){.columns = p->columns, .n_columns = n, .cells = custom_cells};
    return &p->printer;
}
