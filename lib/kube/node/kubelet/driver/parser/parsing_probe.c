/* In the child: one HTTP or gRPC request on a socket that the kubelet has connected. */
#include <unistd.h>

#include "base/must.h"
#include "base/pb_wire.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/parser/parsing.h"
#include "rpc/rpc_handover.h"

/* --- HTTP ------------------------------------------------------------------------------------- */

static struct kvs_view location_of(const struct rpc_http_field *fields, size_t n_fields)
{
    for (size_t i = 0; i < n_fields; i++) {
        if (strcmp(fields[i].name, "location") == 0) {
            return view_str(fields[i].value);
        }
    }
    return view_make(NULL, 0);
}

static void
http_on_head(void *ctx, unsigned status, const struct rpc_http_field *fields, size_t n_fields)
{
    struct parsing *p = ctx;
    struct kubelet_http_get *g = &p->get;
    BUF(why);

    switch (kubelet_http_get_redirect(g, status, location_of(fields, n_fields), &why)) {
    case KUBELET_REDIRECT_FOLLOWED:
        parsing_answer(p, PARSED_REDIRECT,
                       g->port | (g->tls ? PARSED_TLS_BIT : 0U) |
                           (g->left_host ? PARSED_LEFT_HOST_BIT : 0U),
                       buf_view(&g->target));
        break;
    case KUBELET_REDIRECT_FAILED:
        parsing_answer(p, PARSED_FAILED, 0, buf_view(&why));
        break;
    case KUBELET_REDIRECT_NONE:
        parsing_answer(p, PARSED_STATUS, status, view_str(""));
        break;
    }
}

static void http_on_data(void *ctx, struct kvs_view data)
{
    struct parsing *p = ctx;
    size_t room = PARSED_TEXT_MAX - p->output.len;

    buf_append(&p->output, data.data, data.len < room ? data.len : room);
    if (data.len >= room) {
        rpc_exchange_close(p->exchange);
    }
    parsing_send_output(p);
}

/* How different OpenSSL versions report a plain-text response to a handshake. */
static bool is_plain_http(int err, const char *text)
{
    return err == KVS_E_TLS && (strstr(text, "wrong version number") != NULL ||
                                strstr(text, "packet length too long") != NULL);
}

static void http_on_end(void *ctx, int err, const char *text)
{
    struct parsing *p = ctx;

    p->exchange = NULL;
    p->rest = PARSED_ALL;
    if (p->question == PARSE_HTTP) {
        parsing_answer(p, is_plain_http(err, text) ? PARSED_NO_TLS : PARSED_FAILED, 0,
                       view_str(text));
    }
    parsing_send_output(p);
    parsing_free_if_over(p);
}

void parsing_http(struct parsing *p, const struct channel_message *m, int socket)
{
    static const struct rpc_exchange_ops ops = {
        .on_head = http_on_head, .on_data = http_on_data, .on_end = http_on_end};
    static const struct tls_options any = {.insecure_skip_verify = true};
    struct kvs_view rest = view_skip(m->bytes, sizeof p->get);
    struct parsing_child *child = p->child;
    struct net_addr target = {0};
    struct kvs_error error = {0};

    memcpy(&p->get, m->bytes.data, sizeof p->get);
    buf_append(&p->get.target, rest.data, m->number);
    memcpy(target.host, p->get.host, sizeof target.host);
    target.port = p->get.port;
    if (p->get.tls && child->tls == NULL &&
        tls_context_new_client(&any, &child->tls, &error) != 0) {
        (void)close(socket);
        parsing_answer(p, PARSED_FAILED, 0, view_str(error.msg));
        return;
    }
    p->exchange =
        rpc_exchange_start_on(child->loop, socket, &target, p->get.tls ? child->tls : NULL,
                              view_skip(rest, m->number), &ops, p);
}

/* --- gRPC: grpc.health.v1.Health -------------------------------------------------------------- */

static void grpc_done(struct rpc_client_call *call,
                      enum rpc_status status,
                      const char *text,
                      struct kvs_view response)
{
    struct parsing *p = container_of(call, struct parsing, call);
    const uint8_t *at = response.data;
    bool has_state = response.len >= 2 && at[0] == 1 << 3 && at[1] < PARSED_GRPC_STATES;

    if (status != RPC_OK) {
        parsing_answer(p, PARSED_RPC_ERROR, status, view_str(text));
    } else {
        parsing_answer(p, PARSED_STATUS, has_state ? at[1] : 0, view_str(""));
    }
}

void parsing_grpc(struct parsing *p, const struct channel_message *m, int socket)
{
    struct rpc_client_options options = {.recv_message_max = PARSED_BYTES_MAX};
    struct kvs_view service = view_skip(m->bytes, sizeof options.target);
    size_t len = pb_bytes_size(1, service);
    BUF(request);

    memcpy(&options.target, m->bytes.data, sizeof options.target);
    must(rpc_client_new(p->child->loop, &options, &p->client));
    must(rpc_client_use_socket(p->client, socket));
    (void)pb_put_bytes(buf_reserve(&request, len + 1), 1, service);
    p->call.on_done = grpc_done;
    must(rpc_client_unary(p->client, &p->call, "/grpc.health.v1.Health/Check",
                          view_make(request.data, len), 0));
}
