/* Which pods may use an image that is already on the node. A record is an ImagePulledRecord of
 * kubelet.config.k8s.io: the credentials with which an image was pulled. Pure; any thread. */
#ifndef KUBE_KUBELET_PULL_RECORD_H
#define KUBE_KUBELET_PULL_RECORD_H

#include "kube/node/kubelet/images/credentials.h"
#include "kube/object/json/edit.h"

#define KUBELET_PULL_POLICY "NeverVerifyPreloadedImages"

/* `policy` is an imagePullCredentialsVerificationPolicy; `allowlist` is separated by commas. */
bool kubelet_pull_policy_is_valid(const char *policy);
bool kubelet_pull_allowlist_is_valid(const char *policy, const char *allowlist);
/* `repository` is a kubelet_repository. */
bool kubelet_pull_must_verify(const char *policy,
                              const char *allowlist,
                              const char *repository,
                              bool was_pulled);

/* What a record keeps of a credential. NULL for one that all pods of the node have. */
yyjson_mut_val *kubelet_puller(struct kube_edit *e, const struct kubelet_credential *c);

/* `puller` is a kubelet_puller; when it is added, it must be in the record's document. */
bool kubelet_pull_record_allows(yyjson_mut_val *record, yyjson_mut_val *puller);
void kubelet_pull_record_add(struct kube_edit *e,
                             yyjson_mut_val *record,
                             const char *repository,
                             yyjson_mut_val *puller);

#endif
