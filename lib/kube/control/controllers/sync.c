#include "kube/control/controllers/sync.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/saturate.h"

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
    uint64_t now_ms = s->now_ns / 1000000u;
    uint64_t at_ms = saturate_ms(seconds);

    control_again(s, at_ms > now_ms ? at_ms - now_ms : 0);
}
