/* What the files about addresses of services share. */
#ifndef KUBE_ADDRESS_INT_H
#define KUBE_ADDRESS_INT_H

#include "kube/access/admission/address.h"
#include "kube/access/admission/admission_int.h"

/* "10.96.0.10", "fd00:96::a", "30080" */
#define ADDRESS_TEXT_MAX 48
void address_print(const struct kube_address *address, char ret_text[ADDRESS_TEXT_MAX]);
/* Sets kind, number and network. */
bool address_parse_ip(struct kvs_view text, struct kube_address *ret_address);
bool address_is_same(const struct kube_address *a, const struct kube_address *b);

/* `address` is of the range's kind. */
bool address_range_has(const struct kube_address_range *range, const struct kube_address *address);

/* An address of the range that is not in `taken`, of the kind that it has already. False: there is
 * none left. */
bool address_choose(struct kube_admission *a,
                    const struct kube_address_range *range,
                    const struct kube_address_list *taken,
                    bool look,
                    struct kube_address *address);

/* The part of a CIDR range that addresses are chosen from. False: it has none of this kind. */
bool address_range_of(struct kvs_view cidr,
                      enum kube_address_kind kind,
                      struct kube_address_range *ret_range);

/* Like address_choose, from the flag's range `own` and the ServiceCIDRs. */
bool cidrs_choose(struct kube_admission *a,
                  const struct kube_address_range *own,
                  bool look,
                  struct kube_address *address);
/* Why a service may not request this IP; NULL if it may. */
const char *cidrs_refuse(struct kube_admission *a,
                         const struct kube_address_range *own,
                         const struct kube_address *address);

/* Types that have cluster IPs, node ports, a port for health checks. */
bool service_has_ip(yyjson_mut_val *spec);
bool service_has_node_ports(yyjson_mut_val *spec);
bool service_has_health_check(yyjson_mut_val *spec);
bool service_is_headless(yyjson_mut_val *spec);

/* Gives an update what the client left out, and takes away what the new type has no use for. */
void service_carry(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old);

/* Policy, families and cluster IPs say the same, and are those of the cluster. `old`: spec of an
 * update, else NULL. May refuse the request. */
void service_set_families(struct kube_admission *a,
                          const struct kube_address_ranges *ranges,
                          yyjson_mut_val *spec,
                          yyjson_mut_val *old);

#endif
