/* What syncs of all controllers need besides control.h: the status written if it changed, text in
 * the arena, and time. */
#ifndef KUBE_CONTROLLERS_SYNC_H
#define KUBE_CONTROLLERS_SYNC_H

#include <stdint.h>

#include "base/view.h"
#include "kube/control/runner/control.h"
#include "kube/object/json/json.h"

/* Writes the status of an object of this sync, if `status` (in no tree) differs from what it has;
 * else, and after a failure, there is no effect: NULL. */
struct control_effect *status_update(struct control_sync *s,
                                     const char *resource,
                                     yyjson_mut_val *object,
                                     yyjson_mut_val *status);

/* Printed into the arena; empty after a failure. Views are printed with PRINT_VIEW. */
struct kvs_view sync_print(struct control_sync *s, const char *format, ...) KVS_PRINTF(2, 3);

static inline int64_t sync_now_s(const struct control_sync *s)
{
    return (int64_t)(s->now_ns / 1000000000u);
}

/* Looks again when `seconds` (since 1970) is over; now if it is. */
void sync_again_at(struct control_sync *s, int64_t seconds);

#endif
