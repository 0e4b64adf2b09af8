/* A UDP socket and a TCP listener at each listen address of the Corefile. */
#include <arpa/inet.h>
#include <string.h>

#include "base/alloc.h"
#include "kube/node/dns/driver/server_int.h"

enum {
    QUEUE_MAX_BYTES = 1 << 20, /* of unsent responses per connection */
    CONNS_MAX = 2000,          /* of a port */
    IDLE_MS = 10 * 1000        /* of a connection */
};

static struct kube_ip ip_of_bytes(const uint8_t bytes[KUBE_IP_BYTES])
{
    struct kube_ip ip = {.is_four = dns_ip_is_four(bytes)};

    memcpy(ip.bytes, bytes, sizeof ip.bytes);
    return ip;
}

/* --- UDP -------------------------------------------------------------------------------------- */

static void origin_of_peer(struct dns_origin *o, const struct udp_peer *peer)
{
    static const uint8_t four[KUBE_IP_BYTES] = {[10] = 0xff, [11] = 0xff};

    o->peer = *peer;
    if (peer->addr.any.sa_family == AF_INET6) {
        o->client = ip_of_bytes(peer->addr.in6.sin6_addr.s6_addr);
        o->client_port = ntohs(peer->addr.in6.sin6_port);
        return;
    }
    memcpy(o->client.bytes, four, sizeof four);
    memcpy(o->client.bytes + 12, &peer->addr.in.sin_addr, 4);
    o->client.is_four = true;
    o->client.is_mapped = false;
    o->client_port = ntohs(peer->addr.in.sin_port);
}

static void port_on_datagram(void *ctx, struct udp_message *m)
{
    struct dns_listener *port = ctx;
    struct dns_origin origin = {.port = port};

    origin_of_peer(&origin, m->peer);
    m->reply_len =
        question_answer(port->server, &origin, view_make(m->data, m->len), m->reply, UDP_BYTES_MAX);
}

/* --- TCP: length-prefixed messages ------------------------------------------------------------ */

void conn_send(struct dns_conn *conn, struct kvs_view message)
{
    uint8_t head[2];

    dns_put16(head, (unsigned)message.len);
    if (stream_queued(conn->stream) > QUEUE_MAX_BYTES ||
        stream_write(conn->stream, head, sizeof head) != 0 ||
        stream_write(conn->stream, message.data, message.len) != 0) {
        stream_close(conn->stream);
    }
}

static void conn_on_data(void *ctx, struct kvs_view data)
{
    struct dns_conn *conn = ctx;
    struct dns_server *s = conn->port->server;
    size_t at = 0;

    loop_timer_start(&conn->idle, IDLE_MS);
    buf_append_view(&conn->in, data);
    if (stream_queued(conn->stream) > STREAM_QUEUE_HIGH) {
        stream_close(conn->stream); /* the client does not read its responses */
        return;
    }
    while (conn->in.len - at >= 2 && conn->in.len - at - 2 >= dns_get16(conn->in.data + at)) {
        struct kvs_view message = view_make(conn->in.data + at + 2, dns_get16(conn->in.data + at));
        const struct dns_origin origin = {.port = conn->port,
                                          .conn = conn,
                                          .client = conn->client,
                                          .client_port = conn->client_port};
        size_t len = question_answer(s, &origin, message, s->answer, DNS_MESSAGE_MAX);

        if (len > 0) {
            conn_send(conn, view_make(s->answer, len));
        }
        at += 2 + message.len;
    }
    buf_consume(&conn->in, at);
}

/* Detaches forwarded queries from a closed port or connection. */
static void
requests_forget(struct dns_server *s, const struct dns_listener *port, const struct dns_conn *conn)
{
    LIST_FOREACH(node, &s->requests)
    {
        struct dns_request *r = list_entry(node, struct dns_request, node);

        if (r->origin.port == port && (conn == NULL || r->origin.conn == conn)) {
            r->origin.port = NULL;
        }
    }
}

static void conn_on_close(void *ctx, int err, const char *text)
{
    struct dns_conn *conn = ctx;

    (void)err;
    (void)text;
    if (conn->port != NULL) {
        requests_forget(conn->port->server, conn->port, conn);
        conn->port->n_conns--;
    }
    list_remove(&conn->node);
    loop_timer_stop(&conn->idle);
    buf_fini(&conn->in);
    kvs_free(conn);
}

