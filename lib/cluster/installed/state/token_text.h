/* Join tokens: K1.PIN.ID.SECRET for a worker, and K1.PIN.ID.SECRET.KEY for a server.
 *
 * PIN identifies the cluster's CA. ID.SECRET is a bootstrap token of Kubernetes. KEY is never sent:
 * it decrypts the `sealKey` of keys.h, which is stored with the bootstrap token and deleted with
 * it.
 */
#ifndef KEELSON_HOST_TOKEN_TEXT_H
#define KEELSON_HOST_TOKEN_TEXT_H

#include "cluster/script/scratch.h"

#define TOKEN_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789"

enum { TOKEN_ID_LEN = 6, TOKEN_SECRET_LEN = 16 };

struct token {
    struct kvs_view pin;
    const char *id;
    const char *secret;
    const char *key; /* base64; NULL for a worker */
};

bool token_parse(const char *text, struct token *ret_token);
const char *token_print(const struct token *token);
bool token_is_id(const char *text);

#endif
