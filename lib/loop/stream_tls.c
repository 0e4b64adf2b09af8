/* TLS on a stream: OpenSSL never sees the socket. What comes in lies in a memory BIO; what it
 * writes goes straight to where the socket is written from. Plaintext waits in the stream's queue
 * and is encrypted when the socket can take it. */
#include <arpa/inet.h>
#include <errno.h>
#include <openssl/buffer.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/unzeroed.h"
#include "base/view.h"
#include "loop/stream_int.h"
#include "loop/tls_int.h"

enum {
    TLS_RECORD_BYTES = 16 * 1024,
    TLS_CIPHER_HIGH = 112 * 1024, /* encrypt ahead of the socket up to here: seven records */
    TLS_HELLO_MAX = 32 * 1024,    /* real ones have about 2 kB */
    TLS_DEBT_MAX_NS = 50 * 1000 * 1000,
    TLS_SLOW_DEBT_MAX_NS = 800 * 1000 * 1000, /* eight times a turn's handshakes */
    TLS_HANDSHAKE_US = 1000,
    TLS_DECRYPT_US = 4,
    TLS_RECEIVE_US = 4,
    TLS_NAMES_MAX = 64,
    TLS_EXPIRY_CHECK_MS = 60 * 60 * 1000, /* the wall clock may be set meanwhile */
};

/* "h2,http/1.1" -> length-prefixed names. */
static int tls_alpn_wire(struct tls_session *t, const char *alpn)
{
    const char *at = alpn;

    while (at != NULL && *at != '\0') {
        size_t len = strcspn(at, ",");

        if (len == 0 || t->alpn_wire_len + 1 + len > sizeof t->alpn_wire) {
            return KVS_E_INVALID;
        }
        t->alpn_wire[t->alpn_wire_len] = (char)len;
        memcpy(t->alpn_wire + t->alpn_wire_len + 1, at, len);
        t->alpn_wire_len += (unsigned)(1 + len);
        at += len + (at[len] == ',');
    }
    return 0;
}

static int tls_alpn_select_cb(SSL *ssl,
                              const unsigned char **out,
                              unsigned char *out_len,
                              const unsigned char *in,
                              unsigned in_len,
                              void *arg)
{
    struct tls_session *t = SSL_get_app_data(ssl);
    unsigned char *selected;

    (void)arg;
    if (SSL_select_next_proto(&selected, out_len, (const unsigned char *)t->alpn_wire,
                              t->alpn_wire_len, in, in_len) != OPENSSL_NPN_NEGOTIATED) {
        return SSL_TLSEXT_ERR_NOACK;
    }
    *out = selected;
    return SSL_TLSEXT_ERR_OK;
}

static int tls_client_setup(struct tls_session *t, const struct tls_options *o, const char *host)
{
    const char *given = o->server_name != NULL ? o->server_name : host;
    const char *name = *given != '\0' ? given : "localhost"; /* "https://:6443" */
    struct in6_addr ip;
    bool is_ip = inet_pton(AF_INET, name, &ip) == 1 || inet_pton(AF_INET6, name, &ip) == 1;

    SSL_set_connect_state(t->ssl);
    SSL_set_hostflags(t->ssl, TLS_HOST_FLAGS);
    if (t->alpn_wire_len > 0 &&
        SSL_set_alpn_protos(t->ssl, (const unsigned char *)t->alpn_wire, t->alpn_wire_len) != 0) {
        return KVS_E_NOMEM;
    }
    if (is_ip) {
        return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(t->ssl), name) == 1 ? 0 : KVS_E_NOMEM;
    }
    if (SSL_set_tlsext_host_name(t->ssl, name) != 1 || SSL_set1_host(t->ssl, name) != 1) {
        ERR_clear_error();
        return strlen(name) > TLSEXT_MAXLEN_host_name ? KVS_E_TLS : KVS_E_NOMEM;
    }
    return 0;
}

/* --- the BIO that ssl writes to --------------------------------------------------------------- */

static int sink_write(BIO *b, const char *data, int len)
{
    struct tls_session *t = BIO_get_data(b);
    struct buf *to = t->filling ? &t->cipher : &t->aside;

    buf_append(to, data, (size_t)len);
    return to->failed ? -1 : len;
}

