/* Response headers for browsers: CORS and Strict-Transport-Security. Loop thread. */
#ifndef KUBE_API_BROWSERS_H
#define KUBE_API_BROWSERS_H

#include "kube/api/api.h"
#include "rpc/rpc_server.h"

struct api_browsers;

/* Leaves `ret_browsers` unchanged if the options ask for no headers. KVS_E_INVALID, KVS_E_NOMEM. */
KVS_MUST_USE int api_browsers_new(const struct kube_api_options *options,
                                  struct api_browsers **ret_browsers,
                                  struct kvs_error *error);
void api_browsers_free(struct api_browsers *b); /* NULL is allowed */

/* Adds the headers to the call's response. True if it has completed the call, as it does for a
 * preflight request, which carries no credentials. */
bool api_browsers_handle(const struct api_browsers *b, struct rpc_call *call);

#endif
