/* Texts that grow in an arena. */
#include "cel/text_int.h"

#include <string.h>

#include "base/utf8.h"
#include "base/view.h"

bool text_add(struct text_builder *b, struct kvs_view more)
{
    if (b->has_failed) {
        return false;
    }
    if (b->len + more.len > b->capacity) {
        size_t capacity = (b->len + more.len) * 2;
        char *text = arena_alloc(b->run->arena, capacity);

        if (text == NULL) {
            b->has_failed = true;
            return false;
        }
        if (b->len > 0) {
            memcpy(text, b->text, b->len);
        }
        b->text = text;
        b->capacity = capacity;
    }
    if (more.len > 0) {
        memcpy(b->text + b->len, more.data, more.len);
    }
    b->len += more.len;
    return true;
}

struct cel_value text_value(const struct text_builder *b)
{
    return b->has_failed ? cel_no_memory(b->run) : cel_string(view_make(b->text, b->len));
}

struct cel_value cel_string_of_bytes(struct cel_run *run, struct kvs_view bytes)
{
    struct text_builder out = {.run = run};
    char character[UTF8_MAX];
    size_t len;

    if (utf8_is_valid(bytes)) {
        return cel_string(bytes);
    }
    for (size_t at = 0; at < bytes.len; at += len) {
        size_t size = utf8_put(character, utf8_at(bytes, at, &len));

        if (!text_add(&out, view_make(character, size))) {
            break;
        }
    }
    return text_value(&out);
}
