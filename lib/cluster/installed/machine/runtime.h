/* A member's container runtime: ours, or the one at the machine's `runtimeEndpoint`. */
#ifndef CLUSTER_INSTALLED_RUNTIME_H
#define CLUSTER_INSTALLED_RUNTIME_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"

#define RUNTIME_USUAL_SOCKET "/run/containerd/containerd.sock"

bool runtime_check_endpoint(const char *key, yyjson_mut_val *value);
bool runtime_check_handlers(const char *key, yyjson_mut_val *value);
bool runtime_check_default(const char *key, yyjson_mut_val *value);
/* Copies these settings to `machine`, and checks them together. */
bool runtime_place(struct host *h, const struct given *given);
/* Names the settings that the machine's own runtime does not get. */
void runtime_warn_of_unused(const struct host *h);

bool runtime_is_ours(const struct host *h);
const char *runtime_socket(const struct host *h);
bool runtime_answers(const char *socket_path, unsigned timeout_ms);
/* Whether our containerd and ctr are of version 2. A build from source may have the machine's. */
bool runtime_is_current(void);
/* {HANDLER: PROGRAM}: the known runtimes that are installed, and those in `runtimeHandlers`. */
yyjson_mut_val *runtime_handlers(const struct host *h);

/* What the runtime calls itself: "containerd", "cri-o", "docker". */
const char *runtime_name(const struct host *h);
/* The tags of its images, as a JSON list. */
yyjson_mut_val *runtime_images(const struct host *h);
/* Of the machine's own runtime, which outlives the cluster. Needs the network's plugins. */
bool runtime_remove_pods(const struct host *h);

/* Gives our socket its usual name too, unless the machine has another containerd. Repeat it after
 * containerd has restarted. Both print nothing. */
void runtime_offer_socket(void);
void runtime_withdraw_socket(void);

#endif
