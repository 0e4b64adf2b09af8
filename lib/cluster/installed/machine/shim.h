/* The setting `shim`: which shim the included containerd starts for new pods. */
#ifndef CLUSTER_INSTALLED_SHIM_H
#define CLUSTER_INSTALLED_SHIM_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"

bool shim_check_setting(const char *key, yyjson_mut_val *value);
/* Copies the setting to `h`, whose runtime is chosen already. Fails if it cannot be applied. */
bool shim_place(struct host *h, const struct given *given);

/* Copies the current version's shim to HOST_SHIM. A containerd that restarts forgets the pods whose
 * shim's program is gone, so that path has to outlast a return to a release that has none. */
bool shim_write(const struct host *h);
/* HOST_SHIM, or NULL for containerd's own shim. */
const char *shim_program(const struct host *h);

#endif
