/* Join tokens: K1.PIN.ID.SECRET for a worker, and K1.PIN.ID.SECRET.KEY for a server.
 *
 * PIN identifies the cluster's CA. ID.SECRET is a bootstrap token of Kubernetes. KEY is never sent:
 * it decrypts the `sealKey` of keys.h, which is stored with the bootstrap token and deleted with
 * it.
 */
#ifndef KEELSON_HOST_TOKEN_H
#define KEELSON_HOST_TOKEN_H

#include "api.h"
#include "state.h"

enum { TOKEN_DEFAULT_S = 24 * 3600 };

struct token {
    struct kvs_view pin;
    const char *id;
    const char *secret;
    const char *key; /* base64; NULL for a worker */
};

bool token_parse(const char *text, struct token *ret_token);
/* Returns the command line that joins with the new token. */
const char *token_create(const struct host *h, struct api *api, bool for_server, int64_t ttl_s);
/* The cluster's keys, for a server's token. `api` authenticates with that token. */
yyjson_mut_val *token_get_keys(struct api *api, const struct token *token);
bool token_print_all(struct api *api);
/* `id` may be a whole token. */
bool token_delete(struct api *api, const char *id);

#endif
