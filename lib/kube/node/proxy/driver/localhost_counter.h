/* The kernel's counter (nfacct) of packets that open a connection to a node port at 127.0.0.0/8.
 * It belongs to the network namespace, so it outlives rules and processes. Any thread. */
#ifndef KUBE_PROXY_LOCALHOST_COUNTER_H
#define KUBE_PROXY_LOCALHOST_COUNTER_H

#include <stdbool.h>
#include <stdint.h>

/* Creates the counter if it is missing, and tries a rule with it. False: rules must not name it,
 * because the kernel or iptables lack nfacct. Blocking. */
bool localhost_counter_prepare(void);

/* False if there is no such counter. */
bool localhost_counter_read(uint64_t *ret_packets);

/* Call after the rules that name it are gone. */
void localhost_counter_remove(void);

#endif
