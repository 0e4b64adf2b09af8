#include "kube/control/controllers/settle.h"

bool settle_update(struct control_sync *s,
                   const char *resource,
                   const char *sub,
                   const struct kube_item *item,
                   yyjson_mut_val *object)
{
    yyjson_mut_val *before = control_read(s, item);

    if (s->edit.failed || kube_json_equal(before, object)) {
        return false;
    }
    (void)control_update(s, resource, sub, object);
    return true;
}
