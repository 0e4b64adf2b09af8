#include "log_line.h"

#include <stdbool.h>
#include <string.h>
#include <time.h>

#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/text/timestamp.h"

enum { NS_PER_MS = 1000000, MS_PER_S = 1000 };

#define NS_PER_S INT64_C(1000000000)

/* --- time ------------------------------------------------------------------------------------- */

/* What follows `key`, up to the next quote. */
static struct kvs_view quoted_after(struct kvs_view line, const char *key)
{
    const char *from = memmem(line.data, line.len, key, strlen(key));
    const char *end = (const char *)line.data + line.len;
    const char *quote;

    if (from == NULL) {
        return (struct kvs_view){0};
    }
    from += strlen(key);
    quote = memchr(from, '"', (size_t)(end - from));
    return quote == NULL ? (struct kvs_view){0} : (struct kvs_view){from, (size_t)(quote - from)};
}

int64_t log_line_time(struct kvs_view line)
{
    struct kvs_view text = {0};
    struct kube_time t;

    if (view_starts_with(line, "{")) {
        text = quoted_after(line, "\"ts\":\"");
    } else if (view_starts_with(line, "time=\"")) {
        text = quoted_after(line, "time=\"");
    }
    return text.len > 0 && kube_time_parse(text, &t, NULL) == 0 ? t.seconds * NS_PER_S + t.nanos
                                                                : LOG_LINE_NO_TIME;
}

/* --- what it says ----------------------------------------------------------------------------- */

static void add_level(struct buf *to, struct kvs_view level)
{
    if (view_equal(level, view_str("warning"))) {
        level.len = strlen("warn");
    }
    if (level.len > 0 && !view_equal(level, view_str("info"))) {
        buf_append_view(to, level);
        buf_append_str(to, ": ");
    }
}

static bool is_one_word(struct kvs_view text)
{
    const unsigned char *at = text.data;

    for (size_t i = 0; i < text.len; i++) {
        if (at[i] <= ' ' || at[i] == '"' || at[i] == '=') {
            return false;
        }
    }
    return text.len > 0;
}

static void add_value(struct buf *to, yyjson_mut_val *value)
{
    struct kvs_view text = kube_json_str(value);

    if (is_one_word(text)) {
        buf_append_view(to, text);
    } else {
        (void)!kube_json_write(to, value); /* it was read from JSON, or `to` is marked */
    }
}

static bool is_shown_first(struct kvs_view key)
{
    static const char *const keys[] = {"level", "ts", "caller", "msg"};

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (view_equal(key, view_str(keys[i]))) {
            return true;
        }
    }
    return false;
}

