/* Follows all custom resources for the controllers that watch "*". */
#include "base/alloc.h"
#include "base/view.h"
#include "kube/control/runner/control_int.h"
#include "kube/object/custom/lifetime.h"

#define LINGER_NS UINT64_C(60000000000)

static const struct control_watch *custom_watch(const struct controller *controller)
{
    const struct control_watch *w = controller->watches;

    while (w->resource != NULL && strcmp(w->resource, "*") != 0) {
        w++;
    }
    return w->resource == NULL ? NULL : w;
}

static void custom_loaded(struct kube_cache_wait *wait)
{
    struct control_custom *x = container_of(wait, struct control_custom, wait);

    if (!control_follow_list(&x->follow)) {
        x->follow.worker->stale = true;
    }
    loop_hook_mark(&x->follow.worker->control->hook);
}

static void custom_list(struct control_custom *x)
{
    struct control_worker *w = x->follow.worker;

    kube_cache_wait_cancel(&x->wait);
    x->wait.cb = custom_loaded;
    kube_client_wait(w->control->options.client, x->follow.cache, &x->wait, 1);
}

static bool worker_has_cache(const struct control_worker *w, const struct kube_cache *cache)
{
    LIST_FOREACH(it, &w->customs)
    {
        if (list_entry(it, struct control_custom, node)->follow.cache == cache) {
            return true;
        }
    }
    return false;
}

static bool
worker_follow_custom(struct control_worker *w, control_map_fn *map, const struct kube_resource *r)
{
    struct kube_cache *cache = kube_client_cache(w->control->options.client, r);
    struct control_custom *x;

    if (cache == NULL || worker_has_cache(w, cache)) {
        return cache != NULL;
    }
    x = kvs_calloc(1, sizeof *x);
    x->follow = (struct control_follow){.worker = w, .cache = cache, .map = map};
    (void)kube_resource_hold(cache->resource);
    list_init(&x->wait.node);
    list_push_back(&w->customs, &x->node);
    custom_list(x);
    return true;
}

static void custom_free(struct control_custom *x)
{
    list_remove(&x->node);
    kube_cache_wait_cancel(&x->wait);
    if (x->follow.watch.readable != NULL) {
        kube_cache_watch_close(&x->follow.watch);
    }
    kube_resource_release(x->follow.cache->resource);
    kvs_free(x);
}

/* The deletions of objects may arrive after that of their definition, and the garbage collector
 * must see them. They never come if somebody has removed the definition's finalizer. */
static void worker_drop_deleted(struct control_worker *w, uint64_t now_ns)
{
    LIST_FOREACH_SAFE(it, after, &w->customs)
    {
        struct control_custom *x = list_entry(it, struct control_custom, node);

        if (!kube_resource_is_deleted(x->follow.cache->resource)) {
            continue;
        }
        x->until_ns = x->until_ns != 0 ? x->until_ns : now_ns + LINGER_NS;
        if (x->follow.cache->objects.count == 0 || now_ns >= x->until_ns) {
            custom_free(x);
        } else {
            w->control->has_deleted = true;
        }
    }
}

static void control_drop_deleted(struct control *c)
{
    c->has_deleted = false;
    for (size_t i = 0; i < c->n_workers; i++) {
        worker_drop_deleted(&c->workers[i], clock_ns(c->options.clock));
    }
    control_close_hurries(c, true);
    control_index_free(c, true);
}

bool control_follow_customs(struct control *c)
{
    uint64_t generation = kube_catalog_generation(kube_client_catalog(c->options.client));
    const struct kube_resource *r;

    if (generation != c->catalog || c->has_deleted) {
        control_drop_deleted(c);
    }
    if (generation == c->catalog) {
        return true;
    }
    for (size_t i = 0; i < c->n_workers; i++) {
        const struct control_watch *watch = custom_watch(c->workers[i].controller);
        size_t at = kube_resource_count();

        while (watch != NULL && (r = control_next_resource(c, &at)) != NULL) {
            if (!worker_follow_custom(&c->workers[i], watch->map, r)) {
                return false;
            }
        }
    }
    c->catalog = generation;
    return true;
}

void control_list_customs(struct control_worker *w)
{
    LIST_FOREACH(it, &w->customs)
    {
        custom_list(list_entry(it, struct control_custom, node));
    }
}

void control_close_customs(struct control_worker *w)
{
    LIST_FOREACH_SAFE(it, after, &w->customs)
    {
        custom_free(list_entry(it, struct control_custom, node));
    }
}
