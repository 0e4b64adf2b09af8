/* NetworkPolicies at work: follows them, and as soon as there is one also pods and namespaces, and
 * writes what follows for this node (kube/node/proxy/policy/world.h) into a table of its own,
 * whatever the mode of the proxy is.
 *
 *     no policy --the first one--> WATCHING --all lists are there--> ENFORCING --the last one goes
 *         ^                                                                           |
 *         `---------------------------- the table goes -------------------------------'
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
    uint32_t sync_ms; /* how often it looks whether its rules are still there */
    bool has_output;  /* services are translated by IPVS */
};

/* KVS_E_NOMEM. */
KVS_MUST_USE int proxy_policies_open(const struct proxy_policies_options *options,
                                     struct proxy_policies **ret_policies);

/* This node came or changed. */
void proxy_policies_set_node(struct proxy_policies *p, yyjson_val *node);

/* After the worker's end, or before the loop's beginning. NULL is allowed. */
void proxy_policies_close(struct proxy_policies *p);

/* Takes the rules back. Blocking. */
void proxy_policies_clean(void);

#endif
