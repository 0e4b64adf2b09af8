/* Streams over loopback, in the clear and with TLS: an echo server and clients on one loop. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/view.h"
#include "loop/stream.h"
#include "loop/workers.h"
#include "tls_files.h"

struct server;

struct session {
    struct stream *stream;
    struct server *server;
};

struct server {
    struct loop *loop;
    struct listener *listener;
    struct net_addr addr;
    unsigned n_sessions;
    unsigned n_closed;
    int last_err;
    size_t queued_max;
    char common_name[64];
    char second_name[64];
    bool verified;
    bool refuse;
};

static void session_open(void *ctx)
{
    struct session *s = ctx;
    const struct stream_peer *peer = stream_peer(s->stream);

    s->server->verified = peer->verified;
    (void)snprintf(s->server->common_name, sizeof s->server->common_name, "%s/%s",
                   peer->common_name != NULL ? peer->common_name : "", peer->alpn);
    (void)snprintf(s->server->second_name, sizeof s->server->second_name, "%s",
                   peer->n_dns_names > 1 ? peer->dns_names[1] : "");
    if (strncmp(peer->address, "127.0.0.1:", 10) != 0 && strncmp(peer->address, "[::1]:", 6) != 0) {
        fail_msg("%s", peer->address);
    }
}

static void session_data(void *ctx, struct kvs_view data)
{
    struct session *s = ctx;
    size_t queued;

    if (((const char *)data.data)[data.len - 1] == 'Q') {
        assert_int_equal(stream_write(s->stream, "bye", 3), 0);
        stream_close_flush(s->stream);
        return;
    }
    assert_int_equal(stream_write(s->stream, data.data, data.len), 0);
    queued = stream_queued(s->stream);
    if (queued > s->server->queued_max) {
        s->server->queued_max = queued;
    }
    if (queued > STREAM_QUEUE_HIGH) {
        stream_pause(s->stream);
    }
}

static void session_writable(void *ctx)
{
    stream_resume(((struct session *)ctx)->stream);
}

static void session_close(void *ctx, int err, const char *text)
{
    struct session *s = ctx;

    (void)text;
    s->server->n_closed++;
    s->server->last_err = err;
    kvs_free(s);
}

static const struct stream_ops session_ops = {session_open, session_data, session_writable,
                                              session_close};

static void server_accept(void *ctx, struct stream *stream)
{
    struct server *srv = ctx;
    struct session *s;

    if (srv->refuse) {
        stream_close(stream);
        return;
    }
    s = kvs_malloc(sizeof *s);
    assert_non_null(s);
    *s = (struct session){stream, srv};
    srv->n_sessions++;
    stream_set_ops(stream, &session_ops, s);
}

static void server_start(struct server *srv, struct loop *l, struct tls_context *tls)
{
    struct kvs_error error;

    *srv = (struct server){.loop = l};
    assert_int_equal(net_addr_parse("127.0.0.1:0", &srv->addr), 0);
    assert_int_equal(stream_listen(l, &srv->addr, tls, "h2,http/1.1", server_accept, srv,
                                   &srv->listener, &error),
                     0);
    srv->addr.port = listener_port(srv->listener);
    assert_int_not_equal(srv->addr.port, 0);
}

struct client {
    struct stream *stream;
    struct server *server;
    size_t to_send;
    size_t received;
    size_t expected;
    uint32_t check;
    unsigned n_writable;
    int err;
    bool open;
    bool closed;
    char text[160];
    char alpn[16];
    char tail[4];
};

static uint8_t pattern(size_t at)
{
    return (uint8_t)(at * 31 + (at >> 11));
}

/* Sends in pieces of every size, up to the high mark. */
static void client_pump(struct client *c)
{
    static uint8_t piece[70000];
    static size_t sent;

    if (c->received == 0 && c->to_send == c->expected) {
        sent = 0;
    }
    while (c->to_send > 0 && stream_queued(c->stream) < STREAM_QUEUE_HIGH) {
        size_t n = 1 + (sent * 7919) % sizeof piece;

        n = n < c->to_send ? n : c->to_send;
        for (size_t i = 0; i < n; i++) {
            piece[i] = pattern(sent + i) | 0x80;
        }
        if (n > 30000) {
            struct rcbuf *b = rcbuf_copy(view_make(piece, n));

            assert_int_equal(stream_write_ref(c->stream, b, b->data, n), 0);
            rcbuf_unref(b);
        } else {
            assert_int_equal(stream_write(c->stream, piece, n), 0);
        }
        sent += n;
        c->to_send -= n;
    }
}

