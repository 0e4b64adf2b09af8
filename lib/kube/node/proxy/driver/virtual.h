/* Virtual servers of the kernel's IPVS, by generic netlink. Blocking; any thread, one at a time.
 * Functions return 0 or an errno. */
#ifndef KUBE_PROXY_VIRTUAL_H
#define KUBE_PROXY_VIRTUAL_H

#include "base/buf.h"
#include "kube/node/proxy/driver/netlink.h"
#include "kube/node/proxy/plan.h"

struct virtual_server {
    enum proxy_protocol protocol;
    struct kube_ip ip;
    uint16_t port;
    char scheduler[PROXY_SCHEDULER_MAX]; /* empty when listed */
    uint32_t affinity_s;
};

/* An endpoint of a server, as the kernel has it. */
struct virtual_target {
    struct proxy_target target;
    uint32_t weight;
    uint32_t n_connections; /* including recently closed ones */
};

struct virtual_link {
    struct netlink netlink;
    uint16_t family;
};

/* EOPNOTSUPP: this kernel has no IPVS. Must be closed even after a failure. */
KVS_MUST_USE int virtual_open(struct virtual_link *v);
void virtual_close(struct virtual_link *v);

/* Appends all servers of one family (struct virtual_server), or the targets of one (struct
 * virtual_target). */
KVS_MUST_USE int virtual_list(struct virtual_link *v, bool is_six, struct buf *to);
KVS_MUST_USE int
virtual_list_targets(struct virtual_link *v, const struct virtual_server *s, struct buf *to);

/* Creates the server, or updates the one with that address and port. */
KVS_MUST_USE int virtual_put(struct virtual_link *v, const struct virtual_server *s);
/* Removes it with its targets, even if they have connections. */
KVS_MUST_USE int virtual_remove(struct virtual_link *v, const struct virtual_server *s);

KVS_MUST_USE int virtual_add_target(struct virtual_link *v,
                                    const struct virtual_server *s,
                                    const struct proxy_target *target);
KVS_MUST_USE int virtual_set_weight(struct virtual_link *v,
                                    const struct virtual_server *s,
                                    const struct proxy_target *target,
                                    uint32_t weight);
KVS_MUST_USE int virtual_remove_target(struct virtual_link *v,
                                       const struct virtual_server *s,
                                       const struct proxy_target *target);

/* Sets the idle timeouts of connections; 0: unchanged. */
KVS_MUST_USE int
virtual_set_timeouts(struct virtual_link *v, uint32_t tcp_s, uint32_t tcp_fin_s, uint32_t udp_s);

/* False if there is no scheduler of that name. */
bool virtual_has_scheduler(struct virtual_link *v, const char *name);

#endif
