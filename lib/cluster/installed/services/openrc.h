/* The service that runs our supervisor on a machine with OpenRC. */
#ifndef CLUSTER_INSTALLED_OPENRC_H
#define CLUSTER_INSTALLED_OPENRC_H

#include <stdbool.h>

bool openrc_is_running(void);
/* Fails if somebody else's script has our name. */
bool openrc_check(void);
/* Writes the script. Enables it only the first time, so that `rc-update del` lasts. */
bool openrc_install(void);
bool openrc_start(void);
/* Stops, disables and removes the service, if there is one. */
bool openrc_remove(void);

#endif
