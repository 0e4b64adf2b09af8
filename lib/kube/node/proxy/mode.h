/* A way to write the plan: iptables, nftables, ipvs or userspace.
 *
 *     port of the plan --describe--> pieces --ruleset.h--> changes --script--> text for the kernel
 *
 * Pure; any thread. */
#ifndef KUBE_PROXY_MODE_H
#define KUBE_PROXY_MODE_H

#include "kube/node/proxy/plan.h"
#include "kube/node/proxy/ruleset.h"
#include "kube/node/proxy/settings.h"

/* The chains that existed when this process began to write. */
struct proxy_found {
    const struct kvs_view *names; /* service chains of one family */
    size_t n;
    bool remove_all; /* their format is unknown: remove them all */
};

struct proxy_mode {
    const char *name; /* "nftables" */
    unsigned chains;  /* its iptables chains, as enum ipt_mode; 0: none */
    /* Adds the pieces of a port. */
    void (*describe)(const struct proxy_port *port,
                     const struct proxy_settings *settings,
                     struct proxy_draft *to);
    /* Appends the changes of one family as one transaction; nothing if there are none. With
     * `found`, it is a full sync: the common rules come first, and leftovers of services are
     * removed in the same transaction. NULL: the kernel has what was written before. */
    void (*script)(const struct proxy_change *changes,
                   size_t n,
                   bool is_six,
                   const struct proxy_settings *settings,
                   const struct proxy_found *found,
                   struct buf *to);
};

extern const struct proxy_mode proxy_nftables;
extern const struct proxy_mode proxy_iptables;
extern const struct proxy_mode proxy_userspace;
extern const struct proxy_mode proxy_ipvs;

#endif
