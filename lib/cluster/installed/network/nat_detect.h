/* Whether a joining machine is behind NAT: it is if a server sees it at an address that it lacks.
 */
#ifndef CLUSTER_INSTALLED_NAT_DETECT_H
#define CLUSTER_INSTALLED_NAT_DETECT_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"
#include "cluster/installed/state/token_text.h"
#include "cluster/script/api.h"

/* Checks the setting behindNAT. */
bool nat_check_setting(const char *key, yyjson_mut_val *value);
/* Copies that setting from `given`, and refuses it for a server. */
bool nat_choose(struct host *h, const struct given *given);
/* For `join`: decides whether this machine is behind NAT, and refuses it if that cannot work. `api`
 * is connected to the machine's `contact`. `token` is NULL for a member. Saves nothing. */
bool nat_detect(struct host *h, struct api *api, const struct token *token);

#endif
