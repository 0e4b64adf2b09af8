/* Searching in texts, and the extension `strings`. Indexes count code points. */
#include <string.h>

#include "base/utf8.h"
#include "base/view.h"
#include "cel/collection.h"
#include "cel/library.h"
#include "cel/text_int.h"

/* ---- costs ---- */

/* Each place of the text may begin what is looked for. */
static CEL_COST(each_place)
{
    return cel_cost_part(cel_size(&args[0]), 0.1) * cel_cost_part(cel_size(&args[1]), 0.1);
}

static CEL_COST_AHEAD(each_place_ahead)
{
    return cel_range_multiply(cel_range_part(args[0].size, 0.1), cel_range_part(args[1].size, 0.1));
}

static CEL_COST(text_size)
{
    return cel_cost_part(cel_size(&args[0]), 0.1);
}

static CEL_COST_AHEAD(second_ahead)
{
    return cel_range_part(args[1].size, 0.1);
}

/* Each character may be escaped, and there are two quotes. */
static CEL_COST_AHEAD(quote_ahead)
{
    struct cel_range size = args[0].size;

    *ret_size = cel_range_add((struct cel_range){size.min, cel_range_add(size, size).max},
                              (struct cel_range){2, 2});
    return cel_range_part(size, 0.1);
}

static const struct cel_cost cost_contains = {each_place, each_place_ahead};
static const struct cel_cost cost_affix = {text_size, second_ahead};
static const struct cel_cost cost_quote = {text_size, quote_ahead};

/* ---- searching ---- */

#define SUM_BASE 16777619U

/* Where `what` begins in `text`, from `from` on; SIZE_MAX if nowhere. */
static size_t find(struct kvs_view text, struct kvs_view what, size_t from)
{
    const char *at = text.data;
    const char *found;

    if (what.len == 0) {
        return from;
    }
    if (from >= text.len) {
        return SIZE_MAX;
    }
    found = memmem(at + from, text.len - from, what.data, what.len);
    return found == NULL ? SIZE_MAX : (size_t)(found - at);
}

static struct kvs_view part(struct kvs_view text, size_t from, size_t to)
{
    return view_make((const char *)text.data + from, to - from);
}

static CEL_FUNCTION(contains)
{
    return cel_bool(find(args[0].u.text, args[1].u.text, 0) != SIZE_MAX);
}

static CEL_FUNCTION(starts_with)
{
    struct kvs_view text = args[0].u.text;
    struct kvs_view what = args[1].u.text;

    return cel_bool(what.len <= text.len && view_equal(part(text, 0, what.len), what));
}

static CEL_FUNCTION(ends_with)
{
    struct kvs_view text = args[0].u.text;
    struct kvs_view what = args[1].u.text;

    return cel_bool(what.len <= text.len &&
                    view_equal(part(text, text.len - what.len, text.len), what));
}

static const struct cel_function matching[] = {
    {"(string).contains(string) -> bool", contains, &cost_contains, 0},
    {"(string).startsWith(string) -> bool", starts_with, &cost_affix, 0},
    {"(string).endsWith(string) -> bool", ends_with, &cost_affix, 0},
};

const struct cel_library cel_matching = {matching, ARRAY_LEN(matching)};

/* ---- by index: all of them count code points ---- */

static struct cel_value out_of_range(struct cel_run *run, int64_t index)
{
    return cel_fail(run, "index out of range: %lld", (long long)index);
}

/* The byte where code point `index` begins; false if the text has none, not even as its end. */
static bool offset_of(struct kvs_view text, int64_t index, size_t *ret_offset)
{
    if (index < 0 || (uint64_t)index > utf8_len(text)) {
        return false;
    }
    *ret_offset = utf8_offset(text, 0, (size_t)index);
    return true;
}

static CEL_FUNCTION(char_at)
{
    struct kvs_view text = args[0].u.text;
    size_t from;

    if (!offset_of(text, args[1].u.integer, &from)) {
        return out_of_range(run, args[1].u.integer);
    }
    return cel_string(part(text, from, utf8_offset(text, from, 1)));
}

static CEL_FUNCTION(index_of)
{
    struct kvs_view text = args[0].u.text;
    size_t at = 0;

    if (n > 2 && !offset_of(text, args[2].u.integer, &at)) {
        return out_of_range(run, args[2].u.integer);
    }
    at = find(text, args[1].u.text, at);
    return cel_int(at == SIZE_MAX ? -1 : (int64_t)utf8_len(part(text, 0, at)));
}

/* A sum that moves on by one byte to the left at no cost (Rabin and Karp). */
static uint32_t sum_of(const unsigned char *at, size_t len)
{
    uint32_t sum = 0;

    for (size_t i = len; i-- > 0;) {
        sum = sum * SUM_BASE + at[i];
    }
    return sum;
}

