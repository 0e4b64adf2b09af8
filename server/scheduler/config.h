/* The file of --config: a KubeSchedulerConfiguration. */
#ifndef SCHEDULER_CONFIG_H
#define SCHEDULER_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/control/scheduler/config.h"
#include "kvstore/err.h"
#include "shared/config_file.h"

/* What was there before stays where the file says nothing. */
struct scheduler_config {
    char kubeconfig[CONFIG_TEXT_MAX];
    bool leader_elect;
    char lease_name[CONFIG_TEXT_MAX];
    char lease_namespace[CONFIG_TEXT_MAX];
    uint32_t lease_ms;
    uint32_t renew_ms;
    uint32_t retry_ms;
    unsigned percentage_of_nodes; /* 0: by the size of the cluster */
    uint32_t backoff_s;
    uint32_t backoff_max_s;
    struct sched_config *sched; /* profiles and extenders; the caller frees it */
};

/* `path` NULL: there is no file. Settings without effect are named on standard error.
 * KVS_E_INVALID, in words in `error`: it cannot be read, or a field is unknown or has a wrong
 * value. KVS_E_NOMEM. */
KVS_MUST_USE int
config_read(const char *path, struct scheduler_config *config, struct kvs_error *error);

#endif
