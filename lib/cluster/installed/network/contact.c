#include "cluster/installed/network/contact.h"

#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster/installed/machine/address.h"
#include "cluster/installed/network/direct.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "kube/access/pki/pin.h"

enum { CONNECT_S = 10 };

/* Of a name's addresses, the first IPv4 one to which there is a route; else the first of all. */
static const char *best_address(const struct addrinfo *found)
{
    for (const struct addrinfo *a = found; a != NULL; a = a->ai_next) {
        if (a->ai_family == AF_INET && address_towards(address_of_socket(a->ai_addr)) != NULL) {
            return address_of_socket(a->ai_addr);
        }
    }
    return address_of_socket(found->ai_addr);
}

/* Returns the host; NULL after an error. */
static const char *parse(const char *server, long *ret_port)
{
    struct kvs_view rest = view_str(server);
    const char *host;
    const char *port;
    char *end;

    (void)view_cut_prefix(rest, "https://", &rest);
    rest = view_trim(rest, "/");
    host = address_without_port(text_of(rest));
    if (!view_cut_prefix(rest, host, &rest)) {
        (void)view_cut_prefix(rest, address_host(host), &rest);
    }
    port = rest.len == 0 ? ":" HOST_API_PORT : text_of(rest);
    *ret_port = strtol(port + 1, &end, 10);
    if (*port != ':' || *end != '\0' || *ret_port < 1 || *ret_port > UINT16_MAX ||
        (address_is_six(host) && !address_is_valid(host))) {
        (void)fail("%s is not an address or a name, with an optional port, as in 192.0.2.1:6443 "
                   "or [2001:db8::1]:6443",
                   text_quoted(server));
        return NULL;
    }
    return host;
}

bool contact_check_syntax(const char *server)
{
    long port;

    return parse(server, &port) != NULL;
}

const char *contact_resolve(const char *server)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    long number;
    const char *host = parse(server, &number);
    int err;

    if (host == NULL) {
        return NULL;
    }
    err = getaddrinfo(host, NULL, &hints, &found);
    if (err != 0) {
        (void)fail("cannot resolve %s: %s", text_quoted(server), gai_strerror(err));
        return NULL;
    }
    host = best_address(found);
    freeaddrinfo(found);
    return textf("%s:%ld", address_host(host), number);
}

/* `data` is NULL after an error. */
static struct kvs_view fetch_ca(const char *contact, const struct token *token)
{
    const struct timeval limit = {.tv_sec = CONNECT_S};
    const union address_socket address = address_to_socket(
        address_without_port(contact), (unsigned)strtoul(strrchr(contact, ':') + 1, NULL, 10));
    int fd = socket(address.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct kvs_error error;
    struct kvs_view text;
    BUF(ca);
    bool ok = true;

    (void)signal(SIGPIPE, SIG_IGN);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    if (fd < 0 || connect(fd, &address.any, sizeof address) != 0) {
        ok = fail("cannot connect to %s: %s; check the address, the firewall, and keelson doctor "
                  "on that server, which also finds a lost quorum and prints the "
                  "restore. " FIREWALL_ON_SERVER,
                  contact,
                  fd < 0 ? "this machine has no IPv6"
                         : strerror(errno == EINPROGRESS ? ETIMEDOUT : errno));
    }
    if (ok && kube_pki_fetch_pinned(fd, token->pin.data, &ca, &error) != 0) {
        ok = fail("%s: %s; %s", contact, error.msg,
                  error.code == KVS_E_TLS && errno == EAGAIN
                      ? "the server accepts connections, but its answer does not "
                        "arrive. " CONTACT_MTU_HINT
                      : "use a current token of this cluster, from keelson token create");
    }
    (void)close(fd);
    text = text_take(&ca);
    return ok ? text : view_make(NULL, 0);
}

struct api *contact_open(const char *contact, const struct token *token)
{
    struct kvs_view ca = fetch_ca(contact, token);
    const char *config;

    if (ca.data == NULL) {
        return NULL;
    }
    config = plan_kubeconfig(textf("server: \"https://%s\", tls-server-name: kubernetes, "
                                   "certificate-authority-data: %s",
                                   contact, text_base64(ca)),
                             textf("token: \"%s.%s\"", token->id, token->secret));
    return api_open_text(config);
}

/* Another cluster, or this machine itself, may have the same address. */
static bool is_our_server(const struct host *h, const char *endpoint)
{
    struct api *api = direct_open(endpoint, "kubernetes", h->cluster.trust.cluster, NULL);
    bool answers = api != NULL && api_once(api, "GET", "/version", NULL).code != 0;

    api_close(api);
    return answers;
}

bool contact_check_lasting(const struct host *h)
{
    yyjson_mut_val *known = direct_servers(&h->cluster, h->name, HOST_API_PORT);

    if (h->is_server && !host_is_pending(h)) {
        return true; /* it uses its own API server */
    }
    if (!h->is_server && *h->cluster.virtual_address != '\0') {
        json_push(known, textf("%s:" HOST_API_PORT, address_host(h->cluster.virtual_address)));
    }
    if (json_has(known, h->contact)) {
        return true;
    }
    JSON_EACH(endpoint, direct_reachable(known, NULL)) {
        if (is_our_server(h, json_str(endpoint, ""))) {
            return true;
        }
    }
    return fail("this machine reaches the cluster at %s, but no server at its own address (%s), so "
                "it would lose the cluster at its next restart. Connect the networks, for example "
                "with a VPN, or run keelson init --address on each server with an address that "
                "this machine reaches",
                h->contact, text_joined(known, ", "));
}
