#include "kube/api/relay/bridge.h"

#include "base/alloc.h"
#include "base/attr.h"
#include "base/base64.h"
#include "base/view.h"
#include "kube/api/relay/spdy.h"
#include "rpc/websocket.h"

enum {
    CLOSE_NORMAL = 1000,
    CLOSE_PROTOCOL = 1002,
    PART_MAX = 32 * 1024,      /* what kubectl sends in one piece */
    READER_MESSAGE_MAX = 2048, /* as upstream; clients limit the size of a message */
};

struct bridge {
    struct websocket client;
    struct spdy server;
    unsigned channels; /* bits of the channels in use; 0: a tunnel */
    unsigned open;     /* those that the kubelet still writes to */
    unsigned channel;  /* of the client's current message */
    bool has_status;   /* the kubelet has written to the error channel */
    bool closed;       /* the close frame has been sent */
    bool answers;      /* no SPDY: the server sends a response body ... */
    bool base64;       /* ... which the client gets as text */
    uint8_t part[PART_MAX];
};

static const char *const stream_types[BRIDGE_CHANNEL_COUNT] = {
    [BRIDGE_STDIN] = "stdin", [BRIDGE_STDOUT] = "stdout", [BRIDGE_STDERR] = "stderr",
    [BRIDGE_ERROR] = "error", [BRIDGE_RESIZE] = "resize",
};

struct bridge *bridge_new(unsigned channels)
{
    struct bridge *b = kvs_calloc(1, sizeof *b);

    if (b != NULL && channels != 0) {
        b->channels = channels | 1u << BRIDGE_ERROR;
        b->open = b->channels & (1u << BRIDGE_STDOUT | 1u << BRIDGE_STDERR | 1u << BRIDGE_ERROR);
    }
    return b;
}

struct bridge *bridge_new_reader(bool base64)
{
    struct bridge *b = bridge_new(0);

    if (b != NULL) {
        b->answers = true;
        b->base64 = base64;
    }
    return b;
}

void bridge_free(struct bridge *b)
{
    kvs_free(b);
}

/* Sends `data` as one message. */
static void bridge_pass(const struct bridge *b, struct kvs_view data, struct buf *to_client)
{
    size_t len = b->base64 ? base64_size(data.len) : data.len;
    uint8_t *text;

    websocket_put_head(to_client, b->base64 ? WEBSOCKET_TEXT : WEBSOCKET_BINARY, len);
    if (!b->base64) {
        buf_append_view(to_client, data);
    } else if ((text = buf_reserve(to_client, len)) != NULL) {
        base64_encode((char *)text, data);
        to_client->len += len;
    }
}

/* Clients' streams have odd numbers. */
static uint32_t channel_stream(unsigned channel)
{
    return 2 * channel + 1;
}

/* The first message of a reader is empty, as upstream's is. */
void bridge_begin(struct bridge *b, struct buf *to_client, struct buf *to_server)
{
    if (b->answers) {
        bridge_pass(b, view_make("", 0), to_client);
    }
    for (unsigned i = 0; i < BRIDGE_CHANNEL_COUNT; i++) {
        if ((b->channels & 1u << i) != 0) {
            spdy_put_open(&b->server, to_server, channel_stream(i), stream_types[i], NULL);
        }
    }
}

static void bridge_close(struct bridge *b, uint16_t code, struct buf *to_client)
{
    if (!b->closed) {
        b->closed = true;
        websocket_put_close(to_client, code);
    }
}

/* Clients take an empty error channel for exit status 0. */
void bridge_end(struct bridge *b, struct buf *to_client)
{
    static const char lost[] = "{\"metadata\":{},\"status\":\"Failure\",\"message\":\"the "
                               "connection to the container ended without an exit status\"}";

    if (b->channels != 0 && !b->has_status && !b->closed) {
        websocket_put_head(to_client, WEBSOCKET_BINARY, 1 + sizeof lost - 1);
        buf_append_u8(to_client, BRIDGE_ERROR);
        buf_append(to_client, lost, sizeof lost - 1);
    }
    bridge_close(b, CLOSE_NORMAL, to_client);
}

/* --- from the client -------------------------------------------------------------------------- */

static bool client_writes_to(const struct bridge *b, unsigned channel)
{
    return (channel == BRIDGE_STDIN || channel == BRIDGE_RESIZE) &&
           (b->channels & 1u << channel) != 0;
}

