/* Join tokens that exist before their cluster does.
 *
 * A token pins a CA, and the cluster's is not made yet. So these pin the key of an introducer: a CA
 * that is derived from the secret part of the server's token, and that signs nothing but the
 * cluster's CA. The API servers show both certificates until the tokens expire. The worker's token
 * is derived too, and does not reveal that key. */
#ifndef CLUSTER_INSTALLED_CHOSEN_TOKEN_H
#define CLUSTER_INSTALLED_CHOSEN_TOKEN_H

#include "cluster/installed/state/keys.h"
#include "cluster/installed/state/token_text.h"

struct chosen_tokens {
    struct token server;
    struct token worker;
};

bool chosen_token_generate(struct chosen_tokens *ret_tokens);
/* From the text of the server's token. Fails for one that was not generated here. */
bool chosen_token_parse(const char *text, struct chosen_tokens *ret_tokens);
/* Sets the introducer in `keys`. */
bool chosen_token_introduce(const struct chosen_tokens *tokens, struct keys *keys, int64_t ttl_s);

#endif
