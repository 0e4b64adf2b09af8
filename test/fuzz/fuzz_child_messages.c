/* All that the kubelet and kube-proxy read from a child that has been taken over. */
#include <sys/socket.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/must.h"
#include "input.h"
#include "kube/node/kubelet/driver/parser/messages.h"
#include "rpc/front.h"

static unsigned n_held;

static void echo(struct rpc_call *c, struct kvs_view data)
{
    uint8_t first = *(const uint8_t *)data.data;

    if (rpc_http_write(c, data) != 0 || first == 'f') {
        rpc_fail(c, RPC_INTERNAL, NULL);
    } else if (first == 'e') {
        rpc_http_end(c);
    } else if (first == 'p') {
        rpc_stream_pause(c);
    }
}

static void closed(struct rpc_call *c, bool canceled)
{
    (void)c;
    (void)canceled;
    n_held--;
}

static void cancel(struct rpc_call *c)
{
    n_held--;
    rpc_fail(c, RPC_CANCELED, NULL);
}

static void check_line(struct kvs_view text)
{
    for (size_t i = 0; i < text.len; i++) {
        kvs_assert(strchr("\r\n", ((const char *)text.data)[i]) == NULL); /* nor a NUL */
    }
}

static void handle(void *ctx, struct rpc_call *c)
{
    static const struct rpc_stream_ops ops = {.on_message = echo, .on_closed = closed};
    struct kvs_view name;
    struct kvs_view value;

    (void)ctx;
    kvs_assert(!rpc_call_peer(c)->verified); /* the port has no TLS */
    check_line(rpc_http_method(c));
    check_line(rpc_call_path(c));
    check_line(rpc_http_query(c));
    for (size_t at = 0; rpc_call_header_next(c, &at, &name, &value);) {
        check_line(value);
    }
    n_held++;
    if (rpc_http_may_upgrade(c)) {
        rpc_http_upgrade(c, &(struct rpc_http_field){"upgrade", "echo"}, 1, &ops);
    } else if (rpc_http_query(c).len > 0) {
        rpc_http_begin(c, 200, NULL, NULL, 0, &ops);
        echo(c, rpc_http_query(c));
    } else if (rpc_http_method(c).len % 2 == 0) {
        rpc_call_on_cancel(c, cancel);
    } else {
        cancel(c);
    }
}

static void lost(void *ctx, const char *why)
{
    (void)why;
    kvs_assert(!*(bool *)ctx);
    *(bool *)ctx = true;
}

static void check_as_answer(const struct channel_message *m)
{
    for (enum parse_question q = PARSE_HTTP; q <= PARSE_MORE; q++) {
        if (parsed_is_valid(q, m) && m->type == PARSED_REDIRECT) {
            kvs_assert(q == PARSE_HTTP && memchr(m->bytes.data, ' ', m->bytes.len) == NULL);
            check_line(m->bytes);
        }
    }
}

/* A record is a type, a number, an id, and bytes up to 0xff. From type 128 on it gets no header. */
static void send_record(int socket, struct kvs_view *input)
{
    struct channel_message m = {.type = take_byte(input)};
    uint8_t head[24];

    m.number = take_byte(input);
    m.id = take_byte(input);
    m.bytes = take(input, 0xff);
    check_as_answer(&m);
    store_le32(head, m.type);
    store_le32(head + 4, m.number);
    store_le64(head + 8, m.id);
    store_le64(head + 16, m.bytes.len);
    (void)send(socket, head, m.type < 128 ? sizeof head : 0, MSG_DONTWAIT);
    (void)send(socket, m.bytes.data, m.bytes.len, MSG_DONTWAIT);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct loop *loop;
    struct kvs_view input = view_make(data, size);
    struct rpc_front *front;
    bool is_lost = false;
    int ends[2];

    if (loop == NULL) {
        must(loop_new(&loop));
    }
    must(socketpair(AF_UNIX, SOCK_STREAM, 0, ends));
    front = rpc_front_open(loop, ends[0], lost, &is_lost);
    must(rpc_front_listen(front, &(struct net_addr){.host = "127.0.0.1"}, 0, handle, NULL, NULL));
    while (input.len > 0 && !is_lost) {
        send_record(ends[1], &input);
        if (input.len % 4 != 1) {
            (void)loop_turn(loop, false);
        }
    }
    (void)loop_turn(loop, false);
    rpc_front_close(front);
    (void)loop_turn(loop, false);
    kvs_assert(n_held == 0);
    (void)close(ends[0]);
    (void)close(ends[1]);
    return 0;
}
