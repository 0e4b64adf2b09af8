/* The kernel's settings in /proc/sys. Blocking; any thread. */
#ifndef KUBE_PROXY_SYSCTL_H
#define KUBE_PROXY_SYSCTL_H

#include <stdint.h>

#include "kvstore/err.h"

/* Sets a parameter such as "net/ipv4/ip_forward", unless it has that value already.
 * KVS_E_NOT_FOUND: the kernel has no such parameter; KVS_E_UNAVAILABLE: it cannot be changed from
 * here; both with a message in `error`. */
int sysctl_set(const char *name, uint64_t value, struct kvs_error *error);
/* Reads the parameter's first number. Errors likewise. */
int sysctl_get(const char *name, uint64_t *ret_value, struct kvs_error *error);

#endif
