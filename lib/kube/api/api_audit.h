/* Audit events of a call (kube/access/audit): one when it is received, one when it is complete, and
 * for a long-running call one when the response begins.
 *
 *   api_audit_begin -> user, decision, objects -> [api_audit_start] -> api_audit_end
 *
 * All functions but the first two may be called for any call, and do nothing if it is not audited.
 * Loop thread. */
#ifndef KUBE_API_AUDIT_H
#define KUBE_API_AUDIT_H

#include "kube/api/api_int.h"

/* Gives any call its ID, and its response the header Audit-Id. KVS_E_NOMEM. */
KVS_MUST_USE int api_audit_assign_id(struct api_call *c);

/* Call it after authentication; `is_known` is false if that failed. KVS_E_NOMEM: a request that
 * cannot be audited is rejected. */
KVS_MUST_USE int api_audit_begin(struct api_call *c, bool is_known);

/* From here on the call runs as the impersonated user. `constraint` is static, or NULL. */
void api_audit_impersonated(struct api_call *c, const char *constraint);
void api_audit_decided(struct api_call *c, bool allowed, struct kvs_view reason);
/* The violations of admission policies, as JSON; replaces earlier ones. */
void api_audit_violations(struct api_call *c, struct kvs_view json);
/* The auditAnnotations of policies, as JSON members, each after a comma. Copies, and replaces. */
void api_audit_policy_annotations(struct api_call *c, struct kvs_view members);
/* The annotations of admission plugins (kube_admission.audit); borrowed from the call's arena. */
void api_audit_admission(struct api_call *c, struct kvs_view members);

/* The id of the token in the response. Copies. */
void api_audit_issued(struct api_call *c, const char *id);

/* The request's object, with its defaults. Only the first call counts. */
void api_audit_heard(struct api_call *c, yyjson_mut_val *object);
/* The same for a patch, which is the call's body. */
void api_audit_patch(struct api_call *c);

/* A complete response in JSON. */
void api_audit_answer(struct api_call *c, struct kvs_view json);
/* Or a response in pieces, whatever format the client gets. It is logged only if it is ended. */
bool api_audit_wants_answer(const struct api_call *c);
void api_audit_piece(struct api_call *c, struct kvs_view json);
void api_audit_pieces_end(struct api_call *c);

/* The response begins, and may be long-running. */
void api_audit_start(struct api_call *c, unsigned code);
void api_audit_end(struct api_call *c, unsigned code);

#endif
