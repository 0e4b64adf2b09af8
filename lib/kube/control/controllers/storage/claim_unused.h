/* The condition Unused of bound claims, which tells since when no pod has referred to them. */
#ifndef KUBE_CONTROLLERS_CLAIM_UNUSED_H
#define KUBE_CONTROLLERS_CLAIM_UNUSED_H

#include "kube/control/runner/control.h"

/* The state of the controller that calls these functions. */
struct claim_users {
    struct kube_keymap entries; /* "namespace/claim/pod"; each value is its own key */
    bool is_indexed;            /* pods are ignored until a claim needs the condition */
};

void claim_users_fini(void *state);
control_map_fn claim_users_map_pod;

/* Orders an update of the claim's status, if one is needed. */
void claim_report_unused(struct control_sync *s, const struct kube_item *item);
/* Removes the condition, which would go stale without the gate. */
void claim_retract_unused(struct control_sync *s, const struct kube_item *item);

#endif
