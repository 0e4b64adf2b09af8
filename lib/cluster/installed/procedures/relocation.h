/* Changes of the node's address. By itself it changes only within its interface, and only to one
 * that works. `formerAddresses` in the machine's state has those to return to, the oldest first. */
#ifndef CLUSTER_INSTALLED_RELOCATION_H
#define CLUSTER_INSTALLED_RELOCATION_H

#include "cluster/installed/state/state.h"

/* The addresses that the node could have now, the best first, as a JSON list. Sends nothing. */
yyjson_mut_val *relocation_choices(const struct host *h);
/* Moves the node to the first of them that works, and saves that. */
bool relocation_follow(struct host *h);
/* The same for an address that the user has put into `h->machine`, if it is not the saved one. */
bool relocation_apply_given(struct host *h);
/* Finds a node that release 0.3.0 has moved to another interface. */
void relocation_diagnose(const struct host *h, yyjson_mut_val *findings);
/* Prints that finding, for commands that go on with the programs of 0.3.0. */
void relocation_warn(void);

#endif
