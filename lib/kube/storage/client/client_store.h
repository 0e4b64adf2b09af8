/* The transport that watches the store: its caches are those of a registry in this process. For the
 * cluster's own programs, which hold an identity of the store. */
#ifndef KUBE_CLIENT_STORE_H
#define KUBE_CLIENT_STORE_H

#include "kube/storage/client/client.h"
#include "kube/storage/registry/registry.h"

/* `api` is a client of client_https.h that follows nothing. All calls go to it, and it fills the
 * caches that the registry delegates. It is closed with this client; on failure it stays the
 * caller's. If it is NULL, calls are direct (direct_call.h).
 *
 * Borrows `registry`, which is closed after the client, and `agent`: who manages the fields of
 * direct writes ("kube-scheduler"). KVS_E_NOMEM. */
KVS_MUST_USE int kube_client_open_store(struct kube_registry *registry,
                                        struct kube_client *api,
                                        const char *agent,
                                        struct kube_client **ret_client);

#endif
