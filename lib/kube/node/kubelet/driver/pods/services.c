/* Watches the cluster's services, for the environment variables of containers. */
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/kubelet.h"

struct service {
    struct kvs_view key;
    yyjson_mut_doc *doc;
    bool listed;
};

static void service_free(struct service *s)
{
    if (s != NULL) {
        yyjson_mut_doc_free(s->doc);
        kvs_free(s);
    }
}

static int services_on_object(void *ctx, const struct kube_reflect_object *o)
{
    const struct kube_json_limits limits = {.bytes_max = SIZE_MAX,
                                            .depth_max = KUBE_JSON_DEPTH_MAX};
    struct kubelet *k = ctx;
    struct service *s = kvs_calloc(1, sizeof *s + o->key.len);
    void *old = NULL;
    int err;

    memcpy(s + 1, o->key.data, o->key.len);
    s->key = view_make(s + 1, o->key.len);
    s->listed = true;
    err = kube_json_read(o->json, &limits, kube_json_heap(), &s->doc, NULL);
    if (err == 0) {
        must(kube_keymap_put(&k->services, s->key, s, &old));
    }
    service_free(err == 0 ? old : s);
    return err;
}

static int services_on_deleted(void *ctx, const struct kube_reflect_object *o)
{
    struct kubelet *k = ctx;

    service_free(kube_keymap_remove(&k->services, o->key));
    return 0;
}

static void services_reset(void *ctx)
{
    struct kubelet *k = ctx;
    struct kube_keymap_at at = {0, 0};
    struct service *s;

    while ((s = kube_keymap_next(&k->services, &at, NULL)) != NULL) {
        s->listed = false;
    }
}

/* Services that are missing from the list were deleted while the watch was down. */
static void services_on_loaded(void *ctx, uint64_t revision)
{
    struct kubelet *k = ctx;
    struct kube_keymap_at at = {0, 0};
    struct service *s;

    (void)revision;
    k->services_loaded = true;
    while ((s = kube_keymap_next(&k->services, &at, NULL)) != NULL) {
        if (!s->listed) {
            service_free(kube_keymap_remove(&k->services, s->key));
            at = (struct kube_keymap_at){0, 0}; /* the removal invalidated the iterator */
        }
    }
    pods_step(k);
}

static void services_progress(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void services_wake(void *ctx)
{
    (void)ctx;
}

static const struct kube_reflect_ops service_ops = {
    .reset = services_reset,
    .put = services_on_object,
    .loaded = services_on_loaded,
    .changed = services_on_object,
    .deleted = services_on_deleted,
    .progress = services_progress,
    .wake = services_wake,
};

yyjson_mut_val **services_of(struct kubelet *k, struct arena *arena, size_t *ret_n)
{
    yyjson_mut_val **items = arena_calloc(arena, k->services.count, sizeof(yyjson_mut_val *));
    struct kube_keymap_at at = {0, 0};
    const struct service *s;
    size_t n = 0;

    while ((s = kube_keymap_next(&k->services, &at, NULL)) != NULL) {
        items[n++] = yyjson_mut_doc_get_root(s->doc);
    }
    *ret_n = n;
    return items;
}

void services_open(struct kubelet *k)
{
    kube_keymap_init(&k->services);
    must(kube_reflect_open(k->loop, k->log, k->https,
                           kube_resource_find(view_str(""), view_str("v1"), view_str("services")),
                           NULL, &service_ops, k, &k->service_watch));
}

void services_close(struct kubelet *k)
{
    struct kube_keymap_at at = {0, 0};
    struct service *s;

    while ((s = kube_keymap_next(&k->services, &at, NULL)) != NULL) {
        service_free(s);
    }
    kube_keymap_fini(&k->services);
}
