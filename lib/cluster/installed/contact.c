#include "cluster/installed/contact.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/file.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "kube/access/pki/pin.h"

enum { CONNECT_S = 10 };

static bool resolve(const char *server, struct sockaddr_in *ret_address)
{
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct kvs_view rest = view_str(server);
    struct addrinfo *found = NULL;
    const char *host;
    const char *port;
    char *end;
    long number;
    int err;

    (void)view_cut_prefix(rest, "https://", &rest);
    host = text_of(view_trim(rest, "/"));
    port = strchr(host, ':');
    number = strtol(port == NULL ? HOST_API_PORT : port + 1, &end, 10);
    if (*end != '\0' || number < 1 || number > UINT16_MAX) {
        return fail("%s is not an IPv4 address or a name, with an optional port",
                    text_quoted(server));
    }
    err = getaddrinfo(text_of(view_make(host, strcspn(host, ":"))), NULL, &hints, &found);
    if (err != 0) {
        return fail("cannot resolve %s: %s", text_quoted(server), gai_strerror(err));
    }
    memcpy(ret_address, found->ai_addr, sizeof *ret_address);
    ret_address->sin_port = htons((uint16_t)number);
    freeaddrinfo(found);
    return true;
}

const char *contact_resolve(const char *server)
{
    struct sockaddr_in address = {0};
    char text[INET_ADDRSTRLEN];

    if (!resolve(server, &address)) {
        return NULL;
    }
    return textf("%s:%u", inet_ntop(AF_INET, &address.sin_addr, text, sizeof text),
                 ntohs(address.sin_port));
}

/* `data` is NULL after an error. */
static struct kvs_view fetch_ca(const char *contact, const struct token *token)
{
    const struct timeval limit = {.tv_sec = CONNECT_S};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in address;
    struct kvs_error error;
    struct kvs_view text;
    BUF(ca);
    bool ok = resolve(contact, &address);

    (void)signal(SIGPIPE, SIG_IGN);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    if (ok && connect(fd, (const struct sockaddr *)&address, sizeof address) != 0) {
        ok = fail("cannot connect to %s: %s; check the address, the firewall, and keelson status "
                  "on that server",
                  contact, strerror(errno == EINPROGRESS ? ETIMEDOUT : errno));
    }
    if (ok && kube_pki_fetch_pinned(fd, token->pin.data, &ca, &error) != 0) {
        ok = fail("%s: %s; use a current token of this cluster, from keelson token create", contact,
                  error.msg);
    }
    (void)close(fd);
    text = text_take(&ca);
    return ok ? text : view_make(NULL, 0);
}

struct api *contact_open(const char *contact, const struct token *token)
{
    struct kvs_view ca = fetch_ca(contact, token);
    struct api *api = NULL;
    const char *config;
    int fd;

    if (ca.data == NULL) {
        return NULL;
    }
    config = plan_kubeconfig(textf("server: \"https://%s\", tls-server-name: kubernetes, "
                                   "certificate-authority-data: %s",
                                   contact, text_base64(ca)),
                             textf("token: \"%s.%s\"", token->id, token->secret));
    fd = memfd_create("kubeconfig", MFD_CLOEXEC); /* open until the process ends */
    if (fd < 0 || file_write_all(fd, view_str(config)) != 0) {
        (void)fail("cannot create a kubeconfig in memory: %s", strerror(errno));
    } else {
        api = api_open(textf("/proc/self/fd/%d", fd), NULL);
    }
    return api;
}