static long sink_ctrl(BIO *b, int command, long number, void *pointer)
{
    (void)b;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH; /* it is where it shall be */
}

static BIO *sink_new(struct tls_session *t)
{
    BIO *b;

    t->sink = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "stream");
    if (t->sink == NULL || BIO_meth_set_write(t->sink, sink_write) != 1 ||
        BIO_meth_set_ctrl(t->sink, sink_ctrl) != 1) {
        return NULL;
    }
    b = BIO_new(t->sink);
    if (b != NULL) {
        BIO_set_data(b, t);
        BIO_set_init(b, 1);
    }
    return b;
}

int stream_tls_connected(struct stream *s)
{
    struct tls_session *t = s->tls;
    BIO *out = sink_new(t);

    t->ssl = tls_context_session(t->context);
    t->in = BIO_new(BIO_s_mem());
    if (t->ssl == NULL || t->in == NULL || out == NULL) {
        BIO_free(t->in);
        BIO_free(out);
        return KVS_E_NOMEM;
    }
    SSL_set_bio(t->ssl, t->in, out);
    (void)SSL_set_app_data(t->ssl, t);
    if (t->host != NULL) {
        return tls_client_setup(t, tls_context_options(t->context), t->host);
    }
    SSL_set_accept_state(t->ssl);
    if (t->alpn_wire_len > 0) {
        SSL_CTX_set_alpn_select_cb(SSL_get_SSL_CTX(t->ssl), tls_alpn_select_cb, NULL);
    }
    return 0;
}

int stream_tls_start(struct stream *s,
                     struct tls_context *context,
                     const char *alpn,
                     const char *host)
{
    struct tls_session *t = kvs_calloc(1, sizeof *t);

    if (t == NULL) {
        return KVS_E_NOMEM;
    }
    s->tls = t;
    t->stream = s;
    s->peer.tls = true;
    buf_init(&t->aside);
    buf_init(&t->cipher);
    t->context = tls_context_ref(context);
    t->host = host != NULL ? kvs_strdup(host) : NULL;
    return host != NULL && t->host == NULL ? KVS_E_NOMEM : tls_alpn_wire(t, alpn);
}

void stream_tls_free(struct stream *s)
{
    struct tls_session *t = s->tls;

    if (t == NULL) {
        return;
    }
    loop_timer_stop(&t->expiry);
    SSL_free(t->ssl);
    tls_context_free(t->context);
    BIO_meth_free(t->sink);
    buf_fini(&t->aside);
    buf_fini(&t->cipher);
    buf_fini(&t->plain);
    kvs_free(t->host);
    kvs_free(t->common_name);
    kvs_free(t->uid);
    for (size_t i = 0; i < s->peer.n_dns_names; i++) {
        kvs_free(t->dns_names[i]);
    }
    kvs_free(t->dns_names);
    for (size_t i = 0; i < s->peer.n_organizations; i++) {
        kvs_free(t->organizations[i]);
    }
    kvs_free(t->organizations);
    kvs_free(t);
    s->tls = NULL;
}

/* The alert that says why leaves at once: the stream will not see another flush. */
static void tls_send_alert(struct stream *s)
{
    struct buf *alert = &s->tls->aside;
    uv_buf_t buf;

    if (s->write_len > 0 || s->tls->cipher.len > 0 || s->state == STREAM_CLOSING) {
        return;
    }
    if (alert->len > 0) {
        buf = uv_buf_init((char *)alert->data, (unsigned)alert->len);
        (void)uv_try_write((uv_stream_t *)&s->tcp, &buf, 1); /* best effort */
        buf_clear(alert);
    }
}

/* What OpenSSL says of the call that has just failed. Its queue of errors belongs to the thread,
 * and the next callback may fill it with others. */
static void tls_failure_text(struct stream *s, const char *what, char *text, size_t size)
{
    if (s->tls->refusal != NULL && SSL_get_verify_mode(s->tls->ssl) != SSL_VERIFY_NONE) {
        (void)snprintf(text, size, "%s: %s", what, s->tls->refusal);
        ERR_clear_error();
    } else {
        tls_error_text(text, size, what);
    }
}

