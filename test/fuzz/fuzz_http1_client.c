/* A response of a pod or a webhook: the client sees the same whether it arrives whole or in pieces.
 * The first byte chooses the request, and the second the size of the pieces. */
#include "input.h"

#include "base/buf.h"
#include "fake_stream.h"
#include "rpc/rpc_exchange.h"

struct response {
    struct buf seen;
    bool has_head;
    bool has_ended;
    int err;
};

static void
on_head(void *ctx, unsigned status, const struct rpc_http_field *fields, size_t n_fields)
{
    struct response *r = ctx;

    kvs_assert(!r->has_head && !r->has_ended);
    r->has_head = true;
    buf_printf(&r->seen, "%u\n", status);
    for (size_t i = 0; i < n_fields; i++) {
        /* A proxy copies fields into its own response. */
        kvs_assert(strpbrk(fields[i].name, ":\r\n") == NULL &&
                   strpbrk(fields[i].value, "\r\n") == NULL);
        buf_printf(&r->seen, "%s: %s\n", fields[i].name, fields[i].value);
    }
}

static void on_data(void *ctx, struct kvs_view data)
{
    struct response *r = ctx;

    kvs_assert(r->has_head && !r->has_ended);
    buf_append_view(&r->seen, data);
}

static void on_end(void *ctx, int err, const char *text)
{
    struct response *r = ctx;

    kvs_assert(!r->has_ended && (err == 0 ? r->has_head : text[0] != '\0'));
    r->has_ended = true;
    r->err = err;
}

static struct response receive(const char *request, struct kvs_view bytes, size_t piece)
{
    static const struct rpc_exchange_ops ops = {
        .on_head = on_head, .on_data = on_data, .on_end = on_end};
    static const struct net_addr target = {.host = "fuzz", .port = 1};
    static struct loop *loop;
    struct rpc_exchange *exchange;
    struct response r = {0};
    struct stream s;

    kvs_assert(loop != NULL || loop_new(&loop) == 0);
    fake_next_connection = &s;
    kvs_assert(rpc_exchange_start(loop, &target, NULL, view_str(request), request[0] == 'H', &ops,
                                  &r, &exchange) == 0);
    s.ops->on_open(s.ctx);
    while (bytes.len > 0 && !s.closing) {
        const struct kvs_view next = take_bytes(&bytes, piece);

        fake_receive(loop, &s, next.data, next.len);
    }
    fake_end(loop, &s);
    kvs_assert(r.has_ended);
    return r;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const requests[] = {"GET / HTTP/1.1\r\n\r\n", "HEAD / HTTP/1.1\r\n\r\n",
                                           "CONNECT h:1 HTTP/1.1\r\n\r\n"};
    struct kvs_view bytes = view_make(data, size);
    const char *request = requests[take_byte(&bytes) % ARRAY_LEN(requests)];
    size_t piece = take_byte(&bytes) + 1U + size / 4096;
    struct response whole = receive(request, bytes, SIZE_MAX);
    struct response pieces = receive(request, bytes, piece);

    kvs_assert(whole.err == pieces.err);
    kvs_assert(whole.err != 0 || view_equal(buf_view(&whole.seen), buf_view(&pieces.seen)));
    buf_fini(&whole.seen);
    buf_fini(&pieces.seen);
    return 0;
}
