/* The IP families of a cluster, which its ranges decide. The first range is of the primary family,
 * in which members talk to each other. A node has an address of each family. */
#ifndef KEELSON_HOST_FAMILIES_H
#define KEELSON_HOST_FAMILIES_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"

/* The least MTU of IPv6, and what VXLAN over IPv6 adds to it. */
enum { FAMILIES_VXLAN_MTU_MIN = 1280 + 70 };

/* Checks of single settings. They replace `value` with its usual spelling, in which it is stored
 * and compared. All but the last accept one item of each family. */
bool families_check_pods(const char *key, yyjson_mut_val *value);
bool families_check_services(const char *key, yyjson_mut_val *value);
bool families_check_addresses(const char *key, yyjson_mut_val *value);
bool families_check_virtual_address(const char *key, yyjson_mut_val *value);
/* Whether the ranges and the virtual address fit together. */
bool families_check_cluster(const struct cluster_state *cluster);

/* Gives a new cluster default ranges, in the families of a given range or else of the address. */
void families_set_ranges(struct host *h, const struct given *given);
/* Of the given addresses, the one for `h->address`; "" if there is none. */
const char *families_given_address(const struct host *h, const struct given *given);
/* Completes settings_place once the ranges are known: `address` becomes one of the primary family,
 * and `second_address` one of the other. */
bool families_place(struct host *h, const struct given *given);
/* Whether the network carries the smallest packets that IPv6 allows for pods. */
bool families_check_mtu(const struct host *h);
/* The same, and whether this machine can run pods of the cluster's families. */
bool families_check_machine(const struct host *h);

/* The node's address in the family of `other`; "" if it has none. */
const char *families_address(const struct host *h, const char *other);
/* The saved second address, or its successor on the same interface once it is gone. */
const char *families_current_second(const struct host *h);
/* Saves that successor. */
bool families_follow_second(struct host *h);

#endif
