/* Finds the firewalls of this machine, and words a rule for each kind. */
#include "cluster/installed/network/firewall_int.h"

#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <sys/socket.h>
#include <unistd.h>
#include "cluster/installed/network/firewall.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "cluster/script/shell.h"

static void walls_add(struct wall **all, struct wall wall)
{
    wall.next = *all;
    *all = scratch_alloc(sizeof wall);
    **all = wall;
}

static bool find_iptables(struct wall **all, bool is_six)
{
    struct wall w = {.kind = WALL_IPTABLES, .family = is_six ? "ip6" : "ip", .chain = "FORWARD"};
    const char *listing;

    if (!run_quietly(ARGS(textf("%stables", w.family), "-w", "5", "-S"), &listing)) {
        return false;
    }
    if (strstr(listing, is_six ? "-j ufw6-user-input" : "-j ufw-user-input") != NULL) {
        w.kind = WALL_UFW;
    } else if (strstr(listing, "-j INPUT_direct") != NULL) {
        w.kind = WALL_FIREWALLD;
    }
    w.chains = packet_filter_from_iptables(listing);
    w.is_forward = true; /* its policy does not count: kube-proxy appends rules for pods */
    walls_add(all, w);
    w.is_forward = false;
    w.chain = "INPUT";
    w.drops_rest = strstr(listing, "-P INPUT DROP") != NULL;
    walls_add(all, w);
    return true;
}

/* firewalld may come with the Python module of nftables, but without the program. Warnings may
 * precede the listing. */
static yyjson_mut_val *nft_list(const char *what)
{
    static const char script[] = "import nftables, sys; n = nftables.Nftables(); "
                                 "n.set_json_output(True); print(n.cmd('list ' + sys.argv[1])[1])";
    const char *text;

    if (!run_quietly(ARGS("nft", "--json", "--terse", "list", what), &text) &&
        !(files_exists("/run/firewalld") &&
          run_quietly(ARGS("/usr/bin/python3", "-Ic", script, what), &text))) {
        return NULL;
    }
    text += strcspn(text, "{");
    return strstr(text, "\"dormant\"") != NULL ? NULL
                                               : json_parse(view_make(text, strcspn(text, "\n")));
}

static bool is_among(const char *word, const char *words)
{
    return strstr(words, textf(" %s ", word)) != NULL;
}

struct wall *walls_find(bool with_six)
{
    yyjson_mut_val *tables = jsonf("{}");
    struct wall *all = NULL;
    bool has_iptables = find_iptables(&all, false) && (!with_six || find_iptables(&all, true));

    JSON_EACH(item, json_find(nft_list("chains"), "nftables")) {
        struct wall w = {.family = json_str(item, "chain.family"),
                         .table = json_str(item, "chain.table"),
                         .chain = json_str(item, "chain.name"),
                         .is_forward = text_is(json_str(item, "chain.hook"), "forward"),
                         .drops_rest = text_is(json_str(item, "chain.policy"), "drop")};
        const char *table = textf("table %s %s", w.family, w.table);

        if (!is_among(json_str(item, "chain.hook"), " input forward ") ||
            !text_is(json_str(item, "chain.type"), "filter") ||
            is_among(w.table, " kube-proxy pod-network network-policy loopback-guard ") ||
            (has_iptables && !text_is(w.family, "inet") && is_among(w.chain, " INPUT FORWARD "))) {
            continue;
        }
        if (kube_json_get(tables, table) == NULL) {
            json_set(tables, table, nft_list(table));
        }
        if (kube_json_get(tables, table) != NULL) {
            w.kind = text_is(w.table, "firewalld") ? WALL_FIREWALLD : WALL_NFTABLES;
            w.chains = packet_filter_from_nft(kube_json_get(tables, table));
            walls_add(&all, w);
        }
    }
    return all;
}

const char *wall_name(const struct wall *w)
{
    static const char *const names[] = {"ufw", "firewalld", "nftables", "iptables"};

    return names[w->kind];
}

bool wall_drops(const struct wall *w, const struct packet *p, enum packet_doubt doubt)
{
    return w->is_forward == p->is_forwarded &&
           is_among(w->family, p->is_six ? " inet ip6 " : " inet ip ") &&
           packet_filter_drops(w->chains, w->chain, w->drops_rest, p, doubt);
}

/* --- commands --------------------------------------------------------------------------------- */

static struct wall_commands allow_in_ufw(const struct wall *w, const struct packet *p)
{
    const char *users =
        textf("ufw%s-user-%s", p->is_six ? "6" : "", p->is_forwarded ? "forward" : "input");
    bool is_denied = packet_filter_drops(w->chains, users, false, p, PACKET_LIKELY);
    const char *ufw = p->is_forwarded ? "ufw route" : "ufw";
    const char *rule = p->from != NULL   ? textf("from %s", p->from)
                       : p->is_forwarded ? textf("to %s", p->to)
                                         : textf("in on %s to any port %u proto %s",
                                                 shell_word(p->in), p->port, p->protocol);

