/* Checks of addresses that traffic is sent to. */
#ifndef KUBE_STRATEGY_ADDRESS_H
#define KUBE_STRATEGY_ADDRESS_H

#include "kube/object/kinds/check.h"

/* Rejects invalid, unspecified, loopback and link-local addresses. Errors go to the path of
 * `at`. */
void check_ordinary_ip(const struct check *at, struct kvs_view text);

#endif
