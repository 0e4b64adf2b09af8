/* makeIPTablesUtilChains. Blocking; at start-up. */
#ifndef KUBELET_UTIL_CHAINS_H
#define KUBELET_UTIL_CHAINS_H

/* Creates KUBE-IPTABLES-HINT, which tells other programs the variant of iptables in use, and
 * KUBE-FIREWALL, which drops packets from elsewhere to 127.0.0.0/8. What exists stays. A failure is
 * a warning on standard error. */
void util_chains_make(void);

#endif
