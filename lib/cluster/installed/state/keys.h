/* The secret keys that all servers of a cluster share. As JSON in scratch memory:
 *
 *     authorities     list of {cluster, kubelet, store, front-proxy}, each {cert, key};
 *                     after a migration, `also` may have further accepted certificates
 *     crossSigned     list of PEM: cluster CAs signed by their predecessor, newest first
 *     serviceAccount  {private, public}
 *     encryption      list of {name, secret}
 *     inherited       the encryption from before a migration; see plan/plan.h
 *     sealKey         encrypts this document in the API server
 *     predecessors    list of {endpoints, ca, pair}: how to reach the clusters before each restore
 *     rotating        {authorities: STEP, encryption: STEP} while a rotation is under way
 *
 * The first entry of `authorities` signs and the first of `encryption` encrypts. The others are
 * accepted. */
#ifndef KEELSON_HOST_KEYS_H
#define KEELSON_HOST_KEYS_H

#include "cluster/script/random.h"

#define KEYS_AUTHORITIES "cluster", "kubelet", "store", "front-proxy"

yyjson_mut_val *keys_create(void);
/* A new document with these authorities, and without `serviceAccount`. */
yyjson_mut_val *keys_around(yyjson_mut_val *authorities);
yyjson_mut_val *keys_load(void);
bool keys_save(yyjson_mut_val *keys);

/* A new entry for `authorities`. */
yyjson_mut_val *keys_new_authorities(void);

/* The {cert, key} that signs for the authority `name`. */
yyjson_mut_val *keys_signer(yyjson_mut_val *keys, const char *name);
/* All its accepted certificates as one PEM text, the signer's first. */
const char *keys_bundle(yyjson_mut_val *keys, const char *name);

/* A new private key as PEM. */
const char *keys_new_private(void);

/* Authenticated encryption with a base64 `key`; the sealed text is base64 too. keys_unseal returns
 * NULL, silently, for another key or a changed text. */
const char *keys_seal(const char *key, const char *plain);
const char *keys_unseal(const char *key, const char *sealed);

#endif
