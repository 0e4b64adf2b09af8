/* Query options of requests that are relayed to nodes: ?container=c&command=ls&command=-l. Values
 * stay escaped, so that they can be forwarded unchanged. Pure. */
#ifndef KUBE_RELAY_PARAMS_H
#define KUBE_RELAY_PARAMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "kvstore/types.h"

/* Iterates over "name=value&..."; advances `query`. False at the end. */
bool relay_params_next(struct kvs_view *query, struct kvs_view *ret_name, struct kvs_view *ret_raw);

/* The first value of `name`, still escaped. False if there is none, or it is empty. */
bool relay_params_find(struct kvs_view query, const char *name, struct kvs_view *ret_raw);

/* The same unescaped; empty if there is none. KVS_E_INVALID (a broken escape), KVS_E_NOMEM. */
KVS_MUST_USE int relay_params_text(struct kvs_view query,
                                   const char *name,
                                   struct arena *arena,
                                   struct kvs_view *ret_text);

/* Converts to a boolean as Kubernetes does for queries: any value but "0" and "false" is true. */
bool relay_params_is_true(struct kvs_view raw);
/* The same for the first value of `name`. */
bool relay_params_bool(struct kvs_view query, const char *name);

/* Parses an integer. False if `raw` is invalid. */
bool relay_params_number(struct kvs_view raw, int64_t *ret_number);

#endif
