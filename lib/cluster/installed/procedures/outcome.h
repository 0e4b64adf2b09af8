/* Lets a command that was repeated on a member say whether it has changed anything. */
#ifndef CLUSTER_INSTALLED_OUTCOME_H
#define CLUSTER_INSTALLED_OUTCOME_H

#include "cluster/installed/state/state.h"

/* A text that describes the saved state and the running processes. */
const char *outcome_describe(void);
/* Says so if nothing has changed since that description. */
void outcome_print(const char *before);

#endif
