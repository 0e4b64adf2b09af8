/* Prepares the cgroups of a privileged container for containers inside it. */
#ifndef KEELSON_NESTED_CGROUPS_H
#define KEELSON_NESTED_CGROUPS_H

#include <stdbool.h>

/* Afterwards the container's cgroup is the root for this process and its children, and can have
 * cgroups below it. False after printing what is wrong. */
bool nested_cgroups_prepare(void);

#endif
