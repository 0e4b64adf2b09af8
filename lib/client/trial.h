/* Checks the options of a remote client without connecting, which kvs_client_open does at once. */
#ifndef CLIENT_TRIAL_H
#define CLIENT_TRIAL_H

#include "kvstore/client.h"

/* `options` come from this release's kvs_client_options_init. Errors as kvs_client_open. */
KVS_MUST_USE int client_check_options(const struct kvs_client_options *options,
                                      struct kvs_error *ret_error);

#endif
