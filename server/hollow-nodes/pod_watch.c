/* A link's watch of bound pods tells its nodes what is to run. */
#include <string.h>

#include "base/view.h"
#include "hollow.h"

static int pods_add(struct link *link,
                    struct node *n,
                    const struct kube_reflect_object *o,
                    yyjson_mut_val *object)
{
    struct static_pod *shows = static_mirrored(link->hollow, o->key, o->root);
    struct hollow_pod *hp = hollow_pod_new(n, object, o->key, static_since_ms(shows));
    void *old;
    int err;

    if (hp == NULL) {
        return 0; /* no pod that could run */
    }
    err = kube_keymap_put(&link->pods, hp->key, hp, &old);
    if (err != 0) {
        hollow_pod_free(hp);
        return err;
    }
    hp->shows = shows;
    needs_open(hp, o->root);
    return 0;
}

static void pods_remove(struct link *link, struct kvs_view key)
{
    struct hollow_pod *hp = kube_keymap_remove(&link->pods, key);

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
    struct link *link = ctx;
    struct hollow_pod *hp = kube_keymap_get(&link->pods, o->key);
    const char *uid = yyjson_get_str(yyjson_ptr_get(o->root, "/metadata/uid"));
    yyjson_val *node_name = yyjson_ptr_get(o->root, "/spec/nodeName");
    struct node *n = yyjson_is_str(node_name)
                         ? nodes_find(link->hollow, view_make(yyjson_get_str(node_name),
                                                              yyjson_get_len(node_name)))
                         : NULL;
    yyjson_mut_val *object;
    int err = 0;

    if (hp != NULL && (uid == NULL || strcmp(uid, hp->pod.worker->uid) != 0)) {
        pods_remove(link, o->key); /* another one of the same name */
        hp = NULL;
    }
    if (n == NULL) {
        return 0;
    }
    object = pods_copy(link->hollow, o->root);
    if (object == NULL) {
        return KVS_E_NOMEM;
    }
    if (hp == NULL) {
        err = pods_add(link, n, o, object);
        hp = kube_keymap_get(&link->pods, o->key);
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
    struct link *link = ctx;
    struct kube_keymap_at at = {0, 0};
    struct hollow_pod *hp;

    link->listing = true;
    while ((hp = kube_keymap_next(&link->pods, &at, NULL)) != NULL) {
        hp->listed = false;
    }
}

/* What the list did not have was deleted while nobody watched. The others go on: not before, since
 * a new pod could take the address of one that comes later in the list. */
static void pods_loaded(void *ctx, uint64_t revision)
{
    struct link *link = ctx;

    (void)revision;
    link->listing = false;
    for (size_t i = 0; i < link->n_nodes; i++) {
        LIST_FOREACH_SAFE(it, after, &link->nodes[i].pods)
        {
            struct hollow_pod *hp = list_entry(it, struct hollow_pod, of_node);

            if (!hp->listed && !hp->gone) {
                pods_remove(link, hp->key);
            } else if (!hp->gone) {
                hollow_pod_advance(hp);
            }
        }
    }
    static_show(link->hollow);
}

static const struct kube_reflect_ops pod_ops = {
    .reset = pods_reset,
    .put = pods_on_object,
    .loaded = pods_loaded,
    .changed = pods_on_object,
    .deleted = pods_on_deleted,
    .progress = link_ignore_revision,
    .wake = link_ignore,
};

void pods_follow(struct link *link)
{
    link_watch(link, "pods", "spec.nodeName", &pod_ops, &link->pod_watch);
}

void pods_close(struct link *link)
{
    struct kube_keymap_at at = {0, 0};
    struct hollow_pod *hp;

    while ((hp = kube_keymap_next(&link->pods, &at, NULL)) != NULL) {
        hollow_pod_free(hp);
    }
    kube_keymap_fini(&link->pods);
}
