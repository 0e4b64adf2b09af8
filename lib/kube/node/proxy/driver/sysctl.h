/* The kernel's settings in /proc/sys. Blocking; any thread. */
#ifndef KUBE_PROXY_SYSCTL_H
#define KUBE_PROXY_SYSCTL_H

#include <stdint.h>

#include "kvstore/err.h"

/* Sets "net/ipv4/ip_forward" and its like, unless it has that value already. KVS_E_NOT_FOUND: this
 * kernel has no such setting; KVS_E_UNAVAILABLE: it may not be changed from here; both in words in
 * `error`. */
int sysctl_set(const char *name, uint64_t value, struct kvs_error *error);
/* The first number that it says. Errors likewise. */
int sysctl_get(const char *name, uint64_t *ret_value, struct kvs_error *error);

#endif
