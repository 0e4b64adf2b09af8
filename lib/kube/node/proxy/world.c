#include "kube/node/proxy/world.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"

enum { PLAN_CHUNK_BYTES = 32 * 1024 };

/* A service, or only its name while slices refer to it. */
struct world_service {
    struct list node;              /* in `dirty`, in `refused`, or in no list */
    struct proxy_service *service; /* NULL: there is none, yet or any more */
    struct list slices;            /* struct world_slice.node */
    struct proxy_held held;
    size_t n_here;
    bool is_listed;
    size_t key_len;
    char key[];
};

struct world_slice {
    struct list node;
    struct world_service *owner; /* NULL: no service */
    struct proxy_slice *slice;
    bool is_listed;
    size_t key_len;
    char key[];
};

void proxy_world_init(struct proxy_world *w,
                      const struct proxy_mode *mode,
                      const struct proxy_settings *settings,
                      const char *node_name)
{
    *w = (struct proxy_world){.mode = mode, .settings = settings};
    (void)snprintf(w->node.name, sizeof w->node.name, "%s", node_name);
    kube_keymap_init(&w->objects[PROXY_SERVICES]);
    kube_keymap_init(&w->objects[PROXY_SLICES]);
    proxy_ruleset_init(&w->rules);
    list_init(&w->dirty);
    list_init(&w->refused);
    proxy_flows_init(&w->flows);
    proxy_flows_init(&w->former);
}

/* --- services --------------------------------------------------------------------------------- */

static void service_touch(struct proxy_world *w, struct world_service *s)
{
    list_remove(&s->node);
    list_push_back(&w->dirty, &s->node);
}

/* Finds or creates the entry with this key. */
static struct world_service *service_at(struct proxy_world *w, struct kvs_view key)
{
    struct world_service *s = kube_keymap_get(&w->objects[PROXY_SERVICES], key);
    void *old;

    if (s != NULL) {
        return s;
    }
    s = kvs_calloc(1, sizeof *s + key.len);
    list_init(&s->node);
    list_init(&s->slices);
    memcpy(s->key, key.data, key.len);
    s->key_len = key.len;
    must(kube_keymap_put(&w->objects[PROXY_SERVICES], view_make(s->key, s->key_len), s, &old));
    return s;
}

static void service_free(struct world_service *s)
{
    list_remove(&s->node);
    proxy_service_free(s->service);
    kvs_free(s);
}

/* Replaces the service; NULL: it was deleted. */
static void
service_replace(struct proxy_world *w, struct world_service *s, struct proxy_service *service)
{
    if (s->service != NULL) {
        proxy_flows_add_former(&w->former, s->service);
        proxy_service_free(s->service);
    }
    s->service = service;
    service_touch(w, s);
}

/* Frees the entry if nothing refers to it and it holds no rules. */
static void service_settle(struct proxy_world *w, struct world_service *s)
{
    if (s->service == NULL && list_empty(&s->slices) && s->held.n == 0 && list_empty(&s->node)) {
        (void)kube_keymap_remove(&w->objects[PROXY_SERVICES], view_make(s->key, s->key_len));
        service_free(s);
    }
}

static void service_put(struct proxy_world *w, struct kvs_view key, yyjson_val *object)
{
    struct proxy_service *service = proxy_service_read(object);
    struct world_service *s = service_at(w, key);

    service_replace(w, s, service);
    s->is_listed = true;
}

/* --- slices ----------------------------------------------------------------------------------- */

static struct world_slice *slice_new(struct kvs_view key)
{
    struct world_slice *s = kvs_calloc(1, sizeof *s + key.len);

    list_init(&s->node);
    memcpy(s->key, key.data, key.len);
    s->key_len = key.len;
    return s;
}

static void slice_free(struct proxy_world *w, struct world_slice *s)
{
    list_remove(&s->node);
    if (s->owner != NULL) {
        service_touch(w, s->owner);
    }
    proxy_slice_free(s->slice);
    kvs_free(s);
}

static void slice_put(struct proxy_world *w, struct kvs_view key, yyjson_val *object)
{
    struct world_slice *s = slice_new(key);
    void *old = NULL;

    s->slice = proxy_slice_read(object, &w->node);
    if (s->slice->service.len > 0) {
        s->owner = service_at(w, s->slice->service);
    }
    must(kube_keymap_put(&w->objects[PROXY_SLICES], view_make(s->key, s->key_len), s, &old));
    if (s->owner != NULL) {
        service_touch(w, s->owner); /* the next script frees it if it is unused */
        list_push_back(&s->owner->slices, &s->node);
    }
    s->is_listed = true;
    if (old != NULL) {
        slice_free(w, old);
    }
}

