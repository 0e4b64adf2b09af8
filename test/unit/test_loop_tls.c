/* Which certificates get in, for how long, and what a connection survives. One server on a loop;
 * the clients are our own, or OpenSSL's on a thread where they ask for what ours never do. */
#include <arpa/inet.h>
#include <pthread.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "base/tls_policy.h"
#include "loop/stream.h"
#include "test_base.h"
#include "tls_files.h"

enum { ANSWER_BYTES = 100000 };

static struct tls_files files;

/* ---- a server that answers every message with the same long text ---- */

struct server {
    struct loop *loop;
    struct listener *listener;
    struct net_addr addr;
    struct stream *stream;
    unsigned n_open;
    unsigned n_closed;
    int err;
    char text[160];
    char common_name[64];
    bool verified;
    bool is_proxy;
};

static void server_open(void *ctx)
{
    struct server *srv = ctx;
    const struct stream_peer *peer = stream_peer(srv->stream);

    srv->n_open++;
    srv->verified = peer->verified;
    srv->is_proxy = peer->is_proxy;
    (void)snprintf(srv->common_name, sizeof srv->common_name, "%s",
                   peer->common_name != NULL ? peer->common_name : "");
}

/* Leaves an error in OpenSSL's queue, as a handler does that looks at a token's signature. */
static void server_data(void *ctx, struct kvs_view data)
{
    static const uint8_t answer[ANSWER_BYTES];
    struct server *srv = ctx;

    (void)data;
    assert_int_equal(stream_write(srv->stream, answer, sizeof answer), 0);
    ERR_raise(ERR_LIB_USER, ERR_R_MALLOC_FAILURE);
}

static void server_closed(void *ctx, int err, const char *text)
{
    struct server *srv = ctx;

    srv->n_closed++;
    srv->err = err;
    (void)snprintf(srv->text, sizeof srv->text, "%s", text);
}

static void server_accept(void *ctx, struct stream *stream)
{
    static const struct stream_ops ops = {server_open, server_data, NULL, server_closed};
    struct server *srv = ctx;

    srv->stream = stream;
    stream_set_ops(stream, &ops, srv);
}

static struct tls_options server_options(void)
{
    return (struct tls_options){
        .cert_file = files.cert, .key_file = files.key, .ca_file = files.ca};
}

static void server_start(struct server *srv, struct tls_context *tls)
{
    *srv = (struct server){0};
    assert_int_equal(loop_new(&srv->loop), 0);
    assert_int_equal(net_addr_parse("127.0.0.1:0", &srv->addr), 0);
    assert_int_equal(
        stream_listen(srv->loop, &srv->addr, tls, NULL, server_accept, srv, &srv->listener, NULL),
        0);
    srv->addr.port = listener_port(srv->listener);
}

static void server_stop(struct server *srv)
{
    listener_close(srv->listener);
    while (loop_turn(srv->loop, true)) {
    }
    loop_free(srv->loop);
}

/* ---- our client: one message, one answer ---- */

struct client {
    struct stream *stream;
    size_t received;
    bool closed;
    int err;
    char text[160];
};

static void client_open(void *ctx)
{
    struct client *c = ctx;

    assert_int_equal(stream_write(c->stream, "?", 1), 0);
}

static void client_data(void *ctx, struct kvs_view data)
{
    struct client *c = ctx;

    c->received += data.len;
    if (c->received == ANSWER_BYTES) {
        stream_close(c->stream);
    }
}

static void client_closed(void *ctx, int err, const char *text)
{
    struct client *c = ctx;

    c->closed = true;
    c->err = err;
    (void)snprintf(c->text, sizeof c->text, "%s", text);
}

/* One connection between two contexts, which stay the caller's. */
static void meet_with(struct server *srv,
                      struct client *c,
                      struct tls_context *server_tls,
                      struct tls_context *client_tls)
{
    static const struct stream_ops ops = {client_open, client_data, NULL, client_closed};

    server_start(srv, server_tls);
    *c = (struct client){0};
    assert_int_equal(stream_connect(srv->loop, &srv->addr, client_tls, NULL, &ops, c, &c->stream),
                     0);
    while (!c->closed) {
        (void)loop_turn(srv->loop, true);
    }
    server_stop(srv);
}