/* Looking is several times cheaper than clearing. */
static void tls_clear_errors(void)
{
    if (ERR_peek_error() != 0) {
        ERR_clear_error();
    }
}

static bool tls_is_failure(int why)
{
    return why != SSL_ERROR_NONE && why != SSL_ERROR_WANT_READ && why != SSL_ERROR_WANT_WRITE &&
           why != SSL_ERROR_ZERO_RETURN;
}

static void tls_fail(struct stream *s, const char *what)
{
    char text[sizeof s->text];

    tls_failure_text(s, what, text, sizeof text);
    tls_send_alert(s);
    stream_fail(s, KVS_E_TLS, text);
}

/* ---- who is there ---- */

/* A name with a NUL inside is an attempt to deceive: NULL, as when out of memory. */
static char *tls_copy_string(const ASN1_STRING *from)
{
    unsigned char *utf8 = NULL;
    int len = ASN1_STRING_to_UTF8(&utf8, from);
    char *copy = NULL;

    if (len >= 0 && memchr(utf8, 0, (size_t)len) == NULL) {
        copy = kvs_strndup((const char *)utf8, (size_t)len);
    }
    OPENSSL_free(utf8);
    return copy;
}

static char *tls_copy_ip(const ASN1_OCTET_STRING *ip)
{
    char text[INET6_ADDRSTRLEN];
    int len = ASN1_STRING_length(ip);
    int family = len == 4 ? AF_INET : AF_INET6;

    if ((len != 4 && len != 16) ||
        inet_ntop(family, ASN1_STRING_get0_data(ip), text, sizeof text) == NULL) {
        return NULL;
    }
    return kvs_strdup(text);
}

static void tls_read_fingerprint(struct stream *s, X509 *cert)
{
    static const char digits[] = "0123456789abcdef";
    unsigned char hash[32];
    unsigned len = 0;

    if (X509_digest(cert, EVP_sha256(), hash, &len) != 1 || len != sizeof hash) {
        return;
    }
    for (size_t i = 0; i < sizeof hash; i++) {
        s->tls->fingerprint[2 * i] = digits[hash[i] >> 4];
        s->tls->fingerprint[2 * i + 1] = digits[hash[i] & 15];
    }
    s->peer.fingerprint = s->tls->fingerprint;
}

static void tls_read_expiry(struct stream *s, X509 *cert)
{
    struct tm end;

    if (ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end) == 1) {
        s->peer.not_after_s = timegm(&end);
    }
}

static void tls_read_common_name(struct stream *s, X509 *cert)
{
    const ASN1_STRING *name = tls_common_name(cert);

    if (name != NULL) {
        s->tls->common_name = tls_copy_string(name);
        s->peer.common_name = s->tls->common_name;
    }
}

static void tls_read_organizations(struct stream *s, X509 *cert)
{
    X509_NAME *subject = X509_get_subject_name(cert);
    int at = -1;

    s->tls->organizations = kvs_calloc(TLS_NAMES_MAX, sizeof(char *));
    while (s->tls->organizations != NULL && s->peer.n_organizations < TLS_NAMES_MAX &&
           (at = X509_NAME_get_index_by_NID(subject, NID_organizationName, at)) >= 0) {
        char *text = tls_copy_string(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));

        if (text != NULL) {
            s->tls->organizations[s->peer.n_organizations++] = text;
        }
    }
    s->peer.organizations = (const char *const *)s->tls->organizations;
}

static void tls_read_uid(struct stream *s, X509 *cert)
{
    X509_NAME *subject = X509_get_subject_name(cert);
    ASN1_OBJECT *type = OBJ_txt2obj("1.3.6.1.4.1.57683.2", 1);
    int at = type == NULL ? -1 : X509_NAME_get_index_by_OBJ(subject, type, -1);

    if (at >= 0 && X509_NAME_get_index_by_OBJ(subject, type, at) < 0) {
        s->tls->uid = tls_copy_string(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    }
    s->peer.uid = at >= 0 && s->tls->uid == NULL ? "" : s->tls->uid;
    ASN1_OBJECT_free(type);
}

static void tls_read_names(struct stream *s, X509 *cert)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    int n = names != NULL ? sk_GENERAL_NAME_num(names) : 0;

    n = n < TLS_NAMES_MAX ? n : TLS_NAMES_MAX;
    s->tls->dns_names = n > 0 ? kvs_calloc((size_t)n, sizeof(char *)) : NULL;
    for (int i = 0; s->tls->dns_names != NULL && i < n; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        char *text = NULL;

        if (name->type == GEN_DNS) {
            text = tls_copy_string(name->d.dNSName);
        } else if (name->type == GEN_IPADD) {
            text = tls_copy_ip(name->d.iPAddress);
        }
        if (text != NULL) {
            s->tls->dns_names[s->peer.n_dns_names++] = text;
        }
    }
    s->peer.dns_names = (const char *const *)s->tls->dns_names;
    GENERAL_NAMES_free(names);
}

