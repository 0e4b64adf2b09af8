/* The CA of a server's clients, for servers that learn it while they run. */
#ifndef LOOP_TLS_CLIENT_CA_H
#define LOOP_TLS_CLIENT_CA_H

#include "loop/tls.h"

/* From now on client certificates are verified against `pem` (copied). NULL: there is no such CA.
 * Streams in use are not affected. Only for a server's context without `ca_file`. On failure
 * nothing changes: KVS_E_TLS, in words in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int
tls_context_use_client_ca(struct tls_context *t, const char *pem, struct kvs_error *error);

#endif
