/* The proxy's mode iptables, run by driver/iptables.h. */
#include <stdio.h>

#include "base/alloc.h"
#include "kube/node/proxy/driver/iptables.h"
#include "kube/node/proxy/driver/kernel.h"

struct proxy_kernel {
    bool has_six;
    bool wants_loopback;
    bool routes_loopback;
};

/* Node ports work at 127.0.0.1 only if the kernel routes such packets to pods. */
static void kernel_route_loopback(bool routes)
{
    FILE *f = fopen("/proc/sys/net/ipv4/conf/all/route_localnet", "w");

    if (f != NULL) {
        (void)fputs(routes ? "1" : "0", f);
        (void)fclose(f);
    }
}

static int
kernel_run(struct proxy_kernel *k, bool is_six, const char *script, struct kvs_error *error)
{
    int err = iptables_restore(is_six, false, script, error);

    /* Not before KUBE-FIREWALL keeps other hosts from this node's loopback (CVE-2020-8558). */
    if (err == 0 && !is_six && k->wants_loopback && !k->routes_loopback) {
        kernel_route_loopback(true);
        k->routes_loopback = true;
    }
    return err;
}

static int kernel_open(const struct proxy_kernel_options *options,
                       struct proxy_kernel **ret_kernel,
                       struct kvs_error *error)
{
    struct proxy_kernel *k = kvs_calloc(1, sizeof *k);
    struct kvs_error of_six;
    int err = iptables_try(&proxy_iptables, false, options->settings, error);

    if (err != 0) {
        kvs_free(k);
        return err;
    }
    k->has_six = iptables_try(&proxy_iptables, true, options->settings, &of_six) == 0;
    k->wants_loopback = !options->settings->no_localhost_node_ports;
    *ret_kernel = k;
    return 0;
}

static bool kernel_has_six(const struct proxy_kernel *k)
{
    return k->has_six;
}

static int
kernel_find(struct proxy_kernel *k, bool is_six, struct arena *arena, struct proxy_found *ret_found)
{
    (void)k;
    return iptables_find(is_six, arena, ret_found);
}

static void kernel_close(struct proxy_kernel *k)
{
    kvs_free(k);
}

static bool kernel_stands(struct proxy_kernel *k, struct kvs_error *why)
{
    (void)why;
    for (int six = 0; six <= k->has_six; six++) {
        if (!iptables_has_filter(six != 0) ||
            !iptables_has(six != 0, "PREROUTING", "-j KUBE-SERVICES") ||
            !iptables_has(six != 0, "KUBE-POSTROUTING", "-j MASQUERADE")) {
            return false;
        }
    }
    return true;
}

/* Also cleans up after the userspace and ipvs modes, which share some of the chains. */
static void kernel_clean(const struct proxy_mode *now)
{
    if (now != &proxy_iptables && iptables_has(false, "KUBE-SERVICES", "-j KUBE-NODEPORTS")) {
        kernel_route_loopback(false); /* only the iptables mode maintains its guard */
    }
    iptables_clean(now == NULL ? 0 : now->chains, now == NULL);
}

const struct proxy_kernel_ops proxy_kernel_iptables = {.mode = &proxy_iptables,
                                                       .open = kernel_open,
                                                       .has_six = kernel_has_six,
                                                       .find = kernel_find,
                                                       .run = kernel_run,
                                                       .stands = kernel_stands,
                                                       .clean = kernel_clean,
                                                       .close = kernel_close};