/* What became of one connection. NULL: as the files of the fixture say. */
static void
meet(struct server *srv, struct client *c, struct tls_options *server, struct tls_options *client)
{
    struct tls_options so = server_options();
    struct tls_options co = {
        .cert_file = files.client_cert, .key_file = files.client_key, .ca_file = files.ca};
    struct tls_context *server_tls = NULL;
    struct tls_context *client_tls = NULL;
    struct kvs_error error = {0};

    if (tls_context_new_server(server != NULL ? server : &so, &server_tls, &error) != 0 ||
        tls_context_new_client(client != NULL ? client : &co, &client_tls, &error) != 0) {
        fail_msg("%s", error.msg);
    }
    meet_with(srv, c, server_tls, client_tls);
    tls_context_free(client_tls);
    tls_context_free(server_tls);
}

static void check_in(struct tls_options *server, struct tls_options *client)
{
    struct server srv;
    struct client c;

    meet(&srv, &c, server, client);
    if (c.received != ANSWER_BYTES) {
        fail_msg("%s; %s", c.text, srv.text);
    }
}

/* Refused by the server, with these words in its log. */
static void check_out(struct tls_options *server, const char *words)
{
    struct server srv;
    struct client c;

    meet(&srv, &c, server, NULL);
    assert_int_equal(c.received, 0);
    assert_int_equal(srv.err, KVS_E_TLS);
    if (strstr(srv.text, words) == NULL) {
        fail_msg("%s", srv.text);
    }
}

/* ---- certificates ---- */

/* For the client's file, signed by `signer`: the fixture's CA, unless it is given. */
static void
client_certificate(const char *common_name, const char *san, struct tls_files *signer, long seconds)
{
    struct tls_files *by = signer != NULL ? signer : &files;
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *cert = tls_files_make(by, key, common_name, san);

    X509_gmtime_adj(X509_getm_notAfter(cert), seconds);
    assert_int_not_equal(X509_sign(cert, by->ca_key, EVP_sha256()), 0);
    tls_files_write_key(files.client_key, key);
    tls_files_write_cert(files.client_cert, cert);
    X509_free(cert);
    EVP_PKEY_free(key);
}

static X509 *read_certificate(const char *name)
{
    FILE *f = fopen(name, "r");
    X509 *cert = f == NULL ? NULL : PEM_read_X509(f, NULL, NULL, NULL);

    assert_non_null(cert);
    (void)fclose(f);
    return cert;
}

/* A list that names `cert`, or nobody. Long out of date, which etcd does not mind. */
static void write_crl(const char *name, X509 *cert, bool der)
{
    X509_CRL *crl = X509_CRL_new();
    ASN1_TIME *time = X509_gmtime_adj(NULL, -7200);
    FILE *f = fopen(name, "w");

    assert_non_null(f);
    assert_int_equal(X509_CRL_set_version(crl, 1), 1);
    assert_int_equal(X509_CRL_set_issuer_name(crl, X509_get_subject_name(files.ca_cert)), 1);
    assert_int_equal(X509_CRL_set1_lastUpdate(crl, time), 1);
    assert_int_equal(X509_CRL_set1_nextUpdate(crl, time), 1);
    if (cert != NULL) {
        X509_REVOKED *entry = X509_REVOKED_new();

        assert_int_equal(X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(cert)), 1);
        assert_int_equal(X509_REVOKED_set_revocationDate(entry, time), 1);
        assert_int_equal(X509_CRL_add0_revoked(crl, entry), 1);
    }
    assert_int_not_equal(X509_CRL_sign(crl, files.ca_key, EVP_sha256()), 0);
    assert_int_equal(der ? i2d_X509_CRL_fp(f, crl) : PEM_write_X509_CRL(f, crl), 1);
    (void)fclose(f);
    ASN1_TIME_free(time);
    X509_CRL_free(crl);
}

/* ---- who gets in ---- */

TEST(revoked_certificates_are_refused)
{
    struct tls_options o = server_options();
    X509 *client = read_certificate(files.client_cert);
    char name[160];

    (void)snprintf(name, sizeof name, "%s/list", files.dir);
    o.crl_file = name;
    write_crl(name, NULL, false);
    check_in(&o, NULL);
    write_crl(name, client, false);
    check_out(&o, "revoked");
    write_crl(name, client, true);
    check_out(&o, "revoked");
    X509_free(client);
    (void)unlink(name);
}

