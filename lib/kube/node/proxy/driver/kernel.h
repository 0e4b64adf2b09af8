/* Runs a mode's scripts: nftables through its library, iptables through its programs, ipvs over
 * netlink. In userspace mode it also proxies the connections.
 *
 * Blocking; one thread at a time. While the proxy runs, that is a worker, unless marked "Loop". */
#ifndef KUBE_PROXY_KERNEL_H
#define KUBE_PROXY_KERNEL_H

#include "base/log.h"
#include "kube/node/proxy/mode.h"
#include "kvstore/err.h"
#include "loop/loop.h"

struct proxy_kernel;

struct proxy_kernel_options {
    struct loop *loop;
    struct log *log; /* may be NULL */
    const struct proxy_settings *settings;
};

struct proxy_kernel_ops {
    const struct proxy_mode *mode;
    /* Checks that this machine supports the mode's rules, without changing anything. Borrows what
     * the options point to. KVS_E_UNAVAILABLE, with what is missing in `error`. Loop. */
    int (*open)(const struct proxy_kernel_options *options,
                struct proxy_kernel **ret_kernel,
                struct kvs_error *error);
    /* IPv4 always works; IPv6 may be missing. */
    bool (*has_six)(const struct proxy_kernel *k);
    /* Names of chains that an earlier process made, in `arena`. */
    int (*find)(struct proxy_kernel *k,
                bool is_six,
                struct arena *arena,
                struct proxy_found *ret_found);
    /* Processes and removes its part of a script before the rest runs. Optional. Errors as `run`.
     * Loop. */
    int (*prepare)(struct proxy_kernel *k,
                   bool is_six,
                   struct buf *script,
                   struct kvs_error *error);
    /* Applies the script atomically. KVS_E_INTERNAL with the kernel's message in `error`. */
    int (*run)(struct proxy_kernel *k, bool is_six, const char *script, struct kvs_error *error);
    /* Called when the prepared script has been applied. Optional. Loop. */
    void (*written)(struct proxy_kernel *k);
    /* False if the rules were removed, or are outdated, which `why` then explains. */
    bool (*stands)(struct proxy_kernel *k, struct kvs_error *why);
    /* Removes this mode's rules, whichever process wrote them, except those that `now` also uses
     * (NULL: removes all). Harmless if there are none. */
    void (*clean)(const struct proxy_mode *now);
    void (*close)(struct proxy_kernel *k); /* rules stay. Loop */
};

extern const struct proxy_kernel_ops proxy_kernel_nftables;
extern const struct proxy_kernel_ops proxy_kernel_iptables;
extern const struct proxy_kernel_ops proxy_kernel_userspace;
extern const struct proxy_kernel_ops proxy_kernel_ipvs;

#endif
