/* Who answers next, where the proxy carries connections itself: the endpoints of a port in turn, or
 * the one where the client was before. Pure; one thread. */
#ifndef KUBE_PROXY_TURNS_H
#define KUBE_PROXY_TURNS_H

#include "base/list.h"
#include "kube/object/cache/keymap.h"
#include "kube/node/proxy/plan.h"

struct proxy_turns {
    struct proxy_target *all;
    size_t n;
    size_t next;
    uint32_t affinity_s;        /* 0: clients are not remembered */
    struct kube_keymap clients; /* by address */
    struct list by_age;         /* ... the one who was here longest ago first */
};

void proxy_turns_init(struct proxy_turns *t);
void proxy_turns_fini(struct proxy_turns *t);

/* Copies the targets. Clients of those that are gone are forgotten, others stay where they are.
 * KVS_E_NOMEM: all is as it was. */
KVS_MUST_USE int proxy_turns_set(struct proxy_turns *t,
                                 const struct proxy_target *all,
                                 size_t n,
                                 uint32_t affinity_s);

bool proxy_turns_has(const struct proxy_turns *t, const struct proxy_target *target);

/* NULL without targets. `again`: the one before has not answered this client, who gets another one.
 * Lives until the next set. */
const struct proxy_target *
proxy_turns_next(struct proxy_turns *t, const struct kube_ip *client, uint64_t now_ms, bool again);

#endif
