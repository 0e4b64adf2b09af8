/* A JSON web key set: what an issuer publishes for those who check its tokens. Constant once it has
 * been read; any thread. */
#ifndef JWS_KEY_SET_H
#define JWS_KEY_SET_H

#include "jws/token.h"

struct jws_key_set;

/* Keys that cannot check signatures here (of other kinds, or for encryption) are left out.
 * KVS_E_INVALID: `text` is no set; KVS_E_NOMEM. */
KVS_MUST_USE int jws_key_set_read(struct kvs_view text, struct jws_key_set **ret_set);
void jws_key_set_free(struct jws_key_set *set); /* NULL is allowed */
size_t jws_key_set_count(const struct jws_key_set *set);

/* Appends the payload of a token that one of the keys has signed: that of the name which the token
 * gives, or any if it gives none. The caller has looked at `method`: it is the token's own.
 * KVS_E_INVALID; KVS_E_NOMEM. */
KVS_MUST_USE int jws_key_set_verify(const struct jws_key_set *set,
                                    const struct jws_method *method,
                                    struct kvs_view key,
                                    struct kvs_view token,
                                    struct buf *to);

/* Appends one RSA or ECDSA key as an item of a set's "keys". Out of memory marks the buffer. */
void jws_key_set_write_item(const struct jws_key *key,
                            const struct jws_method *method,
                            struct kvs_view name,
                            struct buf *to);

#endif
