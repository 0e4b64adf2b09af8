/* A parsed policy. */
#ifndef KUBE_AUDIT_POLICY_INT_H
#define KUBE_AUDIT_POLICY_INT_H

#include "kube/access/audit/policy.h"

struct audit_names {
    const struct kvs_view *items;
    size_t n;
};

struct audit_resources {
    struct kvs_view group;
    struct audit_names resources; /* empty: all in the group */
    struct audit_names names;     /* of objects; empty: all */
};

/* An empty list matches everything. */
struct audit_rule {
    struct audit_verdict verdict;
    struct audit_names users;
    struct audit_names groups;
    struct audit_names verbs;
    struct audit_names namespaces;
    struct audit_names paths;
    const struct audit_resources *resources;
    size_t n_resources;
};

struct audit_policy {
    struct arena arena; /* owns everything below */
    struct audit_rule *rules;
    size_t n_rules;
};

#endif
