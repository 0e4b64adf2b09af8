/* Helpers for all controllers' syncs, besides control.h: status updates, text in the arena, and
 * time. */
#ifndef KUBE_CONTROLLERS_SYNC_H
#define KUBE_CONTROLLERS_SYNC_H

#include <stdint.h>

#include "base/view.h"
#include "kube/control/runner/control.h"
#include "kube/object/json/json.h"

/* Writes `status`, which must not be part of a tree, to an object of this sync if it differs from
 * the current one. Returns NULL if it is unchanged, or after a failure. */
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

/* Syncs again at `seconds` (since 1970), or immediately if that has passed. */
void sync_again_at(struct control_sync *s, int64_t seconds);

#endif
