/* Sockets that one process opens and another one uses. Loop thread. */
#ifndef LOOP_HANDOVER_H
#define LOOP_HANDOVER_H

#include "loop/stream.h"

enum { LISTEN_SOCKETS_MAX = 8 };

/* As listener_close, but the sockets stay open and are the caller's. Returns their number. */
unsigned listener_give_up(struct listener *l, int ret_fds[LISTEN_SOCKETS_MAX]);

/* As stream_listen with such a socket, which it takes. KVS_E_ADDRESS, KVS_E_NOMEM. */
KVS_MUST_USE int stream_listen_on(struct loop *l,
                                  int fd,
                                  struct tls_context *tls,
                                  const char *alpn,
                                  listener_cb accept,
                                  void *ctx,
                                  struct listener **ret_listener);

/* In on_open of a stream without TLS, which has read nothing then: as stream_close, but the
 * connection stays open. Returns its socket, or -1 with errno. */
int stream_give_up(struct stream *s);

/* Connects a stream of stream_await to such a socket, which it takes. on_open or on_close follows,
 * later. */
void stream_connect_on(struct stream *waiting, int fd);

#endif