static void client_open(void *ctx)
{
    struct client *c = ctx;

    c->open = true;
    (void)snprintf(c->alpn, sizeof c->alpn, "%s", stream_peer(c->stream)->alpn);
    client_pump(c);
}

static void client_data(void *ctx, struct kvs_view data)
{
    struct client *c = ctx;

    for (size_t i = 0; i < data.len && c->expected > 0; i++) {
        if (((const uint8_t *)data.data)[i] != (pattern(c->received + i) | 0x80)) {
            fail_msg("byte %zu differs", c->received + i);
        }
    }
    if (data.len >= 3) {
        memcpy(c->tail, (const char *)data.data + data.len - 3, 3);
    }
    c->received += data.len;
    client_pump(c); /* "above LOW" never happens for small amounts */
    if (c->expected > 0 && c->received == c->expected) {
        stream_close(c->stream);
    }
}

static void client_writable(void *ctx)
{
    client_pump(ctx);
}

static void client_close(void *ctx, int err, const char *text)
{
    struct client *c = ctx;

    c->closed = true;
    c->err = err;
    (void)snprintf(c->text, sizeof c->text, "%s", text);
    if (c->server->listener != NULL) {
        listener_close(c->server->listener);
        c->server->listener = NULL;
    }
}

static const struct stream_ops client_ops = {client_open, client_data, client_writable,
                                             client_close};

static void client_start(struct client *c, struct server *srv, struct tls_context *tls)
{
    c->server = srv;
    c->expected = c->to_send;
    assert_int_equal(
        stream_connect(srv->loop, &srv->addr, tls, "h2,http/1.1", &client_ops, c, &c->stream), 0);
}

static unsigned n_threads; /* with more than one, TLS streams are read and written in batches */

static struct loop *fixture_loop(void)
{
    struct loop *l;

    assert_int_equal(loop_new(&l), 0);
    assert_int_equal(loop_use_workers(l, n_threads), 0);
    return l;
}

static void echo_megabytes(struct tls_context *server_tls, struct tls_context *client_tls)
{
    struct loop *l = fixture_loop();
    struct server srv;
    struct client c = {.to_send = 20 * 1024 * 1024};

    server_start(&srv, l, server_tls);
    client_start(&c, &srv, client_tls);
    loop_run(l);
    assert_int_equal(c.received, c.expected);
    assert_int_equal(c.err, 0);
    assert_int_equal(srv.n_closed, 1);
    assert_true(srv.queued_max < STREAM_QUEUE_HIGH + 256 * 1024);
    /* Few system calls: pieces are gathered. */
    assert_true(loop_stream_totals(l)->n_writes < 6000);
    loop_free(l);
}

static void clear_echo_keeps_every_byte(void **state)
{
    (void)state;
    echo_megabytes(NULL, NULL);
}

static struct tls_files files;

static struct tls_context *server_context(bool mutual)
{
    struct tls_options o = {.cert_file = files.cert,
                            .key_file = files.key,
                            .ca_file = mutual ? files.ca : NULL,
                            .require_peer_cert = mutual};
    struct tls_context *t;
    struct kvs_error error = {0};

    if (tls_context_new_server(&o, &t, &error) != 0) {
        fail_msg("%s", error.msg);
    }
    return t;
}

