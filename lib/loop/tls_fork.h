/* For a process whose confined children use TLS. */
#ifndef LOOP_TLS_FORK_H
#define LOOP_TLS_FORK_H

#include "loop/tls.h"

/* Reads the system's settings for TLS, which the children could not, and builds OpenSSL's tables,
 * which they then share. */
void tls_before_fork(void);

/* In the parent: the children's copy of the random generators must not tell what keys it will make.
 * OpenSSL reseeds those of a child by itself. KVS_E_TLS. */
KVS_MUST_USE int tls_after_fork(struct kvs_error *error);

#endif
