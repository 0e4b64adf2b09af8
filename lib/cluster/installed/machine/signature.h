/* Verifies an archive of a release. SHA256SUMS beside it lists its checksum, and SHA256SUMS.sig is
 * what `openssl dgst -sha256 -sign` makes of that list. */
#ifndef CLUSTER_INSTALLED_SIGNATURE_H
#define CLUSTER_INSTALLED_SIGNATURE_H

#include "cluster/script/scratch.h"

/* Copies the archive to the new file `copy`, which only its owner can open. Returns the checksum of
 * the bytes that were copied, if `key` is NULL or the public key in that file has signed it. Use
 * only the copy, since the archive may change afterwards. The caller removes it, also after a
 * failure. */
const char *signature_copy_verified(const char *archive, const char *key, const char *copy);

#endif