TEST(a_revocation_list_has_to_be_one)
{
    struct tls_options o = server_options();
    struct tls_context *t;
    struct kvs_error error = {0};

    o.crl_file = files.key;
    assert_int_equal(tls_context_new_server(&o, &t, &error), KVS_E_TLS);
    assert_non_null(strstr(error.msg, files.key));
    o.crl_file = "/nonexistent";
    assert_int_equal(tls_context_new_server(&o, &t, &error), KVS_E_TLS);
    assert_non_null(strstr(error.msg, "/nonexistent"));
}

TEST(names_may_be_demanded)
{
    static const char *const common_right[] = {"alice", "bob,alice", "bob, alice"};
    static const char *const common_wrong[] = {"bob", "alic,alice2", "alice.example", ""};
    static const char *const host_right[] = {"alice.example", "10.1.2.3", "x, 10.1.2.3"};
    static const char *const host_wrong[] = {"alice", "10.1.2.4", "example", ""};

    for (size_t i = 0; i < ARRAY_LEN(common_right); i++) {
        struct tls_options o = server_options();

        o.allowed_cn = common_right[i];
        check_in(&o, NULL);
        o.allowed_cn = NULL;
        o.allowed_hostname = host_right[i];
        check_in(&o, NULL);
    }
    for (size_t i = 0; i < ARRAY_LEN(common_wrong); i++) {
        struct tls_options o = server_options();

        o.allowed_cn = common_wrong[i];
        check_out(&o, "allowed names");
        o.allowed_cn = NULL;
        o.allowed_hostname = host_wrong[i];
        check_out(&o, "allowed names");
    }
}

/* Clients that have no certificate are the owner's business where none is required. */
TEST(a_certificate_may_be_optional)
{
    struct tls_options o = {.ca_file = files.ca};
    struct server srv;
    struct client c;

    meet(&srv, &c, NULL, &o);
    assert_int_equal(c.received, ANSWER_BYTES);
    assert_false(srv.verified);
    assert_string_equal(srv.common_name, "");
}

/* A client goes on with a certificate that came later, but not with a broken one. */
TEST(a_certificate_may_be_exchanged)
{
    struct tls_options so = server_options();
    struct tls_options co = {.ca_file = files.ca};
    struct tls_context *server;
    struct tls_context *client;
    struct kvs_error error = {0};
    struct server srv;
    struct client c;
    char pair[160];
    char command[600];

    (void)snprintf(pair, sizeof pair, "%s/pair.pem", files.dir);
    assert_int_equal(tls_context_new_server(&so, &server, &error), 0);
    assert_int_equal(tls_context_new_client(&co, &client, &error), 0);
    assert_int_equal(tls_context_use_pair(client, pair, &error), KVS_E_TLS);
    assert_non_null(strstr(error.msg, pair));
    meet_with(&srv, &c, server, client);
    assert_string_equal(srv.common_name, "");
    for (int i = 0; i < 2; i++) { /* in the same file, in the same second */
        client_certificate(i == 0 ? "first" : "second", "DNS:x", NULL, 86400);
        (void)snprintf(command, sizeof command, "cat '%s' '%s' > '%s'", files.client_cert,
                       files.client_key, pair);
        assert_int_equal(system(command), 0);
        assert_int_equal(tls_context_use_pair(client, pair, &error), 0);
        meet_with(&srv, &c, server, client);
        assert_string_equal(srv.common_name, i == 0 ? "first" : "second");
    }
    assert_int_equal(tls_context_use_pair(client, files.client_cert, &error), KVS_E_TLS);
    meet_with(&srv, &c, server, client);
    assert_string_equal(srv.common_name, "second");
    (void)unlink(pair);
    tls_context_free(client);
    tls_context_free(server);
    client_certificate("alice", "DNS:alice.example,IP:10.1.2.3", NULL, 86400);
}

TEST(of_two_common_names_the_last_counts)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *cert = tls_files_make(&files, key, "system:admin", "DNS:x");
    struct server srv;
    struct client c;

    X509_NAME_add_entry_by_txt(X509_get_subject_name(cert), "CN", MBSTRING_ASC,
                               (const unsigned char *)"mallory", -1, -1, 0);
    assert_int_not_equal(X509_sign(cert, files.ca_key, EVP_sha256()), 0);
    tls_files_write_key(files.client_key, key);
    tls_files_write_cert(files.client_cert, cert);
    meet(&srv, &c, NULL, NULL);
    assert_string_equal(srv.common_name, "mallory");
    X509_free(cert);
    EVP_PKEY_free(key);
    client_certificate("alice", "DNS:alice.example,IP:10.1.2.3", NULL, 86400);
}