static struct tls_context *client_context(bool with_cert, enum tls_version max)
{
    struct tls_options o = {.ca_file = files.ca, .max_version = max};
    struct tls_context *t;

    if (with_cert) {
        o.cert_file = files.client_cert;
        o.key_file = files.client_key;
    }
    assert_int_equal(tls_context_new_client(&o, &t, NULL), 0);
    return t;
}

static void tls_echo_keeps_every_byte(void **state)
{
    struct tls_context *s = server_context(false);
    struct tls_context *c = client_context(false, TLS_VERSION_DEFAULT);

    (void)state;
    echo_megabytes(s, c);
    tls_context_free(s);
    tls_context_free(c);
}

/* One connection that says Q and gets "bye". */
static void say_quit(struct server *srv,
                     struct client *c,
                     struct tls_context *server_tls,
                     struct tls_context *client_tls)
{
    struct loop *l = fixture_loop();

    server_start(srv, l, server_tls);
    *c = (struct client){0};
    client_start(c, srv, client_tls);
    assert_int_equal(stream_write(c->stream, "Q", 1), 0); /* before it is open: waits */
    loop_run(l);
    assert_true(c->closed);
    loop_free(l);
}

static void mutual_tls_tells_who_is_there(void **state)
{
    static const enum tls_version versions[] = {TLS_VERSION_1_2, TLS_VERSION_1_3};
    struct tls_context *s = server_context(true);

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(versions); i++) {
        struct tls_context *c = client_context(true, versions[i]);
        struct server srv;
        struct client client;

        say_quit(&srv, &client, s, c);
        assert_int_equal(client.err, 0);
        assert_string_equal(client.tail, "bye");
        assert_string_equal(client.alpn, "h2");
        assert_string_equal(srv.common_name, "alice/h2");
        assert_string_equal(srv.second_name, "10.1.2.3");
        assert_true(srv.verified);
        tls_context_free(c);
    }
    tls_context_free(s);
}

static void a_client_without_certificate_is_refused(void **state)
{
    struct tls_context *s = server_context(true);
    struct tls_context *c = client_context(false, TLS_VERSION_1_2);
    struct server srv;
    struct client client;

    (void)state;
    say_quit(&srv, &client, s, c);
    assert_int_equal(srv.last_err, KVS_E_TLS);
    assert_int_equal(client.err, KVS_E_TLS);
    assert_non_null(strstr(client.text, "alert"));
    assert_false(client.open);
    tls_context_free(s);
    tls_context_free(c);
}

static void a_server_of_another_ca_is_refused(void **state)
{
    struct tls_context *s = server_context(false);
    struct tls_files other;
    struct tls_options o = {0};
    struct tls_context *c;
    struct server srv;
    struct client client;

    (void)state;
    tls_files_init(&other);
    o.ca_file = other.ca;
    assert_int_equal(tls_context_new_client(&o, &c, NULL), 0);
    say_quit(&srv, &client, s, c);
    assert_int_equal(client.err, KVS_E_TLS);
    assert_false(client.open);
    tls_context_free(c);
    o = (struct tls_options){.ca_file = files.ca, .server_name = "elsewhere.example"};
    assert_int_equal(tls_context_new_client(&o, &c, NULL), 0);
    say_quit(&srv, &client, s, c);
    assert_int_equal(client.err, KVS_E_TLS);
    tls_context_free(c);
    tls_context_free(s);
    tls_files_fini(&other);
}

