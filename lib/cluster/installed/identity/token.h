/* Join tokens in the cluster: bootstrap tokens of Kubernetes, with the key of token_text.h. */
#ifndef KEELSON_HOST_TOKEN_H
#define KEELSON_HOST_TOKEN_H

#include "cluster/installed/state/state.h"
#include "cluster/installed/state/token_text.h"
#include "cluster/script/api.h"

enum { TOKEN_DEFAULT_S = 24 * 3600 };

/* Returns the command line that joins with the new token. `claims` may be NULL; for a worker's
 * token, it lists the existing nodes that it may become (kube/access/auth/joining.h). */
const char *token_create(
    const struct host *h, struct api *api, bool for_server, int64_t ttl_s, yyjson_mut_val *claims);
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
yyjson_mut_val *token_get_keys(struct api *api, const struct token *token);
bool token_print_all(struct api *api);
/* `id` may be a whole token. */
bool token_delete(struct api *api, const char *id);
bool token_delete_all(struct api *api);

#endif
