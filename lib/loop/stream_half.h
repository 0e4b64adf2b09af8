/* Half-closed connections, for streams without TLS. Loop thread. */
#ifndef LOOP_STREAM_HALF_H
#define LOOP_STREAM_HALF_H

#include "loop/stream.h"

/* When the peer ends its side, `on_peer_end` runs with the stream's context, and the stream stays
 * open for writing until its owner closes it. */
void stream_allow_half_close(struct stream *s, void (*on_peer_end)(void *ctx));

#endif
