/* Encryption in the format of age (c2sp.org/age), with X25519 keys. Keys are JSON lists of their
 * texts, which age_key_parse accepts. */
#ifndef CLUSTER_BACKUP_AGE_H
#define CLUSTER_BACKUP_AGE_H

#include <stdio.h>

#include "cluster/backup/age_key.h"

enum { AGE_RECIPIENTS_MAX = 20 };

/* Writes a new secret key to a new file, and returns the public key. */
const char *age_create_key(const char *path);
/* The secret keys in such a file. */
yyjson_mut_val *age_read_keys(const char *path);

/* fclose writes the last chunk, and leaves `to` open. NULL sets errno. */
FILE *age_encrypt(FILE *to, yyjson_mut_val *public_keys);
/* Delivers only authenticated bytes. fclose also closes `from`. NULL sets errno: ENOKEY if none of
 * the keys fits. */
FILE *age_decrypt(FILE *from, yyjson_mut_val *secret_keys);

#endif
