/* The userspace mode: ports that this process listens on, and iptables rules that redirect to them.
 * The first part of a script describes the ports; ../userspace.c describes the format. In the rest,
 * port names are replaced by their numbers.
 *
 * Invariant: between `prepare` and `written`, ports are only opened. Unwanted ones are closed once
 * no rule redirects to them. */
#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/proxy/driver/carrier.h"
#include "kube/node/proxy/driver/datagrams.h"
#include "kube/node/proxy/driver/iptables.h"
#include "kube/node/proxy/driver/kernel.h"
#include "kube/node/proxy/words.h"

struct portal {
    struct proxy_turns turns;
    struct carrier_port *tcp;
    struct datagram_port *udp;
    uint16_t number; /* 0: none was free */
    bool is_wanted;
    size_t key_len;
    char key[]; /* "{tcp ns/web:p}" */
};

struct proxy_kernel {
    struct proxy_kernel_options options;
    bool has_six;
    struct carrier *carrier;
    struct kube_keymap portals[2]; /* of each family */
    uint16_t next_port;            /* in the allowed range */
};

/* --- ports ------------------------------------------------------------------------------------ */

static int portal_listen(struct proxy_kernel *k, struct portal *p, bool is_six, uint16_t number)
{
    const struct proxy_settings *s = k->options.settings;
    bool is_udp = strncmp(p->key, "{udp ", 5) == 0;
    int err = is_udp ? datagrams_listen(k->options.loop, is_six, number, s->udp_idle_ms, &p->turns,
                                        &p->udp)
                     : carrier_listen(k->carrier, is_six, number, &p->turns, &p->tcp);

    if (err == 0) {
        p->number = is_udp ? datagram_port_number(p->udp) : carrier_port_number(p->tcp);
    }
    return err;
}

/* Listens on any port, or on the next free one in the range. */
static int portal_open(struct proxy_kernel *k, struct portal *p, bool is_six)
{
    const struct proxy_settings *s = k->options.settings;
    int err = KVS_E_ADDRESS;

    if (s->first_port == 0) {
        return portal_listen(k, p, is_six, 0);
    }
    for (unsigned i = 0; i <= (unsigned)(s->last_port - s->first_port) && err == KVS_E_ADDRESS;
         i++) {
        if (k->next_port < s->first_port || k->next_port > s->last_port) {
            k->next_port = s->first_port;
        }
        err = portal_listen(k, p, is_six, k->next_port++);
    }
    return err;
}

static void portal_free(struct portal *p)
{
    carrier_unlisten(p->tcp);
    datagrams_unlisten(p->udp);
    proxy_turns_fini(&p->turns);
    kvs_free(p);
}

/* Finds or creates the port with this name. */
static struct portal *portal_at(struct proxy_kernel *k, bool is_six, struct kvs_view key)
{
    struct portal *p = kube_keymap_get(&k->portals[is_six], key);
    void *old;

    if (p != NULL) {
        return p;
    }
    p = kvs_calloc(1, sizeof *p + key.len + 1);
    memcpy(p->key, key.data, key.len);
    p->key_len = key.len;
    proxy_turns_init(&p->turns);
    must(kube_keymap_put(&k->portals[is_six], view_make(p->key, p->key_len), p, &old));
    return p;
}

/* --- scripts ---------------------------------------------------------------------------------- */

/* "10800 10.1.0.1:80 10.1.0.2:80" */
static void turns_read(struct kvs_view text, struct proxy_turns *turns)
{
    struct proxy_target *all;
    struct kvs_view affinity;
    size_t n;

    (void)words_next(&text, &affinity);
    all = words_endpoints(text, &n);
    proxy_turns_set(turns, all, n, words_number(affinity));
    kvs_free(all);
}

static int portal_change(struct proxy_kernel *k, bool is_six, const char *line, size_t len)
{
    const char *key = memchr(line, '{', len);
    const char *end = key == NULL ? NULL : memchr(key, '}', len - (size_t)(key - line));
    struct portal *p;
    int err;

    if (end == NULL) {
        return 0;
    }
    p = portal_at(k, is_six, view_make(key, (size_t)(end + 1 - key)));
    p->is_wanted = *line == 'l';
    if (!p->is_wanted) {
        return 0;
    }
    turns_read(view_make(end + 1, len - (size_t)(end + 1 - line)), &p->turns);
    if (p->udp != NULL) {
        datagrams_turn(p->udp);
    }
    err = p->number == 0 ? portal_open(k, p, is_six) : 0;
    if (err == KVS_E_ADDRESS) {
        log_error(k->options.log, "no port left for a service; it will not be reachable",
                  LOG_STR("service", p->key));
        err = 0;
    }
    return err;
}

static void portals_forget(struct kube_keymap *portals)
{
    struct kube_keymap_at at = kube_keymap_seek(portals, view_make("", 0));
    struct portal *p;

    while ((p = kube_keymap_next(portals, &at, NULL)) != NULL) {
        p->is_wanted = false;
    }
}

