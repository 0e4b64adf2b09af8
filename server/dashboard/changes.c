#include "changes.h"

enum { LINE_BYTES_MAX = 1 << 20 }; /* several thousand changes in one revision */

static bool write_events(struct buf *to, yyjson_mut_val *result)
{
    if (result == NULL || yyjson_mut_is_true(json_find(result, "canceled"))) {
        return false;
    }
    if (yyjson_mut_is_true(json_find(result, "created"))) {
        buf_printf(to, "{\"type\":\"READY\",\"revision\":%lld}\n",
                   json_decimal(result, "header.revision"));
    }
    JSON_EACH(event, json_find(result, "events")) {
        buf_printf(to, "{\"type\":\"%s\",\"revision\":%lld,\"version\":%lld,\"size\":%lld,\"key\":",
                   kube_json_is(event, "type", "DELETE") ? "DELETE" : "PUT",
                   json_decimal(event, "kv.mod_revision"), json_decimal(event, "kv.version"),
                   json_decimal(event, "kv.value"));
        buf_append_json(to, text_valid(text_from_base64(json_str(event, "kv.key"))));
        buf_append_str(to, "}\n");
    }
    return true;
}

bool changes_feed(struct changes *c, struct kvs_view data, struct kvs_view *ret_lines)
{
    const uint8_t *bytes = data.data;
    BUF(lines);
    bool ok = true;

    for (size_t i = 0; ok && i < data.len; i++) {
        if (c->in_value && bytes[i] != '"') {
            c->value_digits += bytes[i] != '=';
        } else if (c->in_value) {
            buf_printf(&c->line, "%zu\"", c->value_digits * 3 / 4);
            c->in_value = false;
            c->value_digits = 0;
        } else if (bytes[i] != '\n') {
            buf_append_u8(&c->line, bytes[i]);
            c->in_value = view_ends_with(buf_view(&c->line), "\"value\":\"");
            ok = !c->line.failed && c->line.len < LINE_BYTES_MAX;
        } else if (c->line.len > 0) {
            ok = write_events(&lines, json_find(json_parse(buf_view(&c->line)), "result"));
            buf_clear(&c->line);
        }
    }
    *ret_lines = text_take(&lines);
    return ok;
}
