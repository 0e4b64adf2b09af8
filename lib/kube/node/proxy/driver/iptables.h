/* Runs the iptables programs, which know whether the system uses the legacy or the nftables
 * backend. Blocking; any thread, but one at a time. */
#ifndef KUBE_PROXY_IPTABLES_H
#define KUBE_PROXY_IPTABLES_H

#include "kube/node/proxy/ipt.h"
#include "kvstore/err.h"

/* Runs a script; each table is applied atomically. `try`: only tests the script. KVS_E_INTERNAL,
 * with the program's message in `error`. */
int iptables_restore(bool is_six, bool try, const char *script, struct kvs_error *error);

/* Checks that the tables exist and a mode's common rules would be accepted. Errors likewise. */
KVS_MUST_USE int iptables_try(const struct proxy_mode *mode,
                              bool is_six,
                              const struct proxy_settings *settings,
                              struct kvs_error *error);

/* As `find` in struct proxy_kernel_ops: the names of service chains, and jumps from built-in chains
 * to ours as "TABLE CHAIN TARGET". */
KVS_MUST_USE int iptables_find(bool is_six, struct arena *arena, struct proxy_found *ret_found);

/* True if a chain of the table nat has a rule with that text. */
bool iptables_has(bool is_six, const char *chain, const char *what);
/* False if the table filter was flushed. */
bool iptables_has_filter(bool is_six);

/* Removes the chains of all modes and the jumps to them, except those of the mode `now` (0: none).
 * KUBE-FIREWALL goes only with `is_final`, and only if no kubelet has made its chains. */
void iptables_clean(unsigned now, bool is_final);

#endif
