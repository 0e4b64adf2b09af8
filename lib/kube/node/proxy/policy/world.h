/* The NetworkPolicies that one node must enforce, and what has changed since the last write to the
 * kernel.
 *
 *     policies, pods, namespaces --put, remove--> dirty --policy_world_script--> text for nft
 *                                                   ^                               |
 *                                                   `--- forget --- failed ---------`--> written
 *
 * Only policies that select pods of this node have rules here, and only pods that those refer to
 * are in sets. Each pod holds its own pieces: its rules on this node, and its set memberships.
 * While a selected pod has no address yet, all addresses that the node could give it are blocked.
 * Pure; one thread. */
#ifndef KUBE_PROXY_POLICY_WORLD_H
#define KUBE_PROXY_POLICY_WORLD_H

#include "kube/node/proxy/policy/object.h"
#include "kube/node/proxy/ruleset.h"

/* Selectors, named ports and long lists of exceptions in one policy. */
enum { POLICY_SETS_MAX = 1000 };

enum policy_kind { POLICY_POLICIES, POLICY_PODS, POLICY_NAMESPACES, POLICY_KIND_COUNT };

struct policy_world {
    const char *node; /* this node's name; borrowed */
    struct kube_keymap objects[POLICY_KIND_COUNT];
    struct kube_keymap sets; /* those that rules of this node need */
    struct proxy_ruleset rules;
    struct list dirty;          /* pods */
    struct list here;           /* pods of this node */
    struct proxy_ranges ranges; /* of this node's pods */
    size_t n_policies;
    bool chooses;  /* the relevant policies must be recomputed */
    bool is_dirty; /* anything at all has changed */
    bool has_begun;
    bool has_trials; /* the last script may have had policies that were not tried before */
    bool has_output; /* set by the owner; see rules.h */
};

void policy_world_init(struct policy_world *w, const char *node);
void policy_world_fini(struct policy_world *w);

/* Adds or updates an object. */
void policy_world_put(struct policy_world *w,
                      enum policy_kind kind,
                      struct kvs_view key,
                      yyjson_val *object);
void policy_world_remove(struct policy_world *w, enum policy_kind kind, struct kvs_view key);

/* A list begins; what it does not have is removed at its end. */
void policy_world_list(struct policy_world *w, enum policy_kind kind);
void policy_world_listed(struct policy_world *w, enum policy_kind kind);

/* Reads this node's pod CIDRs. */
void policy_world_set_node(struct policy_world *w, yyjson_val *node);

/* Appends the changes to the script of each family (0: IPv4), which stays empty if there are none.
 * Call policy_world_written before the next script. After KVS_E_NOMEM, call policy_world_forget. */
KVS_MUST_USE int policy_world_script(struct policy_world *w, struct buf scripts[2]);
void policy_world_written(struct policy_world *w);
/* The kernel's state is unknown: the next script rewrites everything. */
void policy_world_forget(struct policy_world *w);

/* One policy must not keep the others from being written. One that is too large, or whose rules the
 * kernel rejects, is closed: it isolates its pods and allows nothing. */

/* Call when the kernel has rejected the last script. True: some policies are closed now, so retry
 * immediately. False: no policy is to blame. Call policy_world_forget either way. */
bool policy_world_rejected(struct policy_world *w);
/* Gives rejected policies another try, since the cause may have passed. */
void policy_world_retry(struct policy_world *w);
/* Calls `report` with the key of each policy that has been closed since the last call. */
void policy_world_report(struct policy_world *w,
                         void (*report)(void *ctx, struct kvs_view key, bool is_too_large),
                         void *ctx);

#endif
