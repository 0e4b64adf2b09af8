/* The tables of the policy. Lists are texts with blanks between; "core" is the group "". */
#ifndef KUBE_AUTH_POLICY_INT_H
#define KUBE_AUTH_POLICY_INT_H

#include <stdbool.h>
#include <stddef.h>

#include "kube/object/json/json.h"
#include "kube/object/schema/gates.h"

/* One rule of a role. */
struct policy_rule {
    const char *role; /* NULL: that of the rule before */
    const char *verbs;
    const char *groups;    /* NULL: a rule about paths */
    const char *resources; /* or paths */
    const char *names;     /* NULL: any */
};

/* A rule that its role has only with a gate, or in some releases. */
struct policy_optional_rule {
    struct policy_rule rule;
    enum kube_gate gate;
    uint8_t since, until; /* the first and the last minor release; 0: no limit */
};

struct policy_optional_role {
    const char *role;
    enum kube_gate gate;
};

/* Each ends with a NULL role. */
extern const struct policy_optional_rule policy_optional_rules[];
extern const struct policy_optional_role policy_optional_roles[];

/* Roles that are put together from others, by labels. */
struct policy_aggregate {
    const char *role;
    const char *from; /* takes up roles labelled aggregate-to-FROM */
    const char *into; /* and is labelled aggregate-to-INTO; NULL: no label */
};

/* A further part of such a role. Its name comes behind "system:aggregate-to-FROM". */
struct policy_part {
    const char *role;
    const char *into; /* labelled aggregate-to-INTO */
};

struct policy_binding {
    const char *namespace; /* "": cluster-wide */
    const char *name;
    const char *role;     /* of the namespace; cluster-wide ones bind cluster roles */
    const char *subjects; /* "Group:system:masters ServiceAccount:kube-dns" (of kube-system) */
};

struct policy_table {
    const char *namespace; /* of the roles */
    const struct policy_rule *rules;
    size_t n;
};

/* Ended by one without rules. The first is that of the cluster, the second that of controllers,
 * each of which has a service account and a binding of its name. */
extern const struct policy_table policy_roles[];
extern const struct policy_aggregate policy_aggregates[]; /* ended by a NULL role */
extern const struct policy_part policy_parts[];           /* likewise */
extern const struct policy_binding policy_bindings[];     /* ended by a NULL name */

#define RBAC_GROUP        "rbac.authorization.k8s.io"
#define AUTOUPDATE        "rbac.authorization.kubernetes.io/autoupdate"
#define BOOTSTRAPPING     "kubernetes.io/bootstrapping"
#define AGGREGATE_TO      RBAC_GROUP "/aggregate-to-"
#define CONTROLLER_PREFIX "system:controller:"

/* One object of the policy, found in the tables. */
struct policy_item {
    enum {
        POLICY_ROLE,
        POLICY_AGGREGATE,
        POLICY_BINDING,
        POLICY_CONTROLLER_BINDING,
    } kind;
    const char *namespace;
    const char *prefix; /* of the name */
    const char *name;
    const struct policy_rule *rules;
    size_t n_rules;
    const struct policy_aggregate *aggregate;
    const struct policy_binding *binding;
};

/* The n-th object of the policy; false from the end on. */
bool policy_find(size_t n, struct policy_item *ret_item);

/* Parts of the object; NULL if out of memory. */
yyjson_mut_val *policy_rules_json(yyjson_mut_doc *doc,
                                  const struct kube_gates *gates,
                                  const struct policy_item *item);
yyjson_mut_val *policy_aggregation(yyjson_mut_doc *doc, const struct policy_aggregate *a);
yyjson_mut_val *policy_subjects(yyjson_mut_doc *doc, const struct policy_item *item);
yyjson_mut_val *policy_role_ref(yyjson_mut_doc *doc, const struct policy_item *item);

/* Adds the labels and annotations that are not there yet. KVS_E_NOMEM. */
KVS_MUST_USE int policy_mark(const struct policy_item *item,
                             yyjson_mut_doc *doc,
                             yyjson_mut_val *object,
                             bool *ret_changed);

#endif
