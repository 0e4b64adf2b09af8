/* The processes behind --ports and registries on loopback. Each direction of a connection ends by
 * itself, so a client that has finished sending still gets its answer. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/notify.h"
#include "base/path.h"
#include "cluster/local/loopback.h"
#include "cluster/local/ports.h"
#include "cluster/local/rootless.h"
#include "cluster/script/scratch.h"
#include "port_forward.h"

/* Two descriptors each stay below the usual limit of 1024. More connections wait in the backlog. */
enum { LINKS_MAX = 500, BUFFER_BYTES = 32768, LOOK_MS = 20 };

struct place {
    struct sockaddr_storage address;
    socklen_t len;
};

struct route {
    int listener;
    struct place to;
};

struct side {
    int fd;
    bool has_ended;
    size_t start; /* of what was read from `fd` and is not yet sent to the other side */
    size_t end;
    char data[BUFFER_BYTES];
};

struct link {
    bool is_connected;
    struct side sides[2]; /* client, server */
};

static void link_free(struct link *l)
{
    (void)close(l->sides[0].fd);
    (void)close(l->sides[1].fd);
    free(l);
}

/* NULL if there is no connection, or it cannot be served. */
static struct link *link_accept(const struct route *route)
{
    int client = accept4(route->listener, NULL, NULL, SOCK_NONBLOCK);
    struct link *l = client < 0 ? NULL : calloc(1, sizeof *l);
    int on = 1;

