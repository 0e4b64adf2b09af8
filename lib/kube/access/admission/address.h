/* Addresses that services get from the cluster: an IP of a range (or two, one of each family), and
 * ports that every node listens on. Each that is in use is a key of its own in the store, written
 * and deleted in the same transaction as the service, so that no two services ever have it,
 * whichever server made them.
 *
 *   ranges/serviceips/10.96.0.10        value: "default/web"
 *   ranges/servicenodeports/30080
 *
 * As in Kubernetes, the lower end of each range is left to those who ask for an address by name:
 * others are chosen above it until nothing is left there. */
#ifndef KUBE_ADDRESS_H
#define KUBE_ADDRESS_H

#include "kube/access/admission/admission.h"
#include "kube/object/text/ip.h"

/* Node ports of one service at most: a transaction of the store has a limit. */
#define KUBE_NODE_PORTS_MAX 50

enum kube_address_kind {
    KUBE_ADDRESS_IP,
    KUBE_ADDRESS_PORT,
    KUBE_ADDRESS_IP6,
    KUBE_ADDRESS_KIND_COUNT,
};

/* What stands before the last 32 bits of an IPv6 address. */
#define KUBE_ADDRESS_NETWORK 12

struct kube_address_range {
    uint32_t first;    /* IPv4 or the end of an IPv6 address, host order; or port */
    uint32_t count;    /* 0: the cluster lacks this family */
    uint32_t reserved; /* of the first, for those who ask */
    uint8_t network[KUBE_ADDRESS_NETWORK];
    char text[52]; /* "10.96.0.0/16", "fd00:96::/108", "30000-32767" */
};

struct kube_address_ranges {
    struct kube_address_range of[KUBE_ADDRESS_KIND_COUNT];
    bool is_six_first; /* IPv6 is the primary family, which services get by default */
    bool has_cidrs;    /* ServiceCIDRs add ranges, and IPs have objects (ip_address.h) */
};

/* The defaults. */
#define KUBE_SERVICE_IPS "10.96.0.0/16"
#define KUBE_NODE_PORTS  "30000-32767"

/* From texts like the defaults; `ips` may name a second range, of the other family, behind a comma.
 * KVS_E_INVALID with a text in `error`. */
KVS_MUST_USE int kube_address_ranges_parse(const char *ips,
                                           const char *ports,
                                           struct kube_address_ranges *ret_ranges,
                                           struct kvs_error *error);

/* The address of the service `kubernetes`: the first of the primary range. */
void kube_address_of_api(const struct kube_address_ranges *ranges, char ret_text[KUBE_IP_TEXT_MAX]);

/* One address of a service. */
struct kube_address {
    enum kube_address_kind kind;
    uint32_t number;
    uint8_t network[KUBE_ADDRESS_NETWORK]; /* of IPv6 */
    bool chosen;                           /* by the server: another one would do */
    int port;                              /* position in spec.ports; -1: of the health check */
};

struct kube_address_list {
    struct kube_address *items; /* in an arena */
    size_t n;
};

/* What a service has: each address once. KVS_E_NOMEM. */
KVS_MUST_USE int kube_addresses_held(struct arena *arena,
                                     yyjson_mut_val *service,
                                     struct kube_address_list *ret_held);

/* Below the registry's prefix: "ranges/serviceips/10.96.0.10". */
#define KUBE_ADDRESS_KEY_MAX 72
void kube_address_key(const struct kube_address *address, char ret_key[KUBE_ADDRESS_KEY_MAX]);
/* The address of such a key; false if it is none. */
bool kube_address_of_key(struct kvs_view key, struct kube_address *ret_address);

struct kube_address_plan {
    struct kube_address_list taken;    /* have to be free */
    struct kube_address_list released; /* are free afterwards */
};

/* Fills in what a service that is created or changed lacks: IP families, addresses. `look`: those
 * in use are looked up before one is chosen; without, chance decides, which mostly is right.
 * KVS_E_INVALID, KVS_E_NOMEM. */
KVS_MUST_USE int kube_addresses_plan(struct kube_admission *a,
                                     const struct kube_address_ranges *ranges,
                                     bool look,
                                     struct kube_address_plan *ret_plan);

/* The request asked for an address that somebody has: sets its status, returns KVS_E_INVALID. */
KVS_MUST_USE int kube_address_refuse(struct kube_admission *a, const struct kube_address *address);

#endif