/* --- objects ---------------------------------------------------------------------------------- */

void proxy_world_put(struct proxy_world *w,
                     enum proxy_kind kind,
                     struct kvs_view key,
                     yyjson_val *object)
{
    w->n_changes[kind]++;
    if (kind == PROXY_SERVICES) {
        service_put(w, key, object);
    } else {
        slice_put(w, key, object);
    }
}

void proxy_world_remove(struct proxy_world *w, enum proxy_kind kind, struct kvs_view key)
{
    w->n_changes[kind]++;
    if (kind == PROXY_SERVICES) {
        struct world_service *s = kube_keymap_get(&w->objects[kind], key);

        if (s != NULL) {
            service_replace(w, s, NULL);
        }
    } else {
        struct world_slice *s = kube_keymap_remove(&w->objects[kind], key);

        if (s != NULL) {
            slice_free(w, s);
        }
    }
}

void proxy_world_list(struct proxy_world *w, enum proxy_kind kind)
{
    struct kube_keymap_at at = kube_keymap_seek(&w->objects[kind], view_make("", 0));
    void *object;

    while ((object = kube_keymap_next(&w->objects[kind], &at, NULL)) != NULL) {
        if (kind == PROXY_SERVICES) {
            ((struct world_service *)object)->is_listed = false;
        } else {
            ((struct world_slice *)object)->is_listed = false;
        }
    }
}

static void services_listed(struct proxy_world *w)
{
    struct kube_keymap_at at = kube_keymap_seek(&w->objects[PROXY_SERVICES], view_make("", 0));
    struct world_service *s;

    while ((s = kube_keymap_next(&w->objects[PROXY_SERVICES], &at, NULL)) != NULL) {
        if (!s->is_listed && s->service != NULL) {
            service_replace(w, s, NULL);
        }
    }
}

static void slices_listed(struct proxy_world *w)
{
    struct kube_keymap *all = &w->objects[PROXY_SLICES];
    struct kube_keymap_at at = kube_keymap_seek(all, view_make("", 0));
    struct world_slice *s;

    while ((s = kube_keymap_next(all, &at, NULL)) != NULL) {
        if (!s->is_listed) {
            struct kvs_view key = view_make(s->key, s->key_len);

            (void)kube_keymap_remove(all, key);
            at = kube_keymap_seek(all, key);
            slice_free(w, s);
        }
    }
}

void proxy_world_listed(struct proxy_world *w, enum proxy_kind kind)
{
    if (kind == PROXY_SERVICES) {
        services_listed(w);
    } else {
        slices_listed(w);
    }
}

static void world_touch_all(struct proxy_world *w)
{
    struct kube_keymap_at at = kube_keymap_seek(&w->objects[PROXY_SERVICES], view_make("", 0));
    struct world_service *s;

    while ((s = kube_keymap_next(&w->objects[PROXY_SERVICES], &at, NULL)) != NULL) {
        service_touch(w, s);
    }
}

void proxy_world_set_zone(struct proxy_world *w, struct kvs_view zone)
{
    if (!view_equal_str(zone, w->node.zone)) {
        (void)snprintf(w->node.zone, sizeof w->node.zone, "%.*s", (int)zone.len,
                       (const char *)zone.data);
        world_touch_all(w);
    }
}

void proxy_world_set_host_ports(struct proxy_world *w, bool has_host_ports)
{
    if (has_host_ports != w->node.has_host_ports) {
        w->node.has_host_ports = has_host_ports;
        world_touch_all(w);
    }
}

/* --- writing ---------------------------------------------------------------------------------- */

static void service_plan(struct proxy_world *w, struct world_service *s, struct arena *arena)
{
    const struct proxy_slice **slices;
    struct proxy_plan plan;
    struct proxy_draft draft;
    size_t n = 0;

    LIST_FOREACH(it, &s->slices)
    {
        n++;
    }
    slices = arena_calloc(arena, n, sizeof(struct proxy_slice *));
    n = 0;
    LIST_FOREACH(it, &s->slices)
    {
        slices[n++] = list_entry(it, struct world_slice, node)->slice;
    }
    proxy_plan(view_make(s->key, s->key_len), s->service, slices, n, &w->node, arena, &plan);
    s->n_here = plan.n_here;
    proxy_draft_init(&draft, arena);
    for (size_t i = 0; i < plan.n_ports; i++) {
        w->mode->describe(&plan.ports[i], w->settings, &draft);
        proxy_flows_add(&w->flows, &plan.ports[i]);
    }
    proxy_ruleset_hold(&w->rules, draft.first, &s->held);
    proxy_draft_fini(&draft);
}

