/* Parts of a program that act in their own name: each controller as its service account. */
#ifndef KUBE_CLIENT_AS_H
#define KUBE_CLIENT_AS_H

#include "kube/storage/client/client.h"

/* For calls alone, those of the part `name`: `client` itself where parts have no names of their own
 * (client_https.h says which do). Borrowed until `client` is closed. NULL without memory. */
struct kube_client *kube_client_as(struct kube_client *client, const char *name);

#endif