    if (l == NULL) {
        (void)close(client);
        return NULL;
    }
    l->sides[0].fd = client;
    l->sides[1].fd = socket(route->to.address.ss_family, SOCK_STREAM | SOCK_NONBLOCK, 0);
    for (int i = 0; i < 2; i++) {
        (void)setsockopt(l->sides[i].fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        (void)setsockopt(l->sides[i].fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    }
    if (connect(l->sides[1].fd, (const struct sockaddr *)&route->to.address, route->to.len) != 0 &&
        errno != EINPROGRESS) {
        link_free(l);
        return NULL;
    }
    return l;
}

static struct pollfd link_wants(const struct link *l, int i)
{
    const struct side *own = &l->sides[i];
    const struct side *other = &l->sides[!i];
    bool reads = l->is_connected && !own->has_ended && own->start == own->end;
    bool writes = l->is_connected ? other->start < other->end : i == 1;

    return (struct pollfd){.fd = reads || writes ? own->fd : -1,
                           .events = (short)((reads ? POLLIN : 0) | (writes ? POLLOUT : 0))};
}

/* False after an error. */
static bool side_move(struct side *from, const struct side *to)
{
    ssize_t len;

    if (from->start == from->end && !from->has_ended) {
        len = recv(from->fd, from->data, sizeof from->data, 0);
        if (len < 0) {
            return errno == EAGAIN;
        }
        from->start = 0;
        from->end = (size_t)len;
        from->has_ended = len == 0;
        if (from->has_ended) {
            (void)shutdown(to->fd, SHUT_WR);
        }
    }
    if (from->start == from->end) {
        return true;
    }
    len = send(to->fd, from->data + from->start, from->end - from->start, MSG_NOSIGNAL);
    from->start += len > 0 ? (size_t)len : 0;
    return len >= 0 || errno == EAGAIN;
}

/* After an event. False when the connection is over. */
static bool link_move(struct link *l)
{
    l->is_connected = true; /* or refused, which the next call reports */
    return side_move(&l->sides[1], &l->sides[0]) && side_move(&l->sides[0], &l->sides[1]) &&
           !(l->sides[0].has_ended && l->sides[1].has_ended);
}

static _Noreturn void forward(const struct route *routes, size_t n_routes)
{
    struct link *links[LINKS_MAX];
    struct pollfd fds[2 * LINKS_MAX + LOOPBACK_MAX];
    size_t n = 0;

    for (;;) {
        size_t n_kept = 0;

        for (size_t i = 0; i < 2 * n; i++) {
            fds[i] = link_wants(links[i / 2], (int)(i % 2));
        }
        for (size_t i = 0; i < n_routes; i++) {
            fds[2 * n + i] =
                (struct pollfd){.fd = n < LINKS_MAX ? routes[i].listener : -1, .events = POLLIN};
        }
        (void)poll(fds, 2 * n + n_routes, -1);
        for (size_t i = 0; i < n; i++) {
            if ((fds[2 * i].revents | fds[2 * i + 1].revents) == 0 || link_move(links[i])) {
                links[n_kept++] = links[i];
            } else {
                link_free(links[i]);
            }
        }
        for (size_t i = 0; i < n_routes && n_kept < LINKS_MAX; i++) {
            if (fds[2 * n + i].revents != 0 && (links[n_kept] = link_accept(&routes[i])) != NULL) {
                n_kept++;
            }
        }
        n = n_kept;
    }
}

_Noreturn void port_forward_run(int listener, const struct sockaddr_in *node)
{
    struct route route = {.listener = listener, .to.len = sizeof *node};

    memcpy(&route.to.address, node, sizeof *node);
    forward(&route, 1);
}

int port_forward_main(int argc, char **argv)
{
    struct sockaddr_in node = {.sin_family = AF_INET};
    struct published_port port;
    int listener;

    if (argc != 2 || !ports_parse(argv[0], &port) ||
        inet_pton(AF_INET, argv[1], &node.sin_addr) != 1) {
        (void)fail("run-port is an internal command; use keelson start --ports");
        return 2;
    }
    node.sin_port = htons((uint16_t)port.node_port);
    listener = ports_bind(port.address, port.host_port);
    if (listener < 0 || listen(listener, SOMAXCONN) != 0) {
        (void)fail("--ports %s: %s", argv[0], strerror(errno));
        return 1;
    }
    notify_service_manager("READY=1");
    port_forward_run(listener, &node);
}

/* --- registries ------------------------------------------------------------------------------- */

static struct place place_of_socket(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct place place = {.len = sizeof address};

    (void)path_format(address.sun_path, sizeof address.sun_path, "%s", path);
    memcpy(&place.address, &address, sizeof address);
    return place;
}

static bool route_open(struct route *route, const char *address, const char *path, bool is_in_node)
{
    struct place port = {0};
    struct place from;
    int on = 1;

    port.len = loopback_address(address, &port.address);
    from = is_in_node ? port : place_of_socket(path);
    route->to = is_in_node ? place_of_socket(path) : port;
    if (!is_in_node) {
        (void)unlink(path);
    }
    route->listener = socket(from.address.ss_family, SOCK_STREAM | SOCK_NONBLOCK, 0);
    (void)setsockopt(route->listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    return (bind(route->listener, (const struct sockaddr *)&from.address, from.len) == 0 &&
            listen(route->listener, SOMAXCONN) == 0) ||
           fail("registry %s: cannot listen on %s: %s", address, is_in_node ? address : path,
                strerror(errno));
}

/* The folder and its settings are only ours once the cluster below our parent holds the lock. */
static void await_own_cluster(struct cluster *c)
{
    while (rootless_outermost(c) != getppid()) {
        (void)poll(NULL, 0, LOOK_MS);
        scratch_reset();
        cluster_load(c);
    }
    cluster_load(c);
}

int port_forward_registries_main(int argc, char **argv)
{
    static struct cluster c;
    struct route routes[LOOPBACK_MAX];
    size_t n = 0;

    if (argc != 2 || !cluster_find(&c, &(struct cluster_options){.dir = argv[0]})) {
        (void)fail("run-registries is an internal command; use keelson start --registry");
        return 2;
    }
    if (text_is(argv[1], "beside")) {
        await_own_cluster(&c);
    }
    if (chdir(c.dir) != 0) {
        (void)fail("%s: %s", c.dir, strerror(errno));
        return 1;
    }
    JSON_EACH(address, loopback_addresses(json_find(c.saved.config, "registries"))) {
        if (n == LOOPBACK_MAX || !route_open(&routes[n], json_str(address, ""), loopback_socket(n),
                                             text_is(argv[1], "node"))) {
            return 1;
        }
        n++;
    }
    notify_service_manager("READY=1");
    forward(routes, n);
}
