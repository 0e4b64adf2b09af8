/* The ipvs mode: passes each part of a script to its handler; ../ipvs.c describes the format.
 * Virtual servers and addresses are written over netlink. */
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/node/proxy/driver/device.h"
#include "kube/node/proxy/driver/ip_list.h"
#include "kube/node/proxy/driver/iptables.h"
#include "kube/node/proxy/driver/kernel.h"
#include "base/program.h"
#include "kube/node/proxy/driver/servers.h"
#include "kube/node/proxy/driver/sysctl.h"
#include "kube/node/proxy/words.h"

static const char device_name[] = "kube-ipvs0";

struct proxy_kernel {
    struct proxy_kernel_options options;
    bool has_six;
    struct servers servers;
    struct device device;
    struct buf own[2]; /* sorted struct kube_ip: this node's addresses */
};

static int kernel_fail(const char *what, int why, struct kvs_error *error)
{
    return error_set(error, KVS_E_INTERNAL, "%s: %s", what, strerror(why));
}

/* True if the address is in the node port ranges, or its family has none. */
static bool node_answers_at(const struct proxy_settings *s, const struct kube_ip *ip)
{
    bool has_any = false;

    for (size_t i = 0; i < s->n_node_ports; i++) {
        has_any = has_any || s->node_ports[i].ip.is_four == ip->is_four;
        if (kube_ip_range_has(&s->node_ports[i], ip)) {
            return true;
        }
    }
    return !has_any;
}

/* --- lines ------------------------------------------------------------------------------------ */

/* Lines for a bare address that the node already has are skipped: others use it too. */
static bool line_is_of_node(const struct buf *own, struct kvs_view line)
{
    struct kvs_view word;
    struct kube_ip ip;

    while (words_next(&line, &word)) {
        if (memchr(word.data, '.', word.len) == NULL && memchr(word.data, ':', word.len) == NULL) {
            continue;
        }
        if (kube_ip_parse(word, &ip) && ip_list_has(own, &ip)) {
            return true;
        }
    }
    return false;
}

/* Appends a line. One with $node is repeated for each address that serves node ports. */
static void line_expand(const struct proxy_settings *settings,
                        const struct buf *own,
                        struct kvs_view line,
                        struct buf *to)
{
    const struct kube_ip *ips = (const void *)own->data;
    const char *text = line.data;
    const char *word = line.len == 0 ? NULL : memmem(text, line.len, "$node", 5);
    char ip[KUBE_IP_TEXT_MAX];

    if (word == NULL) {
        if (!line_is_of_node(own, line)) {
            buf_append(to, text, line.len + 1);
        }
        return;
    }
    for (size_t i = 0; i < own->len / sizeof *ips; i++) {
        if (node_answers_at(settings, &ips[i])) {
            (void)kube_ip_print(&ips[i], ip);
            buf_append(to, text, (size_t)(word - text));
            buf_append_str(to, ip);
            buf_append(to, word + 5, line.len + 1 - (size_t)(word + 5 - text));
        }
    }
}

/* --- addresses -------------------------------------------------------------------------------- */

static int addresses_clear(struct proxy_kernel *k, bool is_six, struct buf *added)
{
    BUF(listed);
    int err;

    ip_list_sort(added);
    err = device_list(&k->device, is_six, &listed);
    for (size_t i = 0; i < listed.len / sizeof(struct kube_ip) && err == 0; i++) {
        const struct kube_ip *ip = &((const struct kube_ip *)(void *)listed.data)[i];

        err = ip_list_has(added, ip) ? 0 : device_drop(&k->device, ip);
    }
    return err;
}

static int
run_addresses(struct proxy_kernel *k, bool is_six, struct kvs_view text, struct kvs_error *error)
{
    bool is_anew = false;
    struct kvs_view line;
    BUF(added);
    int err = 0;

    while (err == 0 && words_line(&text, &line)) {
        struct kvs_view verb;
        struct kvs_view word;
        struct kube_ip ip;

        if (!words_next(&line, &verb) || !words_next(&line, &word)) {
            is_anew = true;
        } else if (kube_ip_parse(word, &ip) && view_equal_str(verb, "add")) {
            err = device_add(&k->device, &ip);
            buf_append(&added, &ip, sizeof ip);
        } else {
            err = device_drop(&k->device, &ip);
        }
    }
    if (err == 0 && is_anew) {
        err = addresses_clear(k, is_six, &added);
    }
    return err == 0 ? 0 : kernel_fail(device_name, err, error);
}

