#include "tile.h"

yyjson_mut_val *tile_add(yyjson_mut_val *list, const char *kind, const char *name)
{
    yyjson_mut_val *tile =
        jsonf("{\"kind\":\"%s\",\"name\":%s,\"health\":\"unknown\",\"reason\":\"\","
              "\"memoryBytes\":null,\"requests\":null}",
              kind, text_quoted(name));

    (void)yyjson_mut_arr_append(list, tile);
    return tile;
}

void tile_health(yyjson_mut_val *tile, bool is_ok, const char *problem)
{
    json_set_str(tile, "health", is_ok ? "ok" : "failing");
    json_set_str(tile, "reason", is_ok ? "" : problem);
}

void tile_unknown(yyjson_mut_val *tile, const char *why)
{
    json_set_str(tile, "health", "unknown");
    json_set_str(tile, "reason", why);
}

void tile_probe(yyjson_mut_val *tile, struct answer a)
{
    if (a.status / 100 == 4) {
        tile_unknown(tile, a.problem);
    } else {
        tile_health(tile, a.ok, a.problem);
    }
}

void tile_ready(yyjson_mut_val *tile, yyjson_mut_val *object)
{
    tile_health(tile, false, "it is not ready");
    JSON_EACH(condition, json_find(object, "status.conditions")) {
        const char *message = json_str(condition, "message");

        if (kube_json_is(condition, "type", "Ready")) {
            tile_health(tile, kube_json_is(condition, "status", "True"),
                        *message != '\0' ? message : "it is not ready");
        }
    }
}

void tile_number(yyjson_mut_val *tile, const char *name, double number)
{
    json_set(tile, name, number < 0 ? jsonf("null") : jsonf("%.0f", number));
}

void tile_metrics(yyjson_mut_val *tile, struct answer a)
{
    tile_number(tile, "memoryBytes", a.sums[0]);
    tile_number(tile, "requests", a.sums[1]);
}
