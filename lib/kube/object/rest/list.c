#include "kube/object/rest/list.h"

#include <inttypes.h>
#include <string.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/json/json_member.h"

enum { TOKEN_BYTES_MAX = 4096 };

static const char token_version[] = "meta.k8s.io/v1";

/* Lists of custom objects have `continue` on their last page, too. */
static void list_write_meta(const struct kube_list_facts *facts, bool is_custom, struct buf *to)
{
    buf_printf(to, "{\"resourceVersion\":\"%" PRIu64 "\"", facts->revision);
    if (facts->continue_token.len > 0) {
        buf_append_str(to, ",\"continue\":\"");
        buf_append_view(to, facts->continue_token);
        buf_append_str(to, "\"");
        if (facts->remaining > 0) {
            buf_printf(to, ",\"remainingItemCount\":%" PRIu64, facts->remaining);
        }
    } else if (is_custom) {
        buf_append_str(to, ",\"continue\":\"\"");
    }
    buf_append_str(to, "}");
}

void kube_list_write_meta(const struct kube_list_facts *facts, struct buf *to)
{
    list_write_meta(facts, false, to);
}

void kube_list_begin(const struct kube_resource *r,
                     const struct kube_list_facts *facts,
                     struct buf *to)
{
    bool is_custom = r->custom != NULL;

    buf_printf(to, "{\"kind\":\"%s%s\",\"apiVersion\":\"%s%s%s\",\"metadata\":",
               is_custom ? r->custom->list_kind : r->kind, is_custom ? "" : "List", r->group,
               r->group[0] == '\0' ? "" : "/", r->version);
    list_write_meta(facts, is_custom, to);
    buf_append_str(to, ",\"items\":[");
}

void kube_list_type(const struct kube_resource *r, struct buf *to)
{
    buf_printf(to, "{\"kind\":\"%s\",\"apiVersion\":\"%s%s%s\",", r->kind, r->group,
               r->group[0] == '\0' ? "" : "/", r->version);
}

size_t kube_list_typed(struct kvs_view json, struct kvs_view type)
{
    return json.len > type.len && memcmp(json.data, type.data, type.len) == 0 ? type.len : 0;
}

void kube_list_add(struct kvs_view json, struct kvs_view type, bool is_first, struct buf *to)
{
    size_t skip = kube_list_typed(json, type);

    buf_append_str(to, is_first ? "" : ",");
    buf_append_str(to, skip == 0 ? "" : "{");
    buf_append(to, (const char *)json.data + skip, json.len - skip);
}

/* --- tokens: {"v":"meta.k8s.io/v1","rv":7,"start":"name\0"} in base64 for URLs, unpadded ------ */

static void token_write_json(const struct kube_continue *c, struct buf *to)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *token = yyjson_mut_obj(doc);
    bool ok = yyjson_mut_obj_add_str(doc, token, "v", token_version) &&
              yyjson_mut_obj_add_sint(doc, token, "rv", c->revision) &&
              yyjson_mut_obj_add_strn(doc, token, "start", c->start.data, c->start.len);

    if (!ok || kube_json_write(to, token) != 0) {
        to->failed = true;
    }
    yyjson_mut_doc_free(doc);
}

void kube_continue_write(const struct kube_continue *c, struct buf *to)
{
    struct buf json;
    char *text;
    size_t len;

    buf_init(&json);
    token_write_json(c, &json);
    len = base64_size(json.len);
    text = json.failed ? NULL : (char *)buf_reserve(to, len);
    if (text == NULL) {
        to->failed = true;
        buf_fini(&json);
        return;
    }
    base64_encode(text, buf_view(&json));
    buf_fini(&json);
    while (len > 0 && text[len - 1] == '=') {
        len--;
    }
    for (size_t i = 0; i < len; i++) {
        text[i] = text[i] == '+' ? '-' : text[i] == '/' ? '_' : text[i];
    }
    to->len += len;
}

static int token_refuse(struct kube_status *status, const char *why)
{
    kube_status_bad_request(status, "invalid continue token: continue key is not valid: %s", why);
    return KVS_E_INVALID;
}

/* The bytes of the token; NULL if it is not base64 (or too long for one of ours). */
static int token_decode(struct arena *arena, struct kvs_view token, struct kvs_view *ret_json)
{
    size_t padded = (token.len + 3) / 4 * 4;
    char *text = arena_alloc(arena, padded);
    uint8_t *json = arena_alloc(arena, padded + 3);
    size_t bad_at;
    size_t len;

    if (text == NULL || json == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < padded; i++) {
        char c = i < token.len ? ((const char *)token.data)[i] : '=';

        text[i] = c == '-' ? '+' : c == '_' ? '/' : c;
    }
    if (!base64_decode(json, view_make(text, padded), &len, &bad_at)) {
        return KVS_E_INVALID;
    }
    *ret_json = view_make(json, len);
    return 0;
}

static int token_read(struct arena *arena,
                      yyjson_mut_val *token,
                      struct kube_continue *ret_continue,
                      struct kube_status *status)
{
    yyjson_mut_val *revision = kube_json_get(token, "rv");
    struct kvs_view start = kube_json_get_str(token, "start");

    if (!kube_json_is(token, "v", token_version)) {
        return token_refuse(status, "server does not recognize this encoded version");
    }
    if (!yyjson_mut_is_int(revision) || yyjson_mut_get_sint(revision) == 0 ||
        yyjson_mut_get_sint(revision) < -1) {
        return token_refuse(status,
                            "incorrect encoded start resourceVersion (version meta.k8s.io/v1)");
    }
    if (start.len == 0) {
        return token_refuse(status, "encoded start key empty (version meta.k8s.io/v1)");
    }
    ret_continue->revision = yyjson_mut_get_sint(revision);
    return arena_copy(arena, start, &ret_continue->start);
}

int kube_continue_parse(struct arena *arena,
                        struct kvs_view token,
                        struct kube_continue *ret_continue,
                        struct kube_status *status)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_error error = {0};
    struct kvs_view json;
    yyjson_mut_doc *doc;
    int err = token.len > TOKEN_BYTES_MAX ? KVS_E_INVALID : token_decode(arena, token, &json);

    if (err == KVS_E_INVALID) {
        return token_refuse(status, "illegal base64 data");
    }
    if (err != 0) {
        return err;
    }
    err = kube_json_read(json, &limits, kube_json_heap(), &doc, &error);
    if (err != 0) {
        return err == KVS_E_NOMEM ? err : token_refuse(status, error.msg);
    }
    err = token_read(arena, yyjson_mut_doc_get_root(doc), ret_continue, status);
    yyjson_mut_doc_free(doc);
    return err;
}