/* An issuing CA without the root above it is an anchor for both sides. */
TEST(an_intermediate_is_an_anchor)
{
    struct tls_files issuing = {.ca_key = EVP_EC_gen("P-256")};
    struct tls_options so = server_options();
    struct tls_options co = {
        .cert_file = files.client_cert, .key_file = files.client_key, .ca_file = files.ca};
    char name[160];
    char pair[400];
    const struct tls_policy sni = {.named = (const char *[]){pair}, .n_named = 1};

    issuing.ca_cert = tls_files_make(&files, issuing.ca_key, "issuing CA", "DNS:ca");
    tls_files_extension(issuing.ca_cert, files.ca_cert, NID_basic_constraints, "critical,CA:TRUE");
    assert_int_not_equal(X509_sign(issuing.ca_cert, files.ca_key, EVP_sha256()), 0);
    (void)snprintf(name, sizeof name, "%s/issuing.pem", files.dir);
    tls_files_write_cert(name, issuing.ca_cert);
    client_certificate("alice", "IP:127.0.0.1,DNS:sni.example", &issuing, 86400);
    so.ca_file = name;
    so.require_peer_cert = true;
    check_in(&so, &co);
    so.ca_file = files.ca; /* the client completes its chain from its own CA file */
    check_out(&so, "issuer");
    co.ca_file = name;
    co.insecure_skip_verify = true;
    check_in(&so, &co);
    (void)snprintf(pair, sizeof pair, "%s,%s", files.client_cert, files.client_key);
    so.ca_file = name; /* so does a server, for a certificate chosen by name */
    so.policy = &sni;
    co.ca_file = files.ca;
    co.insecure_skip_verify = false;
    co.server_name = "sni.example";
    check_in(&so, &co);
    so = (struct tls_options){.cert_file = files.client_cert, .key_file = files.client_key};
    co = (struct tls_options){.ca_file = name};
    check_in(&so, &co);
    client_certificate("alice", "DNS:alice.example,IP:10.1.2.3", NULL, 86400);
    (void)unlink(name);
    X509_free(issuing.ca_cert);
    EVP_PKEY_free(issuing.ca_key);
}

/* Some generators name a CA and what it signs alike: the signature counts. */
TEST(a_certificate_may_have_its_issuers_name)
{
    struct tls_options so = {.cert_file = files.client_cert, .key_file = files.client_key};
    struct tls_options co = {.ca_file = files.ca};
    struct tls_files stranger = {.ca_key = EVP_EC_gen("P-256"), .ca_cert = files.ca_cert};
    struct server srv;
    struct client c;

    client_certificate("test CA", "IP:127.0.0.1", NULL, 86400);
    check_in(&so, &co);
    client_certificate("test CA", "IP:127.0.0.1", NULL, -10);
    meet(&srv, &c, &so, &co);
    assert_non_null(strstr(c.text, "expired"));
    client_certificate("test CA", "IP:10.1.2.3", NULL, 86400);
    meet(&srv, &c, &so, &co);
    assert_non_null(strstr(c.text, "IP address mismatch"));
    client_certificate("test CA", "IP:127.0.0.1", &stranger, 86400);
    meet(&srv, &c, &so, &co);
    assert_non_null(strstr(c.text, "self-signed certificate"));
    EVP_PKEY_free(stranger.ca_key);
    client_certificate("alice", "DNS:alice.example,IP:10.1.2.3", NULL, 86400);
}

/* While a CA is exchanged there are two of one name. */
TEST(every_ca_of_a_name_counts)
{
    struct tls_options so = {.cert_file = files.client_cert, .key_file = files.client_key};
    struct tls_files other = {.ca_key = EVP_EC_gen("P-256")};
    struct tls_options co;
    char name[160];
    FILE *f;

    other.ca_cert = tls_files_make(&other, other.ca_key, "test CA", NULL);
    (void)snprintf(name, sizeof name, "%s/both.pem", files.dir);
    f = fopen(name, "w");
    assert_non_null(f);
    assert_int_equal(PEM_write_X509(f, files.ca_cert), 1);
    assert_int_equal(PEM_write_X509(f, other.ca_cert), 1);
    (void)fclose(f);
    co = (struct tls_options){.ca_file = name};
    client_certificate("alice", "IP:127.0.0.1", NULL, 86400);
    check_in(&so, &co);
    client_certificate("alice", "IP:127.0.0.1", &other, 86400);
    check_in(&so, &co);
    (void)unlink(name);
    X509_free(other.ca_cert);
    EVP_PKEY_free(other.ca_key);
    client_certificate("alice", "DNS:alice.example,IP:10.1.2.3", NULL, 86400);
}

