/* Kubernetes' alpha and beta API versions that this server lacks. Test suites and installers often
 * keep enabling one after they have moved on to the stable version. */
#ifndef APISERVER_UNSERVED_VERSIONS_H
#define APISERVER_UNSERVED_VERSIONS_H

#include <stdbool.h>

#include "kube/object/schema/gates.h"
#include "kvstore/err.h"

/* `key`: "GROUP/VERSION" or "GROUP/VERSION/RESOURCE". */
bool unserved_version_is_known(const char *key);

/* For a known key. Warns on standard error if a stable version serves its resources, and otherwise
 * returns KVS_E_INVALID. `hidden` is as in runtime_config.h. */
KVS_MUST_USE int unserved_version_enable(const char *key,
                                         const struct kube_gates *gates,
                                         const bool *hidden,
                                         struct kvs_error *error);

#endif