static void changed_files_are_taken_over(void **state)
{
    struct tls_context *s = server_context(false);
    struct tls_context *c = client_context(false, TLS_VERSION_DEFAULT);
    struct server srv;
    struct client client;
    struct timespec second = {1, 100000000};
    FILE *f;

    (void)state;
    say_quit(&srv, &client, s, c);
    assert_int_equal(tls_context_reloads(s), 0);
    tls_files_renew_server(&files, "renewed");
    (void)nanosleep(&second, NULL); /* the context looks once a second of the machine's clock */
    say_quit(&srv, &client, s, c);
    assert_int_equal(client.err, 0);
    assert_int_equal(tls_context_reloads(s), 1);
    f = fopen(files.cert, "w");
    assert_non_null(f);
    (void)fputs("broken", f);
    (void)fclose(f);
    (void)nanosleep(&second, NULL);
    say_quit(&srv, &client, s, c);
    assert_int_equal(client.err, 0); /* the one before still serves */
    assert_int_equal(tls_context_reload_failures(s), 1);
    tls_files_renew_server(&files, "server");
    tls_context_free(s);
    tls_context_free(c);
}

static void bad_files_are_named(void **state)
{
    struct tls_options o = {.cert_file = files.cert, .key_file = files.client_key};
    struct tls_context *t;
    struct kvs_error error = {0};

    (void)state;
    assert_int_equal(tls_context_new_server(&o, &t, &error), KVS_E_TLS);
    assert_non_null(strstr(error.msg, "client.key"));
    o.cert_file = "/nonexistent";
    assert_int_equal(tls_context_new_server(&o, &t, &error), KVS_E_TLS);
    assert_non_null(strstr(error.msg, "/nonexistent"));
    o = (struct tls_options){0};
    assert_int_equal(tls_context_new_server(&o, &t, &error), KVS_E_INVALID);
}

static char *text_of(const char *file)
{
    static const size_t most = 8192;
    char *text = calloc(1, most);
    FILE *f = fopen(file, "r");

    assert_non_null(f);
    assert_true(fread(text, 1, most - 1, f) > 0);
    (void)fclose(f);
    return text;
}

static void certificates_may_be_texts(void **state)
{
    char *ca = text_of(files.ca);
    char *cert = text_of(files.client_cert);
    char *key = text_of(files.client_key);
    struct tls_options o = {.ca_text = ca, .cert_text = cert, .key_text = key};
    struct tls_context *s = server_context(true);
    struct tls_context *c;
    struct server srv;
    struct client client;

    (void)state;
    assert_int_equal(tls_context_new_client(&o, &c, NULL), 0);
    say_quit(&srv, &client, s, c);
    assert_int_equal(client.err, 0);
    assert_string_equal(srv.common_name, "alice/h2");
    tls_context_free(c);
    tls_context_free(s);
    o.cert_text = ca; /* of another key */
    assert_int_equal(tls_context_new_client(&o, &c, NULL), KVS_E_TLS);
    o.cert_text = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    assert_int_equal(tls_context_new_client(&o, &c, NULL), KVS_E_TLS);
    o = (struct tls_options){.ca_text = key};
    assert_int_equal(tls_context_new_client(&o, &c, NULL), KVS_E_TLS);
    free(ca);
    free(cert);
    free(key);
}

static void garbage_instead_of_tls_is_an_error(void **state)
{
    struct tls_context *s = server_context(false);
    struct server srv;
    struct client client;

    (void)state;
    say_quit(&srv, &client, s, NULL);
    assert_int_equal(srv.n_sessions, 1);
    assert_true(client.closed);
    tls_context_free(s);
}

