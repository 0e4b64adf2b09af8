/* Sends a pod's traffic, and tells the cause from what arrives and what does not. */
#include "cluster/doctor/doctor_int.h"
#include "cluster/doctor/sandbox.h"
#include "cluster/doctor/targets.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/network/cni_folders.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/files.h"
#include "cluster/script/shell.h"

enum { TUNNEL_BYTES_MIN = 50 };

/* Of the targets of one kind. */
struct outcome {
    yyjson_mut_val *passed; /* names of nodes */
    yyjson_mut_val *failed;
    const struct probe *probe; /* the worst that has failed; NULL: none has */
    const char *where;         /* "s1, s2 (ADDRESS: ERROR)" */
};

static struct outcome outcome_of(const struct targets *targets, enum target_kind kind)
{
    struct outcome o = {.passed = jsonf("[]"), .failed = jsonf("[]")};

    for (struct probe *p = targets->first; p != NULL; p = p->next) {
        const struct target *t = container_of(p, struct target, probe);
        yyjson_mut_val *names = p->error == NULL ? o.passed : o.failed;
        const char *name = *t->node != '\0' ? t->node : p->addresses[0];

        if (t->kind != kind || (p->error == NULL && !p->was_answered)) {
            continue;
        }
        if (!json_has(names, name)) {
            json_push(names, name);
        }
        if (p->error != NULL && (o.probe == NULL || p->largest < o.probe->largest)) {
            o.probe = p;
        }
    }
    if (o.probe != NULL) {
        o.where =
            textf("%s (%s: %s)", doctor_names(o.failed), o.probe->addresses[0], o.probe->error);
    }
    return o;
}

static bool has_addon(const struct doctor *d, const char *name)
{
    return plan_has_addon(d->host->cluster.addons, name);
}

/* Before the plugin runs, which would turn it on without a word. */
static bool check_forwarding(struct doctor *d)
{
    static const char *const paths[] = {"/proc/sys/net/ipv4/ip_forward",
                                        "/proc/sys/net/ipv6/conf/all/forwarding"};

    for (int six = 0; six < 2; six++) {
        if (address_of_family(d->host->cluster.pod_cidr, six != 0) != NULL &&
            view_starts_with(files_read(paths[six]), "0")) {
            DOCTOR_FIND(d, "forwarding-off",
                        textf("%s forwarding is turned off, so pods reach no other machine.",
                              address_family(six != 0)),
                        "Remove that setting from /etc/sysctl.conf and /etc/sysctl.d, and run:",
                        /* The proxy keeps the routes from router advertisements. */
                        six != 0 ? system_command("restart", COMPONENT_PROXY)
                                 : textf("echo 1 >%s", paths[six]));
            return false;
        }
    }
    return true;
}

/* For IPv4, each interface has a setting too, which network managers may reset. */
static bool check_interfaces_forward(struct doctor *d)
{
    const char *const names[] = {"cni0", "keelson-vxlan", "keelson-wg", "keelson-nat",
                                 d->host->interface};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *path = textf("/proc/sys/net/ipv4/conf/%s/forwarding", names[i]);

        if (address_of_family(d->host->cluster.pod_cidr, false) != NULL &&
            view_starts_with(files_read(path), "0")) {
            DOCTOR_FIND(d, "forwarding-off",
                        textf("IPv4 forwarding is turned off on %s.", names[i]),
                        "Remove that setting from the network's configuration, and run:",
                        textf("echo 1 >%s", shell_word(path)));
            return false;
        }
    }
    return true;
}

static bool check_route_to_pods(struct doctor *d)
{
    FIELD_EACH(item, d->node, spec, podCIDRs) {
        const char *range = text_of(field_text(item));
        const struct address_route *r = address_routes(address_is_six(range));

        while (r != NULL && !text_is(r->to, range)) {
            r = r->next;
        }
        if (r == NULL) {
            DOCTOR_FIND(d, "pod-route-missing",
                        textf("This machine has no route to its own pods, in %s.", range), NULL,
                        textf("ip route add %s dev cni0", range));
            return false;
        }
    }
    return true;
}

