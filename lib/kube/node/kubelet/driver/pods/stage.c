#include "kube/node/kubelet/driver/pods/stage.h"

#include "base/assert.h"

#define TO(stage) (1U << (stage))

/* A pod that has begun elsewhere or is ending skips to POD_ACTIVE. It does not wait for the Node or
 * for a device plugin, whose answer then changes no stage. */
static const unsigned allowed[POD_STAGES] = {
    [POD_NEW] = TO(POD_KNOWN),
    [POD_KNOWN] = TO(POD_ASKING_NODE) | TO(POD_ADMITTED) | TO(POD_ACTIVE),
    [POD_ASKING_NODE] = TO(POD_NODE_ASKED) | TO(POD_ACTIVE),
    [POD_NODE_ASKED] = TO(POD_ADMITTED) | TO(POD_ACTIVE),
    [POD_ADMITTED] = TO(POD_ASSIGNING) | TO(POD_ACTIVE),
    [POD_ASSIGNING] = TO(POD_ADMITTED) | TO(POD_ACTIVE),
    [POD_ACTIVE] = TO(POD_RELEASED),
    [POD_RELEASED] = TO(POD_DELETING) | TO(POD_REMOVING),
    [POD_DELETING] = TO(POD_RELEASED) | TO(POD_REMOVING),
    [POD_REMOVING] = 0,
};

void pod_stage_move(enum pod_stage *stage, enum pod_stage to)
{
    kvs_assert((allowed[*stage] & TO(to)) != 0);
    *stage = to;
}
