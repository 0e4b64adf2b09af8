/* The parts of plan_make. */
#ifndef CLUSTER_PLAN_PLAN_INT_H
#define CLUSTER_PLAN_PLAN_INT_H

#include "cluster/plan/node_paths.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"

#define PKI(file)       (HOST_PKI "/" file)
#define GENERATED(file) (HOST_GENERATED "/" file)
/* The CIS benchmark's list for TLS 1.2: no CBC. */
#define CIPHERS                                                                                    \
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,"               \
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,"               \
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"

/* flags.c */
yyjson_mut_val *plan_args(const struct plan_settings *s, enum component_id id, unsigned member);
/* flags.c: whether the user sets the flag, directly or with a variable. */
bool plan_user_sets(const struct plan_settings *s, enum component_id id, const char *flag);
/* files.c */
yyjson_mut_val *plan_files(const struct plan_settings *s);
/* addons.c */
yyjson_mut_val *plan_addons(const struct plan_settings *s);

/* The path of a file in the folder of a local cluster, or else `installed`. */
const char *plan_path(const struct plan_settings *s, const char *local, const char *installed);
/* The same for a file that only local clusters have. */
const char *plan_local_path(const struct plan_settings *s, const char *name);
/* files.c: whether our configuration file for the kubelet is used. The user's replaces it. */
bool plan_ends_pods_at_shutdown(const struct plan_settings *s);

#endif
