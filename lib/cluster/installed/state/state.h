/* What a member of an installed cluster knows about itself and the cluster. Everything else on the
 * machine (certificates, configuration files, command lines) is derived from this. Scratch memory.
 *
 * `cluster` is the same on all members; the API server distributes it (shared.h):
 *     id, podCIDR, serviceCIDR, clusterDomain, podNetwork, virtualAddress     strings
 *     mtu         a limit for the network between the machines; absent or 0: none
 *     tlsSANs     list of names
 *     addons      {NAME: bool}; absent names have their default
 *     registries  as in the configuration file (registries.h)
 *     backup      backup_settings.h
 *     components  {COMPONENT: {FLAG: VALUE}}
 *     servers     {NODE: ADDRESS}: the machines of the control plane
 *     serverLabel the value of their label: "true" if the cluster comes from k3s, else absent
 *     dnsMemory   what a DNS pod requests; older clusters lack it, so an upgrade keeps their pods
 *     serverIDs, removedServers      {NODE: `id` of its machine}, and a list of former ones
 *     restores, restoredAt, replacedBy   strings: a count, seconds, an address (succession.h)
 *     trust       {cluster: PEM, kubelet: PEM}: accepted CAs; the first one signs
 *     generation  counts changes
 *
 * `machine`:
 *     id, name, address, interface, controlPlane
 *     secondAddress, secondInterface   of the other family in a dual-stack cluster (families.h)
 *     fixedAddress   the user chose the address
 *     keptInterface  false if it joined with release 0.3.0, which moved nodes between interfaces
 *     formerAddresses              see relocation.h
 *     hardware, barred, adoptions  see standing.h
 *     nodeTag        for the node's certificates, if a removed machine had its name (removal.h)
 *     components     flags for this machine, on top of the cluster's
 *     proven         {components}: the cluster's flags with which this machine was last healthy
 *     rejected       a hash of newer flags that failed here; while it is set, `proven` is used
 *     httpProxy, httpsProxy, noProxy, proxyEnvironment     see http_proxy.h; may hold passwords
 *     runtimeEndpoint, runtimeHandlers, defaultRuntime     see runtime.h
 *     openFirewall   Keelson may add rules, which it records in `firewallRules`
 *     contact        "HOST:PORT" that was given to `join`, until the first sync
 *     pending        "init", "join", "restore" or "migrate" until that command has succeeded
 *     peerAddress    the address under which the store knows this member
 *     initialStore   {cluster, state}: the store's flags for its first start
 *     nat            see nat.h
 *     dataDir        where the links of data_dir.h lead
 *     previous       the programs to return to, during an upgrade
 *     found          paths that existed before; `reset` leaves them */
#ifndef KEELSON_HOST_STATE_H
#define KEELSON_HOST_STATE_H

#include "cluster/script/scratch.h"

/* Not in HOST_RUN, which `reset` removes while it holds the lock. */
#define HOST_LOCK "/run/keelson.lock"
/* Set for a child process whose parent holds the machine's lock. */
#define HOST_LOCK_HELD "KEELSON_LOCK_HELD"

struct host {
    yyjson_mut_val *machine; /* HOST_MACHINE */
    yyjson_mut_val *cluster; /* HOST_CLUSTER */
    const char *name;        /* of the node */
    const char *address;     /* of the cluster's primary family */
    bool is_server;          /* runs the control plane */
};

/* False if this machine is not a member. */
bool host_load(struct host *h);
/* Writes `machine` and `cluster`, and updates the other fields from them. */
bool host_save(struct host *h);
/* Takes the lock that serializes commands and syncs on this machine, until the process ends.
 * Requires root. */
bool host_lock(void);
/* Whether the machine has finished joining, and with `needs_server` runs the control plane. */
bool host_require(const struct host *h, bool needs_server);
/* host_lock, disks_check, host_load and host_require. */
bool host_begin(struct host *h, bool needs_server);
/* The path of one of the running version's programs or of its container runtime. */
const char *host_program(const char *name);

#endif
