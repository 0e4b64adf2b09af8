/* Which objects are a controller's: those that its owner reference is in. A selector may differ
 * from that, and then the reference follows: what matches and has no controller is adopted, what no
 * longer matches is released. */
#ifndef KUBE_CONTROLLERS_CLAIM_H
#define KUBE_CONTROLLERS_CLAIM_H

#include <stdbool.h>
#include <stddef.h>

#include "kube/control/runner/control.h"

/* What an owner reference says of a kind. */
struct owner_kind {
    const char *api_version;
    const char *kind;
    const char *resource;
    bool has_plain_selector; /* a map of labels, as in the first days */
};

extern const struct owner_kind owner_replicaset, owner_replicationcontroller, owner_deployment,
    owner_daemonset, owner_statefulset, owner_job, owner_cronjob;

/* {apiVersion, kind, name, uid, controller, blockOwnerDeletion} of `owner`; NULL after a failure.
 */
yyjson_mut_val *
owner_reference(struct control_sync *s, const struct owner_kind *kind, yyjson_mut_val *owner);

struct claim {
    const struct owner_kind *kind;
    yyjson_mut_val *owner;
    const struct kube_label_selector *selector;
    /* Besides its labels, whether an object is one of the owner's; may be NULL. */
    bool (*fits)(yyjson_mut_val *owner, const struct kube_item *item);
    bool is_active_only; /* pods that have ended or are being deleted are left as they are */
};

/* The objects of `resource` that are the owner's; in the arena, in order. An owner that is being
 * deleted adopts and releases nothing. False if references have to change first, which is ordered
 * and brings the key back, or after a failure: this sync is over. After 10 s, the key goes on
 * as if the references had been changed. */
bool claim_find(struct control_sync *s,
                const struct claim *claim,
                const char *resource,
                struct kube_item ***ret_items,
                size_t *ret_n);

/* The selector of an owner, which the caller ends with kube_label_selector_fini. False: it selects
 * nothing or cannot be read, or there is no memory (s->edit.failed); there is nothing to end then.
 */
bool claim_selector(struct control_sync *s,
                    const struct owner_kind *kind,
                    yyjson_mut_val *owner,
                    struct kube_label_selector *ret_selector);

/* For control_watch: keys of the object's controller, before and now, if that is of `kind`; for
 * an object without one that is new or has new labels: keys of all that would adopt it. */
void claim_map(struct control_map *m,
               const struct owner_kind *kind,
               const struct kube_item *old,
               const struct kube_item *now);

bool claim_labels_equal(const struct kube_item *a, const struct kube_item *b);

/* The controller of `item`, if it is of `kind` and still there. Borrowed from the cache. */
struct kube_item *
claim_controller(struct control *c, const struct owner_kind *kind, const struct kube_item *item);

#endif
