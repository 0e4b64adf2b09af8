/* The client of a program that is its own API server: caches and calls are those of its registry.
 * Each part of the program (client_as.h) has its own name as the requests' user agent. Loop thread.
 */
#ifndef KUBE_CLIENT_LOCAL_H
#define KUBE_CLIENT_LOCAL_H

#include "kube/storage/client/direct_call.h"

/* Borrows all, also the names of parts. The registry is ready. No call may be under way when the
 * client is closed, which takes effect at once. NULL if out of memory. */
struct kube_client *kube_client_open_local(struct kube_registry *registry,
                                           struct kube_direct_server *server,
                                           const char *agent);

#endif
