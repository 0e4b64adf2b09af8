/* Writing only what is different: a sync builds the object as it should be from what is there, and
 * most of the time that is what is there. */
#ifndef KUBE_CONTROLLERS_SETTLE_H
#define KUBE_CONTROLLERS_SETTLE_H

#include "kube/control/runner/control.h"

/* `object` was read from `item` and has been changed, or not: control_update if it has. `sub` as
 * there. True if there is something to write. */
bool settle_update(struct control_sync *s,
                   const char *resource,
                   const char *sub,
                   const struct kube_item *item,
                   yyjson_mut_val *object);

#endif
