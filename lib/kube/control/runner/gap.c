/* After a gap in a watch, controllers are told what was deleted meanwhile. Some remember objects,
 * and would otherwise keep the address of a service or the routes of a node for good. */
#include "base/view.h"
#include "kube/control/runner/control_int.h"

static void follow_map_vanished(struct control_follow *f)
{
    struct control_map m = {.follow = f};
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *old;

    while ((old = kube_keymap_next(&f->cache->former->objects, &at, NULL)) != NULL) {
        const struct kube_item *now = kube_cache_get(f->cache, old->key);

        if (now == NULL || !view_equal(now->uid, old->uid)) {
            f->map(&m, old, NULL);
        }
    }
}

void control_map_vanished(struct control *c)
{
    for (struct control_worker *w = c->workers; w < c->workers + c->n_workers; w++) {
        for (struct control_follow *f = w->follows; f < w->follows + w->n_follows; f++) {
            if (f->cache->former != NULL) {
                follow_map_vanished(f);
            }
        }
    }
    control_keep_former(c, true);
}

void control_keep_former(struct control *c, bool keeps)
{
    for (struct control_worker *w = c->workers; w < c->workers + c->n_workers; w++) {
        for (struct control_follow *f = w->follows; f < w->follows + w->n_follows; f++) {
            kube_snapshot_unref(f->cache->former);
            f->cache->former = NULL;
            f->cache->keeps_former = keeps;
        }
    }
}