/* Runtimes of containers listen on a path. */
static void clients_reach_unix_sockets(void **state)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct loop *l = fixture_loop();
    struct server srv = {.loop = l};
    struct client c = {0};
    char url[sizeof address.sun_path + 8];
    int listener = socket(AF_UNIX, SOCK_STREAM, 0);
    int session;

    (void)state;
    (void)snprintf(address.sun_path, sizeof address.sun_path, "%.90s.sock", files.cert);
    (void)unlink(address.sun_path);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listener, 1), 0);
    (void)snprintf(url, sizeof url, "unix://%s", address.sun_path);
    assert_int_equal(net_addr_unix(url, &srv.addr), 0);
    client_start(&c, &srv, NULL);
    while (!c.open) {
        assert_true(loop_turn(l, true));
    }
    session = accept(listener, NULL, NULL);
    assert_int_equal(write(session, "abc", 3), 3);
    (void)close(session);
    loop_run(l);
    assert_int_equal(c.received, 3);
    assert_int_equal(c.err, 0);
    (void)close(listener);
    /* Nobody is behind the path any more. */
    c = (struct client){0};
    client_start(&c, &srv, NULL);
    loop_run(l);
    assert_int_equal(c.err, KVS_E_CONNECT);
    assert_non_null(strstr(c.text, "dial unix:///"));
    (void)unlink(address.sun_path);
    loop_free(l);
    assert_int_equal(net_addr_unix("/run/x.sock", &srv.addr), 0);
    assert_int_equal(net_addr_unix("unix://run/x.sock", &srv.addr), KVS_E_ADDRESS);
    assert_int_equal(net_addr_unix("tcp://127.0.0.1:1", &srv.addr), KVS_E_ADDRESS);
}

static void fill_queue(void *ctx, struct kvs_view data)
{
    static const uint8_t filler[STREAM_QUEUE_HIGH];
    struct client *c = ctx;

    c->received += data.len;
    assert_int_equal(stream_write(c->stream, filler, sizeof filler - stream_queued(c->stream)), 0);
}

static void count_writable(void *ctx)
{
    ((struct client *)ctx)->n_writable++;
}

static void drain(int fd)
{
    static uint8_t sink[65536];

    while (recv(fd, sink, sizeof sink, MSG_DONTWAIT) > 0) {
    }
}

/* The queue becomes full, and a pending write completes, between two flushes. */
static void a_queue_that_was_briefly_full_reports_writable(void **state)
{
    static const struct stream_ops ops = {client_open, fill_queue, count_writable, client_close};
    static const uint8_t piece[4096];
    struct loop *l = fixture_loop();
    struct server srv = {.loop = l};
    struct client c = {.server = &srv};
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int listener = socket(AF_UNIX, SOCK_STREAM, 0);
    int session;

    (void)state;
    (void)snprintf(address.sun_path, sizeof address.sun_path, "%.90s.full", files.cert);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(net_addr_unix(address.sun_path, &srv.addr), 0);
    assert_int_equal(stream_connect(l, &srv.addr, NULL, NULL, &ops, &c, &c.stream), 0);
    while (!c.open) {
        assert_true(loop_turn(l, true));
    }
    session = accept(listener, NULL, NULL);
    while (stream_queued(c.stream) == 0) {
        assert_int_equal(stream_write(c.stream, piece, sizeof piece), 0);
        assert_true(loop_turn(l, false));
    }
    assert_int_equal(write(session, "x", 1), 1);
    do {
        drain(session);
        assert_true(loop_turn(l, false));
    } while (c.received == 0 || stream_queued(c.stream) > 0);
    assert_true(loop_turn(l, false));
    assert_int_equal(c.n_writable, 1);
    (void)close(session);
    (void)close(listener);
    (void)unlink(address.sun_path);
    loop_run(l);
    loop_free(l);
}

static void nobody_listens(void **state)
{
    struct loop *l = fixture_loop();
    struct server srv;
    struct client c = {0};

    (void)state;
    server_start(&srv, l, NULL);
    listener_close(srv.listener);
    srv.listener = NULL;
    assert_true(loop_turn(l, false) || true);
    (void)snprintf(srv.addr.host, sizeof srv.addr.host, "localhost"); /* two addresses to try */
    client_start(&c, &srv, NULL);
    assert_false(c.closed); /* never inside the call */
    loop_run(l);
    assert_int_equal(c.err, KVS_E_CONNECT);
    assert_non_null(strstr(c.text, "dial tcp localhost:"));
    assert_non_null(strstr(c.text, "connection refused"));
    loop_free(l);
}

struct listening {
    bool open;
    bool closed;
    size_t heard;
};

static void listening_open(void *ctx)
{
    ((struct listening *)ctx)->open = true;
}

