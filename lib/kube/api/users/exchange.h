/* The URLs of external servers, such as webhooks and issuers, as rpc/http_fetch.h needs them. */
#ifndef KUBE_API_EXCHANGE_H
#define KUBE_API_EXCHANGE_H

#include "rpc/http_fetch.h"

/* Parses an https URL. `ret_path` borrows from it and includes the query; "/" if the URL has no
 * path. KVS_E_INVALID. */
KVS_MUST_USE int
api_exchange_target(struct kvs_view url, struct net_addr *ret_target, struct kvs_view *ret_path);

/* Cleans a path that begins with a slash in place, as Go's clients do with a webhook's: no empty
 * segments, no "." and "..", no slash at the end. */
void api_exchange_clean_path(char *path);

enum { API_EXCHANGE_PATH_BYTES = 512 };

/* The cleaned path of a webhook whose kubeconfig has this `prefix`. KVS_E_INVALID if it is too
 * long. */
KVS_MUST_USE int api_exchange_path(const char *prefix,
                                   char ret_path[API_EXCHANGE_PATH_BYTES],
                                   struct kvs_error *error);

#endif
