/* The configuration files of the components, in HOST_GENERATED. */
#ifndef KEELSON_HOST_GENERATED_H
#define KEELSON_HOST_GENERATED_H

#include "cluster/installed/state/state.h"

#define GENERATED_MARK "# Written by keelson; changes are overwritten. See man keelson.\n"

/* Writes those that differ. The certificates must have been written. */
bool generated_write(const struct host *h);
/* Whether a file outside our directories is absent or was written by us. */
bool generated_is_ours(const char *path);

#endif
