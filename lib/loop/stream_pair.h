/* A client's stream whose bytes another stream of the same loop carries, for tunnels. TLS runs
 * end to end, so the carrier sees only ciphertext. Loop thread. */
#ifndef LOOP_STREAM_PAIR_H
#define LOOP_STREAM_PAIR_H

#include "loop/stream.h"

/* As stream_connect, but the stream waits for stream_pair. `host` is the name that the server's
 * certificate must have. */
KVS_MUST_USE int stream_await(struct loop *l,
                              const char *host,
                              struct tls_context *tls,
                              const char *alpn,
                              const struct stream_ops *ops,
                              void *ctx,
                              struct stream **ret_stream);

/* Connects a waiting stream to a new one, which is open at once. Without TLS, the on_open of both
 * runs inside this call. KVS_E_CONNECT: it is closing, or there are no file descriptors;
 * KVS_E_NOMEM. */
KVS_MUST_USE int stream_pair(struct stream *waiting,
                             const struct stream_ops *ops,
                             void *ctx,
                             struct stream **ret_carrier);

#endif
