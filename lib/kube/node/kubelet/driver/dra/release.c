/* Unprepares claims. Of the pods that share one, the last does it. */
#include <string.h>

#include "kube/node/kubelet/driver/dra/dra_int.h"

static struct pod *pod_of(const struct dra_use *u)
{
    LIST_FOREACH(it, &u->dra->kubelet->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (strcmp(p->worker->uid, u->text[DRA_POD]) == 0) {
            return p;
        }
    }
    return NULL;
}

static void forget(struct dra_use *u)
{
    struct pod *p = pod_of(u);
    struct dra *d = u->dra;

    dra_use_free(u);
    dra_save_or_warn(d);
    if (p != NULL) {
        loop_timer_start(&p->timer, 1);
    }
}

static void unprepared(void *ctx, const struct csi_result *result)
{
    struct dra_use *u = ctx;
    const Dra__UnprepareResponse *response = result->answer;
    const char *why = response != NULL ? "the driver skipped the claim" : result->text;

    u->is_unpreparing = false;
    for (size_t i = 0; response != NULL && i < response->n_claims; i++) {
        if (strcmp(response->claims[i]->key, u->text[DRA_UID]) == 0) {
            why = response->claims[i]->value->error;
        }
    }
    if (response != NULL && why[0] == '\0') {
        forget(u);
    } else {
        failure_note(u->dra->kubelet, "FailedUnprepareDynamicResources", u->text[DRA_NAME], why);
    }
}

static void release(struct dra_use *u)
{
    u->is_ended = true;
    u->is_fresh = false;
    LIST_FOREACH(it, &u->dra->uses)
    {
        if (dra_use_shares(u, list_entry(it, struct dra_use, node))) {
            forget(u);
            return;
        }
    }
    u->is_unpreparing = dra_call(u, "NodeUnprepareResources", unprepared, u);
    if (!u->is_unpreparing) {
        failure_note(u->dra->kubelet, "FailedUnprepareDynamicResources", u->text[DRA_NAME],
                     "its driver is not registered");
    }
}

bool dra_holds(const struct pod *p)
{
    LIST_FOREACH(it, &p->kubelet->dra->uses)
    {
        if (strcmp(list_entry(it, struct dra_use, node)->text[DRA_POD], p->worker->uid) == 0) {
            return true;
        }
    }
    return false;
}

bool dra_release(struct pod *p)
{
    LIST_FOREACH_SAFE(it, after, &p->kubelet->dra->uses)
    {
        struct dra_use *u = list_entry(it, struct dra_use, node);

        if (strcmp(u->text[DRA_POD], p->worker->uid) == 0 && !u->is_ended) {
            release(u);
        }
    }
    return !dra_holds(p);
}

/* The first sweep of volumes has found the unknown pods that still have containers. */
void dra_sweep(struct dra *d)
{
    bool may_sweep = d->kubelet->pods_loaded && d->kubelet->runtime.swept_ms != 0;

    LIST_FOREACH_SAFE(it, after, &d->uses)
    {
        struct dra_use *u = list_entry(it, struct dra_use, node);
        struct pod *p = pod_of(u);

        if (!u->is_unpreparing &&
            (u->is_ended ||
             (may_sweep && p == NULL && !runtime_has_orphan(d->kubelet, u->text[DRA_POD])))) {
            release(u);
        } else if (p != NULL) {
            loop_timer_start(&p->timer, 1);
        }
    }
}
