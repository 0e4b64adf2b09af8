/* Objects by who controls them, or by a field or label: "the pods of this set", "of this node",
 * out of 150,000 without looking at all. An index is a map with the value before each object's key,
 * so that what belongs together stands together, in order.
 *
 * It is made when it is first asked for, follows the events of the cache, and is made again after a
 * gap. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/control/runner/control_int.h"
#include "kube/object/custom/lifetime.h"

struct control_index {
    struct control_index *next;
    struct kube_cache *cache;
    const char *field;     /* NULL: the uid of the controller */
    struct kvs_view label; /* if not empty, in place of `field`; stands behind the struct */
    struct kube_cache_watch watch;
    struct kube_keymap objects; /* values: struct index_entry */
    bool is_made;
};

/* One object: its key in the index stands behind the struct. */
struct index_entry {
    struct kube_item *item; /* one reference */
    size_t value_len;
    struct kvs_view key;
};

enum { INDEX_KEY_MAX = 1024, LABEL_INDEXES_MAX = 16 };

/* value, 0, "namespace/name". False if no object can have such a key. */
static bool index_key(char text[INDEX_KEY_MAX],
                      struct kvs_view value,
                      struct kvs_view key,
                      struct kvs_view *ret_key)
{
    if (value.len + 1 + key.len > INDEX_KEY_MAX) {
        return false;
    }
    if (value.len > 0) {
        memcpy(text, value.data, value.len);
    }
    text[value.len] = '\0';
    if (key.len > 0) {
        memcpy(text + value.len + 1, key.data, key.len);
    }
    *ret_key = view_make(text, value.len + 1 + key.len);
    return true;
}

static struct kvs_view index_value(const struct control_index *x, const struct kube_item *item)
{
    struct kvs_view value = {NULL, 0};

    if (x->label.len > 0) {
        (void)kube_item_label(item, x->label, &value);
        return value;
    }
    if (x->field == NULL) {
        return item->owner.uid;
    }
    (void)kube_item_field(item, view_str(x->field), &value);
    return value;
}

static void index_entry_free(struct index_entry *e)
{
    if (e != NULL) {
        kube_item_unref(e->item);
        kvs_free(e);
    }
}

static void index_remove(struct control_index *x, const struct kube_item *item)
{
    char text[INDEX_KEY_MAX];
    struct kvs_view key;

    if (index_key(text, index_value(x, item), item->key, &key)) {
        index_entry_free(kube_keymap_remove(&x->objects, key));
    }
}