/* Copies a line with port numbers in place of names. Skips it if a port has no number. */
static void
line_fill(const struct kube_keymap *portals, const char *line, size_t len, struct buf *to)
{
    size_t begin = to->len;
    const char *end = line + len;
    const char *key;

    while ((key = memchr(line, '{', (size_t)(end - line))) != NULL) {
        const char *stop = memchr(key, '}', (size_t)(end - key));
        const struct portal *p =
            stop == NULL ? NULL
                         : kube_keymap_get(portals, view_make(key, (size_t)(stop + 1 - key)));

        if (p == NULL || p->number == 0) {
            to->len = begin;
            return;
        }
        buf_append(to, line, (size_t)(key - line));
        buf_printf(to, "%u", p->number);
        line = stop + 1;
    }
    buf_append(to, line, (size_t)(end - line));
}

static int
kernel_prepare(struct proxy_kernel *k, bool is_six, struct buf *script, struct kvs_error *error)
{
    struct kvs_view text = buf_view(script);
    struct kvs_view line;
    bool is_ours = false;
    BUF(rest);
    int err = 0;

    while (err == 0 && words_line(&text, &line)) {
        if (view_equal_str(line, "*listeners")) {
            is_ours = true;
        } else if (!is_ours) {
            line_fill(&k->portals[is_six], line.data, line.len + 1, &rest);
        } else if (view_equal_str(line, "COMMIT")) {
            is_ours = false;
        } else if (view_equal_str(line, "anew")) {
            portals_forget(&k->portals[is_six]);
        } else {
            err = portal_change(k, is_six, line.data, line.len);
        }
    }
    if (err == 0) {
        buf_clear(script);
        buf_append_view(script, buf_view(&rest));
    } else {
        error_set(error, err, "%s", kvs_strerror(err));
    }
    return err;
}

/* Closes the unwanted ports, now that no rule redirects to them. */
static void kernel_written(struct proxy_kernel *k)
{
    for (int six = 0; six < 2; six++) {
        struct kube_keymap *portals = &k->portals[six];
        struct kube_keymap_at at = kube_keymap_seek(portals, view_make("", 0));
        struct portal *p;

        while ((p = kube_keymap_next(portals, &at, NULL)) != NULL) {
            if (!p->is_wanted) {
                struct kvs_view key = view_make(p->key, p->key_len);

                (void)kube_keymap_remove(portals, key);
                at = kube_keymap_seek(portals, key);
                portal_free(p);
            }
        }
    }
}

static int
kernel_run(struct proxy_kernel *k, bool is_six, const char *script, struct kvs_error *error)
{
    (void)k;
    return iptables_restore(is_six, false, script, error);
}

/* --- life cycle ------------------------------------------------------------------------------- */

static int kernel_open(const struct proxy_kernel_options *options,
                       struct proxy_kernel **ret_kernel,
                       struct kvs_error *error)
{
    struct proxy_kernel *k = kvs_calloc(1, sizeof *k);
    struct kvs_error of_six;
    int err = iptables_try(&proxy_userspace, false, options->settings, error);

    if (err == 0) {
        err = carrier_open(options->loop, &k->carrier);
    }
    if (err != 0) {
        kvs_free(k);
        return err;
    }
    k->options = *options;
    k->has_six = iptables_try(&proxy_userspace, true, options->settings, &of_six) == 0;
    kube_keymap_init(&k->portals[0]);
    kube_keymap_init(&k->portals[1]);
    log_warn(options->log,
             "userspace mode hides client addresses from endpoints: NetworkPolicies cannot tell "
             "clients of services apart",
             LOG_STR("mode", proxy_userspace.name));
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

static bool kernel_stands(struct proxy_kernel *k, struct kvs_error *why)
{
    (void)why;
    for (int six = 0; six <= k->has_six; six++) {
        if (!iptables_has_filter(six != 0) ||
            !iptables_has(six != 0, "PREROUTING", "-j KUBE-PORTALS-CONTAINER") ||
            !iptables_has(six != 0, "KUBE-PORTALS-CONTAINER", "-j KUBE-NODEPORT-CONTAINER")) {
            return false;
        }
    }
    return true;
}

/* The iptables mode's cleanup removes the chains, and the ports close with the process. */
static void kernel_clean(const struct proxy_mode *now)
{
    (void)now;
}

static void kernel_close(struct proxy_kernel *k)
{
    portals_forget(&k->portals[0]);
    portals_forget(&k->portals[1]);
    kernel_written(k);
    kube_keymap_fini(&k->portals[0]);
    kube_keymap_fini(&k->portals[1]);
    carrier_close(k->carrier);
    kvs_free(k);
}

const struct proxy_kernel_ops proxy_kernel_userspace = {.mode = &proxy_userspace,
                                                        .open = kernel_open,
                                                        .has_six = kernel_has_six,
                                                        .find = kernel_find,
                                                        .prepare = kernel_prepare,
                                                        .run = kernel_run,
                                                        .written = kernel_written,
                                                        .stands = kernel_stands,
                                                        .clean = kernel_clean,
                                                        .close = kernel_close};
