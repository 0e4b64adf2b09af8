/* How many connections the kernel remembers, and for how long, as kube-proxy sets it. Blocking; any
 * thread. */
#ifndef KUBE_PROXY_LIMITS_H
#define KUBE_PROXY_LIMITS_H

#include "base/log.h"
#include "kube/node/proxy/settings.h"

/* What is refused is logged: in a container, some of these belong to the machine. The first rule
 * that translates addresses has to be there, since the settings come with it. */
void conntrack_limit(const struct proxy_conntrack *wanted, struct log *log);

#endif
