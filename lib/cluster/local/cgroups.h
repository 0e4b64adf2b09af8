/* The cgroups of a cluster's containers: /BRIDGE-NODE-ID in each hierarchy. All namespaces share
 * cgroups, and neither the bridge's name nor the directory's path is unique among them. */
#ifndef KEELSON_CGROUPS_H
#define KEELSON_CGROUPS_H

#include <stdbool.h>

/* The ID of the cluster in this directory; 0 if that does not exist. */
unsigned cgroups_id(const char *dir);

/* Removes those of one node, or with 0 of all. False, silently, if some still have processes after
 * `wait_ms`. */
bool cgroups_remove(unsigned id, unsigned node, unsigned wait_ms);

#endif
