/* `keelson adopt`: lets a member's disk go on with other hardware. */
#ifndef CLUSTER_INSTALLED_ADOPT_H
#define CLUSTER_INSTALLED_ADOPT_H

#include <stdbool.h>

/* `address` may be NULL. */
bool adopt_run(const char *address);

#endif