/* Data on unknown channels is discarded, as in Kubernetes. */
static void client_message(struct bridge *b, struct websocket_part part, struct buf *to_server)
{
    const uint8_t *at = part.data.data;

    if (part.begins && part.data.len > 0) {
        b->channel = at[0];
        part.data = view_make(++at, part.data.len - 1);
    } else if (part.begins) {
        b->channel = BRIDGE_CHANNEL_COUNT; /* an empty message */
    }
    if (b->channel == BRIDGE_END && part.data.len > 0) {
        if (client_writes_to(b, at[0])) {
            spdy_put_data(to_server, channel_stream(at[0]), view_make("", 0), true);
            b->channels &= ~(1u << at[0]);
        }
    } else if (part.data.len > 0 && client_writes_to(b, b->channel)) {
        spdy_put_data(to_server, channel_stream(b->channel), part.data, false);
    }
}

bool bridge_from_client(struct bridge *b,
                        struct kvs_view data,
                        struct buf *to_client,
                        struct buf *to_server)
{
    const struct kvs_blob room = {b->part, sizeof b->part};
    enum websocket_result result;
    struct websocket_part part;

    while ((result = websocket_next(&b->client, &data, room, &part)) == WEBSOCKET_PART) {
        if (part.opcode == WEBSOCKET_CLOSE) {
            bridge_close(b, CLOSE_NORMAL, to_client);
            return false;
        }
        if (part.opcode == WEBSOCKET_PING) {
            websocket_put_head(to_client, WEBSOCKET_PONG, part.data.len);
            buf_append_view(to_client, part.data);
        } else if (part.opcode == WEBSOCKET_BINARY && b->channels == 0 && !b->answers) {
            buf_append_view(to_server, part.data);
        } else if (part.opcode == WEBSOCKET_BINARY && !b->answers) {
            client_message(b, part, to_server);
        }
    }
    if (result == WEBSOCKET_BAD) {
        bridge_close(b, CLOSE_PROTOCOL, to_client);
    }
    return result == WEBSOCKET_MORE;
}

/* --- from the kubelet ------------------------------------------------------------------------- */

/* False if the last open channel has ended. */
static bool server_data(struct bridge *b, const struct spdy_event *e, struct buf *to_client)
{
    unsigned channel = e->stream / 2;

    if (channel >= BRIDGE_CHANNEL_COUNT || (b->open & 1u << channel) == 0) {
        return true;
    }
    if (e->data.len > 0) {
        b->has_status = b->has_status || channel == BRIDGE_ERROR;
        websocket_put_head(to_client, WEBSOCKET_BINARY, e->data.len + 1);
        buf_append_u8(to_client, (uint8_t)channel);
        buf_append_view(to_client, e->data);
    }
    if (e->ends) {
        b->open &= ~(1u << channel);
    }
    return b->open != 0;
}

static bool server_event(struct bridge *b,
                         enum spdy_kind kind,
                         struct spdy_event *e,
                         struct buf *to_client,
                         struct buf *to_server)
{
    switch (kind) {
    case SPDY_RESET:
        e->ends = true;
        return server_data(b, e, to_client);
    case SPDY_DATA:
        return server_data(b, e, to_client);
    case SPDY_PING:
        spdy_put_ping(to_server, e->stream);
        return true;
    case SPDY_OPEN:
        spdy_put_reset(to_server, e->stream);
        return true;
    case SPDY_GOAWAY: /* open streams continue */
    case SPDY_MORE:
        return true;
    case SPDY_BAD:
        break;
    }
    return false;
}

bool bridge_from_server(struct bridge *b,
                        struct kvs_view data,
                        struct buf *to_client,
                        struct buf *to_server)
{
    enum spdy_kind kind;
    struct spdy_event event;

    if (b->channels == 0) {
        while (b->answers && data.len > READER_MESSAGE_MAX) {
            bridge_pass(b, view_make(data.data, READER_MESSAGE_MAX), to_client);
            data = view_skip(data, READER_MESSAGE_MAX);
        }
        bridge_pass(b, data, to_client);
        return true;
    }
    while ((kind = spdy_next(&b->server, &data, &event)) != SPDY_MORE) {
        if (!server_event(b, kind, &event, to_client, to_server)) {
            bridge_close(b, kind == SPDY_BAD ? CLOSE_PROTOCOL : CLOSE_NORMAL, to_client);
            return false;
        }
    }
    return true;
}
