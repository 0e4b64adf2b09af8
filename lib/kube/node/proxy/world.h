/* The cluster's services as this node sees them, and which have changed since the last write to the
 * kernel.
 *
 *     services, slices --put, remove--> dirty --proxy_world_script--> text for the kernel
 *                                         ^                                |
 *                                         `--- failed ---- proxy_world_written
 *
 * A service is replanned when it, one of its slices or the node's zone changes. The result is
 * compared with the installed rules, so a change without effect writes nothing. Pure; one
 * thread. */
#ifndef KUBE_PROXY_WORLD_H
#define KUBE_PROXY_WORLD_H

#include "kube/node/proxy/flow.h"
#include "kube/node/proxy/mode.h"

enum proxy_kind { PROXY_SERVICES, PROXY_SLICES, PROXY_KIND_COUNT };

struct proxy_world {
    const struct proxy_mode *mode;
    const struct proxy_settings *settings; /* borrowed */
    struct proxy_node node;
    struct kube_keymap objects[PROXY_KIND_COUNT];
    struct proxy_ruleset rules;
    struct list dirty;
    struct list refused;                /* waiting for another service to release an address */
    size_t n_changes[PROXY_KIND_COUNT]; /* object changes since the last script */
    bool frees;                         /* the current script removes or changes a piece */
    struct proxy_flows flows;           /* UDP addresses that the current script affects */
    struct proxy_flows former;          /* those of replaced services, for the next script */
};

void proxy_world_init(struct proxy_world *w,
                      const struct proxy_mode *mode,
                      const struct proxy_settings *settings,
                      const char *node_name);
void proxy_world_fini(struct proxy_world *w);

/* Adds or updates an object. */
void proxy_world_put(struct proxy_world *w,
                     enum proxy_kind kind,
                     struct kvs_view key,
                     yyjson_val *object);
void proxy_world_remove(struct proxy_world *w, enum proxy_kind kind, struct kvs_view key);

/* Begins a relist. Missing objects are removed only at its end, so connections continue. */
void proxy_world_list(struct proxy_world *w, enum proxy_kind kind);
void proxy_world_listed(struct proxy_world *w, enum proxy_kind kind);

/* The zone of this node, by its labels. */
void proxy_world_set_zone(struct proxy_world *w, struct kvs_view zone);
void proxy_world_set_host_ports(struct proxy_world *w, bool has_host_ports);

/* Appends the changes to the script of each family (0: IPv4), which stays empty if there are none.
 * `found` (NULL, or one for each family) as in mode.h. Until proxy_world_written the world may
 * change, but no other script may be made. */
void proxy_world_script(struct proxy_world *w,
                        const struct proxy_found *found,
                        struct buf scripts[2]);
void proxy_world_written(struct proxy_world *w);
/* The kernel's state is unknown: the next script rewrites everything. */
void proxy_world_forget(struct proxy_world *w);

/* True if there is something to write. */
bool proxy_world_is_dirty(const struct proxy_world *w);

/* A service with a health check node port. */
struct proxy_health {
    struct kvs_view service; /* "namespace/name" */
    uint16_t port;
    size_t n_here;
};

/* Iterates over them by name: start with an empty `*at`; false at the end. As of the last script.
 */
bool proxy_world_health(const struct proxy_world *w,
                        struct kvs_view *at,
                        struct proxy_health *ret_health);

/* Appends the addresses of load balancers (struct kube_ip) that this node has to announce. */
void proxy_world_announced(const struct proxy_world *w, struct buf *to);

#endif
