#include "base/metrics_filter.h"

#include "base/search.h"
#include "base/view.h"

static struct kvs_view line_name(const char *line, size_t len)
{
    size_t from = len > 7 && line[0] == '#' ? 7 : 0; /* "# HELP ", "# TYPE " */
    size_t to = from;

    while (to < len && line[to] != ' ' && line[to] != '{') {
        to++;
    }
    return view_make(line + from, to - from);
}

void metrics_filter(struct buf *page, const char *names)
{
    bool in_listed = false; /* series follow the comments of their metric */
    size_t kept = 0;

    if (names == NULL || page->failed) {
        return;
    }
    for (size_t at = 0; at < page->len;) {
        const char *line = (const char *)page->data + at;
        const char *end = memchr(line, '\n', page->len - at);
        size_t len = end == NULL ? page->len - at : (size_t)(end - line) + 1;

        if (line[0] == '#') {
            in_listed = view_is_listed(line_name(line, len), names);
        }
        if (!in_listed) {
            memmove(page->data + kept, line, len);
            kept += len;
        }
        at += len;
    }
    page->len = kept;
}
