/* Keys that sign tokens, or check them. Constant once they are made; any thread. */
#ifndef JWS_KEY_H
#define JWS_KEY_H

#include "base/attr.h"
#include "base/buf.h"
#include "jws/method.h"
#include "kvstore/err.h"

struct jws_key;

enum jws_key_form {
    JWS_PRIVATE,    /* PEM */
    JWS_PUBLIC,     /* PEM, of the key or of a certificate that has it */
    JWS_PUBLIC_DER, /* a SubjectPublicKeyInfo */
    JWS_SECRET,     /* the bytes themselves */
};

/* KVS_E_INVALID: there is no such key in `text`; KVS_E_NOMEM. */
KVS_MUST_USE int
jws_key_read(struct kvs_view text, enum jws_key_form form, struct jws_key **ret_key);
/* The next key of a PEM text with several: a private key, a public key or a certificate; other
 * blocks are skipped. Moves `text` on; `ret_key` is NULL at the end. KVS_E_NOMEM. */
KVS_MUST_USE int jws_key_read_next(struct kvs_view *text, struct jws_key **ret_key);
void jws_key_free(struct jws_key *key); /* NULL is allowed */

bool jws_key_fits(const struct jws_key *key, const struct jws_method *method);
/* Of a public and a private half: they belong together. */
bool jws_key_equal(const struct jws_key *a, const struct jws_key *b);
unsigned jws_key_bits(const struct jws_key *key);

/* Appends a name for the key: a hash of its public half. KVS_E_TLS, KVS_E_NOMEM. */
KVS_MUST_USE int jws_key_name(const struct jws_key *key, struct buf *to);

#endif
