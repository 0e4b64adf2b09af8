#include "kube/control/cloud/message.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/view.h"
#include "kube/object/json/json.h"

enum { UNKNOWN_METHOD = -32601 };

_Static_assert(CLOUD_MESSAGE_MAX <= KUBE_JSON_BYTES_MAX, "a controller can read every answer");

void cloud_message_write(struct buf *to,
                         uint64_t id,
                         struct kvs_view method,
                         struct kvs_view params)
{
    buf_printf(to, "{\"jsonrpc\":\"2.0\",\"id\":%" PRIu64 ",\"method\":", id);
    buf_append_json(to, method);
    if (params.len > 0) {
        buf_append_str(to, ",\"params\":");
        buf_append_view(to, params);
    }
    buf_append_str(to, "}\n");
}

static void take_error(yyjson_mut_val *why, struct cloud_message *m)
{
    struct kvs_view text = kube_json_get_str(why, "message");

    text = text.len > 0 ? text : VIEW_LITERAL("no reason was given");
    (void)snprintf(m->why, sizeof m->why, "%.*s", (int)text.len, (const char *)text.data);
    m->is_error = true;
    m->is_unknown_method = kube_json_get_int(why, "code", 0) == UNKNOWN_METHOD;
    buf_append_str(&m->json, "{\"message\":");
    buf_append_json(&m->json, text);
    buf_append_str(&m->json, "}");
}

static int take(yyjson_mut_val *root, struct cloud_message *m, struct kvs_error *error)
{
    yyjson_mut_val *id = kube_json_get(root, "id");
    yyjson_mut_val *result = kube_json_get(root, "result");
    yyjson_mut_val *why = kube_json_get(root, "error");

    if (!yyjson_mut_is_uint(id)) {
        return error_set(error, KVS_E_MALFORMED, "the response has no valid \"id\"");
    }
    m->id = yyjson_mut_get_uint(id);
    if (kube_json_is_set(why)) {
        take_error(why, m);
        return 0;
    }
    if (result == NULL) {
        return error_set(error, KVS_E_MALFORMED,
                         "the response has neither \"result\" nor \"error\"");
    }
    if (!yyjson_mut_is_obj(result) && !yyjson_mut_is_null(result)) {
        return error_set(error, KVS_E_MALFORMED, "\"result\" is neither an object nor null");
    }
    return kube_json_write(&m->json, result);
}

int cloud_message_read(struct kvs_view line,
                       struct cloud_message *ret_message,
                       struct kvs_error *error)
{
    const struct kube_json_limits limits = {CLOUD_MESSAGE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;
    int err;

    *ret_message = (struct cloud_message){.id = 0};
    buf_init(&ret_message->json);
    err = kube_json_read(line, &limits, kube_json_heap(), &doc, error);
    if (err == 0) {
        err = take(yyjson_mut_doc_get_root(doc), ret_message, error);
        yyjson_mut_doc_free(doc);
    }
    return err == KVS_E_TOO_LONG ? KVS_E_MALFORMED : err;
}

void cloud_lines_fini(struct cloud_lines *l)
{
    buf_fini(&l->begun);
}

int cloud_lines_next(struct cloud_lines *l, struct kvs_view *data, struct kvs_view *ret_line)
{
    const char *from = data->data;
    const char *end = data->len == 0 ? NULL : memchr(from, '\n', data->len);
    size_t len = end == NULL ? data->len : (size_t)(end - from);

    if (l->is_whole) { /* the caller has read it */
        buf_clear(&l->begun);
        l->is_whole = false;
    }
    if (data->len == 0) {
        return KVS_E_AGAIN;
    }
    if (l->begun.len + len > CLOUD_MESSAGE_MAX) {
        return KVS_E_TOO_LONG;
    }
    *data = view_make(from + len + (end != NULL), data->len - len - (end != NULL));
    if (end != NULL && l->begun.len == 0) {
        *ret_line = view_make(from, len);
        return 0;
    }
    buf_append(&l->begun, from, len);
    l->is_whole = end != NULL;
    *ret_line = buf_view(&l->begun);
    return l->is_whole ? 0 : KVS_E_AGAIN;
}
