/* A byte of options, and the DER of a certificate request or of a client's certificate. Either gets
 * the client's key and a new signature, since a changed one would be refused at once. A request
 * never yields a CA, and a server trusts only what its CA has signed. */
#include "input.h"

#include <openssl/err.h>

#include "authority.h"
#include "kube/access/pki/signing.h"
#include "loop/stream.h"
#include "loop/tls.h"

enum { IS_BY_CA = 1, IS_STRICT = 2 };

static struct {
    struct authority ca;
    struct authority client; /* has the same name */
    struct loop *loop;
    struct listener *listeners[2];
    struct tls_context *contexts[2];
    struct stream *accepted;
    unsigned options;
    unsigned n_closed;
} world;

static struct kvs_view text_of(BIO *memory)
{
    char *text = NULL;
    long len = BIO_get_mem_data(memory, &text);

    return view_make(text, (size_t)len);
}

/* --- requests --------------------------------------------------------------------------------- */

static void check_issued(struct kvs_view pem)
{
    BIO *text = BIO_new_mem_buf(pem.data, (int)pem.len);
    X509 *cert = PEM_read_bio_X509(text, NULL, NULL, NULL);

    kvs_assert(cert != NULL && X509_check_ca(cert) == 0);
    X509_free(cert);
    BIO_free(text);
}

static void check_request(struct kvs_view pem)
{
    static const char *const signers[] = {"kubernetes.io/kubelet-serving",
                                          "kubernetes.io/kube-apiserver-client-kubelet",
                                          "kubernetes.io/kube-apiserver-client"};
    size_t which = world.options % ARRAY_LEN(signers);
    const struct kvs_view usages[] = {view_str("digital signature"),
                                      view_str(which == 0 ? "server auth" : "client auth")};
    const struct kube_pki_request request = {view_str(signers[which]), pem, usages,
                                             ARRAY_LEN(usages), 600};
    BUF(user);
    BUF(cert);

    if (kube_pki_check_request(pem, NULL) != 0) {
        return;
    }
    if ((which == 0 ? kube_pki_serving_request : kube_pki_node_request)(&request, &user) == 0) {
        kvs_assert(view_starts_with(buf_view(&user), "system:node:") &&
                   kube_pki_check_client(pem, NULL) == 0);
        kvs_assert(which == 0 || kube_pki_request_is_for(pem, buf_view(&user)));
    }
    if (kube_pki_sign(world.ca.file, world.ca.file, &request, &cert, NULL) == 0) {
        check_issued(buf_view(&cert));
    }
}

/* --- handshakes ------------------------------------------------------------------------------- */

static void on_open(void *ctx)
{
    const struct stream_peer *peer = stream_peer(world.accepted);

    (void)ctx;
    kvs_assert((world.options & IS_BY_CA) != 0 || (!peer->verified && !peer->is_proxy));
    kvs_assert((world.options & IS_STRICT) == 0 ||
               (peer->verified && strcmp(peer->common_name, "user") == 0));
    stream_close(world.accepted);
}

static void on_data(void *ctx, struct kvs_view data)
{
    (void)ctx;
    kvs_assert(data.len == 0);
}

static void on_close(void *ctx, int err, const char *text)
{
    (void)ctx;
    kvs_assert(err != KVS_E_CONNECT && text != NULL);
    world.n_closed++;
}

static void on_accept(void *ctx, struct stream *s)
{
    static const struct stream_ops ops = {
        .on_open = on_open, .on_data = on_data, .on_close = on_close};

    world.accepted = s;
    stream_set_ops(s, &ops, ctx);
}

static void check_handshake(const char *pem)
{
    static const struct stream_ops ops = {.on_data = on_data, .on_close = on_close};
    const struct tls_options options = {
        .cert_text = pem, .key_file = world.client.file, .insecure_skip_verify = true};
    const struct net_addr server = {
        .host = "127.0.0.1",
        .port = listener_port(world.listeners[(world.options & IS_STRICT) != 0])};
    struct tls_context *tls;
    struct stream *s;

    if (tls_context_new_client(&options, &tls, NULL) == 0) {
        kvs_assert(stream_connect(world.loop, &server, tls, NULL, &ops, NULL, &s) == 0);
        for (world.n_closed = 0; world.n_closed < 2;) {
            (void)loop_turn(world.loop, false);
        }
        tls_context_free(tls);
    }
}

/* One server is configured like the API server, and the other like a store that checks names. */
static void world_open(void)
{
    const struct net_addr any_port = {.host = "127.0.0.1"};
    struct tls_options options[] = {
        {.admit_unverified = true, .proxy_ca_file = world.ca.file},
        {.require_peer_cert = true, .allowed_cn = "user", .allowed_hostname = "a.test,10.0.0.1"}};

    authority_init(&world.ca);
    authority_init(&world.client);
    kvs_assert(loop_new(&world.loop) == 0);
    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        options[i].cert_file = options[i].key_file = options[i].ca_file = world.ca.file;
        kvs_assert(tls_context_new_server(&options[i], &world.contexts[i], NULL) == 0);
        kvs_assert(stream_listen(world.loop, &any_port, world.contexts[i], NULL, on_accept, NULL,
                                 &world.listeners[i], NULL) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view der = view_make(data, size);
    unsigned options = take_byte(&der);
    X509_REQ *request = d2i_X509_REQ(NULL, &(const uint8_t *){der.data}, (long)der.len);
    X509 *cert = d2i_X509(NULL, &(const uint8_t *){der.data}, (long)der.len);
    BIO *pem = BIO_new(BIO_s_mem());

    ERR_clear_error();
    if (world.loop == NULL) {
        world_open();
    }
    world.options = options;
    if (request != NULL && X509_REQ_set_pubkey(request, world.client.key) &&
        X509_REQ_sign(request, world.client.key, EVP_sha256()) > 0 &&
        PEM_write_bio_X509_REQ(pem, request)) {
        check_request(text_of(pem));
    } else if (cert != NULL && X509_set_pubkey(cert, world.client.key) &&
               X509_sign(cert, (options & IS_BY_CA) != 0 ? world.ca.key : world.client.key,
                         EVP_sha256()) > 0 &&
               PEM_write_bio_X509(pem, cert) && BIO_write(pem, "", 1) == 1) {
        check_handshake(text_of(pem).data);
    }
    BIO_free(pem);
    X509_free(cert);
    X509_REQ_free(request);
    return 0;
}
