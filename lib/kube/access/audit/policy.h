/* Which requests the audit log records, and how much of each: a policy file of audit.k8s.io/v1.
 *
 *     who, verb, resource or path --> the first rule that matches --> level, stages left out
 *
 * Pure; a policy is constant once it has been read, so any thread. */
#ifndef KUBE_AUDIT_POLICY_H
#define KUBE_AUDIT_POLICY_H

#include <stdbool.h>

#include "kube/access/auth/access.h"

enum audit_level {
    AUDIT_NONE,
    AUDIT_METADATA,
    AUDIT_REQUEST,          /* and the object that was sent */
    AUDIT_REQUEST_RESPONSE, /* and the one that was answered */
    AUDIT_LEVEL_COUNT,
};

enum audit_stage {
    AUDIT_RECEIVED,
    AUDIT_STARTED, /* the answer has begun; only of those that go on for long */
    AUDIT_COMPLETE,
    AUDIT_PANIC, /* this server stops instead; policies may name it */
    AUDIT_STAGE_COUNT,
};

/* "RequestResponse", "ResponseComplete". */
const char *audit_level_name(enum audit_level level);
const char *audit_stage_name(enum audit_stage stage);

struct audit_verdict {
    enum audit_level level;
    unsigned omitted; /* a bit for each stage */
    bool omits_managed_fields;
};

struct audit_policy;

/* Reads a policy in YAML or JSON. `unknown` (may be NULL) gets the paths of members that no policy
 * has, with ", " between them: they have no effect. KVS_E_INVALID with a text in `error`;
 * KVS_E_NOMEM. */
KVS_MUST_USE int audit_policy_read(struct kvs_view text,
                                   struct audit_policy **ret_policy,
                                   struct buf *unknown,
                                   struct kvs_error *error);
/* NULL is allowed. */
void audit_policy_free(struct audit_policy *policy);

/* `user` NULL: nobody could be recognized. */
struct audit_verdict audit_policy_judge(const struct audit_policy *policy,
                                        const struct kube_user *user,
                                        const struct kube_access *access);

#endif