static void tls_read_peer(struct stream *s)
{
    struct tls_session *t = s->tls;
    X509 *cert = SSL_get1_peer_certificate(t->ssl);
    const unsigned char *alpn;
    unsigned alpn_len;

    SSL_get0_alpn_selected(t->ssl, &alpn, &alpn_len);
    if (alpn_len < sizeof t->alpn) {
        memcpy(t->alpn, alpn != NULL ? alpn : (const unsigned char *)"", alpn_len);
        t->alpn[alpn_len] = '\0';
    }
    s->peer.alpn = t->alpn;
    if (cert == NULL) {
        return;
    }
    s->peer.verified = SSL_get_verify_mode(t->ssl) != SSL_VERIFY_NONE &&
                       SSL_get_verify_result(t->ssl) == X509_V_OK;
    tls_read_fingerprint(s, cert);
    tls_read_expiry(s, cert);
    tls_read_common_name(s, cert);
    tls_read_organizations(s, cert);
    tls_read_uid(s, cert);
    tls_read_names(s, cert);
    X509_free(cert);
}

static void tls_expiry_cb(struct loop_timer *timer);

static void tls_watch_expiry(struct tls_session *t)
{
    time_t now = time(NULL);
    uint64_t left_ms = t->expires_at >= now ? (uint64_t)(t->expires_at - now + 1) * 1000 : 0;

    loop_timer_start(&t->expiry, left_ms < TLS_EXPIRY_CHECK_MS ? left_ms : TLS_EXPIRY_CHECK_MS);
}

static void tls_expiry_cb(struct loop_timer *timer)
{
    struct tls_session *t = container_of(timer, struct tls_session, expiry);

    if (time(NULL) > t->expires_at) {
        stream_fail(t->stream, KVS_E_TLS, "the client's certificate has expired");
    } else {
        tls_watch_expiry(t);
    }
}

/* Who got in by a certificate stays as long as that would let him in. */
static void tls_limit_client(struct stream *s)
{
    struct tls_session *t = s->tls;
    time_t as_proxy = tls_verify_proxy(t->context, t->ssl);

    s->peer.is_proxy = as_proxy != 0;
    if (SSL_is_server(t->ssl) != 1 || (!s->peer.verified && !s->peer.is_proxy)) {
        return;
    }
    t->expires_at = s->peer.verified ? tls_verify_expiry(t->ssl) : as_proxy;
    loop_timer_init(s->loop, &t->expiry, tls_expiry_cb);
    tls_watch_expiry(t);
}

/* ---- bytes ---- */

static void tls_charge_handshake(struct loop *l, uint64_t used_ns)
{
    uint64_t now_ns = clock_ns(loop_clock(l));
    uint64_t begun_ns = now_ns - used_ns;
    uint64_t from_ns = l->handshakes_until_ns > begun_ns ? l->handshakes_until_ns : begun_ns;
    uint64_t until_ns = from_ns + (l->slows_handshakes ? 8 : 2) * used_ns;
    uint64_t latest_ns = now_ns + (l->slows_handshakes ? TLS_SLOW_DEBT_MAX_NS : TLS_DEBT_MAX_NS);

    l->handshakes_until_ns = until_ns < latest_ns ? until_ns : latest_ns;
}

