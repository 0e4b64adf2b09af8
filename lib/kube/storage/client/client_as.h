/* Separate identities for the parts of a program: each controller acts as its service account. */
#ifndef KUBE_CLIENT_AS_H
#define KUBE_CLIENT_AS_H

#include "kube/storage/client/client.h"

/* The client of the part `name`, for calls only. It is `client` itself if parts have no separate
 * identities (see client_https.h). Borrowed until `client` is closed. NULL if out of memory. */
struct kube_client *kube_client_as(struct kube_client *client, const char *name);

#endif
