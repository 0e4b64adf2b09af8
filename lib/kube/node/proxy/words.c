#include "kube/node/proxy/words.h"

#include <string.h>

#include "base/alloc.h"
#include "base/view.h"

bool words_line(struct kvs_view *text, struct kvs_view *ret_line)
{
    const char *at = text->data;
    const char *end = text->len == 0 ? NULL : memchr(at, '\n', text->len);

    if (end == NULL) {
        return false;
    }
    *ret_line = view_make(at, (size_t)(end - at));
    *text = view_make(end + 1, text->len - ret_line->len - 1);
    return true;
}

bool words_next(struct kvs_view *line, struct kvs_view *ret_word)
{
    const char *at = line->data;
    const char *end = at + line->len;
    const char *stop;

    while (at < end && *at == ' ') {
        at++;
    }
    stop = at == end ? NULL : memchr(at, ' ', (size_t)(end - at));
    stop = stop == NULL ? end : stop;
    *ret_word = view_make(at, (size_t)(stop - at));
    *line = view_make(stop, (size_t)(end - stop));
    return ret_word->len > 0;
}

uint32_t words_number(struct kvs_view word)
{
    const char *at = word.data;
    uint32_t n = 0;

    for (size_t i = 0; i < word.len; i++) {
        if (at[i] < '0' || at[i] > '9') {
            return 0;
        }
        n = n * 10 + (uint32_t)(at[i] - '0');
    }
    return n;
}

bool words_endpoint(struct kvs_view word, struct proxy_target *ret_target)
{
    const char *at = word.data;
    const char *colon = word.len == 0 ? NULL : memrchr(at, ':', word.len);
    size_t bracket = word.len > 0 && at[0] == '[' ? 1 : 0;

    if (colon == NULL || (size_t)(colon - at) < 2 * bracket) {
        return false;
    }
    *ret_target = (struct proxy_target){
        .port = (uint16_t)words_number(view_make(colon + 1, word.len - (size_t)(colon + 1 - at)))};
    return kube_ip_parse(view_make(at + bracket, (size_t)(colon - at) - 2 * bracket),
                         &ret_target->ip);
}

struct proxy_target *words_endpoints(struct kvs_view line, size_t *ret_n)
{
    struct proxy_target *all = kvs_calloc(line.len / 8 + 1, sizeof *all);
    struct kvs_view word;
    size_t n = 0;

    while (words_next(&line, &word)) {
        n += words_endpoint(word, &all[n]);
    }
    *ret_n = n;
    return all;
}
