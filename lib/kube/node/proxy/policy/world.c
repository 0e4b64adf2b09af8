#include "kube/node/proxy/policy/world.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/proxy/policy/world_int.h"

enum { PLAN_CHUNK_BYTES = 32 * 1024, NAMESPACE_MAX = 256 };

static const size_t entry_sizes[POLICY_KIND_COUNT] = {
    sizeof(struct world_policy), sizeof(struct world_pod), sizeof(struct world_namespace)};

void policy_world_init(struct policy_world *w, const char *node)
{
    *w = (struct policy_world){.node = node};
    for (int i = 0; i < POLICY_KIND_COUNT; i++) {
        kube_keymap_init(&w->objects[i]);
    }
    kube_keymap_init(&w->sets);
    proxy_ruleset_init(&w->rules);
    list_init(&w->dirty);
    list_init(&w->here);
}

/* --- walks ------------------------------------------------------------------------------------ */

struct kvs_view world_namespace_of(struct kvs_view key)
{
    const char *slash = memchr(key.data, '/', key.len);

    return view_make(key.data, slash == NULL ? 0 : (size_t)(slash - (const char *)key.data));
}

void *world_walk(const struct kube_keymap *all, struct kvs_view namespace, struct world_walk *walk)
{
    struct world_entry *e;

    if (!walk->has_begun) {
        char first[NAMESPACE_MAX];

        (void)snprintf(first, sizeof first, "%.*s/", (int)namespace.len,
                       (const char *)namespace.data);
        walk->at = kube_keymap_seek(all, view_str(first));
        walk->has_begun = true;
    }
    e = kube_keymap_next(all, &walk->at, NULL);
    return e != NULL && view_equal(world_namespace_of(e->key), namespace) ? e : NULL;
}

void world_touch_pod(struct policy_world *w, struct world_pod *p)
{
    list_remove(&p->dirty);
    list_push_back(&w->dirty, &p->dirty);
}

static void pods_touch(struct policy_world *w, struct kvs_view namespace)
{
    struct world_walk walk = {0};
    struct world_pod *p;

    while ((p = world_walk(&w->objects[POLICY_PODS], namespace, &walk)) != NULL) {
        world_touch_pod(w, p);
    }
}

/* --- objects ---------------------------------------------------------------------------------- */

static void *entry_at(struct policy_world *w, enum policy_kind kind, struct kvs_view key)
{
    struct world_entry *e = kube_keymap_get(&w->objects[kind], key);
    char *copy;
    void *old;

    if (e != NULL) {
        return e;
    }
    e = kvs_calloc(1, entry_sizes[kind] + key.len);
    copy = (char *)e + entry_sizes[kind];
    memcpy(copy, key.data, key.len);
    e->key = view_make(copy, key.len);
    must(kube_keymap_put(&w->objects[kind], e->key, e, &old));
    if (kind == POLICY_PODS) {
        list_init(&((struct world_pod *)e)->dirty);
        list_init(&((struct world_pod *)e)->here);
    }
    return e;
}

static void put_policy(struct policy_world *w, struct kvs_view key, yyjson_val *object)
{
    struct policy *policy = policy_read(object, world_namespace_of(key));
    struct world_policy *p = entry_at(w, POLICY_POLICIES, key);

    w->n_policies += p->policy == NULL;
    policy_free(p->policy);
    p->policy = policy;
    p->entry.is_listed = p->is_changed = true;
    p->trial = policy_count_sets(policy) > POLICY_SETS_MAX ? POLICY_TOO_LARGE : POLICY_UNTRIED;
    p->is_reported = false;
}

/* `pod` NULL: it is gone. */
static void pod_replace(struct policy_world *w, struct world_pod *p, struct policy_pod *pod)
{
    w->chooses = w->chooses || !list_empty(&p->here);
    policy_pod_free(p->pod);
    p->pod = pod;
    list_remove(&p->here);
    if (pod != NULL && pod->is_here && !pod->is_host) {
        list_push_back(&w->here, &p->here);
        w->chooses = true;
    }
    world_touch_pod(w, p);
}

