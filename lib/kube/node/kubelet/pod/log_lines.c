#include "kube/node/kubelet/pod/log_lines.h"

#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/json/json.h"

struct parts {
    struct kvs_view time;
    struct kvs_view text;
    bool whole; /* it ends the line */
};

/* Consumes a word and the space after it. */
static struct kvs_view next_word(struct kvs_view *line)
{
    const char *at = line->data;
    const char *blank = line->len > 0 ? memchr(at, ' ', line->len) : NULL;
    size_t len = blank != NULL ? (size_t)(blank - at) : line->len;
    struct kvs_view word = view_make(at, len);

    *line = view_make(at + len + (blank != NULL), line->len - len - (blank != NULL));
    return word;
}

/* Tags may have more than one part: "P:...". */
static struct parts parts_of(struct kvs_view line)
{
    struct kvs_view time = next_word(&line);
    struct kvs_view tag;

    (void)next_word(&line); /* the stream: stdout and stderr are merged */
    tag = next_word(&line);
    return (struct parts){
        .time = time, .text = line, .whole = tag.len == 0 || *(const char *)tag.data != 'P'};
}

static bool is_before(struct kvs_view time, const struct kube_time *since)
{
    struct kube_time t;

    if ((since->seconds == 0 && since->nanos == 0) || kube_time_parse(time, &t, NULL) != 0) {
        return false;
    }
    return t.seconds < since->seconds || (t.seconds == since->seconds && t.nanos < since->nanos);
}

/* False once the byte limit is reached. */
static bool lines_put(struct kubelet_log_lines *l, struct kvs_view text, struct buf *to)
{
    if (l->left_bytes >= 0 && (int64_t)text.len > l->left_bytes) {
        text.len = (size_t)l->left_bytes;
    }
    buf_append_view(to, text);
    if (l->left_bytes >= 0) {
        l->left_bytes -= (int64_t)text.len;
    }
    return l->left_bytes != 0;
}

/* Always prints nine fractional digits, as upstream does, even if the runtime wrote fewer. */
static bool lines_put_time(struct kubelet_log_lines *l, struct kvs_view time, struct buf *to)
{
    char seconds[KUBE_TIME_TEXT_MAX];
    char text[KUBE_TIME_TEXT_MAX + 16];
    struct kube_time t;
    size_t len;

    if (kube_time_parse(time, &t, NULL) != 0) {
        return lines_put(l, time, to) && lines_put(l, view_str(" "), to);
    }
    len = kube_time_print(t, seconds);
    (void)snprintf(text, sizeof text, "%.*s.%09dZ ", (int)len - 1, seconds, t.nanos);
    return lines_put(l, view_str(text), to);
}

static bool lines_put_parts(struct kubelet_log_lines *l, struct parts p, struct buf *to)
{
    bool begins = !l->in_line;

    if (is_before(p.time, &l->since)) {
        return true;
    }
    l->in_line = !p.whole;
    return (!l->timestamps || !begins || lines_put_time(l, p.time, to)) &&
           lines_put(l, p.text, to) && (!p.whole || lines_put(l, view_str("\n"), to));
}

/* `line` has no newline. An invalid line in Docker's format is skipped. */
static bool lines_take(struct kubelet_log_lines *l, struct kvs_view line, struct buf *to)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc;
    struct parts p;
    bool more;

    if (line.len == 0 || *(const char *)line.data != '{') {
        return lines_put_parts(l, parts_of(line), to);
    }
    if (kube_json_read(line, &limits, kube_json_heap(), &doc, NULL) != 0) {
        return true;
    }
    p.time = kube_json_get_str(yyjson_mut_doc_get_root(doc), "time");
    p.text = kube_json_get_str(yyjson_mut_doc_get_root(doc), "log");
    p.whole = p.text.len > 0 && ((const char *)p.text.data)[p.text.len - 1] == '\n';
    p.text.len -= p.whole;
    more = lines_put_parts(l, p, to);
    yyjson_mut_doc_free(doc);
    return more;
}

bool kubelet_log_lines_feed(struct kubelet_log_lines *l, struct kvs_view bytes, struct buf *to)
{
    const char *at = bytes.data;
    const char *end = at + bytes.len;
    const char *stop;
    bool more = l->left_bytes != 0;

    if (l->plain) {
        return lines_put(l, bytes, to);
    }
    while (more && at < end && (stop = memchr(at, '\n', (size_t)(end - at))) != NULL) {
        struct kvs_view line = view_make(at, (size_t)(stop - at));

        if (l->rest.len > 0) {
            buf_append_view(&l->rest, line);
            line = buf_view(&l->rest);
        }
        more = lines_take(l, line, to);
        buf_clear(&l->rest);
        at = stop + 1;
    }
    if (more && at < end) {
        buf_append(&l->rest, at, (size_t)(end - at));
    }
    return more;
}

void kubelet_log_lines_fini(struct kubelet_log_lines *l)
{
    buf_fini(&l->rest);
}

int64_t kubelet_log_lines_from_end(struct kvs_view bytes, bool at_end, int64_t *lines)
{
    const char *start = bytes.data;
    const char *at = start + bytes.len;

    /* The file's final newline does not start another line. */
    if (at_end && at > start && at[-1] == '\n') {
        at--;
    }
    while (at > start) {
        at--;
        if (*at == '\n') {
            (*lines)--;
            if (*lines <= 0) {
                return at + 1 - start;
            }
        }
    }
    return -1;
}

void kubelet_log_lines_last(struct kvs_view end, int64_t lines, size_t most, struct buf *to)
{
    struct kubelet_log_lines l = {.left_bytes = -1};
    int64_t from = kubelet_log_lines_from_end(end, true, &lines);
    size_t skipped = from > 0 ? (size_t)from : 0;
    BUF(text);
    size_t len;

    (void)kubelet_log_lines_feed(&l, view_make((const char *)end.data + skipped, end.len - skipped),
                                 &text);
    len = text.len < most ? text.len : most;
    if (len > 0) {
        buf_append(to, text.data + text.len - len, len);
    }
    kubelet_log_lines_fini(&l);
}