/* Like tls_decrypt, this touches only the stream. */
static void tls_handshake_compute(struct stream *s)
{
    struct tls_session *t = s->tls;

    ERR_clear_error();
    t->why = SSL_get_error(t->ssl, SSL_do_handshake(t->ssl));
    t->why = t->why == SSL_ERROR_ZERO_RETURN ? SSL_ERROR_SSL : t->why;
    if (t->why == SSL_ERROR_NONE) {
        tls_read_peer(s);
    } else if (tls_is_failure(t->why)) {
        tls_failure_text(s, "TLS handshake", s->text, sizeof s->text);
    }
}

static void tls_end_if_over(struct stream *s)
{
    char text[sizeof s->text];

    if (s->tls->why == SSL_ERROR_ZERO_RETURN) {
        stream_fail(s, 0, "end of file");
    } else if (tls_is_failure(s->tls->why)) {
        memcpy(text, s->text, sizeof text);
        tls_send_alert(s);
        stream_fail(s, KVS_E_TLS, text);
    }
}

static void tls_handshake_finish(struct stream *s)
{
    stream_mark_dirty(s);
    if (s->tls->why == SSL_ERROR_NONE) {
        tls_limit_client(s);
        stream_opened(s);
    }
    tls_end_if_over(s);
}

void stream_tls_handshake(struct stream *s)
{
    uint64_t begun_ns = clock_ns(loop_clock(s->loop));

    tls_handshake_compute(s);
    if (SSL_is_server(s->tls->ssl) == 1) {
        tls_charge_handshake(s->loop, clock_ns(loop_clock(s->loop)) - begun_ns);
    }
    tls_handshake_finish(s);
}

/* Returns how much. `why` is SSL_ERROR_NONE if there may be more, else OpenSSL's reason. */
static size_t tls_decrypt(struct stream *s, uint8_t *to, size_t room)
{
    struct tls_session *t = s->tls;
    size_t len = 0;

    t->why = SSL_ERROR_NONE;
    while (len < room && t->why == SSL_ERROR_NONE) {
        int n;

        tls_clear_errors();
        n = SSL_read(t->ssl, to + len, (int)(room - len));
        if (n <= 0) {
            t->why = SSL_get_error(t->ssl, n);
            break;
        }
        len += (size_t)n;
        if (BIO_pending(t->in) == 0 && SSL_has_pending(t->ssl) == 0) {
            t->why = SSL_ERROR_WANT_READ;
        }
    }
    if (tls_is_failure(t->why)) {
        tls_failure_text(s, "TLS", s->text, sizeof s->text);
    }
    return len;
}

/* OpenSSL allocates what the header of a ClientHello announces, up to 128 KiB, before any of it has
 * come. That header follows the first record's, unless the record is too short for it. */
static bool tls_hello_is_too_long(struct tls_session *t, const uint8_t *data, size_t len)
{
    const uint8_t *h = t->head;

    if (t->head_len == sizeof t->head || SSL_is_server(t->ssl) != 1) {
        return false;
    }
    for (size_t i = 0; i < len && t->head_len < sizeof t->head; i++) {
        t->head[t->head_len++] = data[i];
    }
    return t->head_len == sizeof t->head && h[0] == SSL3_RT_HANDSHAKE &&
           ((h[3] << 8 | h[4]) < 4 || (h[6] << 16 | h[7] << 8 | h[8]) > TLS_HELLO_MAX);
}

/* A memory BIO never shrinks by itself, and there are many streams. */
static void tls_release_input(struct tls_session *t)
{
    BUF_MEM *memory = NULL;

    (void)BIO_get_mem_ptr(t->in, &memory);
    if (memory != NULL && memory->length == 0 && memory->max > TLS_KEPT_BYTES) {
        memory = BUF_MEM_new();
        if (memory != NULL) {
            (void)BIO_set_mem_buf(t->in, memory, BIO_CLOSE);
        }
    }
}

/* All that has come, then what became of the connection. The ciphertext has left the loop's buffer.
 */
