#include "kube/api/relay/spdy.h"

#include <string.h>

#include "base/assert.h"
#include "base/view.h"

enum spdy_type {
    TYPE_SYN_STREAM = 1,
    TYPE_RST_STREAM = 3,
    TYPE_PING = 6,
    TYPE_GOAWAY = 7,
};

enum {
    FLAG_FIN = 1,
    STATUS_REFUSED = 3,
    LENGTH_MAX = 0xffffff,
};

#define CONTROL (UINT32_C(0x80000000) | 3u << 16) /* and the type */

static uint32_t word_at(const uint8_t *at)
{
    return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

static void put_word(struct buf *to, uint32_t word)
{
    for (unsigned shift = 32; shift > 0; shift -= 8) {
        buf_append_u8(to, (uint8_t)(word >> (shift - 8)));
    }
}

/* --- reading ---------------------------------------------------------------------------------- */

struct spdy_head spdy_head_of(const uint8_t bytes[SPDY_HEAD_BYTES])
{
    return (struct spdy_head){.is_control = (bytes[0] & 0x80) != 0,
                              .len = word_at(bytes + 4) & LENGTH_MAX,
                              .stream = word_at(bytes),
                              .ends = (bytes[4] & FLAG_FIN) != 0};
}

static bool frame_is_control(const struct spdy *s)
{
    return spdy_head_of(s->head).is_control;
}

/* Reads the header of a frame byte by byte, and the first words of a control frame. False: they are
 * incomplete. */
static bool frame_head(struct spdy *s, struct kvs_view *data)
{
    const uint8_t *at = data->data;
    size_t used = 0;

    while (used < data->len &&
           (s->n_head < SPDY_HEAD_BYTES ||
            (frame_is_control(s) && s->left > 0 && s->n_head < sizeof s->head))) {
        s->head[s->n_head++] = at[used++];
        if (s->n_head == SPDY_HEAD_BYTES) {
            s->left = spdy_head_of(s->head).len;
        } else if (s->n_head > SPDY_HEAD_BYTES) {
            s->left--;
        }
    }
    *data = view_make(at + used, data->len - used);
    return s->n_head >= SPDY_HEAD_BYTES &&
           (!frame_is_control(s) || s->left == 0 || s->n_head == sizeof s->head);
}

/* A control frame is complete. */
static enum spdy_kind control_end(struct spdy *s, struct spdy_event *ret_event)
{
    unsigned type = word_at(s->head) & 0xffff;
    bool has_number = s->n_head >= SPDY_HEAD_BYTES + 4;

    s->n_head = 0;
    ret_event->stream = has_number ? word_at(s->head + SPDY_HEAD_BYTES) & INT32_MAX : 0;
    if ((word_at(s->head) >> 16 & 0x7fff) != 3) {
        return SPDY_BAD;
    }
    switch (type) {
    case TYPE_SYN_STREAM:
        return has_number ? SPDY_OPEN : SPDY_BAD;
    case TYPE_RST_STREAM:
        return has_number ? SPDY_RESET : SPDY_BAD;
    case TYPE_PING:
        ret_event->stream = word_at(s->head + SPDY_HEAD_BYTES);
        return has_number ? SPDY_PING : SPDY_BAD;
    case TYPE_GOAWAY:
        return SPDY_GOAWAY;
    default:
        return SPDY_MORE; /* replies, settings, windows: nothing to do */
    }
}

/* A piece of a data frame. */
static enum spdy_kind
frame_data(struct spdy *s, struct kvs_view *data, struct spdy_event *ret_event)
{
    const uint8_t *at = data->data;
    size_t len = data->len < s->left ? data->len : s->left;

    if (len == 0 && s->left > 0) {
        return SPDY_MORE;
    }
    s->left -= (uint32_t)len;
    ret_event->stream = spdy_head_of(s->head).stream;
    ret_event->data = view_make(at, len);
    ret_event->ends = s->left == 0 && spdy_head_of(s->head).ends;
    *data = view_make(at + len, data->len - len);
    s->n_head = s->left == 0 ? 0 : s->n_head;
    return SPDY_DATA;
}

enum spdy_kind spdy_next(struct spdy *s, struct kvs_view *data, struct spdy_event *ret_event)
{
    enum spdy_kind kind = SPDY_MORE;

    *ret_event = (struct spdy_event){.stream = 0};
    while (kind == SPDY_MORE && frame_head(s, data)) {
        if (!frame_is_control(s)) {
            return frame_data(s, data, ret_event);
        }
        if (s->left > data->len) {
            s->left -= (uint32_t)data->len;
            *data = view_make(NULL, 0);
            return SPDY_MORE;
        }
        *data = view_make((const uint8_t *)data->data + s->left, data->len - s->left);
        s->left = 0;
        kind = control_end(s, ret_event);
    }
    return kind;
}

/* --- writing ---------------------------------------------------------------------------------- */

static void put_control(struct buf *to, enum spdy_type type, uint32_t len)
{
    put_word(to, CONTROL | (uint32_t)type);
    put_word(to, len);
}

static void put_text(struct buf *to, const char *text)
{
    put_word(to, (uint32_t)strlen(text));
    buf_append_str(to, text);
}

void spdy_put_open(
    struct spdy *s, struct buf *to, uint32_t stream, const char *type, const char *port)
{
    const char *const texts[] = {"streamtype", type, "port", port, "requestid", "0"};
    const uint32_t n_texts = port != NULL ? 6 : 2;
    /* An empty block: decompressors buffer earlier data until they see it. */
    static const char flush[] = "\x00\x00\x00\xff\xff";
    const uint32_t extra = 5 + sizeof flush - 1 + (s->has_sent ? 0 : 2);
    uint32_t len = 4;

    for (uint32_t i = 0; i < n_texts; i++) {
        len += 4 + (uint32_t)strlen(texts[i]);
    }
    put_control(to, TYPE_SYN_STREAM, 10 + extra + len);
    put_word(to, stream);
    put_word(to, 0); /* no associated stream */
    buf_append(to, "\0", 2);
    if (!s->has_sent) {
        buf_append(to, "\x78\x01", 2); /* zlib header, once per session */
        s->has_sent = true;
    }
    buf_append_u8(to, 0); /* a stored block, not the last */
    buf_append_u8(to, (uint8_t)len);
    buf_append_u8(to, (uint8_t)(len >> 8));
    buf_append_u8(to, (uint8_t)~len);
    buf_append_u8(to, (uint8_t)(~len >> 8));
    put_word(to, n_texts / 2);
    for (uint32_t i = 0; i < n_texts; i++) {
        put_text(to, texts[i]);
    }
    buf_append(to, flush, sizeof flush - 1);
}

void spdy_put_data(struct buf *to, uint32_t stream, struct kvs_view data, bool ends)
{
    kvs_assert(data.len <= LENGTH_MAX);
    put_word(to, stream);
    put_word(to, (ends ? (uint32_t)FLAG_FIN << 24 : 0) | (uint32_t)data.len);
    buf_append_view(to, data);
}

void spdy_put_ping(struct buf *to, uint32_t number)
{
    put_control(to, TYPE_PING, 4);
    put_word(to, number);
}

void spdy_put_reset(struct buf *to, uint32_t stream)
{
    put_control(to, TYPE_RST_STREAM, 8);
    put_word(to, stream);
    put_word(to, STATUS_REFUSED);
}
