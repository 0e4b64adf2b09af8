#include "kube/api/relay/params.h"

#include <string.h>
#include <strings.h>

#include "base/view.h"
#include "kube/object/rest/query.h"

bool relay_params_next(struct kvs_view *query, struct kvs_view *ret_name, struct kvs_view *ret_raw)
{
    const char *from = query->data;
    const char *end;
    const char *equals;
    size_t len;

    if (query->len == 0) {
        return false;
    }
    end = memchr(from, '&', query->len);
    len = end == NULL ? query->len : (size_t)(end - from);
    *query = end == NULL ? view_make(NULL, 0) : view_make(end + 1, query->len - len - 1);
    equals = memchr(from, '=', len);
    if (equals == NULL) {
        *ret_name = view_make(from, len);
        *ret_raw = view_make("", 0);
    } else {
        *ret_name = view_make(from, (size_t)(equals - from));
        *ret_raw = view_make(equals + 1, len - (size_t)(equals - from) - 1);
    }
    return true;
}

bool relay_params_find(struct kvs_view query, const char *name, struct kvs_view *ret_raw)
{
    struct kvs_view at;

    while (relay_params_next(&query, &at, ret_raw)) {
        if (view_equal_str(at, name)) {
            return ret_raw->len > 0;
        }
    }
    return false;
}

int relay_params_text(struct kvs_view query,
                      const char *name,
                      struct arena *arena,
                      struct kvs_view *ret_text)
{
    struct kvs_view raw;

    if (!relay_params_find(query, name, &raw)) {
        *ret_text = view_make("", 0);
        return 0;
    }
    return kube_percent_decode(arena, raw, true, ret_text);
}

bool relay_params_is_true(struct kvs_view raw)
{
    return !view_equal_str(raw, "0") && !(raw.len == 5 && strncasecmp(raw.data, "false", 5) == 0);
}

bool relay_params_bool(struct kvs_view query, const char *name)
{
    struct kvs_view at;
    struct kvs_view raw;

    while (relay_params_next(&query, &at, &raw)) {
        if (view_equal_str(at, name)) {
            return relay_params_is_true(raw);
        }
    }
    return false;
}

bool relay_params_number(struct kvs_view raw, int64_t *ret_number)
{
    const char *at = raw.data;
    bool negative = raw.len > 0 && at[0] == '-';
    int64_t number = 0;

    if (raw.len == (size_t)negative) {
        return false;
    }
    for (size_t i = negative; i < raw.len; i++) {
        if (at[i] < '0' || at[i] > '9' || __builtin_mul_overflow(number, 10, &number) ||
            __builtin_sub_overflow(number, at[i] - '0', &number)) {
            return false;
        }
    }
    if (!negative && number == INT64_MIN) {
        return false;
    }
    *ret_number = negative ? number : -number;
    return true;
}
