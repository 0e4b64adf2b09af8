/* The services of the cluster as this node has to know them, and which of them have changed since
 * the kernel was told.
 *
 *     services, slices --put, remove--> dirty --proxy_world_script--> text for the kernel
 *                                         ^                                |
 *                                         `--- failed ---- proxy_world_written
 *
 * A service is planned anew when it, one of its slices or the node's zone has changed; what comes
 * out is compared with what is written, so that a change of nothing costs nothing. Pure; one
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
    struct list refused;                /* wait for others to let go of an address */
    size_t n_changes[PROXY_KIND_COUNT]; /* since the last script: objects that came or went */
    bool frees;                         /* the script under way takes something away */
    struct proxy_flows flows;           /* UDP addresses of what has changed with that script */
    struct proxy_flows former;          /* ... and of what there was before, for the next one */
};

void proxy_world_init(struct proxy_world *w,
                      const struct proxy_mode *mode,
                      const struct proxy_settings *settings,
                      const char *node_name);
void proxy_world_fini(struct proxy_world *w);

/* An object came or changed. KVS_E_NOMEM: it is as it was. */
KVS_MUST_USE int proxy_world_put(struct proxy_world *w,
                                 enum proxy_kind kind,
                                 struct kvs_view key,
                                 yyjson_val *object);
void proxy_world_remove(struct proxy_world *w, enum proxy_kind kind, struct kvs_view key);

/* A list begins; what it does not have is removed at its end, not before: connections go on. */
void proxy_world_list(struct proxy_world *w, enum proxy_kind kind);
void proxy_world_listed(struct proxy_world *w, enum proxy_kind kind);

/* The zone of this node, by its labels. */
void proxy_world_set_zone(struct proxy_world *w, struct kvs_view zone);

/* Appends what has changed to the script of each family (0: IPv4), which stays empty if nothing
 * has. `found` (NULL, or one for each family) as in mode.h. Until proxy_world_written the world may
 * change, but there is no other script. KVS_E_NOMEM: proxy_world_forget is due. */
KVS_MUST_USE int
proxy_world_script(struct proxy_world *w, const struct proxy_found *found, struct buf scripts[2]);
void proxy_world_written(struct proxy_world *w);
/* Nobody knows what the kernel has: all is to be written again, from its beginning. */
void proxy_world_forget(struct proxy_world *w);

/* True if there is something to write. */
bool proxy_world_is_dirty(const struct proxy_world *w);

/* A service that tells balancers whether it has endpoints here. */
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