static void put_pod(struct policy_world *w, struct kvs_view key, yyjson_val *object)
{
    struct world_pod *p = entry_at(w, POLICY_PODS, key);

    pod_replace(w, p, policy_pod_read(object, w->node));
    p->entry.is_listed = true;
}

static void put_namespace(struct policy_world *w, struct kvs_view key, yyjson_val *object)
{
    struct world_namespace *n = entry_at(w, POLICY_NAMESPACES, key);

    policy_namespace_free(n->namespace);
    n->namespace = policy_namespace_read(object);
    n->entry.is_listed = true;
}

/* Marks what depends on this object as dirty. */
static void world_touch(struct policy_world *w, enum policy_kind kind, struct kvs_view key)
{
    w->is_dirty = true;
    if (kind == POLICY_POLICIES) {
        w->chooses = true;
        pods_touch(w, world_namespace_of(key));
    } else if (kind == POLICY_NAMESPACES) {
        pods_touch(w, key);
    }
}

void policy_world_put(struct policy_world *w,
                      enum policy_kind kind,
                      struct kvs_view key,
                      yyjson_val *object)
{
    if (kind == POLICY_POLICIES) {
        put_policy(w, key, object);
    } else if (kind == POLICY_PODS) {
        put_pod(w, key, object);
    } else {
        put_namespace(w, key, object);
    }
    world_touch(w, kind, key);
}

void policy_world_remove(struct policy_world *w, enum policy_kind kind, struct kvs_view key)
{
    struct world_entry *e = kube_keymap_get(&w->objects[kind], key);

    if (e == NULL) {
        return;
    }
    e->is_listed = true; /* so that a relist does not remove it again */
    world_touch(w, kind, e->key);
    if (kind == POLICY_PODS) {
        pod_replace(w, (struct world_pod *)e, NULL);
    } else if (kind == POLICY_POLICIES) {
        struct world_policy *p = (struct world_policy *)e;

        w->n_policies -= p->policy != NULL;
        policy_free(p->policy);
        p->policy = NULL;
    } else {
        (void)kube_keymap_remove(&w->objects[kind], e->key);
        policy_namespace_free(((struct world_namespace *)e)->namespace);
        kvs_free(e);
    }
}

void policy_world_list(struct policy_world *w, enum policy_kind kind)
{
    struct kube_keymap_at at = kube_keymap_seek(&w->objects[kind], view_make("", 0));
    struct world_entry *e;

    while ((e = kube_keymap_next(&w->objects[kind], &at, NULL)) != NULL) {
        e->is_listed = false;
    }
}

void policy_world_listed(struct policy_world *w, enum policy_kind kind)
{
    struct kube_keymap_at at = kube_keymap_seek(&w->objects[kind], view_make("", 0));
    struct world_entry *e;

    while ((e = kube_keymap_next(&w->objects[kind], &at, NULL)) != NULL) {
        if (!e->is_listed) {
            policy_world_remove(w, kind, e->key);
            if (kind == POLICY_NAMESPACES) { /* other kinds keep their entries */
                at = kube_keymap_seek(&w->objects[kind], view_make("", 0));
            }
        }
    }
}

void policy_world_set_node(struct policy_world *w, yyjson_val *node)
{
    struct proxy_ranges ranges;

    proxy_ranges_read(node, &ranges);
    if (!proxy_ranges_equal(&w->ranges, &ranges)) {
        w->ranges = ranges;
        w->is_dirty = true;
        LIST_FOREACH(it, &w->here)
        {
            world_touch_pod(w, list_entry(it, struct world_pod, here));
        }
    }
}

/* --- scripts ---------------------------------------------------------------------------------- */

