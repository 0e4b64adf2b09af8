/* The programs of iptables, which know whether the system's rules are the old ones or a face of
 * nftables. Blocking; any thread, but one at a time. */
#ifndef KUBE_PROXY_IPTABLES_H
#define KUBE_PROXY_IPTABLES_H

#include "kube/node/proxy/ipt.h"
#include "kvstore/err.h"

/* Runs a script: each of its tables as a whole, or not. `try`: changes nothing, and finds out
 * whether it would be taken. KVS_E_INTERNAL, with the program's words in `error`. */
int iptables_restore(bool is_six, bool try, const char *script, struct kvs_error *error);

/* The common parts of a mode would be taken, and the tables are there. Errors likewise. */
KVS_MUST_USE int iptables_try(const struct proxy_mode *mode,
                              bool is_six,
                              const struct proxy_settings *settings,
                              struct kvs_error *error);

/* As struct proxy_kernel_ops' find: chains of services by their names, and jumps from the kernel's
 * chains to ours as "TABLE CHAIN TARGET". */
KVS_MUST_USE int iptables_find(bool is_six, struct arena *arena, struct proxy_found *ret_found);

/* True if a chain of the table nat has a rule with that text. */
bool iptables_has(bool is_six, const char *chain, const char *what);

/* Removes the chains of all modes, with the jumps to them, but for those of the mode `now` (0: of
 * none). The kubelet's stay. */
void iptables_clean(unsigned now);

#endif