    return (struct wall_commands){
        .add = textf("%s %sallow %s comment keelson\n", ufw, is_denied ? "prepend " : "", rule),
        .remove = textf("%s delete allow %s\n", ufw, rule)};
}

/* A reload instead of the second command would discard the rules that are not permanent. */
static const char *firewalld_change(const char *zone, const char *verb, const char *what)
{
    const char *options = textf("%s--%s-%s", zone, verb, what);

    return textf("firewall-cmd --permanent %s\nfirewall-cmd %s\n", options, options);
}

static struct wall_commands allow_in_firewalld(struct wall *w, const struct packet *p)
{
    const char *what = textf("source=%s", p->pods);
    const char *zone = "--zone=trusted ";

    if (p->from == NULL && !p->is_forwarded) {
        if (w->zone == NULL) {
            w->zone = run_quietly(ARGS("firewall-cmd", "--get-zone-of-interface", p->in), &zone)
                          ? textf("--zone=%s ", shell_word(zone))
                          : "";
        }
        zone = w->zone;
        what = textf("port=%u/%s", p->port, p->protocol);
    }
    return (struct wall_commands){.add = firewalld_change(zone, "add", what),
                                  .remove = firewalld_change(zone, "remove", what)};
}

/* `edit` is for the first of the files with the text `mark`, which loads the rules at boot. */
static struct wall_commands
now_and_in_file(const char *command, const char *edit, const char *mark, const char *const files[])
{
    for (size_t i = 0; files[i] != NULL; i++) {
        if (strstr(textf("\n%s", text_of(files_read(files[i]))), mark) != NULL) {
            return (struct wall_commands){.add = textf("%s\n%s%s\n", command, edit, files[i])};
        }
    }
    return (struct wall_commands){.add = textf("%s\n", command), .is_temporary = true};
}

static struct wall_commands allow_in_nftables(const struct wall *w, const struct packet *p)
{
    const char *ip = p->is_six ? "ip6" : "ip";
    const char *match = p->from != NULL ? textf("%s saddr %s", ip, p->from)
                        : p->is_forwarded
                            ? textf("%s daddr %s", ip, p->to)
                            : textf("iifname \"%s\" %s dport %u", p->in, p->protocol, p->port);
    const char *rule =
        shell_word(textf("insert rule %s %s %s %s accept", w->family, w->table, w->chain, match));

    return now_and_in_file(
        textf("nft %s", rule), textf("printf '\\n%%s\\n' %s >>", rule),
        textf("\ntable %s %s ", w->family, w->table),
        ARGS("/etc/nftables.conf", "/etc/sysconfig/nftables.conf", "/etc/nftables.nft"));
}

static struct wall_commands allow_in_iptables(const struct wall *w, const struct packet *p)
{
    const char *match = p->from != NULL   ? textf("-s %s", p->from)
                        : p->is_forwarded ? textf("-d %s", p->to)
                                          : textf("-i %s -p %s --dport %u", shell_word(p->in),
                                                  p->protocol, p->port);
    const char *rule = textf("-I %s %s -j ACCEPT", w->chain, match);

    return now_and_in_file(textf("%stables %s", w->family, rule),
                           textf("sed -i %s ", shell_word(textf("/^[*]filter/a %s", rule))),
                           "\n*filter",
                           ARGS(textf("/etc/iptables/rules.v%d", p->is_six ? 6 : 4),
                                textf("/etc/sysconfig/%stables", w->family)));
}

struct wall_commands wall_allow(struct wall *w, const struct packet *p)
{
    return w->kind == WALL_UFW         ? allow_in_ufw(w, p)
           : w->kind == WALL_FIREWALLD ? allow_in_firewalld(w, p)
           : w->kind == WALL_NFTABLES  ? allow_in_nftables(w, p)
                                       : allow_in_iptables(w, p);
}

/* The request also makes the kernel load the module. */
bool firewall_has_nftables(void)
{
    const struct {
        struct nlmsghdr header;
        struct nfgenmsg message;
    } request = {.header = {.nlmsg_len = sizeof request,
                            .nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN,
                            .nlmsg_flags = NLM_F_REQUEST}};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    struct nlmsghdr answer;
    bool has = send(fd, &request, sizeof request, 0) > 0 &&
               recv(fd, &answer, sizeof answer, 0) == (ssize_t)sizeof answer &&
               answer.nlmsg_type != NLMSG_ERROR;

    (void)close(fd);
    return has;
}