TEST(a_server_is_not_known_by_its_common_name)
{
    struct tls_options so = {.cert_file = files.client_cert, .key_file = files.client_key};
    struct tls_options co = {.ca_file = files.ca, .server_name = "store.example"};
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *cert = tls_files_make(&files, key, "store.example", "DNS:x");
    struct server srv;
    struct client c;

    X509_EXTENSION_free(X509_delete_ext(cert, X509_get_ext_by_NID(cert, NID_subject_alt_name, -1)));
    assert_int_not_equal(X509_sign(cert, files.ca_key, EVP_sha256()), 0);
    tls_files_write_key(files.client_key, key);
    tls_files_write_cert(files.client_cert, cert);
    meet(&srv, &c, &so, &co);
    assert_int_equal(c.err, KVS_E_TLS);
    assert_non_null(strstr(c.text, "subject alternative names"));
    X509_free(cert);
    EVP_PKEY_free(key);
    client_certificate("alice", "DNS:alice.example,IP:10.1.2.3", NULL, 86400);
}

/* ---- what a connection lives through: OpenSSL's own client on a thread ---- */

struct visit {
    struct net_addr addr;
    struct loop_mbox *done;
    struct list message;
    SSL_CTX *ctx;
    int protocol;
    int n_messages;
    int fragment;         /* TLSEXT_max_fragment_length_* */
    SSL_SESSION *session; /* in: to resume; out: the new one */
    bool resumed;
    size_t received;
    bool ended;      /* by the server */
    int authorities; /* of whom the server wants a certificate */
};

static void visit_talk(struct visit *v, SSL *ssl)
{
    static uint8_t answer[ANSWER_BYTES];

    for (int i = 0; i < v->n_messages; i++) {
        size_t len = 0;
        int n = 1;

        (void)SSL_write(ssl, "?", 1);
        while (len < sizeof answer && n > 0) {
            n = SSL_read(ssl, answer, (int)(sizeof answer - len));
            len += n > 0 ? (size_t)n : 0;
        }
        v->received += len;
    }
    if (v->n_messages == 0) { /* waits for the end */
        v->ended = SSL_read(ssl, answer, sizeof answer) <= 0;
    }
}

static void *visit_run(void *arg)
{
    struct visit *v = arg;
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(v->addr.port)};
    SSL *ssl = SSL_new(v->ctx);
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    (void)inet_pton(AF_INET, "127.0.0.1", &to.sin_addr);
    (void)SSL_set_max_proto_version(ssl, v->protocol);
    if (v->fragment != 0) {
        (void)SSL_set_tlsext_max_fragment_length(ssl, (uint8_t)v->fragment);
    }
    if (v->session != NULL) {
        (void)SSL_set_session(ssl, v->session);
        SSL_SESSION_free(v->session);
        v->session = NULL;
    }
    if (connect(fd, (struct sockaddr *)&to, sizeof to) == 0 && SSL_set_fd(ssl, fd) == 1 &&
        SSL_connect(ssl) == 1) {
        v->resumed = SSL_session_reused(ssl) == 1;
        v->authorities = sk_X509_NAME_num(SSL_get0_peer_CA_list(ssl));
        visit_talk(v, ssl);
        v->session = SSL_get1_session(ssl);
        (void)SSL_shutdown(ssl);
    }
    SSL_free(ssl);
    (void)close(fd);
    loop_mbox_post(v->done, &v->message);
    return NULL;
}

static void visit_done(void *ctx, struct list *message)
{
    (void)message;
    *(bool *)ctx = true;
}

static void visit(struct server *srv, struct visit *v)
{
    pthread_t thread;
    bool done = false;

    v->addr = srv->addr;
    list_init(&v->message);
    assert_int_equal(loop_mbox_new(srv->loop, visit_done, &done, &v->done), 0);
    assert_int_equal(pthread_create(&thread, NULL, visit_run, v), 0);
    while (!done) {
        (void)loop_turn(srv->loop, true);
    }
    assert_int_equal(pthread_join(thread, NULL), 0);
    loop_mbox_free(v->done);
}

