#include "kube/object/kinds/texts.h"

#include <string.h>

#include "base/among.h"
#include "kube/object/codec/decode.h"
#include "kube/object/json/lists.h"
#include "kube/object/text/quote.h"
#include "kube/object/kinds/versions.h"

struct kvs_view check_text_of(yyjson_mut_val *value)
{
    struct kvs_view text = kube_json_str(value);

    return text.data == NULL ? view_str("") : text;
}

/* --- choices ---------------------------------------------------------------------------------- */

void check_plain_choice(const struct check *c,
                        const char *name,
                        const char *const *supported,
                        size_t n)
{
    struct kube_path path = kube_path_child(c->path, name);
    struct kvs_view text = check_text_of(kube_json_get(c->object, name));

    if (!view_is_among(text, supported, n)) {
        kube_errors_not_supported(c->errors, &path, kube_bad_string(text), supported, n);
    }
}

void check_choice(const struct check *c, const char *name, const char *const *supported, size_t n)
{
    if (kube_json_is_set(kube_json_get(c->object, name))) {
        check_plain_choice(c, name, supported, n);
    }
}

/* --- grammars --------------------------------------------------------------------------------- */

void check_always(const struct check *c, const char *name, kube_name_fn grammar)
{
    check_text(c, name, check_text_of(kube_json_get(c->object, name)), grammar);
}

void check_if_set(const struct check *c, const char *name, kube_name_fn grammar)
{
    if (kube_json_is_set(kube_json_get(c->object, name))) {
        check_always(c, name, grammar);
    }
}

void check_filled(const struct check *c, const char *name, const char *why, kube_name_fn grammar)
{
    if (kube_json_get_str(c->object, name).len == 0) {
        check_need(c, name, why);
    } else {
        check_always(c, name, grammar);
    }
}

void check_say_joined(const struct check *c,
                      struct kvs_view text,
                      const struct kube_name_messages *messages,
                      const char *between)
{
    BUF(why);

    for (size_t i = 0; i < messages->count; i++) {
        buf_append_str(&why, i == 0 ? "" : between);
        buf_append_str(&why, messages->text[i]);
    }
    buf_append_u8(&why, '\0');
    if (why.failed) {
        c->errors->failed = true;
    } else {
        kube_errors_invalid(c->errors, c->path, kube_bad_string(text), (const char *)why.data);
    }
}

/* --- lists ------------------------------------------------------------------------------------ */

void check_item(const struct check *item, kube_name_fn grammar)
{
    struct kvs_view text = check_text_of(item->object);
    struct kube_name_messages messages;

    if (!grammar(text, &messages)) {
        kube_errors_names(item->errors, item->path, text, &messages);
    }
}

void check_item_once(const struct check *item)
{
    struct kvs_view text = check_text_of(item->object);

    if (check_seen_text(item, text)) {
        kube_errors_duplicate(item->errors, item->path, kube_bad_string(text));
    }
}

bool check_list_has(yyjson_mut_val *list, const char *text)
{
    return kube_json_list_has(list, view_str(text));
}

void check_annotated_list(const struct check *annotations,
                          const char *key,
                          size_t message,
                          check_item_fn *fn)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_view text = kube_json_get_str(annotations->object, key);
    yyjson_mut_doc *doc = annotations->change->doc;
    struct check holder = *annotations;
    struct kube_report report;
    yyjson_mut_val *list = NULL;
    yyjson_mut_arr_iter it;
    yyjson_mut_val *item;
    int err;

    if (text.len == 0) {
        return;
    }
    err = kube_json_read_into(doc, text, &limits, &list, NULL);
    if (err == 0 && !yyjson_mut_is_arr(list) && !yyjson_mut_is_null(list)) {
        err = KVS_E_INVALID;
    }
    it = yyjson_mut_arr_iter_with(err == 0 ? list : NULL);
    kube_report_init(&report, false);
    while (err == 0 && (item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = kube_decode(doc, kube_message_at(message), item, &report);
    }
    kube_report_fini(&report);
    holder.object = yyjson_mut_obj(doc);
    if (err == 0 && yyjson_mut_obj_add_val(doc, holder.object, key, list)) {
        check_each(&holder, key, fn, NULL);
    } else if (err == 0 || err == KVS_E_NOMEM) {
        annotations->errors->failed = true;
    } else {
        kube_errors_invalid(annotations->errors, annotations->path, kube_bad_string(view_str(key)),
                            "must be a JSON list of objects");
    }
}

void check_say_list(const struct check *c, const char *name, const char *type, const char *why)
{
    static const char plain[] = "[]string";
    BUF(list);
    struct buf text;

    buf_init(&text);
    check_print_list(&list, kube_json_get(c->object, name));
    buf_append_str(&text, "[]");
    buf_append_str(&text, type);
    if (list.failed) {
        text.failed = true;
    } else {
        buf_append(&text, list.data + sizeof plain - 1, list.len - (sizeof plain - 1));
    }
    check_say_text(c, name, &text, why);
}

/* --- special names ---------------------------------------------------------------------------- */

static struct kvs_view lower_case(const struct check *c, struct kvs_view text)
{
    char *lower = arena_alloc(&c->errors->arena, text.len + 1);

    if (lower == NULL) {
        c->errors->failed = true;
        return text;
    }
    for (size_t i = 0; i < text.len; i++) {
        char letter = ((const char *)text.data)[i];

        lower[i] = (char)(letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter);
    }
    return view_make(lower, text.len);
}

void check_driver_name(const struct check *c, const char *name)
{
    enum { DRIVER_MAX_BYTES = 63 };
    struct kvs_view text = check_text_of(kube_json_get(c->object, name));
    struct kube_path path = kube_path_child(c->path, name);
    struct kube_name_messages messages;

    if (!check_required(c, name) && check_since(c, 35)) {
        return;
    }
    if (text.len > DRIVER_MAX_BYTES) {
        kube_errors_too_long(c->errors, &path, DRIVER_MAX_BYTES);
    }
    if (!kube_name_dns1123_subdomain(lower_case(c, text), &messages)) {
        kube_errors_names(c->errors, &path, text, &messages);
    }
}

static bool is_http_path(struct kvs_view text)
{
    static const char marks[] = "/-._~%!$&'()*+,;=:";

    for (size_t i = 0; i < text.len; i++) {
        char c = ((const char *)text.data)[i];
        bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');

        if (!plain && (c == '\0' || strchr(marks, c) == NULL)) {
            return false;
        }
    }
    return true;
}

void check_domain_path(const struct check *c, const char *name)
{
    struct kvs_view text = kube_json_get_str(c->object, name);
    const char *start = text.data;
    const char *slash = text.len == 0 ? NULL : memchr(start, '/', text.len);
    struct kvs_view path;

    if (!check_required(c, name)) {
        return;
    }
    if (slash == NULL || slash == start || slash + 1 == start + text.len) {
        check_say(c, name, kube_bad_string(text),
                  "must be a domain-prefixed path (such as \"acme.io/foo\")");
        return;
    }
    check_text(c, name, view_make(start, (size_t)(slash - start)), kube_name_dns1123_subdomain);
    path = view_make(slash + 1, text.len - (size_t)(slash + 1 - start));
    if (!is_http_path(path)) {
        check_say(c, name, kube_bad_string(path),
                  "Invalid path (regex used for validation is "
                  "'[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+')");
    }
}

void check_reference(const struct check *ref, const char *kind_missing, const char *name_missing)
{
    check_filled(ref, "kind", kind_missing, kube_name_path_segment);
    check_filled(ref, "name", name_missing, kube_name_path_segment);
}
