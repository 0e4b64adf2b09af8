/* The kernel's settings in /proc/sys. Blocking; any thread. */
#ifndef KUBE_PROXY_SYSCTL_H
#define KUBE_PROXY_SYSCTL_H

#include <stdbool.h>
#include <stdint.h>

#include "kvstore/err.h"

/* Sets a parameter such as "net/ipv4/ip_forward", unless it has that value already.
 * KVS_E_NOT_FOUND: the kernel has no such parameter; KVS_E_UNAVAILABLE: it cannot be changed from
 * here; both with a message in `error`. */
int sysctl_set(const char *name, uint64_t value, struct kvs_error *error);
/* Reads the parameter's first number. Errors likewise. */
int sysctl_get(const char *name, uint64_t *ret_value, struct kvs_error *error);
/* Turns on the forwarding of one IP family. Interfaces that accept router advertisements go on
 * doing so. Errors likewise. */
int sysctl_forward(bool is_six, struct kvs_error *error);

#endif
