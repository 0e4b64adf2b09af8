/* NetworkPolicies as nftables rules, in a table `network-policy` of each family:
 *
 *     forward --> egress: by source -----egress-pods--> isolated-egress-HASH: jump to each policy
 *             --> ingress: by dest ------ingress-pods-> isolated-ingress-HASH    that selects the
 *                                                                                pod, else drop
 *
 * A packet that a policy's chain accepts continues to the other direction, which may still deny it.
 * Rules see addresses after service DNAT. Traffic between the node and its own pods is not
 * forwarded, so it is always allowed. Replies are allowed too. Everything else is checked packet by
 * packet, so a policy also cuts established connections that it does not allow.
 *
 * Sets hold the pods' addresses: `pods-HASH` those of one peer, `port-tcp-web` the addresses and
 * ports of that named port. Pure; any thread. */
#ifndef KUBE_PROXY_POLICY_RULES_H
#define KUBE_PROXY_POLICY_RULES_H

#include "kube/node/proxy/policy/object.h"
#include "kube/node/proxy/ruleset.h"

enum { POLICY_NAME_MAX = 256 };

/* Pieces of kube/node/proxy/ruleset.h. An element's name begins with its set's name and a space. */
enum policy_kind_of_piece {
    POLICY_SET,     /* the text is its type, without the address in front */
    POLICY_CHAIN,   /* the text is its rules, each with a line break */
    POLICY_ELEMENT, /* the text is its value in a map; else empty */
};

/* "port-tcp-web"; false if no container can have such a name. */
bool policy_name_port(const struct policy_port *port, char ret_name[POLICY_NAME_MAX]);
/* "ingress-HASH-namespace/name": the chain of a policy. */
void policy_name_chain(struct kvs_view key,
                       enum policy_direction direction,
                       char ret_name[POLICY_NAME_MAX]);

/* Adds the policy's chain, named `chain`, with what it allows, and the chains that it jumps to. */
void policy_draft_chains(const struct policy *p,
                         const char *chain,
                         enum policy_direction direction,
                         bool is_six,
                         struct proxy_draft *draft);

/* The most sets that its rules need in one family. */
size_t policy_count_sets(const struct policy *p);

/* Appends a new table that replaces the old one. `has_output`: also filter the output hook, which
 * pod traffic passes when IPVS translates services. */
void policy_print_begin(bool is_six, bool has_output, struct buf *to);

/* Appends the changes of one family as one transaction; nothing if there are none. Sorts them. */
void policy_print_script(struct proxy_change *changes, size_t n, bool is_six, struct buf *to);

/* The script that removes the table. */
const char *policy_script_of_end(bool is_six);

#endif
