#include "kube/object/cache/version_text.h"

#include <string.h>

#include "base/number.h"

/* Behind the next `what` in the text; 0 if there is none. */
static size_t after(struct kvs_view text, size_t from, const char *what)
{
    size_t len = strlen(what);
    const char *at = text.data;

    for (; from + len <= text.len; from++) {
        if (at[from] == what[0] && at[from + len - 1] == what[len - 1] &&
            memcmp(at + from, what, len) == 0) {
            return from + len;
        }
    }
    return 0;
}

static bool has_brace(struct kvs_view text, size_t from, size_t to)
{
    const char *at = text.data;

    return memchr(at + from, '{', to - from) != NULL || memchr(at + from, '}', to - from) != NULL;
}

/* Where an object as servers write it has its resourceVersion, or would have it: behind the uid,
 * up to which there are only strings. Quotes inside those are escaped, so what is found is no part
 * of one. False if the text looks otherwise. */
bool kube_version_find(struct kvs_view text, size_t *ret_begin, size_t *ret_end)
{
    static const char version[] = ",\"resourceVersion\":\"";
    size_t metadata = after(text, 0, "\"metadata\":{");
    size_t uid = metadata == 0 ? 0 : after(text, metadata, "\"uid\":\"");
    size_t end = uid == 0 ? 0 : after(text, uid, "\"");
    const char *at = text.data;

    if (end == 0 || at[end - 2] == '\\' || at[text.len - 1] != '}' ||
        has_brace(text, 1, metadata - 1) || has_brace(text, metadata, uid)) {
        return false;
    }
    *ret_begin = end;
    *ret_end = end;
    if (text.len - end > sizeof version && memcmp(at + end, version, sizeof version - 1) == 0) {
        *ret_end = after(text, end + sizeof version - 1, "\"");
    }
    return *ret_end > 0;
}

struct kvs_view kube_version_member(uint64_t revision, char to[KUBE_VERSION_MEMBER_MAX])
{
    char *end = number_put(stpcpy(to, ",\"resourceVersion\":\""), revision);

    *end++ = '"';
    return view_between(to, end);
}

struct rcbuf *kube_version_splice(struct kvs_view text, size_t begin, size_t end, uint64_t revision)
{
    const char *at = text.data;
    char version[KUBE_VERSION_MEMBER_MAX];
    size_t len = kube_version_member(revision, version).len;
    struct rcbuf *json = rcbuf_new(begin + len + text.len - end);

    if (json != NULL) {
        memcpy(json->data, at, begin);
        memcpy(json->data + begin, version, len);
        memcpy(json->data + begin + len, at + end, text.len - end);
    }
    return json;
}

void kube_version_append(struct buf *to, struct kvs_view text, size_t at, uint64_t revision)
{
    char version[KUBE_VERSION_MEMBER_MAX];

    (void)buf_reserve(to, text.len + sizeof version + 1); /* a response ends with a newline */
    buf_append(to, text.data, at);
    buf_append_view(to, kube_version_member(revision, version));
    buf_append_view(to, view_skip(text, at));
}
