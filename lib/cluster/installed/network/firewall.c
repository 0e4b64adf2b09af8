#include "cluster/installed/network/firewall.h"

#include "cluster/installed/network/firewall_int.h"
#include "cluster/installed/network/nat.h"
#include "cluster/script/address_text.h"
#include "cluster/script/run.h"

#define OUR_MODES "auto routes vxlan wireguard"
/* In place of modes: some worker is behind NAT, or this one is. */
#define WITH_NAT   "with NAT"
#define BEHIND_NAT "behind NAT"

enum way { MACHINE_TO_HERE, POD_TO_HERE, POD_TO_POD, CLIENT_TO_POD };
/* From when on a cluster is broken without it. */
enum urgency { ALWAYS, WITH_PEERS, WITH_SERVERS, ADVISED };

/* Ingress, node ports and load balancers need no port: their packets are forwarded to pods. */
static const struct need {
    enum way way;
    enum urgency urgency;
    const char *protocol;
    unsigned port; /* 0: any */
    bool is_for_servers;
    const char *modes; /* of the pod network; NULL: all */
    const char *in;    /* the interface of a pod's packet */
} needs[] = {
    {MACHINE_TO_HERE, WITH_PEERS, "tcp", 6443, true, NULL, NULL},
    {MACHINE_TO_HERE, ADVISED, "tcp", 2379, true, NULL, NULL},
    {MACHINE_TO_HERE, WITH_SERVERS, "tcp", 2380, true, NULL, NULL},
    {MACHINE_TO_HERE, WITH_SERVERS, "tcp", 10250, false, NULL, NULL},
    {MACHINE_TO_HERE, WITH_PEERS, "udp", 8472, false, "vxlan", NULL},
    {MACHINE_TO_HERE, ADVISED, "udp", 8472, false, "auto", NULL},
    {MACHINE_TO_HERE, WITH_PEERS, "udp", 51820, false, "wireguard", NULL},
    {POD_TO_HERE, ALWAYS, "tcp", 6443, true, OUR_MODES, "cni0"},
    {POD_TO_HERE, ADVISED, "tcp", 9100, false, NULL, "cni0"}, /* for any pod with hostNetwork */
    {POD_TO_POD, ALWAYS, "tcp", 0, false, OUR_MODES, "cni0"},
    {POD_TO_POD, WITH_PEERS, "tcp", 0, false, "vxlan", "keelson-vxlan"},
    {POD_TO_POD, WITH_PEERS, "tcp", 0, false, "wireguard", "keelson-wg"},
    {MACHINE_TO_HERE, ALWAYS, "tcp", 6445, true, WITH_NAT, NULL},
    {POD_TO_POD, ALWAYS, "tcp", 0, false, WITH_NAT, NAT_DEVICE},
    {POD_TO_HERE, ALWAYS, "tcp", 10250, false, BEHIND_NAT, NAT_DEVICE},
    {CLIENT_TO_POD, ADVISED, "tcp", 0, false, OUR_MODES, NULL},
};

/* What the firewalls lack. The lists have no duplicates. */
struct survey {
    yyjson_mut_val *needed;  /* descriptions of all traffic */
    yyjson_mut_val *blocked; /* some of those */
    yyjson_mut_val *names;   /* of the firewalls that block it */
    yyjson_mut_val *commands;
    yyjson_mut_val *automatic; /* {COMMANDS: {traffic, remove}}: those that Keelson can run */
    enum urgency urgency;      /* the highest */
    bool is_temporary;
};

static bool need_applies(const struct need *n, const struct cluster_state *cluster, bool is_server)
{
    bool is_for_store = n->port == 2379 || n->port == 2380;

    return (is_server || !n->is_for_servers) && (!is_for_store || cluster_has_own_store(cluster)) &&
           (n->modes == NULL || strstr(n->modes, cluster->pod_network) != NULL);
}

