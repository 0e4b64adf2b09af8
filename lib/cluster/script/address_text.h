/* IPv4 and IPv6 addresses and ranges as text. Pure; results are scratch memory. */
#ifndef CLUSTER_SCRIPT_ADDRESS_TEXT_H
#define CLUSTER_SCRIPT_ADDRESS_TEXT_H

#include "cluster/script/scratch.h"

bool address_is_valid(const char *text);
/* Whether an address or a range, or the first in a list, is IPv6. Not for "HOST:PORT". */
bool address_is_six(const char *text);
/* "IPv4" or "IPv6". */
const char *address_family(bool is_six);

/* The host as it is written in a URL or before ":PORT": an IPv6 address gets brackets. */
const char *address_host(const char *host);
/* The host of "HOST", "HOST:PORT", "[HOST]" or "[HOST]:PORT". */
const char *address_without_port(const char *text);

/* A list has commas between its items. podCIDR and serviceCIDR are lists: one range, or one of each
 * family, of which the first is the cluster's primary family. */

/* The items as a JSON list of strings. */
yyjson_mut_val *address_split(const char *list);
/* The first item of that family; NULL if there is none. */
const char *address_of_family(const char *list, bool is_six);
/* Whether two lists of ranges or addresses have an address in common. */
bool address_ranges_overlap(const char *a, const char *b);

#endif
