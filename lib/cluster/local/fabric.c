#include "cluster/local/fabric.h"

#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "cluster/local/claim.h"
#include "cluster/local/cluster.h"
#include "cluster/local/dns_relay.h"
#include "cluster/script/run.h"

enum { BATCH_MAX = 1024 };

/* Marks a bridge whose cluster holds the claim on its number; earlier releases take none. Unlike
 * the alias, the group is set when the bridge is created. */
#define CLAIMED_GROUP "27493"

void fabric_name(struct fabric *f, unsigned number, unsigned pod_number)
{
    unsigned third = (number < FABRIC_POD_NUMBERS ? 49 + 9 * number : 130 + number) % 256;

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
static const char *fabric_nat_rules(const struct fabric *f, const char *insert)
{
    return textf("*nat\n%s POSTROUTING -s %.*s0/24 ! -o %s -j MASQUERADE\nCOMMIT\n", insert,
                 (int)strlen(f->host) - 1, f->host, f->bridge);
}

/* A firewall that lets nodes reach the API server knows nothing of the relay's port. */
static const char *
fabric_relay_rule(const struct fabric *f, const char *insert, const char *protocol)
{
    return textf("%s INPUT -d %s/32 -i %s -p %s -m %s --dport " DNS_RELAY_PORT " -j ACCEPT\n",
                 insert, f->host, f->bridge, protocol, protocol);
}

static const char *fabric_filter_rules(const struct fabric *f, const char *insert)
{
    return textf("*filter\n%s FORWARD -o %s -j DROP\n"
                 "%s FORWARD -o %s -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT\n"
                 "%s FORWARD -i %s -j ACCEPT\n%s%sCOMMIT\n",
                 insert, f->bridge, insert, f->bridge, insert, f->bridge,
                 fabric_relay_rule(f, insert, "udp"), fabric_relay_rule(f, insert, "tcp"));
}

/* A VPN that comes later may have a smaller MTU than the nodes. The kernel may lack this target. */
static void fabric_clamp(const struct fabric *f, const char *insert)
{
    (void)run_quietly(ARGS("iptables", "--wait", "-t", "mangle", insert, "FORWARD", "-i", f->bridge,
                           "-p", "tcp", "--tcp-flags", "SYN,RST", "SYN", "-j", "TCPMSS",
                           "--clamp-mss-to-pmtu"),
                      NULL);
}

static int fabric_apply(const char *rules, struct kvs_error *error)
{
    return run_with_input(ARGS("iptables-restore", "--wait", "--noflush"), rules, error);
}

/* Rule by rule, since any may be missing: a start may have been killed, a firewall may have
 * reloaded its tables, and the first release had other rules. */
static bool fabric_remove_rules(const struct fabric *f, const char *table, const char *chain)
{
    const char *ours = textf("%s%s-A FORWARD -o %s -j ACCEPT\n", fabric_nat_rules(f, "-A"),
                             fabric_filter_rules(f, "-A"), f->bridge);
    const char *listing;
    const char *rules = "";
    struct kvs_error error = {0};

    if (!run_quietly(ARGS("iptables", "--wait", "-t", table, "-S", chain), &listing)) {
        return fail("cannot list the rules of %s: %s", f->bridge, listing);
    }
    for (const char *line; text_next_line(&listing, &line);) {
        if (view_starts_with(view_str(line), "-A ") &&
            strstr(ours, textf("\n%s\n", line)) != NULL) {
            rules = textf("%s-D %s\n", rules, line + strlen("-A "));
        }
    }
    return *rules == '\0' || fabric_apply(textf("*%s\n%sCOMMIT\n", table, rules), &error) == 0 ||
           fail("cannot remove the rules of %s: %s", f->bridge, error.msg);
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

/* Other networks may have these addresses. A default route matches every one, as do the halves of
 * the address space that a VPN puts in its place. */
static bool fabric_is_free(const struct fabric *f)
{
    const char *routes;

    if (if_nametoindex(f->bridge) != 0 ||
        !run_quietly(ARGS("ip", "-oneline", "route", "show", "match", f->host), &routes)) {
        return false;
    }
    for (const char *line; text_next_line(&routes, &line);) {
        /* A route such as "unreachable 192.168.0.0/16" leads to no network. */
        if (view_starts_with(view_str(line), "192.168.")) {
            return false;
        }
    }
    return true;
}

/* The alias tells people, and earlier releases, whose bridge it is. */
static int fabric_make(const struct fabric *f, const char *owner, struct kvs_error *error)
{
    char input[BATCH_MAX];
    char mac[FABRIC_ADDRESS_MAX];
    int err;

    fabric_mac(f, 0, mac);
    (void)snprintf(input, sizeof input,
                   "link add %s address %s group " CLAIMED_GROUP " type bridge\n"
                   "address add %s/24 dev %s\nlink set %s up\n",
                   f->bridge, mac, f->host, f->bridge, f->bridge);
    err = run_with_input(ARGS("ip", "-batch", "-"), input, error);
    return err != 0
               ? err
               : run_with_input(ARGS("ip", "link", "set", f->bridge, "alias", owner), "", error);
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

/* Returns the claim on its number; -1 if none is free. */
static int fabric_choose(struct fabric *f)
{
    const struct fabric wanted = *f;
    bool keeps_pods = wanted.bridge[0] != '\0';

    for (unsigned i = 0; i < FABRIC_NUMBERS; i++) {
        unsigned number = (wanted.pod_number + i) % FABRIC_NUMBERS;
        int claim = claim_take("network", number);

        fabric_name(f, number, keeps_pods ? wanted.pod_number : number % FABRIC_POD_NUMBERS);
        if (claim >= 0 && fabric_is_free(f)) {
            return claim;
        }
        (void)close(claim);
    }
    return -1;
}

int fabric_open(struct fabric *f,
                const char *owner,
                yyjson_mut_val *config,
                int *ret_claim,
                struct kvs_error *error)
{
    int err;

    (void)fabric_sweep(owner, NULL); /* what it cannot remove keeps its number */
    *ret_claim = fabric_choose(f);
    if (*ret_claim < 0) {
        return error_set(error, KVS_E_UNAVAILABLE,
                         "no free address range for nodes: all %d ranges in " FABRIC_NODE_RANGES
                         " have a cluster or a route",
                         FABRIC_NUMBERS);
    }
    fabric_configure(f, config);
    err = fabric_make(f, owner, error);
    if (err == 0) {
        fabric_forward();
        fabric_route(f, fabric_services(config));
        fabric_clamp(f, "-I");
        err = fabric_apply(textf("%s%s", fabric_nat_rules(f, "-I"), fabric_filter_rules(f, "-I")),
                           error);
    }
    return err;
}

/* --- removing --------------------------------------------------------------------------------- */

const char *fabric_cable(const struct fabric *f, unsigned node)
{
    return textf("ke%u-%u", f->number, node);
}

static bool fabric_remove_link(const char *name)
{
    const char *output = "";

    return if_nametoindex(name) == 0 || run_quietly(ARGS("ip", "link", "delete", name), &output) ||
           if_nametoindex(name) == 0 || fail("cannot remove %s: %s", name, output);
}

/* The kernel removes the cables of nodes some time after their end, and the next cluster needs
 * their names. The bridge goes last, since the rest is found by it; routes go with it. */
bool fabric_close(const struct fabric *f)
{
    bool ok = fabric_remove_rules(f, "nat", "POSTROUTING") &&
              fabric_remove_rules(f, "filter", "FORWARD") &&
              fabric_remove_rules(f, "filter", "INPUT");

    fabric_clamp(f, "-D");
    for (unsigned node = 1; node <= CLUSTER_MACHINES_MAX; node++) {
        ok = fabric_remove_link(fabric_cable(f, node)) && ok;
    }
    return fabric_remove_link(f->bridge) && ok;
}

static bool fabric_has_nodes(const struct fabric *f)
{
    unsigned node = 1;

    while (node <= CLUSTER_MACHINES_MAX && if_nametoindex(fabric_cable(f, node)) == 0) {
        node++;
    }
    return node <= CLUSTER_MACHINES_MAX;
}

/* For a bridge whose number nobody has claimed. */
static bool fabric_is_abandoned(const struct fabric *f, const char *stopped)
{
    const char *output;
    const char *owner;

    if (!run_quietly(ARGS("ip", "link", "show", "dev", f->bridge), &output)) {
        return false;
    }
    if (strstr(output, " group " CLAIMED_GROUP " ") != NULL) {
        return true;
    }
    owner = strstr(output, "alias /");
    if (owner == NULL) {
        return false;
    }
    owner += strlen("alias ");
    return (stopped != NULL && text_is(owner, stopped)) ||
           (!fabric_has_nodes(f) && cluster_pid_in(owner) == 0);
}

bool fabric_sweep(const char *stopped, yyjson_mut_val *removed)
{
    bool ok = true;

    for (unsigned number = 0; number < FABRIC_NUMBERS; number++) {
        struct fabric f;
        int claim;

        fabric_name(&f, number, 0);
        claim = if_nametoindex(f.bridge) == 0 ? -1 : claim_take("network", number);
        if (claim >= 0 && fabric_is_abandoned(&f, stopped)) {
            if (!fabric_close(&f)) {
                ok = false;
            } else if (removed != NULL) {
                json_push(removed, f.bridge);
            }
        }
        (void)close(claim);
    }
    return ok;
}