static bool need_applies_here(const struct need *n, const struct host *h)
{
    if (n->modes != NULL && text_is(n->modes, WITH_NAT)) {
        return (h->nat.has_tunnel || h->nat.is_behind) && (h->is_server || !n->is_for_servers);
    }
    if (n->modes != NULL && text_is(n->modes, BEHIND_NAT)) {
        return h->nat.is_behind;
    }
    return need_applies(n, &h->cluster, h->is_server) &&
           (n->way != MACHINE_TO_HERE || !h->nat.is_behind);
}

static void push_once(yyjson_mut_val *list, const char *text)
{
    if (!json_has(list, text)) {
        json_push(list, text);
    }
}

static void survey_need(struct survey *s,
                        const struct host *h,
                        struct wall *walls,
                        const struct need *n,
                        const char *pods,
                        enum packet_doubt doubt)
{
    bool is_forwarded = n->way >= POD_TO_POD;
    bool is_six = address_is_six(pods);
    const char *address = is_six == address_is_six(h->address) ? h->address : NULL;
    const struct packet p = {.is_six = is_six,
                             .is_forwarded = is_forwarded,
                             .is_translated = n->way == CLIENT_TO_POD ||
                                              (n->way == POD_TO_HERE && n->is_for_servers),
                             .protocol = n->protocol,
                             .port = n->port,
                             .from = n->in != NULL ? pods : NULL,
                             .to = is_forwarded ? pods : address,
                             .pods = pods,
                             .in = n->in != NULL ? n->in : h->interface,
                             .out = is_forwarded ? "cni0" : ""};
    const char *traffic =
        n->way == MACHINE_TO_HERE
            ? textf("%u/%s on %s", n->port, n->protocol, p.in)
            : textf("%s %s the pod range %s", is_forwarded ? "forwarding" : "input",
                    p.from != NULL ? "from" : "to", pods);

    if (p.to == NULL && (n->way == MACHINE_TO_HERE || n->is_for_servers)) {
        return; /* the components use only the family of the node's address */
    }
    push_once(s->needed, traffic);
    for (struct wall *w = walls; w != NULL; w = w->next) {
        struct wall_commands commands;

        if (!wall_drops(w, &p, doubt)) {
            continue;
        }
        commands = wall_allow(w, &p);
        push_once(s->blocked, traffic);
        push_once(s->names, wall_name(w));
        push_once(s->commands, commands.add);
        s->urgency = n->urgency < s->urgency ? n->urgency : s->urgency;
        s->is_temporary = s->is_temporary || commands.is_temporary;
        if (commands.remove != NULL) {
            json_set_str(json_object(s->automatic, commands.add), "traffic", traffic);
            json_set_str(json_object(s->automatic, commands.add), "remove", commands.remove);
        }
    }
}

static struct survey survey(const struct host *h, enum packet_doubt doubt)
{
    struct survey s = {jsonf("[]"), jsonf("[]"), jsonf("[]"), jsonf("[]"),
                       jsonf("{}"), ADVISED,     false};
    const char *ranges = h->cluster.pod_cidr;
    struct wall *walls = walls_find(address_of_family(ranges, true) != NULL);
    struct kvs_view pods;

    while (view_next_item(&ranges, &pods)) {
        for (const struct need *n = needs; n < needs + ARRAY_LEN(needs); n++) {
            if (need_applies_here(n, h)) {
                survey_need(&s, h, walls, n, text_of(pods), doubt);
            }
        }
    }
    return s;
}

static bool is_urgent(const struct survey *s, const struct host *h, bool has_peers)
{
    yyjson_mut_val *servers = h->cluster.servers;

    if (yyjson_mut_obj_size(servers) > (kube_json_get(servers, h->name) != NULL ? 1U : 0U)) {
        return s->urgency <= WITH_SERVERS;
    }
    return s->urgency <= (has_peers ? WITH_PEERS : ALWAYS);
}