/* Where `what` begins last, not after `at`. */
static size_t find_last(struct kvs_view text, struct kvs_view what, size_t at)
{
    const unsigned char *bytes = text.data;
    uint32_t wanted = sum_of(what.data, what.len);
    uint32_t leaving = 1; /* what the byte weighs that is behind the end now */
    uint32_t sum;

    if (what.len > text.len || what.len == 0) {
        return what.len == 0 ? at : SIZE_MAX;
    }
    if (at > text.len - what.len) {
        at = text.len - what.len;
    }
    for (size_t i = 0; i < what.len; i++) {
        leaving *= SUM_BASE;
    }
    sum = sum_of(bytes + at, what.len);
    while (sum != wanted || memcmp(bytes + at, what.data, what.len) != 0) {
        if (at == 0) {
            return SIZE_MAX;
        }
        at--;
        sum = sum * SUM_BASE + bytes[at] - leaving * bytes[at + what.len];
    }
    return at;
}

static CEL_FUNCTION(last_index_of)
{
    struct kvs_view text = args[0].u.text;
    size_t at = text.len;

    if (n > 2 && !offset_of(text, args[2].u.integer, &at)) {
        return out_of_range(run, args[2].u.integer);
    }
    if (!cel_step(run, text.len + args[1].u.text.len)) {
        return cel_stop(run, "operation cancelled: too much work");
    }
    at = find_last(text, args[1].u.text, at);
    return cel_int(at == SIZE_MAX ? -1 : (int64_t)utf8_len(part(text, 0, at)));
}

static CEL_FUNCTION(substring)
{
    struct kvs_view text = args[0].u.text;
    size_t from;
    size_t to = text.len;

    if (!offset_of(text, args[1].u.integer, &from)) {
        return out_of_range(run, args[1].u.integer);
    }
    if (n > 2 && !offset_of(text, args[2].u.integer, &to)) {
        return out_of_range(run, args[2].u.integer);
    }
    return to < from ? cel_fail(run, "invalid substring range. start: %lld, end: %lld",
                                (long long)args[1].u.integer, (long long)args[2].u.integer)
                     : cel_string(part(text, from, to));
}

/* ---- changing ---- */

static struct cel_value with_case(struct cel_run *run, struct kvs_view text, char first, char flip)
{
    char *copy = arena_strndup(run->arena, text.len == 0 ? "" : text.data, text.len);

    if (copy == NULL) {
        return cel_no_memory(run);
    }
    for (size_t i = 0; i < text.len; i++) {
        copy[i] = (char)(copy[i] >= first && copy[i] <= first + 25 ? copy[i] ^ flip : copy[i]);
    }
    return cel_string(view_make(copy, text.len));
}

static CEL_FUNCTION(lower_ascii)
{
    return with_case(run, args[0].u.text, 'A', 'a' ^ 'A');
}

static CEL_FUNCTION(upper_ascii)
{
    return with_case(run, args[0].u.text, 'a', 'a' ^ 'A');
}

static CEL_FUNCTION(reverse)
{
    struct kvs_view text = args[0].u.text;
    char *copy = arena_alloc(run->arena, text.len);
    size_t len;

    if (copy == NULL) {
        return cel_no_memory(run);
    }
    for (size_t at = 0; at < text.len; at += len) {
        (void)utf8_at(text, at, &len);
        memcpy(copy + text.len - at - len, (const char *)text.data + at, len);
    }
    return cel_string(view_make(copy, text.len));
}

static bool is_space(uint32_t c)
{
    return (c >= 9 && c <= 13) || c == ' ' || c == 0x85 || c == 0xA0 || c == 0x1680 ||
           (c >= 0x2000 && c <= 0x200A) || c == 0x2028 || c == 0x2029 || c == 0x202F ||
           c == 0x205F || c == 0x3000;
}

static CEL_FUNCTION(trim)
{
    struct kvs_view text = args[0].u.text;
    size_t from = text.len;
    size_t to = 0;
    size_t len;

    for (size_t at = 0; at < text.len; at += len) {
        if (!is_space(utf8_at(text, at, &len))) {
            from = at < from ? at : from;
            to = at + len;
        }
    }
    return cel_string(from < to ? part(text, from, to) : VIEW_LITERAL(""));
}

/* The next place to replace: with an empty `what`, between any two characters. */
static size_t next_place(struct kvs_view text, struct kvs_view what, size_t done, bool is_first)
{
    if (what.len > 0) {
        return find(text, what, done);
    }
    if (is_first) {
        return 0;
    }
    return done >= text.len ? SIZE_MAX : utf8_offset(text, done, 1);
}

