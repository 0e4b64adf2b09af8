/* Replaces the CAs or the encryption key on all machines, from any server. Each step waits until
 * all machines that use the key have applied it:
 *
 *   1. accept the new key   2. use it; for encryption, rewrite all Secrets   3. drop the old one
 *
 * The step is stored with the keys, so an interrupted rotation continues when it is repeated. */
#ifndef KEELSON_HOST_ROTATION_H
#define KEELSON_HOST_ROTATION_H

#include "cluster/installed/state/state.h"

bool rotation_replace_authorities(struct host *h);
bool rotation_replace_encryption(struct host *h);

#endif