static void listening_data(void *ctx, struct kvs_view data)
{
    ((struct listening *)ctx)->heard += data.len;
}

static void listening_close(void *ctx, int err, const char *text)
{
    (void)err;
    (void)text;
    ((struct listening *)ctx)->closed = true;
}

/* A server that answers, and closes without having read all: what we still write is refused. */
static void last_words_are_heard_after_a_reset(void **state)
{
    static const struct stream_ops ops = {
        .on_open = listening_open, .on_data = listening_data, .on_close = listening_close};
    static const char answer[1000] = "enough";
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct listening l = {.open = false};
    struct net_addr addr = {.host = "127.0.0.1"};
    struct stream *s;
    struct loop *loop;
    int peer;

    (void)state;
    assert_int_equal(bind(listener, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &len), 0);
    addr.port = ntohs(at.sin_port);
    assert_int_equal(loop_new(&loop), 0);
    assert_int_equal(stream_connect(loop, &addr, NULL, NULL, &ops, &l, &s), 0);
    stream_hear_out(s);
    while (!l.open) {
        (void)loop_turn(loop, true);
    }
    stream_pause(s);
    assert_int_equal(stream_write(s, answer, sizeof answer), 0);
    (void)loop_turn(loop, false);
    peer = accept(listener, NULL, NULL);
    assert_int_equal(recv(peer, &len, 1, 0), 1); /* the rest stays unread */
    assert_int_equal(send(peer, answer, sizeof answer, 0), sizeof answer);
    assert_int_equal(close(peer), 0);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(stream_write(s, "more", 4) <= 0);
        (void)loop_turn(loop, false);
    }
    assert_int_equal(stream_write(s, "more", 4), KVS_E_CLOSED);
    assert_false(l.closed);
    stream_resume(s);
    while (!l.closed) {
        (void)loop_turn(loop, true);
    }
    assert_int_equal(l.heard, sizeof answer);
    assert_int_equal(close(listener), 0);
    loop_free(loop);
}

static void close_at_every_step_of_connecting(void **state)
{
    (void)state;
    for (int turns = 0; turns < 6; turns++) {
        struct loop *l = fixture_loop();
        struct server srv;
        struct client c = {0};

        server_start(&srv, l, NULL);
        if (turns % 2 == 1) {
            listener_close(srv.listener);
            srv.listener = NULL;
            (void)loop_turn(l, false);
        }
        (void)snprintf(srv.addr.host, sizeof srv.addr.host, "localhost");
        client_start(&c, &srv, NULL);
        for (int i = 0; i < turns && !c.closed; i++) {
            (void)loop_turn(l, false);
        }
        if (!c.closed) {
            stream_close(c.stream);
        }
        loop_run(l);
        assert_true(c.closed);
        loop_free(l);
    }
}

static void a_port_in_use_is_an_error(void **state)
{
    struct loop *l = fixture_loop();
    struct server srv;
    struct listener *second;
    struct kvs_error error = {0};

    (void)state;
    server_start(&srv, l, NULL);
    assert_int_equal(stream_listen(l, &srv.addr, NULL, NULL, server_accept, &srv, &second, &error),
                     KVS_E_ADDRESS);
    assert_non_null(strstr(error.msg, "address already in use"));
    listener_close(srv.listener);
    loop_free(l);
}

static int setup(void **state)
{
    (void)state;
    tls_files_init(&files);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    tls_files_fini(&files);
    return 0;
}

/* A listener that completes no further connection: who comes waits without a word. */
static void fill_backlog(int *ret_sockets, struct sockaddr_in *at)
{
    socklen_t len = sizeof *at;

    *at = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    ret_sockets[0] = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(ret_sockets[0], (struct sockaddr *)at, len), 0);
    assert_int_equal(listen(ret_sockets[0], 0), 0);
    assert_int_equal(getsockname(ret_sockets[0], (struct sockaddr *)at, &len), 0);
    for (int i = 1; i <= 3; i++) {
        ret_sockets[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        (void)connect(ret_sockets[i], (struct sockaddr *)at, len);
    }
}