static void world_plan(struct proxy_world *w)
{
    ARENA(arena);
    struct list *node;

    arena_set_chunk(&arena, PLAN_CHUNK_BYTES);
    while ((node = list_pop_front(&w->dirty)) != NULL) {
        struct world_service *s = list_entry(node, struct world_service, node);

        service_plan(w, s, &arena);
        arena_reset(&arena);
        if (s->held.refused) {
            list_push_back(&w->refused, &s->node);
        }
        service_settle(w, s);
    }
}

/* Moves the former flows into this script's flows. */
static void world_turn_flows(struct proxy_world *w)
{
    struct proxy_flows looked_at = w->flows;

    proxy_flows_clear(&looked_at);
    w->flows = w->former;
    w->former = looked_at;
}

void proxy_world_script(struct proxy_world *w,
                        const struct proxy_found *found,
                        struct buf scripts[2])
{
    const struct proxy_change *changes = NULL;
    ARENA(arena);
    size_t n = 0;

    world_turn_flows(w);
    world_plan(w);
    proxy_flows_sort(&w->flows);
    memset(w->n_changes, 0, sizeof w->n_changes);
    changes = proxy_ruleset_changes(&w->rules, &arena, &n);
    for (int six = 0; six < 2; six++) {
        w->mode->script(changes, n, six != 0, w->settings, found == NULL ? NULL : &found[six],
                        &scripts[six]);
    }
    w->frees = false;
    for (size_t i = 0; i < n; i++) {
        w->frees = w->frees || changes[i].type != PROXY_ADDED;
    }
}

void proxy_world_written(struct proxy_world *w)
{
    proxy_ruleset_written(&w->rules);
    if (w->frees) {
        list_splice_back(&w->dirty, &w->refused);
    }
}

void proxy_world_forget(struct proxy_world *w)
{
    struct kube_keymap_at at = kube_keymap_seek(&w->objects[PROXY_SERVICES], view_make("", 0));
    struct world_service *s;

    while ((s = kube_keymap_next(&w->objects[PROXY_SERVICES], &at, NULL)) != NULL) {
        proxy_ruleset_drop(&w->rules, &s->held);
    }
    proxy_ruleset_fini(&w->rules);
    proxy_ruleset_init(&w->rules);
    world_touch_all(w);
}

bool proxy_world_is_dirty(const struct proxy_world *w)
{
    return !list_empty(&w->dirty);
}

void proxy_world_fini(struct proxy_world *w)
{
    struct kube_keymap *services = &w->objects[PROXY_SERVICES];
    struct kube_keymap *slices = &w->objects[PROXY_SLICES];
    struct kube_keymap_at at = kube_keymap_seek(slices, view_make("", 0));
    void *object;

    while ((object = kube_keymap_next(slices, &at, NULL)) != NULL) {
        slice_free(w, object);
    }
    at = kube_keymap_seek(services, view_make("", 0));
    while ((object = kube_keymap_next(services, &at, NULL)) != NULL) {
        proxy_ruleset_drop(&w->rules, &((struct world_service *)object)->held);
        service_free(object);
    }
    proxy_flows_fini(&w->flows);
    proxy_flows_fini(&w->former);
    kube_keymap_fini(slices);
    kube_keymap_fini(services);
    proxy_ruleset_fini(&w->rules);
}

/* --- health ----------------------------------------------------------------------------------- */

bool proxy_world_health(const struct proxy_world *w,
                        struct kvs_view *at,
                        struct proxy_health *ret_health)
{
    struct kube_keymap_at place = kube_keymap_seek(&w->objects[PROXY_SERVICES], *at);
    struct world_service *s;

    while ((s = kube_keymap_next(&w->objects[PROXY_SERVICES], &place, NULL)) != NULL) {
        struct kvs_view key = view_make(s->key, s->key_len);

        if (s->service == NULL || s->service->health_port == 0 || view_equal(key, *at)) {
            continue;
        }
        *at = key;
        *ret_health = (struct proxy_health){key, s->service->health_port, s->n_here};
        return true;
    }
    return false;
}

void proxy_world_announced(const struct proxy_world *w, struct buf *to)
{
    struct kube_keymap_at at = {0, 0};
    const struct world_service *s;

    while ((s = kube_keymap_next(&w->objects[PROXY_SERVICES], &at, NULL)) != NULL) {
        if (s->service != NULL && s->service->announcer.len > 0 &&
            view_equal_str(s->service->announcer, w->node.name)) {
            buf_append(to, s->service->balancer_ips,
                       s->service->n_balancer_ips * sizeof *s->service->balancer_ips);
        }
    }
}
