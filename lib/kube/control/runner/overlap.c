/* Syncs of a key whose earlier runs still wait for slow calls. What such a run has sent, or is
 * about to send, is not ordered twice. Of the rest it keeps only what the new sync wants too but
 * cannot start itself. */
#include "base/attr.h"
#include "base/must.h"
#include "kube/control/runner/control_int.h"

static struct control_effect *effects_behind(struct list *node)
{
    return list_entry(node, struct control_run, behind_node)->effects;
}

bool control_overlap_is_seen(struct control_run *r)
{
    struct kube_client *client = r->worker->control->options.client;

    LIST_FOREACH(it, &r->key->behind)
    {
        for (const struct control_effect *e = effects_behind(it); e != NULL; e = e->next) {
            struct kube_cache *cache = e->state == CONTROL_EFFECT_OVER && e->resource != NULL
                                           ? kube_client_cache(client, e->resource)
                                           : NULL;

            if (cache != NULL && e->call.revision > cache->revision) {
                return control_has_seen(&r->sync, cache, e->call.revision);
            }
        }
    }
    return true;
}

bool control_is_pending(const struct control_sync *s, struct kvs_view subject)
{
    const struct control_run *r = s->inner;
    uint64_t id = control_subject_id(subject, 0);

    if (!s->is_overlapping) {
        return false;
    }
    LIST_FOREACH(it, &r->key->behind)
    {
        for (const struct control_effect *e = effects_behind(it); e != NULL; e = e->next) {
            if (e->subject == id && e->state != CONTROL_EFFECT_OVER) {
                return true;
            }
        }
    }
    return false;
}

static void overlap_hold(struct control_run *r)
{
    struct map pending;

    map_init(&pending);
    LIST_FOREACH(it, &r->key->behind)
    {
        for (struct control_effect *e = effects_behind(it); e != NULL; e = e->next) {
            if (e->state == CONTROL_EFFECT_READY || e->state == CONTROL_EFFECT_SENT) {
                must(map_put(&pending, e->subject, e));
            }
        }
    }
    for (struct control_effect *e = r->effects; e != NULL; e = e->next) {
        if (map_get(&pending, e->subject) != NULL) {
            control_send_drop(e);
        }
    }
    map_fini(&pending);
}

static void overlap_withdraw(struct control_run *r)
{
    struct map held;

    map_init(&held);
    for (struct control_effect *e = r->effects; e != NULL; e = e->next) {
        if (e->state == CONTROL_EFFECT_OVER) {
            must(map_put(&held, e->subject, e));
        }
    }
    for (const struct control_effect *e = r->effects; e != NULL; e = e->next) {
        if (e->state != CONTROL_EFFECT_OVER) {
            (void)map_remove(&held, e->subject);
        }
    }
    LIST_FOREACH(it, &r->key->behind)
    {
        for (struct control_effect *e = effects_behind(it); e != NULL; e = e->next) {
            if (e->state != CONTROL_EFFECT_SENT && map_get(&held, e->subject) == NULL) {
                control_send_drop(e);
            }
        }
    }
    map_fini(&held);
}

void control_overlap_divide(struct control_run *r)
{
    if (!list_empty(&r->key->behind)) {
        overlap_hold(r);
        overlap_withdraw(r);
    }
}
