#include "kube/control/controllers/sync.h"

#include <stdarg.h>
#include <stdio.h>

/* Ten years. Users write times that nanoseconds cannot count to; to look earlier does no harm. */
#define AGAIN_MAX_MS UINT64_C(315360000000)

struct control_effect *status_update(struct control_sync *s,
                                     const char *resource,
                                     yyjson_mut_val *object,
                                     yyjson_mut_val *status)
{
    if (s->edit.failed || kube_json_equal(kube_json_get(object, "status"), status)) {
        return NULL;
    }
    edit_put(&s->edit, object, "status", status);
    return control_update(s, resource, "status", object);
}

struct kvs_view sync_print(struct control_sync *s, const char *format, ...)
{
    char *text = NULL;
    va_list args;
    int len;

    va_start(args, format);
    len = vsnprintf(NULL, 0, format, args);
    va_end(args);
    if (len >= 0) {
        text = arena_alloc(s->arena, (size_t)len + 1);
    }
    if (text == NULL) {
        s->edit.failed = true;
        return view_make("", 0);
    }
    va_start(args, format);
    (void)vsnprintf(text, (size_t)len + 1, format, args);
    va_end(args);
    return view_make(text, (size_t)len);
}

void sync_again_at(struct control_sync *s, int64_t seconds)
{
    int64_t now_ms = (int64_t)(s->now_ns / 1000000u);
    int64_t at_ms = seconds * 1000;
    uint64_t after_ms = at_ms > now_ms ? (uint64_t)(at_ms - now_ms) : 0;

    control_again(s, after_ms < AGAIN_MAX_MS ? after_ms : AGAIN_MAX_MS);
}
