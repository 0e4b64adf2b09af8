#include "page.h"

#include <netdb.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/ca_bundle.h"

enum { WAIT_MS = 2000, PAGE_MAX_BYTES = 16 << 20 };

struct address {
    char host[256];
    char port[16];
    bool tls;
};

/* "https://[::1]:2379/", "host:port" */
static bool
address_read(const struct kvs_client_options *options, const char *endpoint, struct address *a)
{
    const char *at = strstr(endpoint, "://");
    const char *colon;
    size_t len;

    a->tls = at != NULL ? strncmp(endpoint, "https", 5) == 0 : options->use_tls;
    at = at != NULL ? at + 3 : endpoint;
    len = strcspn(at, "/");
    colon = memrchr(at, ':', len);
    if (colon == NULL || (size_t)(colon - at) >= sizeof a->host ||
        len - (size_t)(colon - at) > sizeof a->port) {
        return false;
    }
    (void)snprintf(a->port, sizeof a->port, "%.*s", (int)(len - (size_t)(colon - at) - 1),
                   colon + 1);
    (void)snprintf(a->host, sizeof a->host, "%.*s", (int)(colon - at), at);
    if (a->host[0] == '[') {
        memmove(a->host, a->host + 1, strlen(a->host));
        a->host[strcspn(a->host, "]")] = '\0';
    }
    return true;
}

/* Reads and writes of the socket wait no longer than its timeouts. */
static int address_connect(const struct address *a)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const struct timeval wait = {.tv_sec = WAIT_MS / 1000};
    struct addrinfo *list;
    int fd = -1;

    if (getaddrinfo(a->host, a->port, &hints, &list) != 0) {
        return -1;
    }
    for (const struct addrinfo *i = list; i != NULL && fd < 0; i = i->ai_next) {
        fd = socket(i->ai_family, i->ai_socktype | SOCK_CLOEXEC, i->ai_protocol);
        if (fd < 0) {
            continue;
        }
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait);
        if (connect(fd, i->ai_addr, i->ai_addrlen) != 0) {
            (void)close(fd);
            fd = -1;
        }
    }
    freeaddrinfo(list);
    return fd;
}

/* ---- TLS, as the flags have it ---- */

static SSL_CTX *tls_settings(const struct kvs_client_tls *tls)
{
    SSL_CTX *settings = SSL_CTX_new(TLS_client_method());
    const char *ca =
        tls->ca_file != NULL ? tls->ca_file : ca_bundle_path(X509_get_default_cert_dir());
    const char *cert = tls->cert_file;
    bool ok = settings != NULL;

    if (ok && !tls->skip_verify) {
        SSL_CTX_set_verify(settings, SSL_VERIFY_PEER, NULL);
        ok = ca != NULL ? SSL_CTX_load_verify_locations(settings, ca, NULL) == 1
                        : SSL_CTX_set_default_verify_paths(settings) == 1;
    }
    if (ok && cert != NULL) {
        ok = tls->key_file != NULL && SSL_CTX_use_certificate_chain_file(settings, cert) == 1 &&
             SSL_CTX_use_PrivateKey_file(settings, tls->key_file, SSL_FILETYPE_PEM) == 1;
    }
    if (!ok) {
        SSL_CTX_free(settings);
        return NULL;
    }
    return settings;
}

static SSL *tls_connect(SSL_CTX *settings, const struct address *a, int fd)
{
    SSL *tls = SSL_new(settings);

    if (tls == NULL) {
        return NULL;
    }
    /* An address in the certificate is another kind of name. */
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), a->host) != 1 &&
        (SSL_set1_host(tls, a->host) != 1 || SSL_set_tlsext_host_name(tls, a->host) != 1)) {
        SSL_free(tls);
        return NULL;
    }
    if (SSL_set_fd(tls, fd) != 1 || SSL_connect(tls) != 1) {
        SSL_free(tls);
        return NULL;
    }
    return tls;
}

/* ---- the exchange ---- */

static ssize_t stream_read(SSL *tls, int fd, char *to, size_t size)
{
    return tls != NULL ? SSL_read(tls, to, (int)size) : recv(fd, to, size, 0);
}

/* HTTP/1.0: the server closes at the end, and sends no chunks. */
static char *exchange(SSL *tls, int fd, const struct address *a, const char *path)
{
    char request[512];
    int len =
        snprintf(request, sizeof request, "GET %s HTTP/1.0\r\nHost: %s\r\n\r\n", path, a->host);
    char *text = ctl_alloc(1);
    const char *body;
    size_t size = 0;
    ssize_t n = tls != NULL ? SSL_write(tls, request, len) : send(fd, request, (size_t)len, 0);

    while (n > 0 && size < PAGE_MAX_BYTES) {
        text = ctl_realloc(text, size + 65536 + 1);
        n = stream_read(tls, fd, text + size, 65536);
        size += n > 0 ? (size_t)n : 0;
    }
    text[size] = '\0';
    body = strstr(text, "\r\n\r\n");
    if (body == NULL || strncmp(text, "HTTP/1.", 7) != 0 || strncmp(text + 8, " 200", 4) != 0) {
        ctl_free(text);
        return NULL;
    }
    memmove(text, body + 4, strlen(body + 4) + 1);
    return text;
}

char *page_get(const struct ctl *ctl, const char *endpoint, const char *path)
{
    struct kvs_client_options options;

    ctl_client_options(ctl, &options);
    return page_get_as(&options, endpoint, path);
}

char *page_get_as(const struct kvs_client_options *options, const char *endpoint, const char *path)
{
    struct address a;
    SSL_CTX *settings = NULL;
    SSL *tls = NULL;
    char *body = NULL;
    int fd = address_read(options, endpoint, &a) ? address_connect(&a) : -1;

    if (fd < 0) {
        return NULL;
    }
    if (a.tls) {
        settings = tls_settings(&options->tls);
        tls = settings != NULL ? tls_connect(settings, &a, fd) : NULL;
    }
    if (!a.tls || tls != NULL) {
        body = exchange(tls, fd, &a, path);
    }
    SSL_free(tls);
    SSL_CTX_free(settings);
    (void)close(fd);
    return body;
}

double page_metric(const char *page, const char *name, const char *label)
{
    size_t len = strlen(name);
    double sum = 0;

    for (const char *line = page; line != NULL && *line != '\0'; line = strchr(line, '\n')) {
        size_t size;
        const char *value;

        line += *line == '\n';
        size = strcspn(line, "\n");
        if (strncmp(line, name, len) != 0 || (line[len] != ' ' && line[len] != '{')) {
            continue;
        }
        value = memrchr(line, ' ', size);
        if (value != NULL && memmem(line, size, label, strlen(label)) != NULL) {
            sum += strtod(value, NULL);
        }
    }
    return sum;
}