static SSL_CTX *visitor(void)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());

    assert_int_equal(SSL_CTX_use_certificate_chain_file(ctx, files.client_cert), 1);
    assert_int_equal(SSL_CTX_use_PrivateKey_file(ctx, files.client_key, SSL_FILETYPE_PEM), 1);
    return ctx;
}

static const int protocols[] = {TLS1_2_VERSION, TLS1_3_VERSION};

/* Also: an error that the handler leaves behind is not the connection's. */
TEST(long_answers_in_short_records)
{
    struct tls_options o = server_options();
    struct tls_context *tls;
    SSL_CTX *ctx = visitor();
    struct server srv;

    assert_int_equal(tls_context_new_server(&o, &tls, NULL), 0);
    server_start(&srv, tls);
    for (size_t i = 0; i < 2 * ARRAY_LEN(protocols); i++) {
        struct visit v = {.ctx = ctx,
                          .protocol = protocols[i / 2],
                          .n_messages = 3,
                          .fragment = i % 2 == 0 ? 0 : TLSEXT_max_fragment_length_512};

        visit(&srv, &v);
        assert_int_equal(v.received, (size_t)v.n_messages * ANSWER_BYTES);
        SSL_SESSION_free(v.session);
    }
    server_stop(&srv);
    tls_context_free(tls);
    SSL_CTX_free(ctx);
}

/* Valgrind takes its time to shake hands. */
static long slowness(void)
{
    const char *slow = getenv("KEELSON_SLOW");

    return slow == NULL ? 1 : strtol(slow, NULL, 10);
}

/* The connection ends with the certificate, and no new one begins with its session. */
TEST(an_expired_certificate_is_no_use)
{
    long life_s = 3 * slowness();
    struct tls_options o = server_options();
    struct tls_context *tls;
    struct server srv;

    o.require_peer_cert = true;
    assert_int_equal(tls_context_new_server(&o, &tls, NULL), 0);
    server_start(&srv, tls);
    for (size_t i = 0; i < ARRAY_LEN(protocols); i++) {
        struct visit v = {.protocol = protocols[i], .n_messages = 1};

        client_certificate("alice", "DNS:alice.example", NULL, life_s);
        v.ctx = visitor();
        visit(&srv, &v);
        assert_int_equal(v.received, ANSWER_BYTES);
        assert_non_null(v.session);
        v.n_messages = 0;
        visit(&srv, &v);
        assert_true(v.ended);
        assert_int_equal(srv.err, KVS_E_TLS);
        assert_non_null(strstr(srv.text, "expired"));
        v.n_messages = 1;
        v.received = 0;
        visit(&srv, &v);
        assert_int_equal(v.received, 0);
        assert_false(v.resumed);
        SSL_SESSION_free(v.session);
        SSL_CTX_free(v.ctx);
    }
    server_stop(&srv);
    tls_context_free(tls);
    client_certificate("alice", "DNS:alice.example,IP:10.1.2.3", NULL, 86400);
}

/* They have a CA of their own, and are no users; the other way round neither. */
TEST(front_proxies_are_known_apart)
{
    struct tls_options o = server_options();
    struct tls_files proxies;
    struct tls_context *tls;
    struct server srv;

    tls_files_init(&proxies);
    o.proxy_ca_file = proxies.ca;
    o.admit_unverified = true;
    assert_int_equal(tls_context_new_server(&o, &tls, NULL), 0);
    server_start(&srv, tls);
    for (size_t i = 0; i < 2 * ARRAY_LEN(protocols); i++) {
        struct visit v = {.protocol = protocols[i / 2], .n_messages = 1};
        bool is_proxy = i % 2 == 0;

        client_certificate("alice", "DNS:alice.example", is_proxy ? &proxies : NULL, 86400);
        v.ctx = visitor();
        visit(&srv, &v);
        assert_int_equal(v.received, ANSWER_BYTES);
        assert_int_equal(v.authorities, 2);
        assert_int_equal(srv.is_proxy, is_proxy);
        assert_int_equal(srv.verified, !is_proxy);
        SSL_SESSION_free(v.session);
        SSL_CTX_free(v.ctx);
    }
    server_stop(&srv);
    tls_context_free(tls);
    tls_files_fini(&proxies);
    client_certificate("alice", "DNS:alice.example,IP:10.1.2.3", NULL, 86400);
}