static int world_plan(struct policy_world *w)
{
    ARENA(arena);
    struct list *node;
    int err = 0;

    arena_set_chunk(&arena, PLAN_CHUNK_BYTES);
    if (w->chooses) {
        w->has_trials = true;
        err = world_choose(w, &arena);
    }
    while (err == 0 && (node = list_pop_front(&w->dirty)) != NULL) {
        arena_reset(&arena);
        world_pod_hold(w, list_entry(node, struct world_pod, dirty), &arena);
    }
    return err;
}

int policy_world_script(struct policy_world *w, struct buf scripts[2])
{
    const struct proxy_change *changes = NULL;
    struct proxy_change *sorted;
    ARENA(arena);
    size_t n = 0;
    int err = world_plan(w);

    if (err != 0) {
        return err;
    }
    changes = proxy_ruleset_changes(&w->rules, &arena, &n);
    sorted = arena_calloc(&arena, n, sizeof *sorted);
    if (n > 0) {
        memcpy(sorted, changes, n * sizeof *sorted);
    }
    for (int six = 0; six < 2; six++) {
        if (!w->has_begun) {
            policy_print_begin(six != 0, w->has_output, &scripts[six]);
        }
        policy_print_script(sorted, n, six != 0, &scripts[six]);
    }
    w->is_dirty = false;
    return 0;
}

void policy_world_written(struct policy_world *w)
{
    proxy_ruleset_written(&w->rules);
    w->has_begun = true;
    world_accept(w);
}

/* Releases all pieces of the ruleset. */
static void world_drop(struct policy_world *w)
{
    struct kube_keymap_at at = kube_keymap_seek(&w->objects[POLICY_POLICIES], view_make("", 0));
    struct world_policy *policy;
    struct world_pod *p;
    struct world_set *set;

    while ((policy = kube_keymap_next(&w->objects[POLICY_POLICIES], &at, NULL)) != NULL) {
        proxy_ruleset_drop(&w->rules, &policy->chains);
    }
    at = kube_keymap_seek(&w->objects[POLICY_PODS], view_make("", 0));
    while ((p = kube_keymap_next(&w->objects[POLICY_PODS], &at, NULL)) != NULL) {
        proxy_ruleset_drop(&w->rules, &p->held);
        world_touch_pod(w, p);
    }
    at = kube_keymap_seek(&w->sets, view_make("", 0));
    while ((set = kube_keymap_next(&w->sets, &at, NULL)) != NULL) {
        world_set_free(w, set);
    }
    kube_keymap_fini(&w->sets);
    proxy_ruleset_fini(&w->rules);
}

void policy_world_forget(struct policy_world *w)
{
    world_drop(w);
    kube_keymap_init(&w->sets);
    proxy_ruleset_init(&w->rules);
    w->has_begun = false;
    w->chooses = w->is_dirty = true;
}

void policy_world_fini(struct policy_world *w)
{
    struct kube_keymap_at at = kube_keymap_seek(&w->objects[POLICY_POLICIES], view_make("", 0));
    void *e;

    world_drop(w);
    while ((e = kube_keymap_next(&w->objects[POLICY_POLICIES], &at, NULL)) != NULL) {
        policy_free(((struct world_policy *)e)->policy);
        kvs_free(e);
    }
    at = kube_keymap_seek(&w->objects[POLICY_PODS], view_make("", 0));
    while ((e = kube_keymap_next(&w->objects[POLICY_PODS], &at, NULL)) != NULL) {
        policy_pod_free(((struct world_pod *)e)->pod);
        kvs_free(e);
    }
    at = kube_keymap_seek(&w->objects[POLICY_NAMESPACES], view_make("", 0));
    while ((e = kube_keymap_next(&w->objects[POLICY_NAMESPACES], &at, NULL)) != NULL) {
        policy_namespace_free(((struct world_namespace *)e)->namespace);
        kvs_free(e);
    }
    for (int i = 0; i < POLICY_KIND_COUNT; i++) {
        kube_keymap_fini(&w->objects[i]);
    }
}
