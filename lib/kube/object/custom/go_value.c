#include "kube/object/custom/go_value.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/text/quote.h"

void kube_go_real(struct buf *to, double number)
{
    char text[40];
    int digits = 0;
    long exponent;

    do { /* the fewest digits that read as the same number */
        (void)snprintf(text, sizeof text, "%.*e", digits, number);
    } while (strtod(text, NULL) != number && ++digits < 17);
    exponent = strtol(strchr(text, 'e') + 1, NULL, 10);
    if (exponent >= -4 && exponent < 6) {
        int behind = digits > exponent ? digits - (int)exponent : 0;

        (void)snprintf(text, sizeof text, "%.*f", behind, number);
    }
    buf_append_str(to, text);
}

static void print_number(struct buf *to, yyjson_mut_val *value)
{
    if (yyjson_mut_is_real(value)) {
        kube_go_real(to, yyjson_mut_get_real(value));
    } else if (yyjson_mut_is_uint(value)) {
        buf_printf(to, "%llu", (unsigned long long)yyjson_mut_get_uint(value));
    } else {
        buf_printf(to, "%lld", (long long)yyjson_mut_get_sint(value));
    }
}

static void print_list(struct buf *to, yyjson_mut_val *list)
{
    const char *between = "";

    buf_append_str(to, "[]interface {}{");
    JSON_EACH(value, list) {
        buf_append_str(to, between);
        kube_go_value(to, value);
        between = ", ";
    }
    buf_append_str(to, "}");
}

static void print_map(struct buf *to, yyjson_mut_val *map)
{
    const char *between = "";

    buf_append_str(to, "map[string]interface {}{");
    JSON_EACH_KEY(key, map) {
        buf_append_str(to, between);
        kube_quote(to, kube_json_str(key));
        buf_append_str(to, ":");
        kube_go_value(to, yyjson_mut_obj_iter_get_val(key));
        between = ", ";
    }
    buf_append_str(to, "}");
}

void kube_go_value(struct buf *to, yyjson_mut_val *value)
{
    switch (yyjson_mut_get_type(value)) {
    case YYJSON_TYPE_NUM:
        print_number(to, value);
        break;
    case YYJSON_TYPE_STR:
        kube_quote(to, kube_json_str(value));
        break;
    case YYJSON_TYPE_BOOL:
        buf_append_str(to, yyjson_mut_get_bool(value) ? "true" : "false");
        break;
    case YYJSON_TYPE_ARR:
        print_list(to, value);
        break;
    case YYJSON_TYPE_OBJ:
        print_map(to, value);
        break;
    default:
        buf_append_str(to, "interface {}(nil)");
        break;
    }
}

struct kube_bad_value kube_go_bad_value(struct buf *scratch, yyjson_mut_val *value)
{
    if (!kube_json_is_set(value)) {
        return kube_bad_null();
    }
    if (yyjson_mut_is_str(value)) {
        return kube_bad_string(kube_json_str(value));
    }
    buf_clear(scratch);
    kube_go_value(scratch, value);
    return kube_bad_text(buf_view(scratch));
}