static void tls_deliver(struct stream *s)
{
    struct tls_session *t = s->tls;

    if (s->state != STREAM_READY) {
        return;
    }
    if (t->plain.len > 0) {
        s->ops->on_data(s->ctx, buf_view(&t->plain));
    }
    buf_fini(&t->plain);
    while (s->state == STREAM_READY && t->why == SSL_ERROR_NONE) {
        uint8_t *plain = loop_read_begin(s->loop);
        size_t len = tls_decrypt(s, plain, READ_BUFFER_BYTES);

        loop_read_limit(s->loop, len);
        if (len > 0) {
            s->ops->on_data(s->ctx, view_make(plain, len));
        }
        loop_read_limit(s->loop, 0);
    }
    tls_end_if_over(s);
    if (s->state != STREAM_CLOSING) {
        tls_release_input(t);
    }
    if (t->aside.len > 0) {
        stream_mark_dirty(s); /* a key update, an alert */
    }
}

static void tls_take_input(struct stream *s)
{
    s->tls->why = SSL_ERROR_NONE;
    if (s->state == STREAM_HANDSHAKE) {
        stream_tls_handshake(s);
    }
    tls_deliver(s);
}

void stream_tls_catch_up(struct stream *s)
{
    if (s->tls != NULL && loop_job_cancel(&s->tls->job)) {
        tls_take_input(s);
    }
}

static void tls_job_run(struct loop_job *j)
{
    struct tls_session *t = container_of(j, struct tls_session, job);

    if (t->stream->state == STREAM_HANDSHAKE) {
        tls_handshake_compute(t->stream);
    } else if (buf_reserve(&t->plain, BIO_ctrl_pending(t->in)) != NULL) {
        size_t room = t->plain.capacity - t->plain.len;

        t->plain.len += tls_decrypt(t->stream, buf_reserve(&t->plain, room), room);
    }
}

bool stream_tls_job_is_handshake(const struct list *node)
{
    const struct loop_job *j = container_of(node, const struct loop_job, node);

    return j->run == tls_job_run && j->cost_us == TLS_HANDSHAKE_US;
}

static void tls_job_done(struct loop_job *j)
{
    struct stream *s = container_of(j, struct tls_session, job)->stream;
    unsigned n_threads = loop_workers_stats(s->loop).n_started + 1;

    if (s->state == STREAM_HANDSHAKE && !j->has_run) {
        loop_job_put_off(s->loop, j);
    } else if (s->state == STREAM_HANDSHAKE) {
        tls_charge_handshake(s->loop, j->cpu_ns / n_threads);
        tls_handshake_finish(s);
    }
    tls_deliver(s);
}

/* Leaves the input to the turn's batch. Not while more keeps coming: the owner may want a pause. */
static bool tls_defer_input(struct stream *s, size_t len)
{
    struct tls_session *t = s->tls;
    bool is_handshake = s->state == STREAM_HANDSHAKE;

    if (s->loop->workers == NULL || loop_job_cancel(&t->job) || len == READ_BUFFER_BYTES ||
        SSL_is_server(t->ssl) != 1 || (is_handshake && tls_context_has_named(t->context))) {
        return false;
    }
    t->why = SSL_ERROR_NONE;
    t->job = (struct loop_job){.run = tls_job_run,
                               .done = tls_job_done,
                               .cost_us = is_handshake ? TLS_HANDSHAKE_US : TLS_DECRYPT_US,
                               .is_metered = is_handshake};
    loop_job_post(s->loop, &t->job);
    return true;
}

static void tls_receive_run(struct loop_job *j)
{
    struct tls_session *t = container_of(j, struct tls_session, job);
    struct stream *s = t->stream;
    KVS_UNZEROED uint8_t data[READ_BUFFER_BYTES];
    uv_os_fd_t fd;
    int n;

    t->received = 0;
    if (s->state != STREAM_READY || s->paused || uv_fileno((uv_handle_t *)&s->tcp, &fd) != 0) {
        return;
    }
    n = (int)recv(fd, data, sizeof data, MSG_DONTWAIT);
    if (n > 0) {
        t->received = BIO_write(t->in, data, n) == n ? n : UV_ENOMEM;
        t->why = SSL_ERROR_NONE;
        tls_job_run(j);
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        t->received = n == 0 ? UV_EOF : uv_translate_sys_error(errno);
    }
}

static void tls_receive_done(struct loop_job *j)
{
    struct tls_session *t = container_of(j, struct tls_session, job);

    if (!j->has_run) {
        tls_receive_run(j);
    }
    t->is_bulk = t->received == READ_BUFFER_BYTES;
    if (t->received > 0) {
        t->stream->loop->totals.received_bytes += (uint64_t)t->received;
        tls_deliver(t->stream);
    } else if (t->received < 0) {
        stream_read_failed(t->stream, t->received);
    }
}

