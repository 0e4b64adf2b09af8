/* The devices that plugins have reported, and the containers that have them. Pure. */
#ifndef KUBE_DEVICES_INVENTORY_H
#define KUBE_DEVICES_INVENTORY_H

#include "base/list.h"
#include "kube/node/kubelet/devices/message.h"
#include "kube/node/kubelet/resources/numa_hints.h"

struct device {
    const char *id;
    const int64_t *numa_nodes;
    size_t n_numa_nodes;
    bool is_healthy;
};

struct device_resource {
    struct list node;
    struct arena arena;     /* for the devices */
    struct device *devices; /* sorted by ID */
    size_t n_devices;
    void *plugin; /* the caller's */
    char name[];  /* "example.com/gpu" */
};

/* The devices of one resource that one container has. All of it is in the arena. */
struct device_grant {
    struct list node;
    struct arena arena;
    const char *uid;
    const char *container;
    const char *resource;
    struct device *devices;
    size_t n_devices;
    struct kvs_view response; /* an encoded Dp__ContainerAllocateResponse */
    bool is_restored;         /* from the checkpoint, and not yet compared with the devices */
    bool is_init; /* later containers of the pod may get these devices; the caller sets it */
};

struct device_inventory {
    struct list resources; /* sorted by name */
    struct list grants;
};

void inventory_init(struct device_inventory *all);
void inventory_fini(struct device_inventory *all);

/* NULL if there is none. */
struct device_resource *inventory_find(const struct device_inventory *all, struct kvs_view name);

/* Finds the resource, or adds it without devices. */
struct device_resource *inventory_add(struct device_inventory *all, const char *name);
void inventory_remove(struct device_resource *r);

/* Replaces the devices; of two with the same ID one is kept. */
void inventory_set_devices(struct device_resource *r, const Dp__DeviceList *list);

/* NULL if there is none. */
struct device *inventory_device(const struct device_resource *r, const char *id);
size_t inventory_count_healthy(const struct device_resource *r);

/* Healthy devices for a container: first those of the pod's init containers, then the free ones. */
struct device_candidates {
    const char **ids; /* in the caller's arena; the strings borrow from the resource */
    size_t n;
    size_t n_reusable;
};

void inventory_candidates(const struct device_inventory *all,
                          const struct device_resource *r,
                          const char *uid,
                          struct arena *arena,
                          struct device_candidates *ret);

/* Moves the free candidates among `ids` to the front of the free ones. */
void inventory_prefer(const struct device_resource *r,
                      struct device_candidates *c,
                      const char *const *ids,
                      size_t n);

/* Restricts the free candidates to those on the NUMA `nodes`. If those do not suffice for `count`,
 * they become obligatory like the reusable ones. Does nothing without nodes, or enough candidates.
 */
void inventory_align(const struct device_resource *r,
                     struct device_candidates *c,
                     unsigned nodes,
                     int64_t count);

/* Adds the resource's devices as they are for a container; for NULL, for the whole pod. */
void inventory_stock(const struct device_inventory *all,
                     const struct device_resource *r,
                     const char *uid,
                     const char *container,
                     struct kubelet_numa_stock *to);

/* A grant with room for `n_devices`, which is in no inventory yet. */
struct device_grant *
device_grant_new(const char *uid, const char *container, const char *resource, size_t n_devices);

/* Appends a copy of `device`. */
void device_grant_add(struct device_grant *g, const struct device *device);

/* Also removes it from its inventory. NULL is allowed. */
void device_grant_free(struct device_grant *g);

/* The container's next grant after `after` (NULL: the first); NULL at the end. */
struct device_grant *inventory_next_grant(const struct device_inventory *all,
                                          const char *uid,
                                          const char *container,
                                          const struct device_grant *after);

#endif
