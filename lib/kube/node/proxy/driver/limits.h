/* Sets conntrack limits and timeouts, as kube-proxy does. Blocking; any thread. */
#ifndef KUBE_PROXY_LIMITS_H
#define KUBE_PROXY_LIMITS_H

#include "base/log.h"
#include "kube/node/proxy/settings.h"

/* Failures are logged: in a container, some settings belong to the host. Call after the first NAT
 * rule is written, because the settings appear with it. */
void conntrack_limit(const struct proxy_conntrack *wanted, struct log *log);

#endif
