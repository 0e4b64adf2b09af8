#include "kube/node/proxy/driver/pod_mtu.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/net_namespace.h>
#include <linux/rtnetlink.h>
#include <mntent.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/error.h"
#include "base/path.h"
#include "kube/node/proxy/driver/device.h"

/* The node's end of a pod's interface. */
struct port {
    unsigned index;
    unsigned master;
    unsigned mtu;
    unsigned peer; /* the index of the pod's end */
    int netns;     /* the node's number for the pod's namespace; negative: none */
};

struct change {
    struct device bridge;
    unsigned mtu;
    struct buf ports; /* struct port: those with another MTU */
    size_t n_found;   /* of their pods */
};

static int port_attribute(const struct nlattr *a, void *ctx)
{
    struct port *port = ctx;
    uint16_t type = mnl_attr_get_type(a);

    if (type == IFLA_MASTER) {
        port->master = mnl_attr_get_u32(a);
    } else if (type == IFLA_MTU) {
        port->mtu = mnl_attr_get_u32(a);
    } else if (type == IFLA_LINK) {
        port->peer = mnl_attr_get_u32(a);
    } else if (type == IFLA_LINK_NETNSID) {
        port->netns = (int)mnl_attr_get_u32(a);
    }
    return MNL_CB_OK;
}

static int port_listed(const struct nlmsghdr *message, void *ctx)
{
    const struct ifinfomsg *head = mnl_nlmsg_get_payload(message);
    struct port port = {.index = (unsigned)head->ifi_index, .netns = -1};
    int state = mnl_attr_parse(message, sizeof *head, port_attribute, &port);
    struct change *c = ctx;

    if (port.master == c->bridge.index && port.netns >= 0 && port.mtu != c->mtu) {
        buf_append(&c->ports, &port, sizeof port);
    }
    return state;
}

static int set_mtu(struct netlink *s, unsigned index, unsigned mtu)
{
    const struct ifinfomsg head = {.ifi_index = (int)index};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = netlink_message(s, room, RTM_SETLINK, NLM_F_ACK, &head, sizeof head);
    int why;

    mnl_attr_put_u32(message, IFLA_MTU, mtu);
    why = netlink_ask(s, message, NULL, NULL);
    return why == ENODEV ? 0 : why; /* the pod has just ended */
}

static int netns_attribute(const struct nlattr *a, void *ctx)
{
    if (mnl_attr_get_type(a) == NETNSA_NSID) {
        *(int *)ctx = (int)mnl_attr_get_u32(a);
    }
    return MNL_CB_OK;
}

static int netns_found(const struct nlmsghdr *message, void *ctx)
{
    return mnl_attr_parse(message, sizeof(struct rtgenmsg), netns_attribute, ctx);
}

static int netns_number(struct netlink *s, int fd)
{
    const struct rtgenmsg head = {0};
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = netlink_message(s, room, RTM_GETNSID, NLM_F_ACK, &head, sizeof head);
    int number = -1;

    mnl_attr_put_u32(message, NETNSA_FD, (uint32_t)fd);
    (void)netlink_ask(s, message, netns_found, &number);
    return number;
}

/* A socket stays in the namespace in which it was opened. */
static int open_inside(struct netlink *s, int netns)
{
    int home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    bool is_home = true;
    int why;

    if (home < 0) {
        return errno;
    }
    if (setns(netns, CLONE_NEWNET) == 0) {
        why = netlink_open(s, NETLINK_ROUTE);
        is_home = setns(home, CLONE_NEWNET) == 0;
    } else {
        why = errno;
    }
    kvs_assert(is_home);
    (void)close(home);
    return why;
}

/* The node's end comes last, because it tells the next call that the pod is done. */
static int change_pod(struct change *c, int netns)
{
    struct port *ports = (void *)c->ports.data;
    int number = netns_number(&c->bridge.netlink, netns);
    int why = 0;

    for (size_t i = 0; i < c->ports.len / sizeof *ports && why == 0; i++) {
        if (ports[i].netns == number && ports[i].mtu != c->mtu) {
            struct netlink pod = {0};

            c->n_found++;
            ports[i].mtu = c->mtu;
            why = open_inside(&pod, netns);
            why = why != 0 ? why : set_mtu(&pod, ports[i].peer, c->mtu);
            why = why != 0 ? why : set_mtu(&c->bridge.netlink, ports[i].index, c->mtu);
            netlink_close(&pod);
        }
    }
    return why;
}

/* Landlock hides the namespaces of other processes, but not those that a runtime has mounted. */
static int change_mounted(struct change *c)
{
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    char line[PATH_MAX];
    struct mntent entry;
    int first = 0;

    if (mounts == NULL) {
        return errno;
    }
    while (getmntent_r(mounts, &entry, line, sizeof line) != NULL) {
        int netns =
            strcmp(entry.mnt_type, "nsfs") == 0 ? open(entry.mnt_dir, O_RDONLY | O_CLOEXEC) : -1;

        if (netns >= 0) {
            int why = change_pod(c, netns);

            first = first != 0 ? first : why;
            (void)close(netns);
        }
    }
    (void)endmntent(mounts);
    return first;
}

/* Each runtime keeps the namespaces elsewhere, but every pod has a process. */
static int change_pods(struct change *c)
{
    DIR *processes = opendir("/proc");
    const struct dirent *entry;
    bool was_denied = false;
    int first = 0;

    if (processes == NULL) {
        return errno;
    }
    while ((entry = readdir(processes)) != NULL) {
        char path[PATH_MAX];
        int netns;

        (void)path_format(path, sizeof path, "/proc/%s/ns/net", entry->d_name);
        netns = open(path, O_RDONLY | O_CLOEXEC);
        was_denied = was_denied || (netns < 0 && errno == EACCES);
        if (netns >= 0) {
            int why = change_pod(c, netns);

            first = first != 0 ? first : why;
            (void)close(netns);
        }
    }
    (void)closedir(processes);
    if (was_denied && first == 0) {
        first = change_mounted(c);
    }
    return was_denied && c->n_found == 0 ? EACCES : first;
}

/* The kernel gives a bridge the smallest MTU of its ports. */
int pod_mtu_apply(unsigned mtu, struct kvs_error *error)
{
    const struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
    struct change c = {.mtu = mtu};
    struct netlink *s = &c.bridge.netlink;
    char room[NETLINK_MESSAGE_BYTES];
    int why = device_open(&c.bridge, "cni0");

    if (why == 0 && c.bridge.index != 0) {
        why = netlink_ask(s, netlink_message(s, room, RTM_GETLINK, NLM_F_DUMP, &head, sizeof head),
                          port_listed, &c);
    }
    if (why == 0 && c.ports.len > 0) {
        why = change_pods(&c);
    }
    buf_fini(&c.ports);
    device_close(&c.bridge);
    return why == 0 ? 0 : error_set(error, KVS_E_UNAVAILABLE, "%s", strerror(why));
}
