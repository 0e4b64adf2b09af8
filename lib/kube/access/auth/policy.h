/* The roles and bindings that every cluster has: Kubernetes', as tables (policy_table.c), and
 * as the objects that are stored.
 *
 * What an administrator has changed stays: at each start what is missing is added again, nothing is
 * taken away, and an object with the annotation
 * rbac.authorization.kubernetes.io/autoupdate: "false" is left alone.
 * Pure; any thread. */
#ifndef KUBE_AUTH_POLICY_H
#define KUBE_AUTH_POLICY_H

#include "kube/access/auth/rule.h"
#include "kube/object/json/json.h"
#include "kube/object/schema/gates.h"

struct kube_policy_name {
    const char *resource;  /* "clusterroles", "roles", "clusterrolebindings", "rolebindings" */
    const char *namespace; /* "" for those of the cluster */
    char name[96];
    enum kube_gate gate; /* the object exists only while this is on */
};

/* The n-th object of the policy; false from the end on. */
bool kube_policy_at(size_t n, struct kube_policy_name *ret_name);

/* The n-th object, new. NULL if out of memory. */
KVS_MUST_USE yyjson_mut_val *
kube_policy_build(size_t n, const struct kube_gates *gates, yyjson_mut_doc *doc);

/* What a stored object has to become to do what the n-th one does: changes `object`, a tree of
 * `doc`. What is bound to another role than it should is `ret_replace`: roles of bindings cannot
 * change. KVS_E_NOMEM. */
KVS_MUST_USE int kube_policy_reconcile(size_t n,
                                       const struct kube_gates *gates,
                                       yyjson_mut_doc *doc,
                                       yyjson_mut_val *object,
                                       bool *ret_changed,
                                       bool *ret_replace);

/* The rules of a default cluster role. NULL if out of memory; it exists. */
KVS_MUST_USE struct rbac_rules *kube_policy_rules(const char *cluster_role,
                                                  const struct kube_gates *gates);

#endif
