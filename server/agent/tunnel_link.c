/* One connection of a tunnel: who is at the other end, frames, and signs of life. */
#include <time.h>

#include "tunnel_int.h"

enum { TICK_MS = 2000, SILENT_TICKS_MAX = 3 };

void tunnel_link_close(struct tunnel_link *link, const char *reason)
{
    link->is_open = false;
    link->reason = reason;
    stream_close(link->stream);
}

bool tunnel_link_send(struct tunnel_link *link, enum tunnel_frame type, struct kvs_view body)
{
    /* Packets leave room, so that a flood of them does not hold up the routes. */
    size_t limit = type == TUNNEL_PACKET ? STREAM_QUEUE_HIGH : 2 * STREAM_QUEUE_HIGH;
    uint8_t head[TUNNEL_HEAD_BYTES];

    if (!link->is_open || stream_queued(link->stream) > limit) {
        return false;
    }
    tunnel_write_head(head, type, body.len);
    if (stream_write(link->stream, head, sizeof head) != 0 ||
        stream_write(link->stream, body.data, body.len) != 0) {
        tunnel_link_close(link, NULL);
    }
    return link->is_open;
}

static void link_tick(struct loop_timer *timer)
{
    struct tunnel_link *link = container_of(timer, struct tunnel_link, tick);

    if (++link->n_silent_ticks > SILENT_TICKS_MAX) {
        tunnel_link_close(link, "no answer");
    } else if (link->is_open && stream_peer(link->stream)->not_after_s < time(NULL)) {
        tunnel_link_close(link, "its certificate has expired");
    } else {
        (void)tunnel_link_send(link, TUNNEL_PING, view_make("", 0));
    }
}

void tunnel_link_watch(struct tunnel_link *link, struct loop *loop)
{
    link->n_silent_ticks = 0;
    link->reason = NULL;
    loop_timer_init(loop, &link->tick, link_tick);
    loop_timer_start_repeat(&link->tick, TICK_MS, TICK_MS);
}

static void link_opened(void *ctx)
{
    struct tunnel_link *link = ctx;
    const struct stream_peer *peer = stream_peer(link->stream);
    struct kvs_view node;

    link->is_open = peer->verified && peer->common_name != NULL && peer->n_organizations > 0 &&
                    text_is(peer->organizations[0], "system:nodes") &&
                    view_cut_prefix(view_str(peer->common_name), "system:node:", &node) &&
                    link->on_open(link, node.data);
    if (!link->is_open) {
        tunnel_link_close(link, "its certificate is not that of an expected node");
    }
}

static void link_received(void *ctx, struct kvs_view data)
{
    struct tunnel_link *link = ctx;

    if (!link->is_open) {
        return;
    }
    link->n_silent_ticks = 0;
    buf_append_view(&link->input, data);
    if (link->input.failed || !tunnel_read_frames(&link->input, link->on_frame, link)) {
        tunnel_link_close(link, "it sent a frame that is too long");
    }
}

static void link_closed(void *ctx, int err, const char *text)
{
    struct tunnel_link *link = ctx;
    const char *reason = err != 0 ? text : "it closed the connection";

    loop_timer_stop(&link->tick);
    buf_fini(&link->input);
    buf_init(&link->input);
    link->is_open = false;
    link->on_close(link, link->reason != NULL ? link->reason : reason);
}

const struct stream_ops tunnel_link_ops = {
    .on_open = link_opened, .on_data = link_received, .on_close = link_closed};
