/* What the audit log gets of a call (kube/access/audit): a line when it has come, one when it is
 * complete, and of what goes on for long one when the answer begins.
 *
 *   api_audit_begin -> user, decision, objects -> [api_audit_start] -> api_audit_end
 *
 * All but the first may be called for any call, and do nothing for those that are not recorded.
 * Loop thread. */
#ifndef KUBE_API_AUDIT_H
#define KUBE_API_AUDIT_H

#include "kube/api/api_int.h"

/* The user of the call is known, or nobody if `is_known` is false. KVS_E_NOMEM: a request that has
 * to be recorded and cannot be is refused. */
KVS_MUST_USE int api_audit_begin(struct api_call *c, bool is_known);

/* From here on the call is another user's. */
void api_audit_impersonated(struct api_call *c);
void api_audit_decided(struct api_call *c, bool allowed, struct kvs_view reason);
/* What admission policies have against the request, as JSON; replaces what was said before. */
void api_audit_violations(struct api_call *c, struct kvs_view json);
/* The auditAnnotations of policies, as JSON members, each after a comma. Copies, and replaces. */
void api_audit_policy_annotations(struct api_call *c, struct kvs_view members);
/* The annotations of admission plugins (kube_admission.audit); borrowed from the call's arena. */
void api_audit_admission(struct api_call *c, struct kvs_view members);

/* The id of the token in the answer. Copies. */
void api_audit_issued(struct api_call *c, const char *id);

/* What the client has sent, with its defaults. The first one counts. */
void api_audit_heard(struct api_call *c, yyjson_mut_val *object);
/* The same for a patch, which is the call's body. */
void api_audit_patch(struct api_call *c);

/* A whole answer in JSON. */
void api_audit_answer(struct api_call *c, struct kvs_view json);
/* Or piece by piece, whatever form the client gets; without an end it does not count. */
bool api_audit_wants_answer(const struct api_call *c);
void api_audit_piece(struct api_call *c, struct kvs_view json);
void api_audit_pieces_end(struct api_call *c);

/* The answer begins, and may go on for long. */
void api_audit_start(struct api_call *c, unsigned code);
void api_audit_end(struct api_call *c, unsigned code);

#endif
