/* The objects of one watch, by "namespace/name" or "name". They stay while the API server is
 * unavailable. Loop thread. */
#ifndef KUBELET_WATCHED_H
#define KUBELET_WATCHED_H

#include "kube/node/kubelet/driver/kubelet.h"

struct watched {
    struct kubelet *kubelet;
    struct kube_reflect *reflect;
    struct kube_keymap objects;
    void (*changed)(struct kubelet *k);
    bool is_loaded; /* the first list is complete */
    bool has_news;
};

/* `changed` follows each list and each batch of changes, and must not close the watch. `query` may
 * be NULL. */
struct watched *watched_open(struct kubelet *k,
                             enum kube_resource_id id,
                             const char *query,
                             void (*changed)(struct kubelet *k));
/* Sets `*w` to NULL, which it may be already. */
void watched_close(struct watched **w);

/* Both return NULL if there is none. Objects last until the loop turns. */
yyjson_mut_val *watched_get(const struct watched *w, struct kvs_view key);
yyjson_mut_val *watched_next(const struct watched *w, struct kube_keymap_at *at);

#endif
