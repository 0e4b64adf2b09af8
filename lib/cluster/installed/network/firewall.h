/* This machine's firewall: ufw, firewalld, or plain rules of nftables or iptables. What it blocks
 * is read from the kernel's rules (packet_filter.h), so it does not matter how they were written.
 * firewall.c has the table of what a cluster needs. Scratch memory. */
#ifndef CLUSTER_INSTALLED_FIREWALL_H
#define CLUSTER_INSTALLED_FIREWALL_H

#include "cluster/installed/state/finding.h"
#include "cluster/installed/state/state.h"

/* For an error about a server that cannot be reached. */
#define FIREWALL_ON_SERVER                                                                         \
    "On that server, keelson init prints the commands that its firewall lacks, and keelson init "  \
    "--open-firewall runs them; a provider's firewall must allow the port too"

/* Adds the finding "firewall" if it certainly drops traffic that the cluster needs now.
 * `has_peers`: there are other nodes. */
void firewall_diagnose(const struct host *h, bool has_peers, yyjson_mut_val *findings);
/* For when traffic is known to be lost: adds that finding also if only narrower rules, or rules
 * that are not understood, could let it pass. Whether it has added one. */
bool firewall_suspect(const struct host *h, yyjson_mut_val *findings);

/* Before a machine is changed. Prints the commands that the firewall lacks. False if `may_refuse`,
 * the cluster cannot work without them, and they are those of ufw or firewalld. */
bool firewall_check(const struct host *h, bool has_peers, bool may_refuse);
/* Whether the kernel has nftables, which kube-proxy needs. */
bool firewall_has_nftables(void);
/* Checks openFirewall, and turns a text into a boolean. */
bool firewall_check_setting(const char *key, yyjson_mut_val *value);
/* With the setting openFirewall: adds the rules that ufw or firewalld lacks, removes those of ours
 * that are not needed any more, and saves the machine's state. */
bool firewall_open(struct host *h);
/* Removes the rules that firewall_open has added. Only reports a failure. */
void firewall_close(const struct host *h);

#endif
