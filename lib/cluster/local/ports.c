#include "cluster/local/ports.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster/script/scratch.h"

enum { PORTS_MAX = 8 };

int ports_bind(const char *address, unsigned port)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int on = 1;
    int reason;

    (void)inet_pton(AF_INET, address, &at.sin_addr);
    if (fd < 0 || (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                   bind(fd, (struct sockaddr *)&at, sizeof at) == 0)) {
        return fd;
    }
    reason = errno;
    (void)close(fd);
    errno = reason;
    return -1;
}

unsigned ports_try(const char *address, unsigned port)
{
    struct sockaddr_in at = {0};
    socklen_t len = sizeof at;
    int fd = ports_bind(address, port);

    if (fd >= 0) {
        (void)getsockname(fd, (struct sockaddr *)&at, &len);
        (void)close(fd);
    }
    return ntohs(at.sin_port);
}

/* Advances `*text`. 0 if no port stands there. */
static unsigned read_port(const char **text)
{
    size_t len = strspn(*text, "0123456789");
    unsigned long port = len == 0 ? 0 : strtoul(*text, NULL, 10);

    *text += len;
    return port <= UINT16_MAX ? (unsigned)port : 0;
}

bool ports_parse(const char *text, struct published_port *ret_port)
{
    const char *colon = strchr(text, ':');
    struct in_addr ignored;

    ret_port->address = "0.0.0.0";
    if (colon != strrchr(text, ':')) {
        ret_port->address = text_of(view_between(text, colon));
        text = colon + 1;
    }
    ret_port->host_port = read_port(&text);
    if (*text++ != ':') {
        return false;
    }
    ret_port->node_port = read_port(&text);
    return inet_pton(AF_INET, ret_port->address, &ignored) == 1 && ret_port->host_port != 0 &&
           ret_port->node_port != 0 && (*text == '\0' || text_is(text, "/tcp"));
}

static bool ports_add(struct cluster *c, const char *text)
{
    struct published_port port;

    if (!ports_parse(text, &port)) {
        return fail("invalid --ports \"%.100s\": expected [ADDRESS:]HOSTPORT:NODEPORT, such as "
                    "8080:30080; only TCP and IPv4 are supported",
                    text);
    }
    if (c->options.machines == 0) {
        return fail("--ports %s: this cluster only simulates nodes", text);
    }
    if (c->ports.n == PORTS_MAX) {
        return fail("--ports: at most %d ports can be forwarded", PORTS_MAX);
    }
    c->ports.items[c->ports.n++] = textf("%s:%u:%u", port.address, port.host_port, port.node_port);
    return true;
}

bool ports_settle(struct cluster *c)
{
    const struct flag_list *given = &c->options.ports;

    c->ports = given->n == 0 ? c->saved.ports : (struct flag_list){0};
    for (size_t i = 0; i < given->n; i++) {
        char *rest = (char *)textf("%s", given->items[i]);

        for (const char *text; (text = strsep(&rest, ",")) != NULL;) {
            if (!text_is(text, "none") && !ports_add(c, text)) {
                return false;
            }
        }
    }
    return true;
}

bool ports_check(const struct cluster *c)
{
    int listeners[PORTS_MAX];
    struct published_port port;
    size_t n = 0;
    bool ok = true;

    /* All are held together, which also finds those that collide with each other. */
    for (size_t i = 0; ok && c->options.machines > 0 && i < c->ports.n && i < PORTS_MAX; i++) {
        if (!ports_parse(c->ports.items[i], &port)) {
            continue;
        }
        listeners[n] = ports_bind(port.address, port.host_port);
        ok = (listeners[n] >= 0 && listen(listeners[n], 1) == 0) ||
             fail("--ports %s: cannot listen there: %s; choose other ports, or --ports none",
                  c->ports.items[i], strerror(errno));
        n += listeners[n] >= 0 ? 1 : 0;
    }
    while (n > 0) {
        (void)close(listeners[--n]);
    }
    return ok;
}

void ports_add_parts(struct cluster *c)
{
    char node[FABRIC_ADDRESS_MAX];

    fabric_node(&c->fabric, 1, node);
    for (size_t i = 0; !c->is_rootless && i < c->ports.n && i < PORTS_MAX; i++) {
        struct part *p = cluster_add(c, textf("port-%zu", i + 1), "keelson", -1);

        cluster_arg(p, "run-port");
        cluster_arg(p, "%s", c->ports.items[i]);
        cluster_arg(p, "%s", node);
    }
}
