/* Which requests the audit log records, and how much of each: a policy file of audit.k8s.io/v1.
 *
 *     user, verb, resource or path --> the first rule that matches --> level, omitted stages
 *
 * Pure; a policy is constant once it has been read, so any thread. */
#ifndef KUBE_AUDIT_POLICY_H
#define KUBE_AUDIT_POLICY_H

#include <stdbool.h>

#include "kube/access/auth/access.h"

enum audit_level {
    AUDIT_NONE,
    AUDIT_METADATA,
    AUDIT_REQUEST,          /* adds the request object */
    AUDIT_REQUEST_RESPONSE, /* adds the response object */
    AUDIT_LEVEL_COUNT,
};

enum audit_stage {
    AUDIT_RECEIVED,
    AUDIT_STARTED, /* the response has begun; long-running requests only */
    AUDIT_COMPLETE,
    AUDIT_PANIC, /* never logged (the server aborts), but policies may name it */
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

/* Reads a policy in YAML or JSON. `unknown` (may be NULL) gets the paths of unknown fields,
 * separated by ", "; they have no effect. KVS_E_INVALID, described in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int audit_policy_read(struct kvs_view text,
                                   struct audit_policy **ret_policy,
                                   struct buf *unknown,
                                   struct kvs_error *error);
/* NULL is allowed. */
void audit_policy_free(struct audit_policy *policy);

/* `user` is NULL if the request is not authenticated. */
struct audit_verdict audit_policy_judge(const struct audit_policy *policy,
                                        const struct kube_user *user,
                                        const struct kube_access *access);

#endif
