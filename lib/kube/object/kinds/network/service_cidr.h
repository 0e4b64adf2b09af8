/* Validation of ServiceCIDRs and IPAddresses. */
#ifndef KUBE_KINDS_SERVICE_CIDR_H
#define KUBE_KINDS_SERVICE_CIDR_H

#include "kube/object/kinds/check.h"

/* Both also validate updates, by `change->old`. */
strategy_check_fn service_cidr_validate, ip_address_validate;

#endif
