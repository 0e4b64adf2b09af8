/* Which keys the configuration is about. Loop thread. */
#ifndef KUBE_ENCRYPTION_COVERS_H
#define KUBE_ENCRYPTION_COVERS_H

#include "kube/storage/encryption/seal.h"

/* True if the value of `key` may be encrypted. `s` may be NULL. */
bool kube_sealer_covers(const struct kube_sealer *s, struct kvs_view key);

#endif
