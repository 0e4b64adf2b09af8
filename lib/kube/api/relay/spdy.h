/* Client-side SPDY/3.1 frames, as kubelets and container runtimes use them: streams with a few
 * headers, no flow control. Pure.
 *
 * The peer's headers are not read, since nothing in them is needed. Ours are sent as stored blocks,
 * which any zlib accepts without the protocol's dictionary. */
#ifndef KUBE_RELAY_SPDY_H
#define KUBE_RELAY_SPDY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "kvstore/types.h"

enum { SPDY_HEAD_BYTES = 8, SPDY_CONTROL_BYTES = 8 };

struct spdy {
    uint8_t head[SPDY_HEAD_BYTES + SPDY_CONTROL_BYTES]; /* of a frame; a control frame's first
                                                           words, too */
    unsigned n_head;
    uint32_t left; /* bytes of the frame still to come */
    bool has_sent; /* headers were sent: the zlib stream has begun */
};

enum spdy_kind {
    SPDY_MORE, /* all input is consumed */
    SPDY_DATA,
    SPDY_RESET,  /* of a stream */
    SPDY_PING,   /* to be sent back */
    SPDY_GOAWAY, /* the session ends */
    SPDY_OPEN,   /* the peer opens a stream */
    SPDY_BAD,
};

struct spdy_event {
    uint32_t stream;      /* or a ping's number */
    struct kvs_view data; /* borrowed from the input */
    bool ends;            /* the other side sends no more on the stream */
};

struct spdy_head {
    bool is_control;
    uint32_t len;    /* of what follows the head */
    uint32_t stream; /* these two only of a data frame */
    bool ends;
};

struct spdy_head spdy_head_of(const uint8_t bytes[SPDY_HEAD_BYTES]);

/* `s` is zeroed at first. Consumes bytes from the front of `*data`. */
enum spdy_kind spdy_next(struct spdy *s, struct kvs_view *data, struct spdy_event *ret_event);

/* Appends a frame that opens stream `stream` (odd, ascending) with the header "streamtype". For
 * port forwarding, of one connection in a session, `port` is not NULL. */
void spdy_put_open(
    struct spdy *s, struct buf *to, uint32_t stream, const char *type, const char *port);
void spdy_put_data(struct buf *to, uint32_t stream, struct kvs_view data, bool ends);
void spdy_put_ping(struct buf *to, uint32_t number);
/* Refuses a stream. */
void spdy_put_reset(struct buf *to, uint32_t stream);

#endif