/* As when Docker or a VPN has taken the pods' addresses after the installation. */
static bool find_overlap(struct doctor *d, const char *target)
{
    JSON_EACH(own, address_candidates(NULL, address_is_six(target))) {
        const char *interface = address_interface(json_str(own, ""));
        const char *subnet = address_subnet(json_str(own, ""));

        if (interface != NULL && subnet != NULL && !text_is(interface, "cni0") &&
            !view_starts_with(view_str(interface), "keelson-") &&
            address_ranges_overlap(subnet, target)) {
            DOCTOR_FIND(d, "range-overlap",
                        textf("The network %s on %s overlaps the pod range %s, and gets the "
                              "packets for %s.",
                              subnet, interface, d->host->cluster.pod_cidr, target),
                        "Give that network other addresses.");
            return true;
        }
    }
    return false;
}

/* Packets of the machine itself take the same way, but are not forwarded here. */
static bool machine_reaches(const struct doctor *d, const struct probe *failed)
{
    struct probe again = *failed;

    again.next = NULL;
    return probe_run(&again, d->patience_ms / 4);
}

static bool suspect_firewall(struct doctor *d, bool may_be_elsewhere)
{
    if (!firewall_suspect(d->host, d->findings)) {
        return false;
    }
    json_set(yyjson_mut_arr_get_last(d->findings), "elsewhere",
             yyjson_mut_bool(json_doc(), may_be_elsewhere));
    return true;
}

static void report_firewall(struct doctor *d, const char *cause, const char *chain)
{
    DOCTOR_FIND(d, "firewall", cause,
                textf("Accept all packets from and to %s in its %s chain; nft list ruleset and "
                      "iptables-save show the rules.",
                      d->host->cluster.pod_cidr, chain),
                NULL, text_is(chain, "forward"));
}

static void report_peers(struct doctor *d, const struct outcome *o)
{
    const char *mode = d->host->cluster.pod_network;
    const char *cause = textf("Pods here do not reach the pods on %s.", o->where);

    if (text_is(mode, "routes")) {
        DOCTOR_FIND(d, "pod-routes-blocked",
                    textf("%s The pod network uses plain routes, which fail across routers and "
                          "where the provider drops foreign addresses.",
                          cause),
                    "If keelson doctor finds no other cause there, run keelson init --pod-network "
                    "vxlan on a server.",
                    d->host->is_server ? "keelson init --pod-network vxlan" : NULL, true);
        return;
    }
    DOCTOR_FIND(d, "pods-unreachable", cause,
                textf("Run keelson doctor there. If it finds no other cause, a firewall drops the "
                      "packets: allow UDP port %s between the machines, also at the provider, and "
                      "let each forward %s.",
                      text_is(mode, "wireguard") ? "51820" : "8472", d->host->cluster.pod_cidr),
                NULL, true);
}

static void report_size(struct doctor *d, const struct outcome *o)
{
    const char *mode = d->host->cluster.pod_network;
    bool is_tunneled = text_is(mode, "vxlan") || text_is(mode, "wireguard");

    if (!finding_exists(d->findings, "mtu")) {
        doctor_report_mtu(d, textf("the pods on %s", doctor_names(o->failed)), o->probe,
                          is_tunneled ? TUNNEL_BYTES_MIN : 0);
    }
}

static void report_dns(struct doctor *d, const struct outcome *o)
{
    if (o->probe->was_answered) {
        DOCTOR_FIND(d, "dns-wrong",
                    textf("The DNS server on %s does not know %s.", o->where, o->probe->query),
                    "Correct the Corefile in the ConfigMap coredns of kube-system. If you delete "
                    "that, keelson sync on a server creates the default one.",
                    NULL, true);
    } else {
        DOCTOR_FIND(d, "dns-silent", textf("The DNS server on %s does not answer.", o->where),
                    "Check that the firewalls forward UDP port 53 between pods. To replace the "
                    "pods, run kubectl -n kube-system delete pods -l k8s-app=kube-dns.",
                    NULL, true);
    }
}

