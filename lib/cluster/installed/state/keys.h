/* The secret keys that all servers of a cluster share. Texts are never NULL; see record.h. Scratch
 * memory. */
#ifndef KEELSON_HOST_KEYS_H
#define KEELSON_HOST_KEYS_H

#include "cluster/script/random.h"

#define KEYS_AUTHORITIES "cluster", "kubelet", "store", "front-proxy"

struct keys {
    /* A list of {cluster, kubelet, store, front-proxy}, each {cert, key}. The first entry signs,
     * and all are accepted. After a migration, `also` may have further accepted certificates. */
    yyjson_mut_val *authorities;
    yyjson_mut_val *cross_signed; /* cluster CAs signed by their predecessor, newest first */
    struct {
        const char *private_key;  /* signs the tokens of service accounts */
        const char *public_keys;  /* all that are accepted */
        const char *next_private; /* these two during a rotation */
        const char *next_public;
    } tokens;
    yyjson_mut_val *encryption; /* a list of {name, secret}; the first one encrypts */
    yyjson_mut_val *inherited;  /* the encryption from before a migration (plan.h); may be NULL */
    const char *seal_key;       /* encrypts this document in the API server */
    const char *next_seal_key;  /* during a rotation */
    /* A list of {endpoints, ca, pair}: how to reach the clusters from before each restore. */
    yyjson_mut_val *predecessors;
    struct {
        const char *chain;
        long long expires_s;
    } introducer;          /* see identity/chosen_token.h */
    yyjson_mut_val *files; /* see services/named_files.h */
    struct {
        const char *ca;
        const char *pair;
    } store; /* the credentials for an external one, as PEM */
    struct {
        long long authorities;
        long long tokens;
        long long encryption;
        long long seal;
        yyjson_mut_val *remaining; /* the names of the rotations that have yet to follow */
    } rotating;                    /* the last step of each that is under way; else 0 */

    yyjson_mut_val *stored; /* as it was read, for the keys of other releases */
};

/* These three return NULL after an error. `source` is for its message. */
struct keys *keys_create(void);
struct keys *keys_from_json(yyjson_mut_val *json, const char *source);
struct keys *keys_load(void);
/* New keys around these authorities, and without `tokens`. */
struct keys *keys_around(yyjson_mut_val *authorities);
yyjson_mut_val *keys_to_json(const struct keys *keys);
bool keys_save(const struct keys *keys);

/* A new entry for `authorities`. */
yyjson_mut_val *keys_new_authorities(void);
/* The {cert, key} that signs for the authority `name`. */
yyjson_mut_val *keys_signer(const struct keys *keys, const char *name);
/* All its accepted certificates as one PEM text, the signer's first. */
const char *keys_bundle(const struct keys *keys, const char *name);
/* A new private key as PEM. */
const char *keys_new_private(void);
/* A new pair for `tokens`. */
bool keys_new_token_pair(const char **ret_private, const char **ret_public);

/* Authenticated encryption with a base64 `key`; the sealed text is base64 too. keys_unseal returns
 * NULL, silently, for another key or a changed text. */
const char *keys_seal(const char *key, const char *plain);
const char *keys_unseal(const char *key, const char *sealed);

#endif
