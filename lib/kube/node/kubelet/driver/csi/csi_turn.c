/* Serializes the calls for each volume: drivers reject a call while another is in progress. */
#include "base/assert.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"

static bool is_same(const struct csi_turn *a, const struct csi_turn *b)
{
    return a != b && view_equal(a->handle, b->handle) && view_equal(a->driver, b->driver);
}

bool csi_turn_take(struct kubelet *k, struct csi_turn *t)
{
    kvs_assert(list_empty(&t->node));
    t->waits = false;
    LIST_FOREACH(it, &k->csi.turns)
    {
        t->waits = t->waits || is_same(t, list_entry(it, struct csi_turn, node));
    }
    list_push_back(&k->csi.turns, &t->node);
    return !t->waits;
}

void csi_turn_end(struct kubelet *k, struct csi_turn *t)
{
    bool had = !t->waits;

    if (list_empty(&t->node)) {
        return;
    }
    list_remove(&t->node);
    LIST_FOREACH(it, &k->csi.turns)
    {
        struct csi_turn *next = list_entry(it, struct csi_turn, node);

        if (had && is_same(t, next)) {
            next->waits = false;
            next->go(next);
            return;
        }
    }
}
