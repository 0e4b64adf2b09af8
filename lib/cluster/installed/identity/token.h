/* Join tokens in the cluster: bootstrap tokens of Kubernetes, with the key of token_text.h. */
#ifndef KEELSON_HOST_TOKEN_H
#define KEELSON_HOST_TOKEN_H

#include "cluster/installed/state/keys.h"
#include "cluster/installed/state/state.h"
#include "cluster/installed/state/token_text.h"
#include "cluster/script/api.h"

enum { TOKEN_DEFAULT_S = 24 * 3600 };

/* A new random token with this pin, which no cluster knows yet. */
struct token token_make(struct kvs_view pin, bool for_server);
/* Makes the cluster accept it. May be repeated. `claims` may be NULL; for a worker's token, it
 * lists the existing nodes that it may become (kube/access/auth/joining.h). */
bool token_register(struct api *api,
                    const struct token *token,
                    int64_t ttl_s,
                    yyjson_mut_val *claims);
/* Both of these, with the pin of the cluster's CA. Returns the token as text. */
const char *token_create(struct api *api, bool for_server, int64_t ttl_s, yyjson_mut_val *claims);
/* The command line that joins this server's cluster with such a text. */
const char *token_join_command(const struct host *h, const char *token);
/* When the token with this text expires; "" if the cluster no longer accepts it. */
const char *token_expiry(struct api *api, const char *token);

/* Adds a claim on the worker of this name. */
bool token_claim_worker(const struct host *h,
                        struct api *api,
                        const char *name,
                        yyjson_mut_val *claims);
/* Claims on the workers among these Node objects, which hold while a node has no machine. */
yyjson_mut_val *token_claim_vacant(yyjson_mut_val *nodes);
/* Asks whether the token of `api` would get a certificate for this Node. */
bool token_may_become(struct api *api, yyjson_mut_val *node);
/* The cluster's keys, for a server's token. `api` authenticates with that token. */
struct keys *token_get_keys(struct api *api, const struct token *token);
/* [{id, role, expires}], without `expires` if it never does. NULL after an error. */
yyjson_mut_val *token_list(struct api *api);
/* `id` may be a whole token. */
bool token_delete(struct api *api, const char *id);
bool token_delete_all(struct api *api);

#endif