static bool add_json(struct buf *to, struct kvs_view line)
{
    struct kube_json_limits limits = {.bytes_max = line.len, .depth_max = KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc = NULL;
    yyjson_mut_val *root;
    bool ours;

    if (!view_starts_with(line, "{") ||
        kube_json_read(line, &limits, kube_json_heap(), &doc, NULL) != 0) {
        return false;
    }
    root = yyjson_mut_doc_get_root(doc);
    ours = kube_json_get_str(root, "msg").data != NULL;
    if (ours) {
        add_level(to, kube_json_get_str(root, "level"));
        buf_append_view(to, kube_json_get_str(root, "msg"));
        JSON_EACH_KEY(key, root) {
            if (!is_shown_first(kube_json_str(key))) {
                buf_append_u8(to, ' ');
                buf_append_view(to, kube_json_str(key));
                buf_append_u8(to, '=');
                add_value(to, yyjson_mut_obj_iter_get_val(key));
            }
        }
    }
    yyjson_mut_doc_free(doc);
    return ours;
}

/* The length of a value, with its quotes if it has them. */
static size_t value_len(struct kvs_view text)
{
    const char *at = text.data;
    size_t len = 0;

    if (!view_starts_with(text, "\"")) {
        const char *space = memchr(at, ' ', text.len);

        return space == NULL ? text.len : (size_t)(space - at);
    }
    for (len = 1; len < text.len && at[len] != '"'; len++) {
        len += at[len] == '\\';
    }
    return len < text.len ? len + 1 : text.len;
}

static void skip(struct kvs_view *text, size_t len)
{
    *text = view_make((const char *)text->data + len, text->len - len);
}

/* Takes `key=VALUE ` off the beginning of `text`. */
static bool take(struct kvs_view *text, const char *key, struct kvs_view *ret_value)
{
    if (!view_starts_with(*text, key)) {
        return false;
    }
    skip(text, strlen(key));
    *ret_value = (struct kvs_view){text->data, value_len(*text)};
    skip(text, ret_value->len);
    if (view_starts_with(*text, " ")) {
        skip(text, 1);
    }
    return true;
}

/* Only quotes and backslashes are taken back; other escapes are good to read. */
static void add_unquoted(struct buf *to, struct kvs_view text)
{
    const char *at = text.data;

    if (!view_starts_with(text, "\"") || text.len < 2) {
        buf_append_view(to, text);
        return;
    }
    for (size_t i = 1; i < text.len - 1; i++) {
        i += at[i] == '\\' && (at[i + 1] == '"' || at[i + 1] == '\\');
        buf_append_u8(to, (uint8_t)at[i]);
    }
}

/* What follows the message has the form that it is shown in. */
static bool add_logfmt(struct buf *to, struct kvs_view line)
{
    struct kvs_view time;
    struct kvs_view level;
    struct kvs_view message;

    if (!take(&line, "time=", &time) || !take(&line, "level=", &level) ||
        !take(&line, "msg=", &message)) {
        return false;
    }
    add_level(to, level);
    add_unquoted(to, message);
    if (line.len > 0) {
        buf_append_u8(to, ' ');
        buf_append_view(to, line);
    }
    return true;
}

bool log_line_is_routine(struct kvs_view line)
{
    struct kvs_view level = {0};
    struct kvs_view time;

    if (view_starts_with(line, "{")) {
        level = quoted_after(line, "\"level\":\"");
    } else if (take(&line, "time=", &time)) {
        (void)take(&line, "level=", &level);
    }
    return view_equal(level, view_str("info")) || view_equal(level, view_str("debug"));
}

/* --- the line --------------------------------------------------------------------------------- */

/* In UTF-8, those from 0x80 to 0x9f have the byte 0xc2 before them. */
static void add_harmless(struct buf *to, struct kvs_view text)
{
    const unsigned char *at = text.data;

    for (size_t i = 0; i < text.len; i++) {
        if (at[i] == '\n') {
            buf_append_str(to, "\\n");
        } else if ((at[i] < ' ' && at[i] != '\t') || at[i] == 0x7f) {
            buf_printf(to, "\\x%02x", at[i]);
        } else if (at[i] == 0xc2 && i + 1 < text.len && at[i + 1] < 0xa0) {
            buf_printf(to, "\\x%02x", at[++i]);
        } else {
            buf_append_u8(to, at[i]);
        }
    }
}

static void add_time(struct buf *to, int64_t time_ns)
{
    time_t seconds = (time_t)(time_ns / NS_PER_S);
    struct tm local = {0};
    char text[32];

    (void)localtime_r(&seconds, &local);
    (void)strftime(text, sizeof text, "%b %d %H:%M:%S", &local);
    buf_printf(to, "%s.%03d ", text, (int)(time_ns / NS_PER_MS % MS_PER_S));
}

void log_line_show(struct buf *to, int64_t time_ns, const char *part, struct kvs_view line)
{
    BUF(said);

    if (!add_json(&said, line) && !add_logfmt(&said, line)) {
        buf_append_view(&said, line);
    }
    add_time(to, time_ns);
    buf_append_str(to, part);
    buf_append_str(to, ": ");
    add_harmless(to, buf_view(&said));
    buf_append_u8(to, '\n');
    to->failed = to->failed || said.failed;
}
