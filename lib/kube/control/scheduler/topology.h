/* Domains of nodes, and the sets of nodes among which pods are spread. Both follow the nodes: a
 * node leaves them before its labels or taints change, and enters them again afterwards. */
#ifndef KUBE_SCHED_TOPOLOGY_H
#define KUBE_SCHED_TOPOLOGY_H

#include "kube/object/cache/keymap.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/tally.h"

struct kube_needs;

/* Nodes with the same value under a label are one domain. The topology without a key has a domain
 * for each node. */
struct sched_topology {
    struct list node; /* in sched.topologies */
    unsigned refs;
    struct kvs_view key;
    uint32_t *of;               /* by slot: the node's domain; 0: the label is missing */
    bool is_used;               /* by some node: until then `of` is sched.nowhere */
    struct kube_keymap domains; /* struct sched_domain by value */
    struct list spare;          /* domains that no node is in */
    uint32_t n_domains;         /* ids given so far */
};

struct sched_domain {
    struct list node;
    struct kvs_view value;
    uint32_t id; /* from 1 */
    uint32_t n_nodes;
};

/* Nodes that count when pods are spread: those that the pod could go to as far as labels and taints
 * tell, and that have all topology keys. */
struct sched_nodeset {
    struct list node; /* in sched.nodesets */
    unsigned refs;
    struct kvs_view key;
    struct kube_needs *needs;
    bool by_affinity;
    bool by_taints;
    struct sched_topology **topologies; /* all have to be there */
    struct tally *domains;              /* beside them: how many of the nodes are in each domain */
    size_t n_topologies;
    uint8_t *has; /* by slot */
};

/* The topology of a label; an empty key: each node is a domain. A new reference. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_topology_get(struct sched *s, struct kvs_view key, struct sched_topology **ret_topology);
void sched_topology_unref(struct sched *s, struct sched_topology *t); /* NULL is allowed */

/* The node's domain; 0: it has no such label. */
static inline uint32_t sched_domain_of(const struct sched_topology *t, const struct sched_node *n)
{
    return t->of[n->slot];
}

/* Nodes that `needs` can use, as far as it is asked to look, and that have all the labels. A new
 * reference. KVS_E_NOMEM. */
KVS_MUST_USE int sched_nodeset_get(struct sched *s,
                                   struct kube_needs *needs,
                                   bool by_affinity,
                                   bool by_taints,
                                   struct sched_topology *const *topologies,
                                   size_t n_topologies,
                                   struct sched_nodeset **ret_nodes);
void sched_nodeset_unref(struct sched *s, struct sched_nodeset *set); /* NULL is allowed */

/* How many nodes of the set are in each domain; `t` is one of its topologies. */
const struct tally *sched_nodeset_domains(const struct sched_nodeset *set,
                                          const struct sched_topology *t);

/* The node is there, with its labels and taints. KVS_E_NOMEM. */
KVS_MUST_USE int sched_topology_enter(struct sched *s, const struct sched_node *n);
void sched_topology_leave(struct sched *s, const struct sched_node *n);

/* Room for `slots_max` nodes in every table. KVS_E_NOMEM. */
KVS_MUST_USE int sched_topology_reserve(struct sched *s, size_t slots_max);

#endif
