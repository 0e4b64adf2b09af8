#include "kube/node/kubelet/driver/watched.h"

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"

struct object {
    struct kvs_view key;
    yyjson_mut_doc *doc;
    bool listed;
};

static void object_free(struct object *s)
{
    if (s != NULL) {
        yyjson_mut_doc_free(s->doc);
        kvs_free(s);
    }
}

static int watched_put(void *ctx, const struct kube_reflect_object *o)
{
    const struct kube_json_limits limits = {.bytes_max = SIZE_MAX,
                                            .depth_max = KUBE_JSON_DEPTH_MAX};
    struct watched *w = ctx;
    struct object *s = kvs_calloc(1, sizeof *s + o->key.len);
    void *old = NULL;
    int err;

    memcpy(s + 1, o->key.data, o->key.len);
    s->key = view_make(s + 1, o->key.len);
    s->listed = true;
    err = kube_json_read(o->json, &limits, kube_json_heap(), &s->doc, NULL);
    if (err == 0) {
        must(kube_keymap_put(&w->objects, s->key, s, &old));
    }
    object_free(err == 0 ? old : s);
    w->has_news = w->is_loaded;
    return err;
}

static int watched_deleted(void *ctx, const struct kube_reflect_object *o)
{
    struct watched *w = ctx;

    object_free(kube_keymap_remove(&w->objects, o->key));
    w->has_news = true;
    return 0;
}

static void watched_reset(void *ctx)
{
    struct watched *w = ctx;
    struct kube_keymap_at at = {0, 0};
    struct object *s;

    while ((s = kube_keymap_next(&w->objects, &at, NULL)) != NULL) {
        s->listed = false;
    }
}

/* Objects that are missing from the list were deleted while the watch was down. */
static void watched_loaded(void *ctx, uint64_t revision)
{
    struct watched *w = ctx;
    struct kube_keymap_at at = {0, 0};
    struct object *s;

    (void)revision;
    while ((s = kube_keymap_next(&w->objects, &at, NULL)) != NULL) {
        if (!s->listed) {
            (void)kube_keymap_remove(&w->objects, s->key);
            at = kube_keymap_seek(&w->objects, s->key); /* the removal invalidated the iterator */
            object_free(s);
        }
    }
    w->is_loaded = true;
    w->has_news = false;
    w->changed(w->kubelet);
}

static void watched_progress(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void watched_wake(void *ctx)
{
    struct watched *w = ctx;

    if (w->has_news) {
        w->has_news = false;
        w->changed(w->kubelet);
    }
}

struct watched *watched_open(struct kubelet *k,
                             enum kube_resource_id id,
                             const char *query,
                             void (*changed)(struct kubelet *k))
{
    static const struct kube_reflect_ops ops = {
        .reset = watched_reset,
        .put = watched_put,
        .loaded = watched_loaded,
        .changed = watched_put,
        .deleted = watched_deleted,
        .progress = watched_progress,
        .wake = watched_wake,
    };
    struct watched *w = kvs_calloc(1, sizeof *w);

    w->kubelet = k;
    w->changed = changed;
    kube_keymap_init(&w->objects);
    must(kube_reflect_open(k->loop, k->log, k->https, kube_resource_of(id), query, &ops, w,
                           &w->reflect));
    return w;
}

void watched_close(struct watched **w)
{
    struct kube_keymap_at at = {0, 0};
    struct object *s;

    if (*w == NULL) {
        return;
    }
    kube_reflect_close((*w)->reflect);
    while ((s = kube_keymap_next(&(*w)->objects, &at, NULL)) != NULL) {
        object_free(s);
    }
    kube_keymap_fini(&(*w)->objects);
    kvs_free(*w);
    *w = NULL;
}

static yyjson_mut_val *object_root(const struct object *s)
{
    return s == NULL ? NULL : yyjson_mut_doc_get_root(s->doc);
}

yyjson_mut_val *watched_get(const struct watched *w, struct kvs_view key)
{
    return object_root(kube_keymap_get(&w->objects, key));
}

yyjson_mut_val *watched_next(const struct watched *w, struct kube_keymap_at *at)
{
    return object_root(kube_keymap_next(&w->objects, at, NULL));
}
