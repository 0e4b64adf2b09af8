/* The hashes in chain names. They match kube-proxy's, because people search their rules for them.
 * Any thread. */
#ifndef KUBE_PROXY_CHAIN_NAME_H
#define KUBE_PROXY_CHAIN_NAME_H

#include "kvstore/types.h"

enum { CHAIN_HASH_MAX = 16 };

/* The first `len` letters (at most CHAIN_HASH_MAX) of the SHA-256 of `text` in base 32, and a NUL.
 */
void chain_hash(struct kvs_view text, size_t len, char *ret_hash);

#endif
