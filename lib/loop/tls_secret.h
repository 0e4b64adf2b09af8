/* Mutual TLS between processes that share a secret. Each derives the same key and certificate from
 * it, and trusts no other. docs/internals/log-format.md has the parameters. */
#ifndef LOOP_TLS_SECRET_H
#define LOOP_TLS_SECRET_H

#include "loop/tls.h"

/* Makes both contexts, with the versions and suites of `limits`; the caller frees them, also after
 * an error. Any thread; computes for some 50 ms. Errors as tls_context_new_server. */
KVS_MUST_USE int tls_secret_contexts(const char *secret,
                                     const struct tls_options *limits,
                                     struct tls_context **ret_server,
                                     struct tls_context **ret_client,
                                     struct kvs_error *error);

#endif
