/* New credentials for a TLS context that is in use. */
#ifndef LOOP_TLS_CREDENTIALS_H
#define LOOP_TLS_CREDENTIALS_H

#include "loop/tls.h"

/* Takes the certificate, key and CA of `from` (copied), as files or as texts; its other options are
 * ignored. Streams in use are not affected. On failure nothing changes: KVS_E_TLS, KVS_E_INVALID,
 * described in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int tls_context_use_credentials(struct tls_context *t,
                                             const struct tls_options *from,
                                             struct kvs_error *error);

#endif
