#include "kube/api/relay/pings.h"

#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/api/relay/spdy.h"
#include "rpc/websocket.h"

enum {
    WEBSOCKET_FINAL = 0x80,  /* in the first byte of a frame */
    WEBSOCKET_MASKED = 0x80, /* in the second, above the length */
    WEBSOCKET_MASK_BYTES = 4,
    WEBSOCKET_HEAD_MAX = 14,
    SPDY_PING_BYTES = 4,
};

/* The position in one direction. */
struct frames {
    uint8_t held[WEBSOCKET_HEAD_MAX + WEBSOCKET_CONTROL_MAX]; /* a head, or a whole ping */
    size_t n_held;
    uint64_t n_passing; /* the remaining bytes of any other frame */
};

struct head {
    size_t len; /* may grow while the first bytes arrive */
    uint64_t payload_len;
    bool is_ping;
};

struct relay_pings {
    bool is_websocket;
    struct frames input;
    struct frames output;
    struct buf answer;
};

struct relay_pings *relay_pings_new(bool is_websocket)
{
    struct relay_pings *p = kvs_calloc(1, sizeof *p);

    if (p != NULL) {
        p->is_websocket = is_websocket;
        buf_init(&p->answer);
    }
    return p;
}

void relay_pings_free(struct relay_pings *p)
{
    if (p != NULL) {
        buf_fini(&p->answer);
        kvs_free(p);
    }
}

/* --- frames ----------------------------------------------------------------------------------- */

/* In both of these, only `len` is valid until that many bytes are held. */
static struct head spdy_head_in(const struct frames *f)
{
    static const uint8_t ping[SPDY_HEAD_BYTES] = {0x80, 3, 0, 6, 0, 0, 0, SPDY_PING_BYTES};

    return (struct head){SPDY_HEAD_BYTES, spdy_head_of(f->held).len,
                         memcmp(f->held, ping, sizeof ping) == 0};
}

static struct head websocket_head_in(const struct frames *f)
{
    unsigned second = f->n_held >= 2 ? f->held[1] : 0;
    unsigned short_len = second & ~(unsigned)WEBSOCKET_MASKED;
    size_t n_len = short_len == 127 ? 8 : short_len == 126 ? 2 : 0;
    bool is_masked = (second & WEBSOCKET_MASKED) != 0;
    struct head head = {
        2 + n_len + (is_masked ? WEBSOCKET_MASK_BYTES : 0), n_len == 0 ? short_len : 0,
        f->held[0] == (WEBSOCKET_FINAL | WEBSOCKET_PING) && is_masked && n_len == 0};

    for (size_t i = 0; i < n_len; i++) {
        head.payload_len = head.payload_len << 8 | f->held[2 + i];
    }
    return head;
}

static struct head head_in(const struct relay_pings *p, const struct frames *f)
{
    return p->is_websocket ? websocket_head_in(f) : spdy_head_in(f);
}

/* Takes a byte of a head, or of a ping if `keeps_pings`. True if that is then complete. */
static bool frames_hold(const struct relay_pings *p,
                        struct frames *f,
                        bool keeps_pings,
                        struct kvs_view *data,
                        struct head *ret_head)
{
    f->held[f->n_held++] = *(const uint8_t *)data->data;
    *data = view_skip(*data, 1);
    *ret_head = head_in(p, f);
    return f->n_held >= ret_head->len && (!keeps_pings || !ret_head->is_ping ||
                                          f->n_held == ret_head->len + ret_head->payload_len);
}

static void frames_pass(struct frames *f, struct kvs_view *data, struct buf *to)
{
    size_t n = f->n_passing < data->len ? (size_t)f->n_passing : data->len;

    buf_append(to, data->data, n);
    f->n_passing -= n;
    *data = view_skip(*data, n);
}

/* --- pings ------------------------------------------------------------------------------------ */

/* In SPDY, a ping with an even number is the client's answer to one of the runtime. */
static bool asks_for_answer(const struct relay_pings *p)
{
    return p->is_websocket || p->input.held[p->input.n_held - 1] % 2 == 1;
}

static void prepare_answer(struct relay_pings *p, struct head head)
{
    const uint8_t *payload = p->input.held + head.len;
    const uint8_t *mask = payload - WEBSOCKET_MASK_BYTES;

    buf_clear(&p->answer);
    if (!p->is_websocket) {
        buf_append(&p->answer, p->input.held, p->input.n_held);
        return;
    }
    websocket_put_head(&p->answer, WEBSOCKET_PONG, (size_t)head.payload_len);
    for (size_t i = 0; i < head.payload_len; i++) {
        buf_append_u8(&p->answer, payload[i] ^ mask[i % WEBSOCKET_MASK_BYTES]);
    }
}

void relay_pings_input(struct relay_pings *p, struct kvs_view data, bool answers, struct buf *to)
{
    struct frames *f = &p->input;
    struct head head;

    while (data.len > 0) {
        if (f->n_passing > 0) {
            frames_pass(f, &data, to);
        } else if (frames_hold(p, f, true, &data, &head)) {
            if (head.is_ping && answers && asks_for_answer(p)) {
                prepare_answer(p, head);
            } else {
                buf_append(to, f->held, f->n_held);
            }
            f->n_passing = head.is_ping ? 0 : head.payload_len;
            f->n_held = 0;
        }
    }
}

void relay_pings_output(struct relay_pings *p, struct kvs_view data, struct buf *to)
{
    struct frames *f = &p->output;
    struct head head;

    for (;;) {
        if (f->n_passing == 0 && p->answer.len > 0 && !p->answer.failed) {
            buf_append_view(to, buf_view(&p->answer));
            buf_clear(&p->answer);
        }
        if (data.len == 0) {
            return;
        }
        if (f->n_passing > 0) {
            frames_pass(f, &data, to);
        } else if (frames_hold(p, f, false, &data, &head)) {
            buf_append(to, f->held, f->n_held);
            f->n_passing = head.payload_len;
            f->n_held = 0;
        }
    }
}