static void conn_on_idle(struct loop_timer *t)
{
    stream_close(container_of(t, struct dns_conn, idle)->stream);
}

/* The peer's address is known now: "127.0.0.1:1234", "[::1]:1234". */
static void conn_on_open(void *ctx)
{
    struct dns_conn *conn = ctx;
    struct net_addr addr;
    struct kube_ip ip;

    if (net_addr_parse(stream_peer(conn->stream)->address, &addr) == 0 &&
        kube_ip_parse(view_str(addr.host), &ip)) {
        conn->client = ip_of_bytes(ip.bytes);
        conn->client_port = addr.port;
    }
}

static const struct stream_ops conn_ops = {
    .on_open = conn_on_open, .on_data = conn_on_data, .on_close = conn_on_close};

static void port_on_conn(void *ctx, struct stream *stream)
{
    struct dns_listener *port = ctx;
    struct dns_conn *conn = port->n_conns < CONNS_MAX ? kvs_calloc(1, sizeof *conn) : NULL;

    if (conn == NULL) {
        stream_close(stream);
        return;
    }
    conn->port = port;
    conn->stream = stream;
    buf_init(&conn->in);
    list_push_back(&port->conns, &conn->node);
    port->n_conns++;
    loop_timer_init(port->server->loop, &conn->idle, conn_on_idle);
    loop_timer_start(&conn->idle, IDLE_MS);
    stream_set_ops(stream, &conn_ops, conn);
}

/* --- listen addresses ------------------------------------------------------------------------- */

static void port_close(struct dns_listener *port)
{
    requests_forget(port->server, port, NULL);
    LIST_FOREACH_SAFE(node, after, &port->conns)
    {
        struct dns_conn *conn = list_entry(node, struct dns_conn, node);

        conn->port = NULL;
        list_remove(&conn->node);
        loop_timer_stop(&conn->idle);
        stream_close(conn->stream);
    }
    udp_close(port->udp);
    listener_close(port->tcp);
    list_remove(&port->node);
    kvs_free(port);
}

void ports_close(struct dns_server *s)
{
    while (!list_empty(&s->ports)) {
        port_close(list_entry(s->ports.next, struct dns_listener, node));
    }
}

static int port_open(struct dns_server *s, const struct dns_place *place, struct kvs_error *error)
{
    struct dns_listener *port = kvs_calloc(1, sizeof *port);
    struct net_addr addr = {.port = place->port};
    int err;

    port->server = s;
    port->place = *place;
    list_init(&port->conns);
    list_push_back(&s->ports, &port->node);
    memcpy(addr.host, place->host, sizeof place->host);
    err = udp_listen(s->loop, &addr, port_on_datagram, port, &port->udp, error);
    if (err == 0) {
        err = stream_listen(s->loop, &addr, NULL, NULL, port_on_conn, port, &port->tcp, error);
    }
    if (err != 0) {
        port_close(port);
    }
    return err;
}

static struct dns_listener *port_find(struct dns_server *s, const struct dns_place *place)
{
    LIST_FOREACH(node, &s->ports)
    {
        struct dns_listener *port = list_entry(node, struct dns_listener, node);

        if (port->place.port == place->port && strcmp(port->place.host, place->host) == 0) {
            return port;
        }
    }
    return NULL;
}

static bool config_has(const struct dns_config *c, const struct dns_listener *port)
{
    struct dns_place place;

    for (size_t i = 0; dns_config_place(c, i, &place); i++) {
        if (port->place.port == place.port && strcmp(port->place.host, place.host) == 0) {
            return true;
        }
    }
    return false;
}

int ports_open(struct dns_server *s, const struct dns_config *c, struct kvs_error *error)
{
    struct dns_place place;
    int err = 0;

    for (size_t i = 0; err == 0 && dns_config_place(c, i, &place); i++) {
        err = port_find(s, &place) == NULL ? port_open(s, &place, error) : 0;
    }
    if (err != 0) {
        return err; /* the next setup closes ports that were opened here */
    }
    LIST_FOREACH_SAFE(node, after, &s->ports)
    {
        struct dns_listener *port = list_entry(node, struct dns_listener, node);

        if (!config_has(c, port)) {
            port_close(port);
        }
    }
    return 0;
}
