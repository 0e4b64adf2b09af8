/* The options with which k3s runs: from its variables, its files and its command line. */
#ifndef CLUSTER_MIGRATE_K3S_OPTIONS_H
#define CLUSTER_MIGRATE_K3S_OPTIONS_H

#include "cluster/script/scratch.h"

/* In the form of options.h; NULL after an error. Also sets `unit`, `controlPlane` and the proxy in
 * the origin. */
yyjson_mut_val *k3s_options_read(yyjson_mut_val *origin);

#endif
