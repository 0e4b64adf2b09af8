/* A node's interface, with its end of the cable at the bridge of the cluster's fabric. */
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "cluster/local/dns_relay.h"
#include "cluster/script/run.h"
#include "cluster/script/scratch.h"
#include "node.h"

enum { BATCH_MAX = 1024 };

static int network_setting(const char *name, const char *value, struct kvs_error *error)
{
    char path[NODE_PATH_MAX];
    int fd;
    int err = 0;

    if (!path_format(path, sizeof path, "/proc/sys/net/%s", name)) {
        return error_errno(error, path);
    }
    fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0 || write(fd, value, strlen(value)) < 0) {
        err = error_errno(error, path);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return err;
}

static int network_batch(const char *input, struct kvs_error *error)
{
    static const char *const args[] = {"ip", "-batch", "-", NULL};

    return run_with_input(args, input, error);
}

/* The other end of the cable belongs to the machine, which has it at the bridge. */
static int network_plug(const struct node *n, int machine, int own, struct kvs_error *error)
{
    char input[BATCH_MAX];
    char end[FABRIC_NAME_MAX];
    char mac[FABRIC_ADDRESS_MAX];
    int err;

    (void)snprintf(end, sizeof end, "ke%u-%u", n->fabric.number, n->number);
    fabric_mac(&n->fabric, n->number, mac);
    (void)snprintf(input, sizeof input,
                   "link add eth0 address %s type veth peer name %s netns /proc/self/fd/%d\n", mac,
                   end, machine);
    err = network_batch(input, error);
    if (err != 0 || setns(machine, CLONE_NEWNET) != 0) {
        return err != 0 ? err : error_errno(error, "cannot enter the host's network namespace");
    }
    (void)snprintf(input, sizeof input, "link set %s master %s up\n", end, n->fabric.bridge);
    err = network_batch(input, error);
    if (setns(own, CLONE_NEWNET) != 0 && err == 0) {
        err = error_errno(error, "cannot enter the node's network namespace");
    }
    return err;
}

/* Queries of the node and its pods go to the relay's port. What the machine sends to pods of other
 * nodes comes through the first node; so has the answer. */
static int network_rules(const struct node *n, struct kvs_error *error)
{
    static const char *const args[] = {"iptables-restore", "--wait", "--noflush", NULL};
    const char *host = n->fabric.host;
    const char *rules = "*nat\n";

    for (int i = 0; i < 4; i++) {
        rules = textf("%s-A %s -d %s -p %s --dport 53 -j DNAT --to-destination %s:%s\n", rules,
                      i < 2 ? "OUTPUT" : "PREROUTING", host, i % 2 == 0 ? "udp" : "tcp", host,
                      DNS_RELAY_PORT);
    }
    if (n->number == 1) {
        rules = textf("%s-A POSTROUTING -s %s -o eth0 -d %s -j MASQUERADE\n", rules, host,
                      n->fabric.pods);
    }
    return run_with_input(args, textf("%sCOMMIT\n", rules), error);
}

int node_connect(const struct node *n, struct kvs_error *error)
{
    int machine = open("/proc/self/ns/net", O_RDONLY); /* ip inherits it */
    int own = -1;
    char input[BATCH_MAX];
    int err;

    if (machine < 0 || unshare(CLONE_NEWNET) != 0 ||
        (own = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC)) < 0) {
        return error_errno(error, "cannot create the node's network namespace");
    }
    err = network_plug(n, machine, own, error);
    (void)close(own);
    (void)snprintf(input, sizeof input,
                   "link set lo up\naddress add %s/24 dev eth0\nlink set eth0 up\n"
                   "route add default via %s\n",
                   n->address, n->fabric.host);
    if (err == 0) {
        err = network_batch(input, error);
    }
    if (err == 0) {
        err = network_setting("ipv4/ip_forward", "1", error);
    }
    if (err == 0) {
        err = node_use_proxy(n, machine, error);
    }
    (void)close(machine);
    return err != 0 ? err : network_rules(n, error);
}
