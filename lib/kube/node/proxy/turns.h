/* Chooses endpoints in userspace mode: round robin, or the client's previous endpoint with session
 * affinity. Pure; one thread. */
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
    struct list by_age;         /* least recently seen first */
};

void proxy_turns_init(struct proxy_turns *t);
void proxy_turns_fini(struct proxy_turns *t);

/* Copies the targets. Clients of removed targets are forgotten; others keep theirs. */
void proxy_turns_set(struct proxy_turns *t,
                     const struct proxy_target *all,
                     size_t n,
                     uint32_t affinity_s);

bool proxy_turns_has(const struct proxy_turns *t, const struct proxy_target *target);

/* NULL without targets. `again`: the previous target failed for this client, so choose another.
 * Valid until the next proxy_turns_set. */
const struct proxy_target *
proxy_turns_next(struct proxy_turns *t, const struct kube_ip *client, uint64_t now_ms, bool again);

#endif
