/* The membership of the store. Each server runs one member, which has the node's name. */
#ifndef KEELSON_HOST_MEMBERS_H
#define KEELSON_HOST_MEMBERS_H

#include "cluster/installed/state/state.h"

/* Whether a joining server reaches the store of another one. */
bool members_check_reach(const struct host *h);
/* Adds this server as a learner, unless it is a member, and saves the flags for its first start. */
bool members_add(struct host *h);
/* Makes it a voter, once it has caught up. */
bool members_promote(const struct host *h);
/* Undoes members_add. False, perhaps silently, if it may be a voter by now. */
bool members_withdraw(struct host *h);
/* Whether the other servers may depend on the store of this one, which is still joining. */
bool members_may_vote(const struct host *h);
bool members_wait_for_quorum(const struct host *h);
/* Tells the store this server's new address, if it has changed. */
bool members_follow_address(struct host *h);
/* Removes the member of the server `name`, if there is one. */
bool members_remove_server(const struct host *h, const char *name);
/* Whether the member of the server `name` passes its health check; with an external store, whether
 * its API server does. Prints nothing. */
bool members_is_healthy(const struct host *h, const char *name);

#endif
