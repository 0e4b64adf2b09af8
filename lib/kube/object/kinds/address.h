/* Checks of addresses that traffic is sent to. */
#ifndef KUBE_STRATEGY_ADDRESS_H
#define KUBE_STRATEGY_ADDRESS_H

#include "kube/object/kinds/check.h"

/* An address that `at` stands for has to be one that means the same everywhere: not unspecified, of
 * a loopback or of a link. Errors go to the path of `at`. */
void check_ordinary_ip(const struct check *at, struct kvs_view text);

#endif
