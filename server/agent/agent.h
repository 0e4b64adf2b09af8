/* The resident process of a member. It keeps the node connected to an API server (failover.h), and
 * runs `keelson sync` when the settings, the folders, the address or the hour have changed. The
 * work is done in that child process, so that the agent stays small. */
#ifndef KEELSON_HOST_AGENT_H
#define KEELSON_HOST_AGENT_H

#include <stdbool.h>

/* Returns only after an error, or when the machine's standing has changed. */
bool agent_run(void);

#endif