/* A pod's own way out, then the ways between the nodes. */
static bool judge_paths(struct doctor *d, const struct targets *t)
{
    struct outcome peers = outcome_of(t, TARGET_PEER);
    struct outcome api = outcome_of(t, TARGET_API);
    bool is_here = json_has(api.failed, d->host->name);

    if (peers.probe == NULL && api.probe == NULL) {
        return true;
    }
    if ((!t->is_from_machine && !check_route_to_pods(d)) ||
        (peers.probe != NULL && find_overlap(d, peers.probe->addresses[0])) ||
        suspect_firewall(d, !is_here)) {
        return false;
    }
    if (is_here) {
        report_firewall(d, "This machine's firewall blocks what pods send to the API server here.",
                        "input");
    } else if (peers.probe != NULL && api.probe != NULL &&
               !text_is(d->host->cluster.pod_network, "routes") &&
               machine_reaches(d, peers.probe)) {
        report_firewall(
            d,
            textf("This machine's firewall seems not to forward the packets of pods: the "
                  "machine reaches the pods on %s, but a pod here does not.",
                  doctor_names(peers.failed)),
            "forward");
    } else if (peers.probe != NULL) {
        report_peers(d, &peers);
    } else {
        DOCTOR_FIND(
            d, "pod-to-api",
            textf("This machine reaches the API server on %s, but its pods do not.", api.where),
            textf("That server's firewall must accept %s. If a reload of the firewall here "
                  "has removed the rules for pods, this restores them:",
                  d->host->cluster.pod_cidr),
            system_command("restart", COMPONENT_PROXY), true);
    }
    return false;
}

static void report_no_proxy(struct doctor *d)
{
    if (d->depth == DOCTOR_SETUP) {
        json_push(d->notes, "Services do not work until you install a replacement for kube-proxy.");
        return;
    }
    DOCTOR_FIND(d, "service-rules",
                "Services do not work: the add-on kube-proxy is off, and nothing replaces it here.",
                "Install or repair its replacement, or enable the add-on on a server.",
                d->host->is_server ? "keelson addons enable kube-proxy" : NULL);
}

static void judge_services(struct doctor *d, const struct targets *t)
{
    struct outcome service = outcome_of(t, TARGET_SERVICE);
    struct outcome dns_service = outcome_of(t, TARGET_DNS_SERVICE);
    struct outcome dns = outcome_of(t, TARGET_DNS);
    /* Services keep the endpoints of a failed server for a while. */
    bool has_endpoints = !finding_exists(d->findings, "server-down");

    if (service.probe != NULL && has_endpoints && !has_addon(d, "kube-proxy")) {
        report_no_proxy(d);
    } else if (service.probe != NULL && has_endpoints) {
        DOCTOR_FIND(d, "service-rules",
                    textf("Pods reach the API servers, but not their service at %s (%s). The rules "
                          "for services are missing, as after the reload of a firewall.",
                          service.probe->addresses[0], service.probe->error),
                    NULL, system_command("restart", COMPONENT_PROXY),
                    d->depth == DOCTOR_SETUP && yyjson_mut_arr_size(d->peers.json) > 0);
    } else if (t->is_dns_closed) {
        DOCTOR_FIND(d, "dns-policy",
                    "A NetworkPolicy in kube-system lets no pod reach the DNS servers.",
                    "Add one that admits port 53, UDP and TCP, to the pods with the label "
                    "k8s-app=kube-dns. See kubectl -n kube-system get networkpolicies.",
                    NULL, true);
    } else if (t->dns_problem != NULL) {
        DOCTOR_FIND(d, "dns-down", textf("The add-on dns does not work: %s.", t->dns_problem),
                    "See kubectl -n kube-system logs -l k8s-app=kube-dns. On a server, keelson "
                    "sync restores the add-on's objects and image, except an edited Corefile.",
                    d->host->is_server ? "keelson sync" : NULL, true);
    } else if (dns.probe != NULL) {
        report_dns(d, &dns);
    } else if (dns_service.probe != NULL && has_endpoints) {
        DOCTOR_FIND(d, "dns-service",
                    textf("The DNS pods answer, but their service at %s does not (%s).",
                          dns_service.probe->addresses[0], dns_service.probe->error),
                    "On a server, keelson sync restores the service. On this machine, the module "
                    "br_netfilter must be loaded.",
                    d->host->is_server ? "keelson sync" : NULL, true);
    }
}

