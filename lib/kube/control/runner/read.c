/* What a sync reads: caches, and trees of their objects. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/control/runner/catalog.h"
#include "kube/control/runner/control_int.h"
#include "kube/object/codec/null_times.h"

const struct kube_resource *control_resource(const char *plural)
{
    const struct kube_resource *r;

    for (size_t i = 0; i < kube_resource_count(); i++) {
        r = kube_resource_at(i);
        if (r->storage != NULL && r->plural[0] == plural[0] && strcmp(r->plural, plural) == 0) {
            return r;
        }
    }
    kvs_assert(false); /* a name in a program's text */
    return NULL;
}

const struct kube_catalog *control_catalog(struct control *c)
{
    return kube_client_catalog(c->options.client);
}

/* The core group cannot be turned off: its objects exist even if they cannot be listed. */
static bool builtin_is_served(struct control *c, const struct kube_resource *r)
{
    const struct kube_cache *cache = kube_client_cache(c->options.client, r);

    return kube_catalog_serves(control_catalog(c), r) &&
           (cache == NULL ? kube_gates_is_on(NULL, r->gate)
                          : !cache->unserved || *r->group == '\0');
}

/* True for one version of each resource that is served and stored. */
static bool is_followed(struct control *c, const struct kube_resource *r)
{
    return r->storage != NULL &&
           (r->custom != NULL ? r->custom->is_preferred
                              : control_resource(r->plural) == r && builtin_is_served(c, r));
}

const struct kube_resource *control_next_resource(struct control *c, size_t *at)
{
    const struct kube_catalog *catalog = control_catalog(c);

    while (*at < kube_catalog_count(catalog)) {
        const struct kube_resource *r = kube_catalog_at(catalog, (*at)++);

        if (is_followed(c, r)) {
            return r;
        }
    }
    return NULL;
}

const struct kube_resource *control_find_resource(struct control *c, struct kvs_view name)
{
    const struct kube_catalog *catalog = control_catalog(c);

    for (size_t i = 0; i < kube_catalog_count(catalog); i++) {
        const struct kube_resource *r = kube_catalog_at(catalog, i);

        if (view_equal_str(name, control_name(r)) && is_followed(c, r)) {
            return r;
        }
    }
    return NULL;
}

const struct kube_resource *control_named(struct control *c, const char *name)
{
    return strchr(name, '.') == NULL ? control_resource(name)
                                     : control_find_resource(c, view_str(name));
}

struct kube_cache *control_cache(struct control *c, const char *resource)
{
    const struct kube_resource *r = control_named(c, resource);
    struct kube_cache *cache = r == NULL ? NULL : kube_client_cache(c->options.client, r);

    /* The client has to follow every resource that is on by default. */
    kvs_assert(cache != NULL || r == NULL || r->custom != NULL || !kube_gates_is_on(NULL, r->gate));
    return cache;
}

void control_split_key(struct kvs_view key,
                       struct kvs_view *ret_namespace,
                       struct kvs_view *ret_name)
{
    const char *slash = key.len == 0 ? NULL : memchr(key.data, '/', key.len);
    size_t at;

    *ret_namespace = view_make("", 0);
    *ret_name = key;
    if (slash != NULL) {
        at = (size_t)(slash - (const char *)key.data);
        *ret_namespace = view_make(key.data, at);
        *ret_name = view_make(slash + 1, key.len - at - 1);
    }
}

enum { KEY_MAX = 512 };

/* False if no object can have such a key. */
static bool read_key(char text[KEY_MAX],
                     struct kvs_view namespace,
                     struct kvs_view name,
                     struct kvs_view *ret_key)
{
    size_t len = 0;

    if (namespace.len + name.len + 1 > KEY_MAX) {
        return false;
    }
    if (namespace.len > 0) {
        memcpy(text, namespace.data, namespace.len);
        len = namespace.len;
        text[len++] = '/';
    }
    if (name.len > 0) {
        memcpy(text + len, name.data, name.len);
    }
    *ret_key = view_make(text, len + name.len);
    return true;
}

struct kube_item *control_item(struct control *c,
                               const char *resource,
                               struct kvs_view namespace,
                               struct kvs_view name)
{
    const struct kube_cache *cache = control_cache(c, resource);
    char text[KEY_MAX];
    struct kvs_view key;

    if (cache == NULL || !read_key(text, namespace, name, &key)) {
        return NULL;
    }
    return kube_cache_get(cache, key);
}

/* --- lists ------------------------------------------------------------------------------------ */

static bool read_matches(const struct control_filter *f, const struct kube_item *item)
{
    struct kvs_view value;

    if ((f->owner.len > 0 && !view_equal(item->owner.uid, f->owner)) ||
        (f->is_orphan && item->owner.uid.len > 0)) {
        return false;
    }
    if (f->any_owner.len > 0 && !kube_item_is_owned_by(item, f->any_owner, false)) {
        return false;
    }
    if (f->field != NULL &&
        (!kube_item_field(item, view_str(f->field), &value) || !view_equal(value, f->value))) {
        return false;
    }
    return f->selector == NULL ||
           kube_label_selector_matches_labels(f->selector, item->labels, item->n_labels);
}