/* Its connection ends, too, although it is not a user's. */
TEST(an_expired_proxy_is_none)
{
    struct tls_options o = server_options();
    struct visit v = {.protocol = TLS1_3_VERSION};
    struct tls_files proxies;
    struct tls_context *tls;
    struct server srv;

    tls_files_init(&proxies);
    o.proxy_ca_file = proxies.ca;
    o.admit_unverified = true;
    assert_int_equal(tls_context_new_server(&o, &tls, NULL), 0);
    server_start(&srv, tls);
    client_certificate("proxy", "DNS:proxy.example", &proxies, 3 * slowness());
    v.ctx = visitor();
    visit(&srv, &v);
    assert_true(srv.is_proxy);
    assert_true(v.ended);
    assert_non_null(strstr(srv.text, "expired"));
    SSL_SESSION_free(v.session);
    v.session = NULL;
    v.n_messages = 1;
    visit(&srv, &v);
    assert_int_equal(v.received, ANSWER_BYTES); /* let in, for there are tokens */
    assert_false(srv.is_proxy);
    SSL_SESSION_free(v.session);
    SSL_CTX_free(v.ctx);
    server_stop(&srv);
    tls_context_free(tls);
    tls_files_fini(&proxies);
    client_certificate("alice", "DNS:alice.example,IP:10.1.2.3", NULL, 86400);
}

/* ---- what is read ---- */

static unsigned n_system_reads;

int __real_SSL_CTX_set_default_verify_paths(SSL_CTX *ctx);
int __wrap_SSL_CTX_set_default_verify_paths(SSL_CTX *ctx);

/* In its place (CMakeLists.txt): it reads the system's CAs. */
int __wrap_SSL_CTX_set_default_verify_paths(SSL_CTX *ctx)
{
    n_system_reads++;
    return __real_SSL_CTX_set_default_verify_paths(ctx);
}

TEST(who_accepts_any_server_reads_no_authorities)
{
    struct tls_options any = {.insecure_skip_verify = true};
    struct tls_options known = {0};
    struct tls_context *tls;

    n_system_reads = 0;
    check_in(NULL, &any);
    assert_int_equal(n_system_reads, 0);
    assert_int_equal(tls_context_new_client(&known, &tls, NULL), 0);
    assert_int_equal(n_system_reads, 1);
    tls_context_free(tls);
}

static void count_accept(void *ctx, struct stream *stream)
{
    ++*(unsigned *)ctx;
    stream_close(stream);
}

TEST(abandoned_connections_get_no_handshake)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct tls_options options = server_options();
    struct server srv = {0};
    struct tls_context *tls;
    unsigned n_accepted = 0;
    int fd = -1;
    char byte;

    assert_int_equal(tls_context_new_server(&options, &tls, NULL), 0);
    assert_int_equal(loop_new(&srv.loop), 0);
    assert_int_equal(net_addr_parse("127.0.0.1:0", &srv.addr), 0);
    assert_int_equal(stream_listen(srv.loop, &srv.addr, tls, NULL, count_accept, &n_accepted,
                                   &srv.listener, NULL),
                     0);
    to.sin_port = htons(listener_port(srv.listener));
    for (int i = 0; i < 100; i++) { /* all but the last give up while they wait */
        if (fd >= 0) {
            assert_int_equal(close(fd), 0);
        }
        fd = socket(AF_INET, SOCK_STREAM, 0);
        assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    }
    while (recv(fd, &byte, 1, MSG_DONTWAIT) != 0) {
        (void)loop_turn(srv.loop, false);
    }
    assert_int_equal(n_accepted, 1);
    assert_int_equal(close(fd), 0);
    while (n_accepted < 5000 && !loop_has_connection_burst(srv.loop)) {
        fd = socket(AF_INET, SOCK_STREAM, 0);
        assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
        while (recv(fd, &byte, 1, MSG_DONTWAIT) != 0) {
            (void)loop_turn(srv.loop, false);
        }
        assert_int_equal(close(fd), 0);
    }
    assert_in_range(n_accepted, 61, 4999); /* only those that stay make a burst */
    server_stop(&srv);
    tls_context_free(tls);
}

int main(void)
{
    int failed;

    tls_files_init(&files);
    failed = tests_run(NULL, NULL);
    tls_files_fini(&files);
    return failed;
}