void doctor_judge_traffic(struct doctor *d, const struct targets *t)
{
    static const char *const what[] = {[TARGET_PEER] = "the pod network on",
                                       [TARGET_SIZE] = "the pod network with full-size packets on",
                                       [TARGET_API] = "the API server on",
                                       [TARGET_DNS] = "the DNS server on",
                                       [TARGET_SERVICE] = "the API's service at",
                                       [TARGET_DNS_SERVICE] = "the DNS service at"};
    struct outcome size = outcome_of(t, TARGET_SIZE);

    for (enum target_kind kind = TARGET_PEER; kind < ARRAY_LEN(what); kind++) {
        struct outcome o = outcome_of(t, kind);

        if (o.probe == NULL && yyjson_mut_arr_size(o.passed) > 0) {
            json_push(d->passed,
                      textf("%s reaches %s %s.", t->is_from_machine ? "This machine" : "A pod",
                            what[kind], doctor_names(o.passed)));
        }
    }
    JSON_EACH(note, t->notes) {
        json_push(d->notes, json_str(note, ""));
    }
    if (judge_paths(d, t)) {
        if (size.probe != NULL) {
            report_size(d, &size);
        }
        judge_services(d, t);
    }
}

static bool try_targets(const struct sandbox *pod, const struct targets *t, unsigned timeout_ms)
{
    bool ok;

    if (t->is_from_machine) {
        return probe_run(t->first, timeout_ms);
    }
    sandbox_enter(pod);
    ok = probe_run(t->first, timeout_ms);
    sandbox_leave(pod);
    return ok;
}

/* The second round has new targets, since pods come and go. After a join, it also leaves the other
 * nodes time to add their routes. */
static void check_from(struct doctor *d, const struct sandbox *pod)
{
    struct targets t = targets_find(d, pod->mtu);

    if (!try_targets(pod, &t, d->patience_ms / 2)) {
        t = targets_find(d, pod->mtu);
        (void)try_targets(pod, &t, d->patience_ms * (d->depth == DOCTOR_SETUP ? 3 : 1));
    }
    doctor_judge_traffic(d, &t);
}

/* The probe calls only keelson-cni, and a pod needs all of them. */
static bool check_plugins(struct doctor *d)
{
    const char *obstacle = cni_folders_are_private(d->host) ? cni_folders_obstacle() : NULL;
    const char *missing = cni_folders_missing_plugin(d->host);

    if (obstacle != NULL) {
        json_push(d->notes,
                  textf("Plugins in " USUAL_CNI_CONF
                        " have no effect, because %s. Correct that, and run keelson sync.",
                        obstacle));
    }
    if (missing != NULL) {
        DOCTOR_FIND(d, "cni",
                    textf("New pods get no network on this machine: %s is missing.", missing),
                    "Install that plugin, or remove it from the CNI configuration. This adds "
                    "Keelson's plugins and those of your distribution:",
                    "keelson sync");
    }
    return missing == NULL;
}

void doctor_check_traffic(struct doctor *d)
{
    struct sandbox pod = {0};
    const char *error;

    if (!has_addon(d, "network-policy")) {
        json_push(d->notes, "Keelson does not enforce NetworkPolicies: that add-on is off.");
    }
    if (!check_plugins(d)) {
        return;
    }
    if (text_is(d->host->cluster.pod_network, "none")) {
        check_from(d, &pod);
        return;
    }
    if (!check_forwarding(d) || !check_interfaces_forward(d)) {
        return;
    }
    error =
        sandbox_open(&pod, FIELD(d->node, spec, podCIDRs).json, cni_folders_are_private(d->host));
    if (error == NULL) {
        check_from(d, &pod);
    } else if (strstr(error, "are in use") != NULL) {
        DOCTOR_FIND(d, "pod-addresses-full", textf("No further pod can start here: %s.", error),
                    "Move pods to other nodes, and lower the kubelet's flag max-pods.");
    } else {
        DOCTOR_FIND(d, "cni", textf("New pods get no network on this machine: %s.", error),
                    "This restores the network plugin and its configuration:",
                    textf("keelson sync\n%s", system_command("restart", COMPONENT_PROXY)));
    }
    sandbox_close(&pod);
}
