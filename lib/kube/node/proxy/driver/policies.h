/* The NetworkPolicy driver. Watches policies and, once there is one, pods and namespaces. Writes
 * this node's rules (kube/node/proxy/policy/world.h) into a separate table, whatever the proxy
 * mode.
 *
 *     no policy --the first one--> WATCHING --all lists loaded--> ENFORCING --last one deleted
 *         ^                                                                           |
 *         `---------------------------- remove the table -----------------------------'
 *
 * Rules stay when the process ends, and the next one replaces them in one step. Loop thread. */
#ifndef KUBE_PROXY_POLICIES_H
#define KUBE_PROXY_POLICIES_H

#include "base/log.h"
#include "kube/storage/client/https.h"
#include "kube/object/json/json.h"
#include "kube/node/proxy/driver/worker.h"
#include "kvstore/err.h"

struct proxy_policies;

/* All borrowed until it is closed. */
struct proxy_policies_options {
    struct loop *loop;
    struct log *log; /* may be NULL */
    struct kube_https *https;
    struct proxy_worker *worker;
    const char *node; /* this node's name */
    uint32_t sync_ms; /* interval of checks that the rules still exist */
    bool has_output;  /* services are translated by IPVS */
};

struct proxy_policies *proxy_policies_open(const struct proxy_policies_options *options);

/* Call when this node is added or changed. */
void proxy_policies_set_node(struct proxy_policies *p, yyjson_val *node);
/* Call once it is known whether this node exists. No rules are written before. */
void proxy_policies_see_nodes_loaded(struct proxy_policies *p);

/* Call after the worker has ended, or before the loop runs. NULL is allowed. */
void proxy_policies_close(struct proxy_policies *p);

/* Removes the rules. Blocking. */
void proxy_policies_clean(void);

#endif
