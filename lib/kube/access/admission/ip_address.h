/* The IPAddress objects of services. They are written in the service's transaction, beside the keys
 * of address.h. Those keys still decide whether a service has an address, because API servers
 * without IPAddresses may share the store. Any other IPAddress reserves its address. */
#ifndef KUBE_ADMISSION_IP_ADDRESS_H
#define KUBE_ADMISSION_IP_ADDRESS_H

#include "kube/access/admission/address.h"
#include "kube/object/text/ip.h"

#define KUBE_IP_ADDRESS_PREFIX "ipaddresses/"

/* Writes the object's key below the registry's prefix, and returns the name within it. */
struct kvs_view kube_ip_address_key(const struct kube_address *address,
                                    char ret_key[KUBE_ADDRESS_KEY_MAX]);

/* True if an API server created it for a service. */
bool kube_ip_address_is_managed(const struct kube_item *item);

/* The stored form of a new object for `service` ("namespace/name"), in `arena`. KVS_E_NOMEM. */
KVS_MUST_USE int kube_ip_address_make(const struct kube_address *address,
                                      struct kvs_view service,
                                      uint64_t now_ns,
                                      struct rng *rng,
                                      struct arena *arena,
                                      struct kvs_view *ret_json);

/* False only if the object was read, and its parent is not `service`. */
bool kube_ip_address_is_of(const struct kube_item *item, struct kvs_view service);

/* True if the range, a text of a ServiceCIDR, can provide `ip` to a service. */
bool kube_service_cidr_has(struct kvs_view cidr, const struct kube_ip *ip);

#endif
