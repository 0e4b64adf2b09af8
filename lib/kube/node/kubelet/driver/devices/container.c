/* Applies the plugins' responses to a container. Where two name the same variable, path or
 * annotation, the first counts, and the container's own come before all of them. */
#include <string.h>

#include "base/view.h"
#include "kube/node/kubelet/driver/devices/devices_int.h"

/* The responses of all grants as one; protobuf merges messages that follow each other. NULL if they
 * cannot be parsed. */
static const Dp__ContainerAllocateResponse *
responses_of(const struct pod *p, const char *container, struct arena *arena)
{
    const struct device_grant *g = NULL;
    BUF(bytes);

    while ((g = inventory_next_grant(&p->kubelet->devices->inventory, p->worker->uid, container,
                                     g)) != NULL) {
        buf_append_view(&bytes, g->response);
    }
    return pbc_unpack(arena, &dp__container_allocate_response__descriptor, buf_view(&bytes));
}

int devices_add_variables(const struct pod *p, const char *container, struct kubelet_variables *to)
{
    const Dp__ContainerAllocateResponse *r = responses_of(p, container, to->arena);

    for (size_t i = 0; r != NULL && i < r->n_envs; i++) {
        if (kubelet_variables_get(to, view_str(r->envs[i]->key)) == NULL) {
            kubelet_variables_set(to, view_str(r->envs[i]->key), view_str(r->envs[i]->value));
        }
    }
    return r == NULL ? KVS_E_MALFORMED : 0;
}

/* A repeated field with the `n` items of `list`, and room for `more`. */
static void *grow(struct arena *arena, const void *list, size_t n, size_t more, size_t size)
{
    void *grown = pbc_list(arena, n + more, size);

    if (n > 0) {
        memcpy(grown, list, n * sizeof(void *));
    }
    return grown;
}

/* `seen` serves as a set of names. */
static bool is_new(struct kubelet_variables *seen, const char *name)
{
    bool was_absent = kubelet_variables_get(seen, view_str(name)) == NULL;

    kubelet_variables_set(seen, view_str(name), view_str(""));
    return was_absent;
}

static void
add_devices(const Dp__ContainerAllocateResponse *r, struct arena *arena, Cri__ContainerConfig *to)
{
    struct kubelet_variables seen = kubelet_variables_make(arena);

    for (size_t i = 0; i < to->n_devices; i++) {
        (void)is_new(&seen, to->devices[i]->container_path);
    }
    to->devices = grow(arena, to->devices, to->n_devices, r->n_devices, sizeof **to->devices);
    for (size_t i = 0; i < r->n_devices; i++) {
        const Dp__DeviceSpec *d = r->devices[i];

        if (is_new(&seen, d->container_path)) {
            *to->devices[to->n_devices++] = (Cri__Device){.container_path = d->container_path,
                                                          .host_path = d->host_path,
                                                          .permissions = d->permissions};
        }
    }
}

static void
add_mounts(const Dp__ContainerAllocateResponse *r, struct arena *arena, Cri__ContainerConfig *to)
{
    struct kubelet_variables seen = kubelet_variables_make(arena);

    for (size_t i = 0; i < to->n_mounts; i++) {
        (void)is_new(&seen, to->mounts[i]->container_path);
    }
    to->mounts = grow(arena, to->mounts, to->n_mounts, r->n_mounts, sizeof **to->mounts);
    for (size_t i = 0; i < r->n_mounts; i++) {
        const Dp__Mount *m = r->mounts[i];

        if (is_new(&seen, m->container_path)) {
            *to->mounts[to->n_mounts++] = (Cri__Mount){.container_path = m->container_path,
                                                       .host_path = m->host_path,
                                                       .readonly = m->read_only};
        }
    }
}

static void add_annotations(const Dp__ContainerAllocateResponse *r,
                            struct arena *arena,
                            Cri__ContainerConfig *to)
{
    struct kubelet_variables seen = kubelet_variables_make(arena);

    for (size_t i = 0; i < to->n_annotations; i++) {
        (void)is_new(&seen, to->annotations[i]->key);
    }
    to->annotations =
        grow(arena, to->annotations, to->n_annotations, r->n_annotations, sizeof **to->annotations);
    for (size_t i = 0; i < r->n_annotations; i++) {
        if (is_new(&seen, r->annotations[i]->key)) {
            *to->annotations[to->n_annotations++] =
                (Cri__KeyValue){.key = r->annotations[i]->key, .value = r->annotations[i]->value};
        }
    }
}

static void add_cdi_devices(const Dp__ContainerAllocateResponse *r,
                            struct arena *arena,
                            Cri__ContainerConfig *to)
{
    struct kubelet_variables seen = kubelet_variables_make(arena);

    to->cdi_devices = pbc_list(arena, r->n_cdi_devices, sizeof **to->cdi_devices);
    for (size_t i = 0; i < r->n_cdi_devices; i++) {
        if (is_new(&seen, r->cdi_devices[i]->name)) {
            to->cdi_devices[to->n_cdi_devices++]->name = r->cdi_devices[i]->name;
        }
    }
}

/* The CRI does not say whether a runtime supports CDI; this one ignores the field. */
static bool lacks_cdi(const struct node_state *n)
{
    struct kvs_view version = view_trim(view_str(n->runtime_version), "v");

    return strcmp(n->runtime_name, "containerd") == 0 && view_starts_with(version, "1.") &&
           !view_starts_with(version, "1.7.");
}

int devices_configure(struct pod *p, int container, struct arena *arena, Cri__ContainerConfig *to)
{
    const Dp__ContainerAllocateResponse *r = responses_of(p, to->metadata->name, arena);

    if (r == NULL) {
        return KVS_E_MALFORMED;
    }
    add_devices(r, arena, to);
    add_mounts(r, arena, to);
    add_annotations(r, arena, to);
    add_cdi_devices(r, arena, to);
    if (to->n_cdi_devices > 0 && lacks_cdi(&p->kubelet->node)) {
        pod_event(p, container, true, "CDINotSupported",
                  "the container does not get its CDI devices: that needs containerd 1.7 or later");
    }
    return 0;
}
