/* The X25519 keys of age as text, in Bech32 (BIP 173). Prints nothing. */
#ifndef CLUSTER_BACKUP_AGE_KEY_H
#define CLUSTER_BACKUP_AGE_KEY_H

#include "cluster/script/scratch.h"

#define AGE_PUBLIC "age"
#define AGE_SECRET "AGE-SECRET-KEY-"

enum { AGE_KEY_BYTES = 32 };

/* `kind` is AGE_PUBLIC or AGE_SECRET. */
const char *age_key_print(const char *kind, const uint8_t key[AGE_KEY_BYTES]);
/* NULL if the text is no such key. */
const uint8_t *age_key_parse(const char *kind, const char *text);

#endif
