/* The configuration files of the components, in HOST_GENERATED. */
#ifndef KEELSON_HOST_GENERATED_H
#define KEELSON_HOST_GENERATED_H

#include "cluster/installed/state/state.h"
#include "cluster/installed/state/system.h"

/* Writes those that differ. The certificates must have been written. */
bool generated_write(const struct host *h);

#endif
