/* The rules of one role: what they allow, and which of another role's they lack.
 *
 * Read once from the role's JSON into one block, then matched many times. Constant; any thread. */
#ifndef KUBE_AUTH_RULE_H
#define KUBE_AUTH_RULE_H

#include "kube/access/auth/access.h"

struct rbac_texts {
    const struct kvs_view *at;
    size_t n;
};

struct rbac_rule {
    unsigned verb_bits; /* those of the API's own verbs, see rbac_verb_bit */
    struct rbac_texts verbs;
    struct rbac_texts groups;
    struct rbac_texts resources; /* "pods", "pods/log", all of them: "*" */
    struct rbac_texts names;     /* none: any */
    struct rbac_texts paths;     /* of rules about paths; a "*" at the end stands for any rest */
};

struct rbac_rules {
    size_t n;
    struct rbac_rule at[];
};

/* From `rules` of a role, NULL for none; what is of a wrong type is left out. One block, freed with
 * kvs_free. NULL if out of memory. */
KVS_MUST_USE struct rbac_rules *rbac_rules_read(yyjson_mut_val *list);

/* A bit for each verb that most rules are about, so that most of them are passed over by one look;
 * 0 for others ("impersonate"). */
unsigned rbac_verb_bit(struct kvs_view verb);

/* `verb_bit` is that of access->verb. */
bool rbac_rule_allows(const struct rbac_rule *rule,
                      const struct kube_access *access,
                      unsigned verb_bit);

bool rbac_rules_allow(const struct rbac_rules *rules,
                      const struct kube_access *access,
                      unsigned verb_bit);

/* Calls `fn` with each single permission of the rules: one verb on one resource or path. `at` is of
 * the rule that it comes from. Ends when `fn` returns false. */
typedef bool rbac_permission_fn(void *ctx, const struct kube_access *permission);
void rbac_rules_each(const struct rbac_rules *rules,
                     struct kvs_view namespace,
                     rbac_permission_fn *fn,
                     void *ctx);

#endif
