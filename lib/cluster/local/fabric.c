#include "cluster/local/fabric.h"

#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "cluster/plan/plan.h"
#include "cluster/script/run.h"

enum { BATCH_MAX = 1024 };

void fabric_name(struct fabric *f, unsigned number, unsigned pod_number)
{
    unsigned third = (49 + 9 * number) % 256;

    f->number = number;
    f->pod_number = pod_number;
    (void)snprintf(f->bridge, sizeof f->bridge, "keelson%u", number % 100);
    (void)snprintf(f->host, sizeof f->host, "192.168.%u.1", third);
    (void)snprintf(f->pods, sizeof f->pods, "10.%u.0.0/16", (244 + pod_number) % 256);
}

void fabric_configure(struct fabric *f, yyjson_mut_val *config)
{
    if (json_find(config, "podCIDR") != NULL) {
        (void)snprintf(f->pods, sizeof f->pods, "%s", json_str(config, "podCIDR"));
    }
}

const char *fabric_services(yyjson_mut_val *config)
{
    const char *range = json_str(config, "serviceCIDR");

    return *range != '\0' ? range : PLAN_SERVICE_CIDR;
}

void fabric_node(const struct fabric *f, unsigned node, char ret_address[FABRIC_ADDRESS_MAX])
{
    (void)snprintf(ret_address, FABRIC_ADDRESS_MAX, "%.*s%u", (int)strlen(f->host) - 1, f->host,
                   (node + 1) % 255);
}

void fabric_mac(const struct fabric *f, unsigned node, char ret_mac[FABRIC_ADDRESS_MAX])
{
    (void)snprintf(ret_mac, FABRIC_ADDRESS_MAX, "02:6b:65:00:%02x:%02x", f->number % 256,
                   (node + 1) % 256);
}

/* --- rules ------------------------------------------------------------------------------------ */

/* Nodes reach the outside with this machine's address, also where forwarding is forbidden otherwise
 * (Docker does that). Other hosts reach them only where this machine forwards a port. `insert`
 * "-I", which puts the last rule first, or "-D" to remove them. */
static int fabric_rules(const struct fabric *f, const char *insert, struct kvs_error *error)
{
    static const char *const args[] = {"iptables-restore", "--wait", "--noflush", NULL};
    char input[BATCH_MAX];

    (void)snprintf(input, sizeof input,
                   "*nat\n%s POSTROUTING -s %s/24 ! -o %s -j MASQUERADE\nCOMMIT\n"
                   "*filter\n%s FORWARD -o %s -j DROP\n"
                   "%s FORWARD -o %s -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT\n"
                   "%s FORWARD -i %s -j ACCEPT\nCOMMIT\n",
                   insert, f->host, f->bridge, insert, f->bridge, insert, f->bridge, insert,
                   f->bridge);
    return run_with_input(args, input, error);
}

/* What an earlier release has left if it crashed: it let every host in. */
static void fabric_remove_open_rules(const struct fabric *f)
{
    static const char *const args[] = {"iptables-restore", "--wait", "--noflush", NULL};
    char input[BATCH_MAX];

    (void)snprintf(input, sizeof input,
                   "*filter\n-D FORWARD -o %s -j ACCEPT\n-D FORWARD -i %s -j ACCEPT\nCOMMIT\n",
                   f->bridge, f->bridge);
    (void)run_with_input(args, input, NULL);
}

static void fabric_forward(void)
{
    int fd = open("/proc/sys/net/ipv4/ip_forward", O_WRONLY | O_CLOEXEC);

    if (fd >= 0) {
        (void)!write(fd, "1", 1);
        (void)close(fd);
    }
}

/* --- the bridge ------------------------------------------------------------------------------- */

static bool fabric_is_free(const struct fabric *f)
{
    const char *const routes[] = {"ip", "route", "show", "match", f->host, NULL};
    const char *output;

    /* Other networks may have these addresses; a default route matches every one. */
    return if_nametoindex(f->bridge) == 0 && run_quietly(routes, &output) &&
           (output[0] == '\0' ||
            (strncmp(output, "default", 7) == 0 && strstr(output, "\n1") == NULL));
}

static int fabric_make(const struct fabric *f, const char *owner, struct kvs_error *error)
{
    const char *const links[] = {"ip", "-batch", "-", NULL};
    char input[BATCH_MAX];
    char mac[FABRIC_ADDRESS_MAX];

    fabric_mac(f, 0, mac);
    (void)snprintf(input, sizeof input,
                   "link add %s address %s type bridge\nlink set %s alias \"%s\"\n"
                   "address add %s/24 dev %s\nlink set %s up\n",
                   f->bridge, mac, f->bridge, owner, f->host, f->bridge, f->bridge);
    return run_with_input(links, input, error);
}

/* The first node passes on what goes to others. If another cluster has the same routes, these
 * take effect when it stops. */
static void fabric_route(const struct fabric *f, const char *range)
{
    char first[FABRIC_ADDRESS_MAX];
    const char *const pods[] = {"ip", "route", "append", f->pods, "via", first, NULL};
    const char *const services[] = {"ip", "route", "append", range, "via", first, NULL};

    fabric_node(f, 1, first);
    (void)run_quietly(pods, NULL);
    (void)run_quietly(services, NULL);
}

static bool fabric_choose(struct fabric *f)
{
    const struct fabric wanted = *f;
    bool keeps_pods = wanted.bridge[0] != '\0';

    for (unsigned i = 0; i < FABRIC_NUMBERS; i++) {
        unsigned number = (wanted.pod_number + i) % FABRIC_NUMBERS;

        fabric_name(f, number, keeps_pods ? wanted.pod_number : number);
        if (fabric_is_free(f)) {
            return true;
        }
    }
    return false;
}

int fabric_open(struct fabric *f,
                const char *owner,
                yyjson_mut_val *config,
                struct kvs_error *error)
{
    int err;

    fabric_close(owner);
    if (!fabric_choose(f)) {
        return error_set(error, KVS_E_UNAVAILABLE, "no free address range for nodes");
    }
    fabric_configure(f, config);
    err = fabric_make(f, owner, error);
    if (err == 0) {
        fabric_forward();
        fabric_route(f, fabric_services(config));
        err = fabric_rules(f, "-I", error);
    }
    return err;
}

/* The bridge's alias says whose it is. */
static bool fabric_belongs_to(const struct fabric *f, const char *owner)
{
    const char *const link[] = {"ip", "link", "show", "dev", f->bridge, NULL};
    const char *output;
    const char *alias;

    if (if_nametoindex(f->bridge) == 0 || !run_quietly(link, &output)) {
        return false;
    }
    alias = strstr(output, "alias ");
    return alias != NULL && strcmp(alias + strlen("alias "), owner) == 0;
}

void fabric_close(const char *owner)
{
    struct fabric f;
    const char *const remove[] = {"ip", "link", "delete", f.bridge, NULL};

    for (unsigned number = 0; number < FABRIC_NUMBERS; number++) {
        fabric_name(&f, number, number);
        if (fabric_belongs_to(&f, owner)) {
            (void)fabric_rules(&f, "-D", NULL);
            fabric_remove_open_rules(&f);
            (void)run_quietly(remove, NULL); /* routes go with it */
        }
    }
}
