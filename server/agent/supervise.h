/* The supervisor of an installed machine without systemd. cluster/installed/services/supervised.h
 * says how commands control it. */
#ifndef KEELSON_AGENT_SUPERVISE_H
#define KEELSON_AGENT_SUPERVISE_H

#include <stdbool.h>

/* Replaces a supervisor that is running. After SIGTERM it stops the components and returns. */
bool supervise_run(void);

#endif