struct read_found {
    struct kube_item **items;
    size_t count;
    size_t capacity;
};

static bool read_add(struct control_sync *s, struct read_found *found, struct kube_item *item)
{
    if (found->count == found->capacity) {
        size_t capacity = found->capacity == 0 ? 16 : 4 * found->capacity;
        struct kube_item **items = arena_calloc(s->arena, capacity, sizeof *items);

        if (items == NULL) {
            s->edit.failed = true;
            return false;
        }
        if (found->count > 0) {
            memcpy(items, found->items, found->count * sizeof *items);
        }
        found->items = items;
        found->capacity = capacity;
    }
    found->items[found->count++] = item;
    return true;
}

/* True if the item is in the namespace that `begin` names: "namespace/", or empty for all. */
static bool read_is_within(const struct kube_item *item, struct kvs_view begin)
{
    return begin.len == 0 ||
           (item->key.len >= begin.len && memcmp(item->key.data, begin.data, begin.len) == 0);
}

/* Of all objects only those of one controller (or of none), or with a field or label. False if
 * there is no index of them. */
static bool read_indexed(struct control_sync *s,
                         struct kube_cache *cache,
                         const struct control_filter *f,
                         struct kvs_view begin,
                         struct read_found *found)
{
    bool by_owner = f->owner.len > 0 || f->is_orphan;
    struct kvs_view value = by_owner ? f->owner : f->value;
    struct control_index *x = NULL;
    struct kube_keymap_at at;
    struct kube_item *item;

    if (by_owner || f->field != NULL) {
        x = control_index_seek(s->control, cache, by_owner ? NULL : f->field, value, begin, &at);
    } else if (f->selector != NULL &&
               kube_objects_left(&cache->objects, kube_cache_seek(cache, f->namespace),
                                 f->namespace) > CONTROL_SCAN_MAX) {
        x = control_index_select(s->control, cache, f->selector, begin, &value, &at);
    }
    if (x == NULL) {
        return false;
    }
    while ((item = control_index_next(x, value, &at)) != NULL && read_is_within(item, begin)) {
        if (read_matches(f, item) && !read_add(s, found, item)) {
            break;
        }
    }
    return true;
}

static void read_all(struct control_sync *s,
                     struct kube_cache *cache,
                     const struct control_filter *f,
                     struct kvs_view begin,
                     struct read_found *found)
{
    struct kube_keymap_at at = kube_keymap_seek(&cache->objects, begin);
    struct kube_item *item;

    while ((item = kube_keymap_next(&cache->objects, &at, NULL)) != NULL &&
           read_is_within(item, begin)) {
        if (read_matches(f, item) && !read_add(s, found, item)) {
            return;
        }
    }
}

size_t control_find(struct control_sync *s,
                    const char *resource,
                    const struct control_filter *filter,
                    struct kube_item ***ret_items)
{
    struct kube_cache *cache = control_cache(s->control, resource);
    struct read_found found = {NULL, 0, 0};
    char text[KEY_MAX];
    struct kvs_view begin = view_make("", 0);

    *ret_items = NULL;
    if (cache == NULL) {
        return 0;
    }
    if (filter->namespace.len > 0 && !read_key(text, filter->namespace, view_make("", 0), &begin)) {
        return 0;
    }
    if (!read_indexed(s, cache, filter, begin, &found)) {
        read_all(s, cache, filter, begin, &found);
    }
    if (s->edit.failed) {
        return 0;
    }
    *ret_items = found.items;
    return found.count;
}

/* --- trees ------------------------------------------------------------------------------------ */

yyjson_mut_val *control_read(struct control_sync *s, const struct kube_item *item)
{
    const struct kube_json_limits limits = {.bytes_max = SIZE_MAX,
                                            .depth_max = KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *object;

    if (item == NULL) {
        return NULL;
    }
    if (kube_json_read_into(s->edit.doc, kube_item_json(item), &limits, &object, NULL) != 0) {
        s->edit.failed = true; /* it was read before it came into the cache: no memory */
        return NULL;
    }
    /* Else equal templates of different releases would differ, and cause a rollout. */
    if (kube_null_times_occur(kube_item_json(item)) &&
        kube_null_times_set(s->edit.doc, object, false) != 0) {
        s->edit.failed = true;
        return NULL;
    }
    return object;
}

yyjson_mut_val *control_get(struct control_sync *s,
                            const char *resource,
                            struct kvs_view namespace,
                            struct kvs_view name)
{
    return control_read(s, control_item(s->control, resource, namespace, name));
}
