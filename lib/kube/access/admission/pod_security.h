/* The cluster-wide settings of Pod Security admission: a PodSecurityConfiguration. Pure; any
 * thread. */
#ifndef KUBE_POD_SECURITY_H
#define KUBE_POD_SECURITY_H

#include "base/arena.h"
#include "kube/object/json/json.h"

enum security_level { SECURITY_PRIVILEGED, SECURITY_BASELINE, SECURITY_RESTRICTED };

enum security_mode { SECURITY_ENFORCE, SECURITY_AUDIT, SECURITY_WARN, SECURITY_MODE_COUNT };

/* One of the Pod Security Standards. All zeros: privileged, latest. */
struct security_standard {
    enum security_level level;
    bool is_pinned; /* to the checks of Kubernetes 1.`minor`; else the latest */
    int64_t minor;
};

struct security_names {
    const struct kvs_view *at;
    size_t n;
};

/* All zeros: no defaults, no exemptions. */
struct kube_pod_security {
    struct security_standard defaults[SECURITY_MODE_COUNT]; /* where a namespace has no label */
    struct security_names exempt_users;
    struct security_names exempt_namespaces;
    struct security_names exempt_runtime_classes;
};

/* Reads a PodSecurityConfiguration (v1, v1beta1 or v1alpha1). Names are copied into `arena`.
 * KVS_E_INVALID with the cause in `error`, also for unknown fields; KVS_E_NOMEM. */
KVS_MUST_USE int kube_pod_security_read(yyjson_mut_val *configuration,
                                        struct arena *arena,
                                        struct kube_pod_security *ret_settings,
                                        struct kvs_error *error);

#endif
