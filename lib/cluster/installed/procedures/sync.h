/* Brings this machine to the state that the cluster's settings describe. Every command that changes
 * something ends with this, and the agent runs it whenever an input may have changed. The caller
 * holds the machine's lock. */
#ifndef KEELSON_HOST_SYNC_H
#define KEELSON_HOST_SYNC_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

struct sync_options {
    bool start; /* also starts components that are stopped */
    bool renew; /* replaces all certificates of this machine */
};

/* Address, certificates, configuration and components, from the saved state. Needs no API server,
 * so it can repair what keeps this machine from reaching one. */
bool sync_local(struct host *h, const struct sync_options *options);
/* The same with the cluster's current settings, and the Node object. */
bool sync_machine(struct host *h, const struct sync_options *options);
/* Images, and on servers add-ons, manifests and scheduled backups. Continues after errors.
 * Add-ons and manifests are skipped unless the settings are known to be current. */
bool sync_content(struct host *h, bool is_current);
/* The API through the agent, with this machine's credentials: the administrator's on a server. */
struct api *sync_open_api(const struct host *h);

#endif
