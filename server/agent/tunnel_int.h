/* What the two ends of tunnel.h share. Loop thread. Scratch memory is never reset in this process,
 * so it is only used at the start. */
#ifndef KEELSON_HOST_TUNNEL_INT_H
#define KEELSON_HOST_TUNNEL_INT_H

#include "base/log.h"
#include "cluster/installed/state/state.h"
#include "loop/stream.h"
#include "tunnel_wire.h"

struct tunnel {
    struct loop *loop;
    struct log *log;
    struct loop_ready *device;
    struct tls_context *tls;
    void *end; /* the server's or the worker's state */
    bool (*start)(struct tunnel *t);
    /* The connection for a packet from the device; NULL drops it. */
    struct tunnel_link *(*route)(void *end, const struct tunnel_range *to);
};

/* One connection. The callbacks get the link. */
struct tunnel_link {
    /* `node`: the other end, by its certificate. False closes the connection. */
    bool (*on_open)(struct tunnel_link *link, const char *node);
    tunnel_frame_fn *on_frame;
    void (*on_close)(struct tunnel_link *link, const char *reason); /* may free the link */

    struct stream *stream;
    struct buf input;
    struct loop_timer tick;
    unsigned n_silent_ticks;
    const char *reason; /* why this end has closed it */
    bool is_open;
};

/* Their context is the link. */
extern const struct stream_ops tunnel_link_ops;

/* Pings `link->stream`, which also keeps it in a NAT's table, and closes it if it stays silent. */
void tunnel_link_watch(struct tunnel_link *link, struct loop *loop);
/* False if the frame was dropped, because the queue is full or the link is not open. */
bool tunnel_link_send(struct tunnel_link *link, enum tunnel_frame type, struct kvs_view body);
/* on_close follows later. `reason` is a constant. */
void tunnel_link_close(struct tunnel_link *link, const char *reason);

/* Hands a packet to this machine's kernel. */
void tunnel_deliver(const struct tunnel *t, struct kvs_view packet);

/* These open the files that need root, and set `tls`, `end`, `start` and `route`. */
bool tunnel_server_open(struct tunnel *t, const struct host *h);
bool tunnel_worker_open(struct tunnel *t, const struct host *h);

#endif
