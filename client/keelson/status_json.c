#include "status_json.h"

void status_add(yyjson_mut_val *checks, const char *name, bool is_good, const char *state)
{
    (void)yyjson_mut_arr_append(checks,
                                jsonf("{\"name\":%s,\"state\":%s,\"failed\":%s}", text_quoted(name),
                                      text_quoted(state), is_good ? "false" : "true"));
}

static yyjson_mut_val *measures_of(const char *text)
{
    yyjson_mut_val *measures = jsonf("[]");

    for (struct kvs_view item; !text_is(text, "none") && view_next_item(&text, &item);) {
        json_push(measures, text_of(item));
    }
    return measures;
}

yyjson_mut_val *status_result(const char *node,
                              bool is_healthy,
                              yyjson_mut_val *checks,
                              yyjson_mut_val *confinement)
{
    yyjson_mut_val *result =
        jsonf("{\"node\":%s,\"healthy\":%s}", text_quoted(node), is_healthy ? "true" : "false");

    json_set(result, "checks", checks);
    JSON_EACH_KEY(key, confinement) {
        const char *names = json_str(yyjson_mut_obj_iter_get_val(key), "");

        for (struct kvs_view name; view_next_item(&names, &name);) {
            json_set(json_object(result, "confinement"), text_of(view_trim_space(name)),
                     measures_of(json_str(key, "")));
        }
    }
    return result;
}
