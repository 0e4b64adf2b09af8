/* Brings this machine to the state that the cluster's settings describe. Every command that changes
 * something ends with this, and the agent runs it whenever an input may have changed. The caller
 * holds the machine's lock. */
#ifndef KEELSON_HOST_SYNC_H
#define KEELSON_HOST_SYNC_H

#include "cluster/installed/identity/access.h"
#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

struct sync_options {
    bool start; /* also starts components that are stopped */
    bool renew; /* replaces all certificates of this machine */
    bool is_dry_run;
};

/* Address, certificates, configuration and components, from the saved state. Needs no API server,
 * so it can repair what keeps this machine from reaching one. */
bool sync_local(struct host *h, const struct sync_options *options);
/* The same with the cluster's current settings, and the Node object. */
bool sync_machine(struct host *h, const struct sync_options *options);

/* `keelson sync`. It also starts an upgrade that is unfinished, or that a server has asked for. */
bool sync_run(const struct sync_options *options);

#endif
