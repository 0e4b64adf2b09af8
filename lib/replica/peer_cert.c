/* Whether a certificate fits the address that its member connects from, as etcd has it: one of its
 * alternative names is that address or a host with that address; one without names fits anywhere.
 * Whoever steals a member's certificate cannot use it elsewhere. */
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/among.h"
#include "base/view.h"
#include "replica/peer_transport_int.h"

/* Names are looked up on a worker, which outlives the connection if it has to. */
struct peer_cert_check {
    struct loop_work work;
    struct peer_conn *conn; /* NULL: gone meanwhile */
    struct peer_transport *t;
    struct rcbuf *hello; /* is answered afterwards */
    struct sockaddr_storage address;
    socklen_t address_len;
    char **hosts;
    size_t n_hosts;
    bool fits;
};

/* "127.0.0.1:4711" or "[::1]:4711" without the port. */
static struct kvs_view cert_remote_host(const char *address)
{
    size_t end = (size_t)(strrchr(address, ':') - address);

    return address[0] == '[' ? view_make(address + 1, end - 2) : view_make(address, end);
}

static bool cert_has_address(const struct stream_peer *peer)
{
    struct kvs_view host = cert_remote_host(peer->address);

    return view_is_among(host, peer->dns_names, peer->n_dns_names);
}

/* "*.example" stands for every host below. */
static bool cert_host_matches(const char *pattern, const char *host)
{
    size_t len = strlen(host);
    size_t tail = strlen(pattern) - 1;

    if (strncmp(pattern, "*.", 2) != 0) {
        return strcasecmp(pattern, host) == 0;
    }
    return len > tail && strcasecmp(host + len - tail, pattern + 1) == 0;
}

static bool cert_address_has_host(const struct peer_cert_check *c)
{
    char host[NI_MAXHOST];

    if (getnameinfo((const struct sockaddr *)&c->address, c->address_len, host, sizeof host, NULL,
                    0, NI_NAMEREQD) != 0) {
        return false;
    }
    for (size_t i = 0; i < c->n_hosts; i++) {
        if (cert_host_matches(c->hosts[i], host)) {
            return true;
        }
    }
    return false;
}

static bool cert_host_has_address(const struct peer_cert_check *c, const char *host)
{
    struct addrinfo hints = {.ai_family = c->address.ss_family, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    bool same = false;

    if (strncmp(host, "*.", 2) == 0 || getaddrinfo(host, NULL, &hints, &found) != 0) {
        return false;
    }
    for (struct addrinfo *a = found; a != NULL && !same; a = a->ai_next) {
        same =
            a->ai_addrlen == c->address_len && memcmp(a->ai_addr, &c->address, c->address_len) == 0;
    }
    freeaddrinfo(found);
    return same;
}

static void cert_run(struct loop_work *w)
{
    struct peer_cert_check *c = container_of(w, struct peer_cert_check, work);

    c->fits = cert_address_has_host(c);
    for (size_t i = 0; i < c->n_hosts && !c->fits; i++) {
        c->fits = cert_host_has_address(c, c->hosts[i]);
    }
}

static void cert_check_free(struct peer_cert_check *c)
{
    for (size_t i = 0; i < c->n_hosts; i++) {
        kvs_free(c->hosts[i]);
    }
    kvs_free(c->hosts);
    rcbuf_unref(c->hello);
    kvs_free(c);
}

static void cert_done(struct loop_work *w)
{
    struct peer_cert_check *c = container_of(w, struct peer_cert_check, work);
    struct peer_conn *conn = c->conn;

    if (conn != NULL) {
        conn->cert_check = NULL;
        conn->cert_fits = c->fits;
        peer_conn_checked(conn, c->hello);
    }
    cert_check_free(c);
}

/* The address as getaddrinfo gives it, with port 0. False: not one (it always is). */
static bool cert_set_address(struct peer_cert_check *c, struct kvs_view host)
{
    struct sockaddr_in *in = (struct sockaddr_in *)&c->address;
    struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)&c->address;
    char text[INET6_ADDRSTRLEN];

    (void)snprintf(text, sizeof text, "%.*s", (int)host.len, (const char *)host.data);
    if (inet_pton(AF_INET, text, &in->sin_addr) == 1) {
        in->sin_family = AF_INET;
        c->address_len = sizeof *in;
        return true;
    }
    in6->sin6_family = AF_INET6;
    c->address_len = sizeof *in6;
    return inet_pton(AF_INET6, text, &in6->sin6_addr) == 1;
}

static int cert_copy_hosts(struct peer_cert_check *c, const struct stream_peer *peer)
{
    c->hosts = kvs_calloc(peer->n_dns_names, sizeof *c->hosts);
    for (size_t i = 0; c->hosts != NULL && i < peer->n_dns_names; i++) {
        c->hosts[i] = kvs_strdup(peer->dns_names[i]);
        if (c->hosts[i] == NULL) {
            return KVS_E_NOMEM;
        }
        c->n_hosts++;
    }
    return c->hosts != NULL ? 0 : KVS_E_NOMEM;
}

int peer_cert_check(struct peer_conn *conn, struct rcbuf *hello)
{
    const struct stream_peer *peer = stream_peer(conn->stream);
    struct peer_cert_check *c;
    int err;

    conn->cert_fits = !conn->t->check_address || peer->n_dns_names == 0 || cert_has_address(peer);
    if (conn->cert_fits) {
        return 0;
    }
    c = kvs_calloc(1, sizeof *c);
    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    c->work = (struct loop_work){cert_run, cert_done};
    c->conn = conn;
    c->hello = rcbuf_ref(hello);
    err = cert_set_address(c, cert_remote_host(peer->address)) ? cert_copy_hosts(c, peer)
                                                               : KVS_E_ADDRESS;
    if (err == 0) {
        err = loop_work_submit(conn->t->loop, &c->work);
    }
    if (err != 0) {
        cert_check_free(c);
        return err;
    }
    conn->cert_check = c;
    return 0;
}

void peer_cert_abandon(struct peer_conn *conn)
{
    if (conn->cert_check != NULL) {
        conn->cert_check->conn = NULL;
        conn->cert_check = NULL;
    }
}