static void report(const struct survey *s, const char *verb, const char *fix, yyjson_mut_val *to)
{
    const char *note =
        s->is_temporary ? ", and add the rules to the file that loads yours at boot" : "";

    finding_add(to, (struct finding){.id = "firewall",
                                     .cause = textf("The firewall of this machine (%s) %s %s.",
                                                    text_joined(s->names, ", "), verb,
                                                    text_joined(s->blocked, ", ")),
                                     .fix = textf("%s%s:", fix, note),
                                     .commands = text_joined(s->commands, "")});
}

void firewall_diagnose(const struct host *h, bool has_peers, yyjson_mut_val *findings)
{
    struct survey s = survey(h, PACKET_CERTAIN);

    if (is_urgent(&s, h, has_peers)) {
        report(&s, "blocks", "Allow that", findings);
    }
}

bool firewall_suspect(const struct host *h, yyjson_mut_val *findings)
{
    struct survey s = survey(h, PACKET_LIKELY);

    if (yyjson_mut_arr_size(s.blocked) == 0) {
        return false;
    }
    report(&s, "may block", "Allow that", findings);
    return true;
}

bool firewall_check_setting(const char *key, yyjson_mut_val *value)
{
    const char *text = yyjson_mut_is_str(value) ? json_str(value, "") : json_text(value);

    return text_is(text, "true") || text_is(text, "false")
               ? yyjson_mut_set_bool(value, text_is(text, "true"))
               : fail("%s: %s is not true or false", key, json_text(value));
}

bool firewall_check(const struct host *h, bool has_peers, bool may_refuse)
{
    struct survey s = survey(h, PACKET_CERTAIN);
    size_t n_automatic = yyjson_mut_obj_size(s.automatic);
    bool opens = h->opens_firewall;
    bool is_needed = is_urgent(&s, h, has_peers);
    yyjson_mut_val *findings = jsonf("[]");

    if (yyjson_mut_arr_size(s.commands) == (opens ? n_automatic : 0)) {
        return true;
    }
    report(&s, "blocks",
           is_needed ? "Allow that" : "Other machines and some pods need that. Allow it", findings);
    finding_print_all(stderr, findings);
    (void)fputc('\n', stderr);
    if (opens) {
        (void)fail("only ufw and firewalld can be opened for you; run the commands above");
        return !may_refuse || !is_needed;
    }
    return !may_refuse || !is_needed || n_automatic == 0 ||
           fail("the firewall would block the cluster; run the commands above and repeat this one, "
                "or add --open-firewall to it");
}

static bool run_lines(const char *lines)
{
    const char *output;
    const char *line;

    while (text_next_line(&lines, &line)) {
        if (!run_quietly(ARGS("/bin/sh", "-c", line), &output)) {
            return fail("%s failed: %s", line, output);
        }
        (void)printf("Ran %s.\n", line);
    }
    return true;
}

bool firewall_open(struct host *h)
{
    yyjson_mut_val *kept = jsonf("{}");
    struct survey s;

    if (!h->opens_firewall) {
        return true;
    }
    s = survey(h, PACKET_LIKELY);
    JSON_EACH_KEY(commands, h->firewall_rules) {
        yyjson_mut_val *rule = yyjson_mut_obj_iter_get_val(commands);

        if (json_has(s.needed, json_str(rule, "traffic")) || !run_lines(json_str(rule, "remove"))) {
            json_set(kept, json_str(commands, ""), rule);
        }
    }
    json_merge(kept, s.automatic);
    h->firewall_rules = kept;
    if (!host_save(h)) {
        return false;
    }
    JSON_EACH_KEY(commands, s.automatic) {
        if (!run_lines(json_str(commands, ""))) {
            return false;
        }
    }
    return true;
}

void firewall_close(const struct host *h)
{
    JSON_EACH_KEY(commands, h->firewall_rules) {
        (void)run_lines(json_str(yyjson_mut_obj_iter_get_val(commands), "remove"));
    }
}
