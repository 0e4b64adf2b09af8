/* A cache's watches by topic and its objects by node. With them, what a kubelet watches and lists
 * costs the same in a cluster of any size. */
#include "base/alloc.h"
#include "base/checksum.h"
#include "base/view.h"
#include "kube/object/cache/cache_int.h"

static struct kvs_view node_of(const struct kube_item *item)
{
    struct kvs_view node = {NULL, 0};

    if (item != NULL) {
        (void)kube_item_field(item, VIEW_LITERAL("spec.nodeName"), &node);
    }
    return node;
}

static uint64_t hash_of(struct kvs_view text)
{
    return checksum64(text.data, text.len, 0);
}

/* --- watches by topic ------------------------------------------------------------------------- */

uint16_t kube_cache_topic(struct kvs_view text)
{
    return text.len == 0 ? 0 : (uint16_t)(1 + hash_of(text) % UINT16_MAX);
}

void cache_set_topics(struct kube_event *e)
{
    e->topics[0] = kube_cache_topic(e->item->name);
    e->topics[1] = kube_cache_topic(e->item->namespace);
    e->topics[2] = kube_cache_topic(node_of(e->item));
    e->topics[3] = kube_cache_topic(node_of(e->prev));
}

void cache_sleep(struct kube_cache *c, struct kube_cache_watch *w)
{
    struct list *sleepers = map_get(&c->sleepers, w->topic);

    if (sleepers == NULL) {
        sleepers = kvs_malloc(sizeof *sleepers);
        if (sleepers == NULL || map_put(&c->sleepers, w->topic, sleepers) != 0) {
            kvs_free(sleepers);
            return;
        }
        list_init(sleepers);
    }
    list_remove(&w->node);
    list_push_back(sleepers, &w->node);
    w->asleep_in = c;
}

void cache_leave_sleepers(struct kube_cache_watch *w)
{
    struct map *all = &w->asleep_in->sleepers;

    w->asleep_in = NULL;
    if (list_empty(map_get(all, w->topic))) {
        kvs_free(map_remove(all, w->topic));
    }
}

/* Frees the list, which may be NULL. */
static void sleepers_wake(struct kube_cache *c, struct list *sleepers)
{
    while (sleepers != NULL && !list_empty(sleepers)) {
        struct kube_cache_watch *w =
            list_entry(list_pop_front(sleepers), struct kube_cache_watch, node);

        w->asleep_in = NULL;
        w->next = c->end;
        list_push_back(&c->watches, &w->node);
    }
    kvs_free(sleepers);
}

/* --- objects by node -------------------------------------------------------------------------- */

static void nodes_forget(struct kube_cache *c)
{
    struct kube_keymap *objects;
    size_t at = 0;

    while ((objects = map_next(&c->by_node, &at)) != NULL) {
        kube_keymap_fini(objects);
        kvs_free(objects);
    }
    map_fini(&c->by_node);
    map_init(&c->by_node);
    c->has_by_node = false;
}

static bool nodes_add(struct kube_cache *c, struct kube_item *item)
{
    struct kvs_view node = node_of(item);
    struct kube_keymap *objects;
    void *old;

    if (node.len == 0) {
        return true;
    }
    objects = map_get(&c->by_node, hash_of(node));
    if (objects == NULL) {
        objects = kvs_malloc(sizeof *objects);
        if (objects == NULL || map_put(&c->by_node, hash_of(node), objects) != 0) {
            kvs_free(objects);
            return false;
        }
        kube_keymap_init_counting(objects, c->objects.counting);
    }
    if (kube_keymap_put(objects, item->key, item, &old) != 0) {
        return false;
    }
    (void)kube_item_ref(item);
    kube_item_unref(old);
    return true;
}

static bool nodes_remove(struct kube_cache *c, const struct kube_item *item)
{
    struct kvs_view node = node_of(item);
    struct kube_keymap *objects;

    if (node.len == 0) {
        return true;
    }
    objects = map_get(&c->by_node, hash_of(node));
    if (kube_keymap_part(objects, item->key) != 0) {
        return false;
    }
    kube_item_unref(kube_keymap_remove(objects, item->key));
    if (objects->count == 0) {
        kube_keymap_fini(objects);
        kvs_free(map_remove(&c->by_node, hash_of(node)));
    }
    return true;
}

static void nodes_make(struct kube_cache *c)
{
    struct kube_keymap_at at = {0, 0};
    struct kube_item *item;

    c->has_by_node = true;
    while (c->has_by_node && (item = kube_keymap_next(&c->objects, &at, NULL)) != NULL) {
        if (!nodes_add(c, item)) {
            nodes_forget(c);
        }
    }
}

const struct kube_keymap *kube_cache_of_node(struct kube_cache *c, struct kvs_view node)
{
    static const struct kube_keymap none;
    const struct kube_keymap *objects;

    if (!c->has_by_node && c->loaded) {
        nodes_make(c);
    }
    if (!c->has_by_node || node.len == 0) {
        return &c->objects;
    }
    objects = map_get(&c->by_node, hash_of(node));
    return objects != NULL ? objects : &none;
}

/* --- changes ---------------------------------------------------------------------------------- */

void cache_index_event(struct kube_cache *c, const struct kube_event *e)
{
    for (size_t i = 0; i < ARRAY_LEN(e->topics); i++) {
        sleepers_wake(c, map_remove(&c->sleepers, e->topics[i]));
    }
    if (c->has_by_node &&
        !(nodes_remove(c, e->prev) && (e->type == KUBE_EVENT_DELETED || nodes_add(c, e->item)))) {
        nodes_forget(c);
    }
}

void cache_index_reset(struct kube_cache *c)
{
    struct list *sleepers;
    size_t at = 0;

    while ((sleepers = map_next(&c->sleepers, &at)) != NULL) {
        sleepers_wake(c, sleepers);
    }
    map_fini(&c->sleepers);
    map_init(&c->sleepers);
    nodes_forget(c);
}
