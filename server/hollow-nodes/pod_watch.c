/* One watch of all pods that are bound tells the nodes what is to run. */
#include <string.h>

#include "base/view.h"
#include "hollow.h"

static int pods_add(struct hollow *h,
                    struct node *n,
                    const struct kube_reflect_object *o,
                    yyjson_mut_val *object)
{
    struct static_pod *shows = static_mirrored(h, o->key, o->root);
    struct hollow_pod *hp = hollow_pod_new(n, object, o->key, static_since_ms(shows));
    void *old;
    int err;

    if (hp == NULL) {
        return 0; /* no pod that could run */
    }
    err = kube_keymap_put(&h->pods, hp->key, hp, &old);
    if (err != 0) {
        hollow_pod_free(hp);
        return err;
    }
    hp->shows = shows;
    needs_open(hp, o->root);
    return 0;
}

static void pods_remove(struct hollow *h, struct kvs_view key)
{
    struct hollow_pod *hp = kube_keymap_remove(&h->pods, key);

    if (hp != NULL) {
        static_left(hp);
        hollow_pod_drop(hp);
    }
}

/* --- objects ---------------------------------------------------------------------------------- */

/* The object as workers read it, until the next call. NULL: out of memory. */
static yyjson_mut_val *pods_copy(struct hollow *h, yyjson_val *root)
{
    yyjson_alc alc = kube_json_arena(&h->objects);

    arena_reset(&h->objects);
    return yyjson_val_mut_copy(kube_json_new(&alc), root);
}

static int pods_on_object(void *ctx, const struct kube_reflect_object *o)
{
    struct hollow *h = ctx;
    struct hollow_pod *hp = kube_keymap_get(&h->pods, o->key);
    const char *uid = yyjson_get_str(yyjson_ptr_get(o->root, "/metadata/uid"));
    yyjson_val *node_name = yyjson_ptr_get(o->root, "/spec/nodeName");
    struct node *n =
        yyjson_is_str(node_name)
            ? nodes_find(h, view_make(yyjson_get_str(node_name), yyjson_get_len(node_name)))
            : NULL;
    yyjson_mut_val *object;
    int err = 0;

    if (hp != NULL && (uid == NULL || strcmp(uid, hp->pod.worker->uid) != 0)) {
        pods_remove(h, o->key); /* another one of the same name */
        hp = NULL;
    }
    if (n == NULL) {
        return 0;
    }
    object = pods_copy(h, o->root);
    if (object == NULL) {
        return KVS_E_NOMEM;
    }
    if (hp == NULL) {
        err = pods_add(h, n, o, object);
        hp = kube_keymap_get(&h->pods, o->key);
    }
    if (hp == NULL) {
        return err;
    }
    hp->listed = true;
    hollow_pod_see(hp, object);
    if (static_is_orphan(hp, o->root)) {
        hollow_pod_end(hp);
    } else {
        hollow_pod_advance(hp);
    }
    return 0;
}

static int pods_on_deleted(void *ctx, const struct kube_reflect_object *o)
{
    pods_remove(ctx, o->key);
    return 0;
}

static void pods_reset(void *ctx)
{
    struct hollow *h = ctx;
    struct kube_keymap_at at = {0, 0};
    struct hollow_pod *hp;

    h->listing = true;
    while ((hp = kube_keymap_next(&h->pods, &at, NULL)) != NULL) {
        hp->listed = false;
    }
}

/* What the list did not have was deleted while nobody watched. The others go on: not before, since
 * a new pod could take the address of one that comes later in the list. */
static void pods_loaded(void *ctx, uint64_t revision)
{
    struct hollow *h = ctx;

    (void)revision;
    h->listing = false;
    for (size_t i = 0; i < h->n_nodes; i++) {
        LIST_FOREACH_SAFE(it, after, &h->nodes[i].pods)
        {
            struct hollow_pod *hp = list_entry(it, struct hollow_pod, of_node);

            if (!hp->listed && !hp->gone) {
                pods_remove(h, hp->key);
            } else if (!hp->gone) {
                hollow_pod_advance(hp);
            }
        }
    }
    static_show(h);
}

static void pods_progress(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void pods_wake(void *ctx)
{
    (void)ctx;
}

static const struct kube_reflect_ops pod_ops = {
    .reset = pods_reset,
    .put = pods_on_object,
    .loaded = pods_loaded,
    .changed = pods_on_object,
    .deleted = pods_on_deleted,
    .progress = pods_progress,
    .wake = pods_wake,
};

int pods_follow(struct hollow *h)
{
    return kube_reflect_open(h->loop, h->log, h->https,
                             kube_resource_find(view_str(""), view_str("v1"), view_str("pods")),
                             "fieldSelector=spec.nodeName!%3D", &pod_ops, h, &h->pod_watch);
}

void pods_close(struct hollow *h)
{
    struct kube_keymap_at at = {0, 0};
    struct hollow_pod *hp;

    while ((hp = kube_keymap_next(&h->pods, &at, NULL)) != NULL) {
        hollow_pod_free(hp);
    }
    kube_keymap_fini(&h->pods);
}
