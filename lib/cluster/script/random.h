/* Random bytes for keys and names. Scratch memory. */
#ifndef CLUSTER_SCRIPT_RANDOM_H
#define CLUSTER_SCRIPT_RANDOM_H

#include "cluster/script/scratch.h"

enum { KEYS_KEY_BYTES = 32 };

/* Ends the process if the kernel has no random bytes. */
struct kvs_view keys_random(size_t n_bytes);
/* A key for Secrets, as {name, secret}. */
yyjson_mut_val *keys_new_encryption(void);

#endif
