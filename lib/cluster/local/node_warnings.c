#include "cluster/local/node_warnings.h"

#include <stdio.h>
#include <unistd.h>

#include "cluster/local/proxy.h"
#include "cluster/script/files.h"

static void warn_of_resolvers(bool is_rootless)
{
    const char *rest = text_of(files_read("/etc/resolv.conf"));
    bool has_any = false;
    bool has_ipv4 = false;
    char server[64];

    for (const char *line; text_next_line(&rest, &line);) {
        if (sscanf(line, " nameserver %63s", server) == 1) {
            has_any = true;
            has_ipv4 = has_ipv4 || strchr(server, ':') == NULL;
        }
    }
    if (!has_any || (is_rootless && !has_ipv4)) {
        (void)fprintf(stderr,
                      "keelson: warning: /etc/resolv.conf has no name server%s; until it has one, "
                      "pods resolve only cluster names, and images cannot be pulled by name\n",
                      has_any ? " with an IPv4 address, which a rootless cluster needs" : "");
    }
}

static void warn_of_proxy(bool is_tls, bool is_rootless)
{
    struct sockaddr_in address;
    enum proxy_place place = proxy_find(is_tls, &address);

    if (place == PROXY_ON_IPV6_LOOPBACK || (place == PROXY_ON_LOOPBACK && is_rootless)) {
        (void)fprintf(stderr,
                      "keelson: warning: nodes cannot pull images through $%s, because %s; name "
                      "another address of this machine, or use keelson image load\n",
                      is_tls ? "HTTPS_PROXY" : "HTTP_PROXY",
                      is_rootless ? "a rootless cluster does not reach the machine's loopback"
                                  : "they do not reach the machine's ::1");
    }
}

static void warn_of_files(const struct cluster *c, unsigned number)
{
    char name[CLUSTER_NAME_MAX];
    char folder[NODE_PATH_MAX];
    const char *aside;

    cluster_machine(c, number, name);
    node_folder(c->dir, name, folder);
    aside = textf("%s/" NODE_SET_ASIDE, folder);
    if (files_exists(aside)) {
        (void)fprintf(
            stderr,
            "keelson: warning: the node %s had its own versions of files in /etc or /opt, "
            "and now sees the machine's; its own are in %s until you remove that "
            "directory\n",
            name, aside);
    }
}

void node_warnings_print(const struct cluster *c)
{
    bool is_rootless = geteuid() != 0;

    warn_of_resolvers(is_rootless);
    warn_of_proxy(false, is_rootless);
    warn_of_proxy(true, is_rootless);
    for (unsigned number = 0; cluster_next_machine(c, &number);) {
        warn_of_files(c, number);
    }
}