static CEL_FUNCTION(replace)
{
    struct kvs_view text = args[0].u.text;
    struct kvs_view what = args[1].u.text;
    int64_t left = n > 3 ? args[3].u.integer : -1;
    struct text_builder out = {.run = run};
    size_t done = 0;
    size_t at;

    for (bool is_first = true; left != 0; is_first = false, left--) {
        at = next_place(text, what, done, is_first);
        if (at == SIZE_MAX || !text_add(&out, part(text, done, at)) ||
            !text_add(&out, args[2].u.text)) {
            break;
        }
        done = at + what.len;
    }
    (void)text_add(&out, part(text, done, text.len)); /* A failure is kept in `out`. */
    return text_value(&out);
}

/* ---- lists of texts ---- */

static CEL_FUNCTION(split)
{
    struct kvs_view text = args[0].u.text;
    struct kvs_view by = args[1].u.text;
    int64_t left = n > 2 ? args[2].u.integer : -1;
    struct cel_value list = cel_list();
    struct cel_value item;
    size_t at = 0;

    if (left == 0 || (by.len == 0 && text.len == 0)) {
        return list;
    }
    while (left != 1) {
        size_t end = by.len > 0 ? find(text, by, at) : utf8_offset(text, at, 1);

        if (end == SIZE_MAX || (by.len == 0 && end >= text.len)) {
            break;
        }
        item = cel_string(part(text, at, end));
        if (!cel_list_add(run, &list, &item)) {
            return cel_no_memory(run);
        }
        at = end + by.len;
        left -= left > 0;
    }
    item = cel_string(part(text, at, text.len));
    return cel_list_add(run, &list, &item) ? list : cel_no_memory(run);
}

static CEL_FUNCTION(join)
{
    struct text_builder out = {.run = run};
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    while (args[0].u.ref.class->next(run, &args[0], &cursor, &key, &item)) {
        if (item.kind != CEL_STRING) {
            return cel_no_overload(run);
        }
        if ((n > 1 && key.u.integer > 0 && !text_add(&out, args[1].u.text)) ||
            !text_add(&out, item.u.text)) {
            break;
        }
    }
    return text_value(&out);
}

/* ---- quoting ---- */

static CEL_FUNCTION(quote)
{
    static const char from[] = "\a\b\f\n\r\t\v\\\"";
    static const char to[] = "abfnrtv\\\"";
    struct kvs_view text = args[0].u.text;
    struct text_builder out = {.run = run};
    char bytes[UTF8_MAX + 1];
    size_t len;

    (void)text_add(&out, VIEW_LITERAL("\"")); /* A failure is kept in `out`. */
    for (size_t at = 0; at < text.len; at += len) {
        uint32_t c = utf8_at(text, at, &len);
        const char *escaped = c > 0 && c < 0x80 ? strchr(from, (int)c) : NULL;
        size_t size = utf8_put(bytes, c);

        if (escaped != NULL) {
            bytes[0] = '\\';
            bytes[1] = to[escaped - from];
            size = 2;
        }
        if (!text_add(&out, view_make(bytes, size))) {
            break;
        }
    }
    (void)text_add(&out, VIEW_LITERAL("\""));
    return text_value(&out);
}

static const struct cel_function functions[] = {
    {"(string).charAt(int) -> string", char_at, NULL, 0},
    {"(string).indexOf(string) -> int", index_of, NULL, 0},
    {"(string).indexOf(string, int) -> int", index_of, NULL, 0},
    {"(string).lastIndexOf(string) -> int", last_index_of, NULL, 0},
    {"(string).lastIndexOf(string, int) -> int", last_index_of, NULL, 0},
    {"(string).substring(int) -> string", substring, NULL, 0},
    {"(string).substring(int, int) -> string", substring, NULL, 0},
    {"(string).lowerAscii() -> string", lower_ascii, NULL, 0},
    {"(string).upperAscii() -> string", upper_ascii, NULL, 0},
    {"(string).trim() -> string", trim, NULL, 0},
    {"(string).reverse() -> string", reverse, NULL, 0},
    {"(string).replace(string, string) -> string", replace, NULL, 0},
    {"(string).replace(string, string, int) -> string", replace, NULL, 0},
    {"(string).split(string) -> list(string)", split, NULL, 0},
    {"(string).split(string, int) -> list(string)", split, NULL, 0},
    {"(list(string)).join() -> string", join, NULL, 0},
    {"(list(string)).join(string) -> string", join, NULL, 0},
    {"strings.quote(string) -> string", quote, &cost_quote, 0},
};

const struct cel_library cel_strings = {functions, ARRAY_LEN(functions)};