/* A job reads once per turn, which is too little for an upload. */
bool stream_tls_defer_read(struct stream *s)
{
    struct tls_session *t = s->tls;

    if (t == NULL || s->loop->workers == NULL || s->state != STREAM_READY || t->host != NULL ||
        t->is_bulk || loop_job_is_posted(&t->job)) {
        return false;
    }
    t->job = (struct loop_job){.run = tls_receive_run,
                               .done = tls_receive_done,
                               .cost_us = TLS_RECEIVE_US + TLS_DECRYPT_US};
    loop_job_post(s->loop, &t->job);
    return true;
}

void stream_tls_input(struct stream *s, const uint8_t *data, size_t len)
{
    kvs_assert(len <= READ_BUFFER_BYTES);
    s->tls->is_bulk = len == READ_BUFFER_BYTES;
    if (tls_hello_is_too_long(s->tls, data, len)) {
        stream_fail(s, KVS_E_TLS, "TLS handshake: the ClientHello is too long");
        return;
    }
    if (BIO_write(s->tls->in, data, (int)len) != (int)len) {
        stream_fail(s, KVS_E_NOMEM, "out of memory");
        return;
    }
    if (!tls_defer_input(s, len)) {
        tls_take_input(s);
    }
}

/* What was written while nobody could send it goes first. */
static bool tls_take_aside(struct stream *s)
{
    struct tls_session *t = s->tls;

    if (t->aside.len == 0 && !t->aside.failed) {
        return true;
    }
    buf_append_view(&t->cipher, buf_view(&t->aside));
    if (t->cipher.failed || t->aside.failed) {
        stream_fail(s, KVS_E_NOMEM, "out of memory");
        return false;
    }
    buf_fini(&t->aside); /* seldom needed, and there are many streams */
    buf_init(&t->aside);
    return true;
}

/* A record into `cipher`. The sink takes everything, so there is no partial write to go on with. */
static bool tls_write(struct tls_session *t, const uint8_t *data, size_t len)
{
    bool ok;

    tls_clear_errors();
    t->filling = true;
    ok = SSL_write(t->ssl, data, (int)len) == (int)len;
    t->filling = false;
    return ok;
}

bool stream_tls_encrypt(struct stream *s, size_t *offset)
{
    KVS_UNZEROED uint8_t record[TLS_RECORD_BYTES];
    bool ok = true;

    /* Doubling would reach the size at which malloc maps fresh pages each time. */
    if (s->out.bytes - *offset > TLS_RECORD_BYTES && s->tls->cipher.data == NULL) {
        size_t room = TLS_CIPHER_HIGH + TLS_RECORD_BYTES / 2;

        s->tls->cipher.data = kvs_malloc(room);
        s->tls->cipher.capacity = s->tls->cipher.data == NULL ? 0 : room;
    }
    while (ok && *offset < s->out.bytes && s->tls->cipher.len < TLS_CIPHER_HIGH) {
        struct kvs_view plain = stream_queue_read(&s->out, *offset, record, sizeof record);

        ok = tls_write(s->tls, plain.data, plain.len);
        *offset += plain.len;
    }
    return ok;
}

bool stream_tls_fill(struct stream *s)
{
    size_t n_encrypted = 0;

    kvs_assert(s->write_len == 0);
    if (!tls_take_aside(s)) {
        return false;
    }
    if (s->state >= STREAM_READY && s->tls->cipher.len < TLS_KEPT_BYTES &&
        !stream_tls_encrypt(s, &n_encrypted)) {
        tls_fail(s, "TLS");
        return false;
    }
    if (n_encrypted > 0) {
        stream_queue_consume(&s->out, n_encrypted);
    }
    return true;
}

bool stream_tls_shutdown(struct stream *s)
{
    if ((SSL_get_shutdown(s->tls->ssl) & SSL_SENT_SHUTDOWN) != 0) {
        return false;
    }
    (void)SSL_shutdown(s->tls->ssl);
    ERR_clear_error();
    return true;
}
