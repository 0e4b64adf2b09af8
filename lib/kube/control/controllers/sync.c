#include "kube/control/controllers/sync.h"

#include <stdarg.h>
#include <stdio.h>

/* Ten years. Users' times can overflow a nanosecond count, and syncing early is harmless. */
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
    struct kvs_view text;
    va_list args;

    va_start(args, format);
    text = arena_vprintf(s->arena, format, args);
    va_end(args);
    return text;
}

void sync_again_at(struct control_sync *s, int64_t seconds)
{
    int64_t now_ms = (int64_t)(s->now_ns / 1000000u);
    int64_t at_ms = seconds * 1000;
    uint64_t after_ms = at_ms > now_ms ? (uint64_t)(at_ms - now_ms) : 0;

    control_again(s, after_ms < AGAIN_MAX_MS ? after_ms : AGAIN_MAX_MS);
}
