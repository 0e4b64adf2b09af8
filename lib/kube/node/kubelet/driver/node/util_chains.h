/* makeIPTablesUtilChains. Blocking; at start-up. */
#ifndef KUBELET_UTIL_CHAINS_H
#define KUBELET_UTIL_CHAINS_H

/* Creates KUBE-IPTABLES-HINT, which shows other programs the iptables variant in use, and
 * KUBE-FIREWALL, which drops packets from other hosts to 127.0.0.0/8. Existing rules stay. A
 * failure causes a warning on standard error. */
void util_chains_make(void);

#endif