static int index_add(struct control_index *x, struct kube_item *item)
{
    struct kvs_view value = index_value(x, item);
    char text[INDEX_KEY_MAX];
    struct index_entry *e;
    struct kvs_view key;
    void *old = NULL;

    if ((x->label.len > 0 && value.len == 0) || !index_key(text, value, item->key, &key)) {
        return 0;
    }
    e = kvs_malloc(sizeof *e + key.len);
    if (e == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(e + 1, key.data, key.len);
    *e = (struct index_entry){
        .item = kube_item_ref(item), .value_len = value.len, .key = view_make(e + 1, key.len)};
    if (kube_keymap_put(&x->objects, e->key, e, &old) != 0) {
        index_entry_free(e);
        return KVS_E_NOMEM;
    }
    index_entry_free(old);
    return 0;
}

/* --- keeping up ------------------------------------------------------------------------------- */

static void index_forget(struct control_index *x)
{
    struct kube_keymap_at at = {0, 0};
    struct index_entry *e;

    while ((e = kube_keymap_next(&x->objects, &at, NULL)) != NULL) {
        index_entry_free(e);
    }
    kube_keymap_fini(&x->objects);
    kube_keymap_init(&x->objects);
    if (x->is_made) {
        kube_cache_watch_close(&x->watch);
    }
    x->is_made = false;
}

/* Reads the events since the last time. After a gap, or without memory, all is forgotten. */
static void index_follow(struct control_index *x)
{
    const struct kube_event *event;
    int err = 0;

    while (err == 0 && (event = kube_cache_watch_next(x->cache, &x->watch)) != NULL) {
        if (event->type == KUBE_EVENT_DELETED ||
            (event->prev != NULL &&
             !view_equal(index_value(x, event->prev), index_value(x, event->item)))) {
            index_remove(x, event->prev);
        }
        if (event->type != KUBE_EVENT_DELETED) {
            err = index_add(x, event->item);
        }
    }
    if (err != 0 || kube_cache_watch_expired(x->cache, &x->watch)) {
        index_forget(x);
    }
}

static void index_readable(struct kube_cache_watch *w)
{
    index_follow(container_of(w, struct control_index, watch));
}

static int index_make(struct control_index *x)
{
    struct kube_keymap_at at = {0, 0};
    struct kube_item *item;
    int err = kube_cache_watch_open(x->cache, &x->watch, x->cache->revision, index_readable);

    if (err != 0) {
        return err;
    }
    x->is_made = true;
    while (err == 0 && (item = kube_keymap_next(&x->cache->objects, &at, NULL)) != NULL) {
        err = index_add(x, item);
    }
    if (err != 0) {
        index_forget(x);
    }
    return err;
}

/* --- looking up ------------------------------------------------------------------------------- */

static struct control_index *
index_of(struct control *c, struct kube_cache *cache, const char *field, struct kvs_view label)
{
    struct control_index *x;
    size_t n_labels = 0;

    for (x = c->indexes; x != NULL; x = x->next) {
        if (x->cache == cache && view_equal(x->label, label) &&
            (field == NULL || x->field == NULL ? field == x->field
                                               : strcmp(x->field, field) == 0)) {
            return x;
        }
        n_labels += x->cache == cache && x->label.len > 0;
    }
    /* Users choose the labels, and every event updates every index. */
    if (c->n_workers == 0 || (label.len > 0 && n_labels == LABEL_INDEXES_MAX)) {
        return NULL;
    }
    x = kvs_calloc(1, sizeof *x + label.len);
    if (x != NULL) {
        x->next = c->indexes;
        x->cache = cache;
        (void)kube_resource_hold(cache->resource);
        x->field = field;
        x->label = view_make(memcpy(x + 1, label.data, label.len), label.len);
        kube_keymap_init(&x->objects);
        c->indexes = x;
    }
    return x;
}

static struct control_index *index_seek(struct control_index *x,
                                        struct kvs_view value,
                                        struct kvs_view namespace,
                                        struct kube_keymap_at *ret_at)
{
    char text[INDEX_KEY_MAX];
    struct kvs_view key;

    if (x == NULL || !index_key(text, value, namespace, &key)) {
        return NULL;
    }
    if (x->is_made) {
        index_follow(x);
    }
    if (!x->is_made && index_make(x) != 0) {
        return NULL;
    }
    *ret_at = kube_keymap_seek(&x->objects, key);
    return x;
}

struct control_index *control_index_seek(struct control *c,
                                         struct kube_cache *cache,
                                         const char *field,
                                         struct kvs_view value,
                                         struct kvs_view namespace,
                                         struct kube_keymap_at *ret_at)
{
    return index_seek(index_of(c, cache, field, view_str("")), value, namespace, ret_at);
}

/* After index_seek: how many objects have the value in that namespace. */
static size_t index_count(const struct control_index *x,
                          struct kvs_view value,
                          struct kvs_view namespace,
                          struct kube_keymap_at at)
{
    char text[INDEX_KEY_MAX];
    struct kvs_view end;

    if (!index_key(text, value, namespace, &end)) {
        return 0;
    }
    text[end.len - 1]++;
    return kube_keymap_between(&x->objects, at, kube_keymap_seek(&x->objects, end));
}

struct control_index *control_index_select(struct control *c,
                                           struct kube_cache *cache,
                                           const struct kube_label_selector *selector,
                                           struct kvs_view namespace,
                                           struct kvs_view *ret_value,
                                           struct kube_keymap_at *ret_at)
{
    struct control_index *best = NULL;
    size_t least = SIZE_MAX;

    for (size_t i = 0; i < selector->count && least > CONTROL_SCAN_MAX; i++) {
        const struct kube_label_requirement *r = &selector->items[i];
        struct control_index *x = NULL;
        struct kube_keymap_at at;
        size_t n;

        if (r->op == KUBE_LABEL_EQUALS && r->values[0].len > 0) {
            x = index_seek(index_of(c, cache, NULL, r->key), r->values[0], namespace, &at);
        }
        n = x == NULL ? SIZE_MAX : index_count(x, r->values[0], namespace, at);
        if (n < least) {
            best = x;
            least = n;
            *ret_value = r->values[0];
            *ret_at = at;
        }
    }
    return best;
}

struct kube_item *
control_index_next(struct control_index *x, struct kvs_view value, struct kube_keymap_at *at)
{
    const struct index_entry *e = kube_keymap_next(&x->objects, at, NULL);

    if (e == NULL || e->value_len != value.len ||
        (value.len > 0 && memcmp(e->key.data, value.data, value.len) != 0)) {
        return NULL;
    }
    return e->item;
}

void control_index_free(struct control *c, bool only_deleted)
{
    struct control_index **at = &c->indexes;

    while (*at != NULL) {
        struct control_index *x = *at;

        if (only_deleted && !kube_resource_is_deleted(x->cache->resource)) {
            at = &x->next;
            continue;
        }
        *at = x->next;
        index_forget(x);
        kube_keymap_fini(&x->objects);
        kube_resource_release(x->cache->resource);
        kvs_free(x);
    }
}