/* --- scripts ---------------------------------------------------------------------------------- */

static int run_sets(struct kvs_view text, struct kvs_error *error)
{
    const char *const argv[] = {"ipset", "restore", NULL};

    return program_run(argv, text, NULL, error);
}

/* `head`: "*nat". iptables-restore gets the whole part, including header and COMMIT. */
static int
run_rules(bool is_six, struct kvs_view head, struct kvs_view text, struct kvs_error *error)
{
    BUF(script);

    buf_append_view(&script, head);
    buf_append_str(&script, "\n");
    buf_append_view(&script, text);
    buf_append(&script, "COMMIT\n", 8);
    buf_append_u8(&script, '\0');
    return iptables_restore(is_six, false, (const char *)script.data, error);
}

static int run_part(struct proxy_kernel *k,
                    bool is_six,
                    struct kvs_view head,
                    struct kvs_view text,
                    struct kvs_error *error)
{
    return view_equal_str(head, "*ipset")       ? run_sets(text, error)
           : view_equal_str(head, "*servers")   ? servers_run(&k->servers, is_six, text, error)
           : view_equal_str(head, "*addresses") ? run_addresses(k, is_six, text, error)
                                                : run_rules(is_six, head, text, error);
}

static int
kernel_run(struct proxy_kernel *k, bool is_six, const char *script, struct kvs_error *error)
{
    struct kvs_view text = view_str(script);
    struct kvs_view head = {0};
    struct kvs_view line;
    BUF(part);
    int err = 0;

    if (strstr(script, "\nanew\n") != NULL) {
        err = ip_list_of_node(device_name, is_six, &k->own[is_six]);
        err = err == 0 ? 0 : kernel_fail("this node's addresses", err, error);
    }
    while (err == 0 && words_line(&text, &line)) {
        if (head.len == 0) {
            head = line;
        } else if (!view_equal_str(line, "COMMIT")) {
            line_expand(k->options.settings, &k->own[is_six], line, &part);
        } else {
            err = run_part(k, is_six, head, buf_view(&part), error);
            buf_clear(&part);
            head = view_make(NULL, 0);
        }
    }
    return err;
}

/* --- existing rules --------------------------------------------------------------------------- */

static int
kernel_find(struct proxy_kernel *k, bool is_six, struct arena *arena, struct proxy_found *ret_found)
{
    (void)k;
    return iptables_find(is_six, arena, ret_found);
}

/* Node ports are set up for each node address, and those can change. */
static bool own_is_same(const struct proxy_kernel *k, bool is_six)
{
    BUF(own);

    return ip_list_of_node(device_name, is_six, &own) != 0 ||
           view_equal(buf_view(&own), buf_view(&k->own[is_six]));
}

static bool kernel_stands(struct proxy_kernel *k, struct kvs_error *why)
{
    servers_drain(&k->servers);
    if (if_nametoindex(device_name) != k->device.index) {
        return false;
    }
    for (int six = 0; six <= k->has_six; six++) {
        if (!iptables_has_filter(six != 0) ||
            !iptables_has(six != 0, "PREROUTING", "-j KUBE-SERVICES") ||
            !iptables_has(six != 0, "KUBE-POSTROUTING", "-j MASQUERADE")) {
            return false;
        }
        if (!own_is_same(k, six != 0)) {
            error_set(why, KVS_E_NOT_FOUND,
                      "this node's addresses have changed; updating node ports");
            return false;
        }
    }
    return true;
}

/* --- life cycle ------------------------------------------------------------------------------- */

static bool kernel_is_older_than(unsigned major, unsigned minor)
{
    struct utsname u;
    char *end;
    unsigned long own;

    if (uname(&u) != 0) {
        return false;
    }
    own = strtoul(u.release, &end, 10);
    return own < major || (own == major && *end == '.' && strtoul(end + 1, NULL, 10) < minor);
}

