/* The reports on the store's contents: keys by prefix, one value, and changes. */
#include "base/utf8.h"
#include "forward.h"
#include "site.h"

enum { ENTRIES_MAX = 200, BATCH_KEYS = 200, BATCHES_MAX = 16 };

/* The first key after all that have this prefix; "\0" means that there is none. */
static struct kvs_view prefix_end(struct kvs_view prefix)
{
    uint8_t *end = (uint8_t *)text_of(prefix);

    for (size_t len = prefix.len; len > 0; len--) {
        if (++end[len - 1] != 0) {
            return view_make(end, len);
        }
    }
    return view_make("", 1);
}

static const char *range_of(struct kvs_view from, struct kvs_view prefix)
{
    return textf("\"key\":\"%s\",\"range_end\":\"%s\"",
                 text_base64(from.len > 0 ? from : view_make("", 1)),
                 text_base64(prefix_end(prefix)));
}

static const char *quoted(struct kvs_view bytes)
{
    BUF(text);

    buf_append_json(&text, text_valid(bytes));
    return text_take(&text).data;
}

struct listing {
    struct report *report;
    const char *member;
    struct kvs_view prefix;
    struct kvs_view from; /* the first key that is not listed yet */
    bool has_more;
    yyjson_mut_val *entries;
};

static bool set_count(const struct listing *l, yyjson_mut_val *entry, struct kvs_view prefix)
{
    struct answer a = store_ask(l->report, l->member, "/v3/kv/range",
                                textf("{%s,\"count_only\":true}", range_of(prefix, prefix)));

    json_set(entry, "count", jsonf("%lld", json_decimal(a.json, "count")));
    return a.is_pending || report_needs(l->report, a);
}

/* A prefix that continues after the batch is counted by the store and then skipped, so that few of
 * its keys are transferred. */
static bool list_batch(struct listing *l)
{
    struct answer a = store_ask(
        l->report, l->member, "/v3/kv/range",
        textf("{%s,\"keys_only\":true,\"limit\":%d}", range_of(l->from, l->prefix), BATCH_KEYS));
    struct kvs_view group = {0};
    yyjson_mut_val *entry = NULL;
    unsigned count = 0;

    if (!report_needs(l->report, a)) {
        return false;
    }
    JSON_EACH(kv, json_find(a.json, "kvs")) {
        struct kvs_view key = text_from_base64(json_str(kv, "key"));
        const char *slash = key.len > l->prefix.len ? memchr((const char *)key.data + l->prefix.len,
                                                             '/', key.len - l->prefix.len)
                                                    : NULL;

        if (group.len > 0 && view_has_prefix(key, group)) {
            (void)yyjson_mut_set_uint(json_find(entry, "count"), ++count);
            continue;
        }
        if (yyjson_mut_arr_size(l->entries) == ENTRIES_MAX) {
            return true;
        }
        if (slash != NULL) {
            group = view_between(key.data, slash + 1);
            count = 1;
            entry = jsonf("{\"key\":%s,\"count\":1}", quoted(group));
            l->from = prefix_end(group);
        } else {
            group.len = 0;
            entry = jsonf("{\"key\":%s,\"revision\":%lld,\"version\":%lld}", quoted(key),
                          json_decimal(kv, "mod_revision"), json_decimal(kv, "version"));
            l->from = view_make(text_of(key), key.len + 1);
        }
        (void)yyjson_mut_arr_append(l->entries, entry);
    }
    l->has_more = yyjson_mut_is_true(json_find(a.json, "more"));
    return !l->has_more || group.len == 0 || set_count(l, entry, group);
}

void report_keys(struct report *r)
{
    yyjson_mut_val *body = jsonf("{\"entries\":[],\"next\":null}");
    struct listing l = {.report = r,
                        .prefix = report_param(r, "prefix"),
                        .from = text_from_base64(text_of(report_param(r, "from"))),
                        .has_more = true,
                        .entries = json_find(body, "entries")};

    if (l.from.data == NULL || (l.from.len > 0 && !view_has_prefix(l.from, l.prefix))) {
        report_fail(r, 400, "BadRequest", "`from` is not a `next` of this prefix");
        return;
    }
    l.from = l.from.len > 0 ? l.from : l.prefix;
    if (!site_require(r, SITE_CONTENTS, &l.member) || !set_count(&l, body, l.prefix)) {
        return;
    }
    for (int i = 0; l.has_more && i < BATCHES_MAX && yyjson_mut_arr_size(l.entries) < ENTRIES_MAX;
         i++) {
        if (!list_batch(&l)) {
            return;
        }
    }
    if (l.has_more) {
        json_set_str(body, "next", text_base64(l.from));
    }
    report_reply(r, body);
}

void report_value(struct report *r)
{
    struct kvs_view key = report_param(r, "key");
    bool is_hidden =
        !view_equal_str(report_param(r, "reveal"), "1") &&
        (view_starts_with(key, "/registry/secrets/") || !view_starts_with(key, "/registry/"));
    struct kvs_view value;
    yyjson_mut_val *body;
    yyjson_mut_val *kv;
    const char *member;
    struct answer a;
    bool is_text;

    if (key.len == 0) {
        report_fail(r, 400, "BadRequest", "`key` is missing");
        return;
    }
    if (!site_require(r, SITE_CONTENTS, &member)) {
        return;
    }
    a = store_ask(r, member, "/v3/kv/range", textf("{\"key\":\"%s\"}", text_base64(key)));
    if (!report_needs(r, a)) {
        return;
    }
    kv = yyjson_mut_arr_get_first(json_find(a.json, "kvs"));
    if (kv == NULL) {
        report_fail(r, 404, "NotFound", "the key does not exist");
        return;
    }
    value = text_from_base64(json_str(kv, "value"));
    is_text = value.data != NULL && strlen(value.data) == value.len && utf8_is_valid(value);
    body = jsonf("{\"key\":%s,\"revision\":%lld,\"size\":%zu,\"hidden\":%s,\"encoding\":\"%s\"}",
                 quoted(key), json_decimal(kv, "mod_revision"), value.len,
                 is_hidden ? "true" : "false", is_text ? "text" : "base64");
    json_set(body, "value",
             is_hidden ? jsonf("null")
             : is_text ? yyjson_mut_str(json_doc(), value.data)
                       : json_find(kv, "value"));
    report_reply(r, body);
}

void report_changes(struct report *r)
{
    struct kvs_view prefix = report_param(r, "prefix");
    struct question watch = {.path = "/v3/watch",
                             .body = textf("{\"create_request\":{%s}}", range_of(prefix, prefix))};
    struct net_addr member;

    if (site_require(r, SITE_CONTENTS, &watch.url)) {
        struct kvs_view request = report_request(r, watch, &member);

        forward_changes(r->dashboard, r->call, &member, request);
        r->call = NULL;
    }
}
