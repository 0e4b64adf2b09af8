/* What a member of an installed cluster knows about itself and the cluster. Everything else on the
 * machine (certificates, configuration files, command lines) is derived from this. Scratch memory.
 *
 * `cluster` is the same on all members; the API server distributes it (shared.h):
 *     podCIDR, serviceCIDR, clusterDomain, podNetwork, virtualAddress     strings
 *     tlsSANs     list of names
 *     addons      {NAME: bool}; absent names have their default
 *     registries  as in the configuration file (registries.h)
 *     backup      {interval, keep}
 *     components  {COMPONENT: {FLAG: VALUE}}
 *     trust       {ca: PEM}: the certificates that clients accept
 *     generation  counts changes */
#ifndef KEELSON_HOST_STATE_H
#define KEELSON_HOST_STATE_H

#include "scratch.h"

struct host {
    yyjson_mut_val *machine; /* HOST_MACHINE */
    yyjson_mut_val *cluster; /* HOST_CLUSTER */
    const char *name;        /* of the node */
    const char *address;     /* IPv4 */
    bool is_server;          /* runs the control plane */
};

/* False if this machine is not a member. */
bool host_load(struct host *h);
/* Writes `machine` and `cluster`, and updates the other fields from them. */
bool host_save(struct host *h);
/* The address number `n` of the first service range: 1 is the API server, 10 is DNS. */
const char *host_service_address(const struct host *h, unsigned n);
/* The path of one of the running version's programs or of its container runtime. */
const char *host_program(const char *name);

#endif
