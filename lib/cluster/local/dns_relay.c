#include "cluster/local/dns_relay.h"

#include "cluster/script/files.h"

/* A pattern may match no file. Like the C library, the relay then asks the machine itself. */
#define MACHINE_SERVERS "/etc/resolv.con[f] 127.0.0.1"
/* slirp4netns passes queries to the first IPv4 server of the machine, also one on loopback. */
#define SLIRP_SERVER "10.0.2.3"

int resolvers_add_relay(struct cluster *c, struct kvs_error *error)
{
    const char *path = textf("%s/dns-relay.conf", c->run_dir);
    const char *corefile = textf(".:" DNS_RELAY_PORT " {\n  bind %s\n  reload 2s\n"
                                 "  forward . %s {\n    policy sequential\n  }\n}\n",
                                 c->fabric.host, c->is_rootless ? SLIRP_SERVER : MACHINE_SERVERS);

    cluster_arg(cluster_add(c, "dns-relay", "kube-dns", -1), "--conf=%s", path);
    return files_put(path, view_str(corefile), 0644, error);
}
