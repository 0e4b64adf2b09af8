/* The proxy's mode nftables, run by driver/nft.h. */
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/node/proxy/driver/kernel.h"
#include "kube/node/proxy/driver/nft.h"
#include "kube/node/proxy/driver/sysctl.h"

struct proxy_kernel {
    bool has_six;
    bool wants_loopback;
};

/* Only while the chain loopback-guard exists. The mode iptables turns it off when it cleans up. */
static void kernel_route_loopback(bool routes)
{
    struct kvs_error error;

    (void)sysctl_set("net/ipv4/conf/all/route_localnet", routes, &error);
}

static int
kernel_run(struct proxy_kernel *k, bool is_six, const char *script, struct kvs_error *error)
{
    int err = nft_run(is_six, false, script, NULL, error);

    if (err == 0 && !is_six && k->wants_loopback) {
        kernel_route_loopback(true);
    }
    return err;
}

/* Dry-runs the common rules and one service. */
static int kernel_try(bool is_six, const struct proxy_settings *settings, struct kvs_error *error)
{
    static const struct proxy_found nothing = {.remove_all = true};
    const char *family = is_six ? "ip6" : "ip";
    const char *ip = is_six ? "fd00::1" : "10.0.0.1";
    BUF(script);

    proxy_nftables.script(NULL, 0, is_six, settings, &nothing, &script);
    buf_printf(&script,
               "add rule %s kube-proxy services meta l4proto tcp dnat %s to numgen random mod 2 "
               "map { 0 : %s . 80, 1 : %s . 81 }\n",
               family, family, ip, ip);
    buf_append_u8(&script, '\0');
    return nft_run(is_six, true, (const char *)script.data, NULL, error);
}

static void kernel_close(struct proxy_kernel *k)
{
    kvs_free(k);
}

static int kernel_open(const struct proxy_kernel_options *options,
                       struct proxy_kernel **ret_kernel,
                       struct kvs_error *error)
{
    struct proxy_kernel *k = kvs_calloc(1, sizeof *k);
    struct kvs_error of_six;
    int err = kernel_try(false, options->settings, error);

    if (err != 0) {
        kernel_close(k);
        return err;
    }
    k->has_six = kernel_try(true, options->settings, &of_six) == 0;
    k->wants_loopback = proxy_nftables_has_loopback(options->settings);
    *ret_kernel = k;
    return 0;
}

static bool kernel_has_six(const struct proxy_kernel *k)
{
    return k->has_six;
}

/* --- existing rules --------------------------------------------------------------------------- */

/* Extracts the name from a line "\tchain NAME {". */
static bool line_name(struct kvs_view line, const char *what, struct kvs_view *ret_name)
{
    size_t len = strlen(what);

    if (line.len <= len + 2 || memcmp(line.data, what, len) != 0) {
        return false;
    }
    *ret_name = view_make((const char *)line.data + len, line.len - len - 2);
    return true;
}

/* Recognizes service chains by their prefix; the common chains are kept. */
static bool name_is_of_service(struct kvs_view name)
{
    static const char *const beginnings[] = {"service-",  "local-",    "external-",
                                             "firewall-", "endpoint-", "affinity-"};

    for (size_t i = 0; i < ARRAY_LEN(beginnings); i++) {
        size_t len = strlen(beginnings[i]);

        if (name.len > len && memcmp(name.data, beginnings[i], len) == 0 &&
            memchr(name.data, '/', name.len) != NULL) {
            return true;
        }
    }
    return false;
}

/* Collects names from a listing of all tables. Only counts them if `names` is NULL. */
static size_t listing_names(const char *text, const char *what, struct kvs_view *names)
{
    bool is_ours = false;
    size_t n = 0;

    while (*text != '\0') {
        struct kvs_view line = view_make(text, strcspn(text, "\n"));
        struct kvs_view name;

        text += line.len + (text[line.len] != '\0');
        if (line_name(line, "table ip", &name)) {
            is_ours = name.len > 10 &&
                      memcmp((const char *)name.data + name.len - 11, " kube-proxy", 11) == 0;
        } else if (is_ours && line_name(line, what, &name) && name_is_of_service(name)) {
            if (names != NULL) {
                names[n] = name;
            }
            n++;
        }
    }
    return n;
}

static void kernel_list(bool is_six,
                        const char *command,
                        const char *what,
                        struct arena *arena,
                        struct kvs_view **ret_names,
                        size_t *ret_n)
{
    struct kvs_error error;
    BUF(listing);
    char *text;

    if (nft_run(is_six, false, command, &listing, &error) != 0) {
        buf_clear(&listing); /* nothing to list */
    }
    buf_append_u8(&listing, '\0');
    text = arena_strndup(arena, (const char *)listing.data, listing.len);
    *ret_names = arena_calloc(arena, listing_names(text, what, NULL), sizeof **ret_names);
    *ret_n = listing_names(text, what, *ret_names);
}

static int
kernel_find(struct proxy_kernel *k, bool is_six, struct arena *arena, struct proxy_found *ret_found)
{
    struct kvs_view *chains = NULL;
    struct kvs_view *sets = NULL;
    struct kvs_view *all;
    size_t n_chains = 0;
    size_t n_sets = 0;

    kernel_list(is_six, is_six ? "list chains ip6" : "list chains ip", "\tchain ", arena, &chains,
                &n_chains);
    kernel_list(is_six, is_six ? "list sets ip6" : "list sets ip", "\tset ", arena, &sets, &n_sets);
    (void)k;
    all = arena_calloc(arena, n_chains + n_sets, sizeof *all);
    for (size_t i = 0; i < n_chains + n_sets; i++) {
        all[i] = i < n_chains ? chains[i] : sets[i - n_chains];
    }
    *ret_found = (struct proxy_found){.names = all, .n = n_chains + n_sets};
    return 0;
}

static bool kernel_stands(struct proxy_kernel *k, struct kvs_error *why)
{
    (void)why;
    if (k->wants_loopback) {
        if (!nft_has_rules(false, "kube-proxy", "loopback-guard")) {
            return false;
        }
        kernel_route_loopback(true);
    }
    return nft_has_rules(false, "kube-proxy", "nat-prerouting") &&
           (!k->has_six || nft_has_rules(true, "kube-proxy", "nat-prerouting"));
}

static void kernel_clean(const struct proxy_mode *now)
{
    static const char *const scripts[] = {"add table ip kube-proxy\ndelete table ip kube-proxy",
                                          "add table ip6 kube-proxy\ndelete table ip6 kube-proxy"};
    struct kvs_error error;

    if (now != &proxy_nftables && now != &proxy_iptables &&
        nft_run(false, true, "flush chain ip kube-proxy loopback-guard", NULL, &error) == 0) {
        kernel_route_loopback(false);
    }
    for (int six = 0; six < 2 && now != &proxy_nftables; six++) {
        if (nft_run(six != 0, false, scripts[six], NULL, &error) != 0) {
            return; /* without nftables there is nothing of ours */
        }
    }
}

const struct proxy_kernel_ops proxy_kernel_nftables = {.mode = &proxy_nftables,
                                                       .open = kernel_open,
                                                       .has_six = kernel_has_six,
                                                       .find = kernel_find,
                                                       .run = kernel_run,
                                                       .stands = kernel_stands,
                                                       .clean = kernel_clean,
                                                       .close = kernel_close};