static int lowest_free_descriptor(void)
{
    int fd = dup(0);

    (void)close(fd);
    return fd;
}

static void a_silent_address_has_the_next_one_tried(void **state)
{
    struct loop *l = fixture_loop();
    struct server srv = {.loop = l};
    struct client c = {0};
    struct sockaddr_in silent;
    int sockets[4];
    int free_before;
    uint64_t begin_ms;

    (void)state;
    fill_backlog(sockets, &silent);
    srv.addr = (struct net_addr){.host = "::1", .port = ntohs(silent.sin_port)};
    if (stream_listen(l, &srv.addr, NULL, NULL, server_accept, &srv, &srv.listener, NULL) != 0) {
        print_message("no IPv6 here\n");
    } else {
        free_before = lowest_free_descriptor();
        (void)snprintf(srv.addr.host, sizeof srv.addr.host, "localhost");
        begin_ms = loop_now_ms(l);
        client_start(&c, &srv, NULL);
        assert_int_equal(stream_write(c.stream, "Q", 1), 0);
        loop_run(l);
        assert_int_equal(c.err, 0);
        assert_string_equal(c.tail, "bye");
        assert_true(loop_now_ms(l) - begin_ms >= 200);
        assert_true(lowest_free_descriptor() <= free_before);
    }
    for (int i = 0; i < 4; i++) {
        (void)close(sockets[i]);
    }
    loop_free(l);
}

static void all_addresses_are_both_families(void **state)
{
    static const char *const any[] = {"", "0.0.0.0", "::", "0::0"};
    static const char *const from[] = {"127.0.0.1", "::1"};

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(any) * ARRAY_LEN(from); i++) {
        struct loop *l = fixture_loop();
        struct server srv = {.loop = l};
        struct client c = {0};

        (void)snprintf(srv.addr.host, sizeof srv.addr.host, "%s", any[i / 2]);
        assert_int_equal(
            stream_listen(l, &srv.addr, NULL, NULL, server_accept, &srv, &srv.listener, NULL), 0);
        srv.addr.port = listener_port(srv.listener);
        (void)snprintf(srv.addr.host, sizeof srv.addr.host, "%s", from[i % 2]);
        client_start(&c, &srv, NULL);
        assert_int_equal(stream_write(c.stream, "Q", 1), 0);
        loop_run(l);
        if (strstr(c.text, "cannot assign") != NULL || strstr(c.text, "not available") != NULL) {
            print_message("no IPv6 here\n");
        } else {
            assert_string_equal(c.tail, "bye");
        }
        loop_free(l);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clear_echo_keeps_every_byte),
        cmocka_unit_test(tls_echo_keeps_every_byte),
        cmocka_unit_test(mutual_tls_tells_who_is_there),
        cmocka_unit_test(a_client_without_certificate_is_refused),
        cmocka_unit_test(a_server_of_another_ca_is_refused),
        cmocka_unit_test(changed_files_are_taken_over),
        cmocka_unit_test(bad_files_are_named),
        cmocka_unit_test(certificates_may_be_texts),
        cmocka_unit_test(garbage_instead_of_tls_is_an_error),
        cmocka_unit_test(clients_reach_unix_sockets),
        cmocka_unit_test(a_queue_that_was_briefly_full_reports_writable),
        cmocka_unit_test(nobody_listens),
        cmocka_unit_test(a_silent_address_has_the_next_one_tried),
        cmocka_unit_test(all_addresses_are_both_families),
        cmocka_unit_test(last_words_are_heard_after_a_reset),
        cmocka_unit_test(close_at_every_step_of_connecting),
        cmocka_unit_test(a_port_in_use_is_an_error),
    };
    int failed = 0;

    for (n_threads = 1; n_threads <= 2; n_threads++) {
        failed += cmocka_run_group_tests(tests, setup, teardown);
    }
    return failed;
}
