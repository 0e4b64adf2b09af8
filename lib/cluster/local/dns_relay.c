#include "cluster/local/dns_relay.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster/script/capable.h"
#include "cluster/script/files.h"
#include "cluster/script/resolvers.h"

enum { DNS_PORT = 53 };

/* False if the machine's resolver listens on all addresses: then it answers nodes itself. */
static bool relay_can_listen(const char *host)
{
    static const int types[] = {SOCK_DGRAM, SOCK_STREAM};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(DNS_PORT)};
    bool can = inet_pton(AF_INET, host, &address.sin_addr) == 1;

    for (size_t i = 0; can && i < ARRAY_LEN(types); i++) {
        int fd = socket(AF_INET, types[i] | SOCK_CLOEXEC, 0);
        int reuses = types[i] == SOCK_STREAM; /* connections of the last run may linger */

        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuses, sizeof reuses);
        can = fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof address) == 0;
        (void)close(fd);
    }
    return can;
}

int resolvers_add_relay(struct cluster *c, struct kvs_error *error)
{
    struct resolvers r;
    const char *path = textf("%s/dns-relay.conf", c->run_dir);
    const char *corefile =
        textf(".:53 {\n  bind %s\n  errors\n  forward . /etc/resolv.conf\n}\n", c->fabric.host);

    resolvers_find(&r);
    /* An ordinary user's cluster has a network of its own, without the machine's loopback. */
    if (r.are_reachable || !r.has_loopback || capable_is_guest() ||
        !relay_can_listen(c->fabric.host)) {
        return 0;
    }
    cluster_arg(cluster_add(c, "dns-relay", "kube-dns", -1), "--conf=%s", path);
    return files_put(path, view_str(corefile), 0644, error);
}

void resolvers_warn(void)
{
    struct resolvers r;

    resolvers_find(&r);
    if (!r.are_reachable && (!r.has_loopback || geteuid() != 0)) {
        (void)fprintf(stderr,
                      "keelson: warning: %s; pods resolve only cluster names, and images cannot be "
                      "pulled by name\n",
                      r.has_loopback ? "without root, nodes cannot use a name server on loopback"
                                     : "/etc/resolv.conf has no name server");
    }
}