/* Sets the sysctls that let IPVS connections be masqueraded, and expire with their endpoints. */
static void kernel_tune(const struct proxy_kernel_options *options)
{
    const struct {
        const char *name;
        uint64_t value;
        bool is_due;
    } settings[] = {
        {"net/ipv4/vs/conntrack", 1, true},
        /* Before 5.9, a client that reuses a port is delayed by a second. */
        {"net/ipv4/vs/conn_reuse_mode", 0, kernel_is_older_than(5, 9)},
        {"net/ipv4/vs/expire_nodest_conn", 1, true},
        {"net/ipv4/vs/expire_quiescent_template", 1, true},
        {"net/ipv4/ip_forward", 1, true},
        {"net/ipv4/conf/all/arp_ignore", 1, options->settings->ipvs.strict_arp},
        {"net/ipv4/conf/all/arp_announce", 2, options->settings->ipvs.strict_arp},
    };
    struct kvs_error error;

    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        if (settings[i].is_due && sysctl_set(settings[i].name, settings[i].value, &error) != 0) {
            log_warn(options->log, "failed to set a kernel parameter; services may not work",
                     LOG_STR("error", error.msg), LOG_U64("wanted", settings[i].value));
        }
    }
}

/* Checks the mode's requirements, and loads kernel modules as needed. */
static int kernel_try(struct proxy_kernel *k, struct kvs_error *error)
{
    static const char *const load[] = {"modprobe", "ip_vs", NULL};
    static const char *const list[] = {"ipset", "list", "-n", NULL};
    const struct proxy_ipvs_settings *s = &k->options.settings->ipvs;
    int why = virtual_open(&k->servers.link);
    char text[80];

    if (why != 0) {
        struct kvs_error ignored;

        virtual_close(&k->servers.link);
        (void)(program_run(load, view_make("", 0), NULL, &ignored) != 0);
        why = virtual_open(&k->servers.link);
    }
    if (why != 0) {
        return error_set(error, KVS_E_UNAVAILABLE, "the kernel has no IPVS (module ip_vs)");
    }
    if (!virtual_has_scheduler(&k->servers.link, s->scheduler)) {
        (void)snprintf(text, sizeof text, "the kernel has no scheduler %s (module ip_vs_%s)",
                       s->scheduler, s->scheduler);
        return error_set(error, KVS_E_UNAVAILABLE, "%s", text);
    }
    if (program_run(list, view_make("", 0), NULL, error) != 0) {
        error->code = KVS_E_UNAVAILABLE;
        return KVS_E_UNAVAILABLE;
    }
    if (iptables_try(&proxy_iptables, false, k->options.settings, error) != 0) {
        return KVS_E_UNAVAILABLE;
    }
    if (device_open(&k->device, device_name) != 0 || device_make(&k->device) != 0) {
        return error_set(error, KVS_E_UNAVAILABLE,
                         "the kernel has no dummy interfaces (module dummy)");
    }
    return 0;
}

static void kernel_close(struct proxy_kernel *k)
{
    virtual_close(&k->servers.link);
    device_close(&k->device);
    buf_fini(&k->own[0]);
    buf_fini(&k->own[1]);
    buf_fini(&k->servers.draining);
    kvs_free(k);
}

static int kernel_open(const struct proxy_kernel_options *options,
                       struct proxy_kernel **ret_kernel,
                       struct kvs_error *error)
{
    const struct proxy_ipvs_settings *s = &options->settings->ipvs;
    struct proxy_kernel *k = kvs_calloc(1, sizeof *k);
    struct kvs_error of_six;
    int err;

    k->options = *options;
    k->servers.settings = s;
    err = kernel_try(k, error);
    if (err != 0) {
        kernel_close(k);
        return err;
    }
    k->has_six = iptables_try(&proxy_iptables, true, options->settings, &of_six) == 0;
    kernel_tune(options);
    if (virtual_set_timeouts(&k->servers.link, s->tcp_ms / 1000, s->tcp_fin_ms / 1000,
                             s->udp_ms / 1000) != 0) {
        log_warn(options->log, "failed to set the IPVS connection timeouts");
    }
    *ret_kernel = k;
    return 0;
}

