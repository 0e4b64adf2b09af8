/* Events keep the index; one that cannot be taken in (no memory, a gap in the cache) makes it
 * stale: it is built again before the next answer. Until that works, what is missing is not
 * allowed. */
#include "kube/access/auth/rbac.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/access/auth/rbac_int.h"

/* --- following the caches --------------------------------------------------------------------- */

static void rbac_readable(struct kube_cache_watch *w)
{
    struct rbac_source *s = container_of(w, struct rbac_source, watch);
    const struct kube_event *event;

    while ((event = kube_cache_watch_next(s->cache, w)) != NULL) {
        if (event->type == KUBE_EVENT_DELETED) {
            s->remove(s->rbac, event->item);
        } else if (s->put(s->rbac, event->item) != 0) {
            s->rbac->stale = true;
        }
    }
    if (kube_cache_watch_expired(s->cache, w)) {
        s->rbac->stale = true;
    }
}

static int rbac_load(struct kube_rbac *r, struct rbac_source *s)
{
    struct kube_keymap_at at = {0, 0};
    struct kube_item *item;
    int err = kube_cache_watch_open(s->cache, &s->watch, s->cache->revision, rbac_readable);

    if (err != 0) {
        return err;
    }
    s->watching = true;
    while (err == 0 && (item = kube_keymap_next(&s->cache->objects, &at, NULL)) != NULL) {
        err = s->put(r, item);
    }
    return err;
}

static void rbac_clear(struct kube_rbac *r)
{
    struct name_entry *e;

    for (size_t i = 0; i < N_SOURCES; i++) {
        if (r->sources[i].watching) {
            kube_cache_watch_close(&r->sources[i].watch);
            r->sources[i].watching = false;
        }
    }
    while ((e = name_table_next(&r->bindings, NULL)) != NULL) {
        rbac_binding_free(r, container_of(e, struct rbac_binding, entry));
    }
    while ((e = name_table_next(&r->roles, NULL)) != NULL) {
        struct rbac_role *role = container_of(e, struct rbac_role, entry);

        rbac_role_clear(role);
        rbac_role_release(r, role);
    }
    kvs_assert(r->users.count == 0 && r->groups.count == 0);
}

/* While a cache is being loaded again, the index goes on with what it had. */
static int rbac_build(struct kube_rbac *r)
{
    int err = 0;

    for (size_t i = 0; i < N_SOURCES; i++) {
        if (!r->sources[i].cache->loaded) {
            return KVS_E_UNAVAILABLE;
        }
    }
    rbac_clear(r);
    for (size_t i = 0; i < N_SOURCES && err == 0; i++) {
        err = rbac_load(r, &r->sources[i]);
    }
    r->stale = err != 0;
    return err;
}

void rbac_refresh(struct kube_rbac *r)
{
    if (r->n_visits > 0) {
        return; /* somebody holds rules of it */
    }
    if (r->stale) {
        (void)rbac_build(r); /* still stale: again the next time */
    }
    if (r->parts_stale) {
        rbac_aggregate(r);
    }
}

int kube_rbac_new(const struct kube_rbac_caches *caches, struct kube_rbac **ret_rbac)
{
    struct kube_rbac *r = kvs_calloc(1, sizeof *r);
    int err;

    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    r->sources[0] = (struct rbac_source){
        .cache = caches->roles, .put = rbac_put_role, .remove = rbac_remove_role};
    r->sources[1] = (struct rbac_source){
        .cache = caches->cluster_roles, .put = rbac_put_role, .remove = rbac_remove_role};
    r->sources[2] = (struct rbac_source){
        .cache = caches->role_bindings, .put = rbac_put_binding, .remove = rbac_remove_binding};
    r->sources[3] = (struct rbac_source){.cache = caches->cluster_role_bindings,
                                         .put = rbac_put_binding,
                                         .remove = rbac_remove_binding};
    for (size_t i = 0; i < N_SOURCES; i++) {
        r->sources[i].rbac = r;
    }
    err = rbac_build(r);
    if (err != 0) {
        kube_rbac_free(r);
        return err;
    }
    *ret_rbac = r;
    return 0;
}

void kube_rbac_free(struct kube_rbac *r)
{
    if (r == NULL) {
        return;
    }
    rbac_clear(r);
    name_table_fini(&r->roles);
    name_table_fini(&r->bindings);
    name_table_fini(&r->users);
    name_table_fini(&r->groups);
    kvs_free(r);
}
