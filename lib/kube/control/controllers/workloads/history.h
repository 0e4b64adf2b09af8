/* Earlier templates of daemon sets and stateful sets, kept as ControllerRevisions: what
 * `kubectl rollout history` lists and `undo` goes back to. */
#ifndef KUBE_CONTROLLERS_HISTORY_H
#define KUBE_CONTROLLERS_HISTORY_H

#include "kube/control/controllers/claim.h"
#include "kube/control/controllers/template.h"

/* On pods: which revision made them. Its value is what history_label gives. */
#define REVISION_LABEL "controller-revision-hash"

struct revision {
    yyjson_mut_val *object; /* NULL: does not exist yet */
    struct kvs_view name;
    struct kvs_view hash;
    int64_t number;
    struct control_effect *created; /* by this sync, else NULL: its pods come after that */
};

struct history {
    struct revision *revisions; /* by number, ascending; the newest is the last */
    size_t n;
    struct revision *current; /* of the present template */
    int64_t collisions;       /* for status.collisionCount */
};

/* Reads the revisions of `owner`, adopts and releases some, and orders that the present template is
 * the newest: by making a revision or by renumbering the one that it had before. False if this sync
 * is over: as claim_find. */
bool history_read(struct control_sync *s,
                  const struct owner_kind *kind,
                  yyjson_mut_val *owner,
                  const struct kube_label_selector *selector,
                  struct history *ret);

/* What the owner's status waits for, as it counts by the current revision; may be NULL. */
static inline struct control_effect *history_awaited(const struct control_sync *s,
                                                     const struct history *h)
{
    return h->current == NULL || control_is_stuck(s) ? NULL : h->current->created;
}

/* NULL if there is none of this name. */
struct revision *history_find(const struct history *h, struct kvs_view name);

/* Deletes the oldest beyond spec.revisionHistoryLimit, but none that `is_live` wants to keep. */
void history_forget(struct control_sync *s,
                    yyjson_mut_val *owner,
                    const struct history *h,
                    bool (*is_live)(void *ctx, const struct revision *r),
                    void *ctx);

/* The template that a revision keeps. */
yyjson_mut_val *history_template(const struct revision *r);

#endif
