/* Watches the cluster's services, for the environment variables of containers. */
#include "kube/node/kubelet/driver/watched.h"

static void services_changed(struct kubelet *k)
{
    if (!k->services_loaded) {
        k->services_loaded = true;
        pods_step(k);
    }
}

yyjson_mut_val **services_of(struct kubelet *k, struct arena *arena, size_t *ret_n)
{
    size_t n = k->services == NULL ? 0 : k->services->objects.count;
    yyjson_mut_val **items = arena_calloc(arena, n, sizeof(yyjson_mut_val *));
    struct kube_keymap_at at = {0, 0};

    for (size_t i = 0; i < n; i++) {
        items[i] = watched_next(k->services, &at);
    }
    *ret_n = n;
    return items;
}

void services_open(struct kubelet *k)
{
    k->services = watched_open(k, KUBE_RES_SERVICE, NULL, services_changed);
}

void services_close(struct kubelet *k)
{
    watched_close(&k->services);
}