static bool kernel_has_six(const struct proxy_kernel *k)
{
    return k->has_six;
}

/* --- cleanup ---------------------------------------------------------------------------------- */

/* True if the port is in one of our sets: it is a node port, whatever the address. */
static bool clean_has_port(const struct virtual_server *s)
{
    char name[64];
    char set[IPT_SET_MAX];
    char port[8];
    const char *const argv[] = {"ipset", "test", set, port, NULL};
    struct kvs_error error;

    (void)snprintf(name, sizeof name, "NODE-PORT-%s", s->protocol == PROXY_UDP ? "UDP" : "TCP");
    ipt_set_name(!s->ip.is_four, name, set);
    (void)snprintf(port, sizeof port, "%u", s->port);
    return program_run(argv, view_make("", 0), NULL, &error) == 0;
}

/* True for a load balancer's port. The address of a node is not on our interface. */
static bool clean_has_balancer(const struct virtual_server *s)
{
    char set[IPT_SET_MAX];
    char ip[KUBE_IP_TEXT_MAX];
    char entry[KUBE_IP_TEXT_MAX + 16];
    const char *const argv[] = {"ipset", "test", set, entry, NULL};
    struct kvs_error error;

    ipt_set_name(!s->ip.is_four, "LOAD-BALANCER", set);
    (void)kube_ip_print(&s->ip, ip);
    (void)snprintf(entry, sizeof entry, "%s,%s:%u", ip, proxy_protocol_name(s->protocol), s->port);
    return program_run(argv, view_make("", 0), NULL, &error) == 0;
}

/* Removes servers at the interface's addresses and in our sets. Others may not be ours. */
static void clean_servers(struct virtual_link *v, struct device *d, bool is_six)
{
    BUF(servers);
    BUF(ips);

    if (virtual_list(v, is_six, &servers) == 0 && device_list(d, is_six, &ips) == 0) {
        ip_list_sort(&ips);
        for (size_t i = 0; i < servers.len / sizeof(struct virtual_server); i++) {
            const struct virtual_server *s =
                &((const struct virtual_server *)(void *)servers.data)[i];

            if (ip_list_has(&ips, &s->ip) || clean_has_port(s) || clean_has_balancer(s)) {
                (void)(virtual_remove(v, s) != 0); /* continue with the others */
            }
        }
    }
}

static void clean_sets(void)
{
    static const char *const list[] = {"ipset", "list", "-n", NULL};
    struct kvs_error error;
    struct kvs_view text;
    struct kvs_view line;
    BUF(names);

    if (program_run(list, view_make("", 0), &names, &error) == 0) {
        text = buf_view(&names);
        while (words_line(&text, &line)) {
            char name[IPT_SET_MAX];
            const char *const argv[] = {"ipset", "destroy", name, NULL};

            (void)snprintf(name, sizeof name, "%.*s", (int)line.len, (const char *)line.data);
            if (ipt_is_set(name)) {
                (void)(program_run(argv, view_make("", 0), NULL, &error) != 0); /* in use */
            }
        }
    }
}

/* The interface shows that this mode was used. The iptables mode's cleanup removes the chains. */
static void kernel_clean(const struct proxy_mode *now)
{
    struct virtual_link servers = {0};
    struct device device = {0};

    if (now == &proxy_ipvs || if_nametoindex(device_name) == 0) {
        return;
    }
    if (device_open(&device, device_name) == 0) {
        if (virtual_open(&servers) == 0) {
            clean_servers(&servers, &device, false);
            clean_servers(&servers, &device, true);
        }
        virtual_close(&servers);
        (void)device_remove(&device);
    }
    device_close(&device);
    clean_sets();
}

const struct proxy_kernel_ops proxy_kernel_ipvs = {.mode = &proxy_ipvs,
                                                   .open = kernel_open,
                                                   .has_six = kernel_has_six,
                                                   .find = kernel_find,
                                                   .run = kernel_run,
                                                   .stands = kernel_stands,
                                                   .clean = kernel_clean,
                                                   .close = kernel_close};
