/* Shared by the PodSecurity plugin, its checks and its configuration. */
#ifndef KUBE_POD_SECURITY_INT_H
#define KUBE_POD_SECURITY_INT_H

#include "kube/access/admission/pod_security.h"

#define SECURITY_BAD_LEVEL   "must be one of privileged, baseline, restricted"
#define SECURITY_BAD_VERSION "must be \"latest\" or \"v1.x\""

/* "enforce" and "enforce-version": configuration keys and label suffixes. */
const char *security_level_key(enum security_mode mode);
const char *security_version_key(enum security_mode mode);

/* False if the text is invalid; the level is then restricted, the version latest. */
bool security_parse_level(struct kvs_view text, struct security_standard *standard);
bool security_parse_version(struct kvs_view text, struct security_standard *standard);

/* Appends "baseline:v1.30". */
void security_print(struct buf *to, struct security_standard standard);

/* Appends the checks that a pod or pod template fails: `privileged (container "c" must ...), ...`,
 * or only their names without `details`. Appends nothing if it passes. No standard is newer
 * than 1.`latest`. */
void security_evaluate(struct security_standard standard,
                       int64_t latest,
                       yyjson_mut_val *pod,
                       bool details,
                       struct buf *to);

#endif
