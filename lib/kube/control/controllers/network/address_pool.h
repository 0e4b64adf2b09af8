/* The address pool for LoadBalancer services, and its assignments. Pure. */
#ifndef KUBE_CONTROLLERS_ADDRESS_POOL_H
#define KUBE_CONTROLLERS_ADDRESS_POOL_H

#include "kube/object/cache/keymap.h"
#include "kube/object/text/ip.h"
#include "kvstore/err.h"

struct address_span {
    struct kube_ip first;
    struct kube_ip last;
    struct kube_ip next; /* all lower addresses are taken */
};

/* One for each family. */
enum { ADDRESSES_MAX = 2 };

struct address_pool {
    struct address_span *spans;
    size_t n_spans;
    struct kube_keymap by_ip;      /* struct address_holder, by bytes */
    struct kube_keymap by_service; /* the same, by "namespace/name" */
};

/* `ranges`: "192.0.2.10-192.0.2.20,198.51.100.0/28,192.0.2.99". KVS_E_INVALID, with a message in
 * `error`. */
KVS_MUST_USE int
address_pool_init(struct address_pool *p, const char *ranges, struct kvs_error *error);
void address_pool_fini(struct address_pool *p);

/* True if it is in one of the ranges. */
bool address_pool_has(const struct address_pool *p, const struct kube_ip *ip);
/* True if there are ranges of this family. */
bool address_pool_has_family(const struct address_pool *p, bool is_four);

/* The service that holds `ip`; empty if none does. */
struct kvs_view address_pool_holder(const struct address_pool *p, const struct kube_ip *ip);
/* Copies a service's addresses and returns their number. */
size_t address_pool_held(const struct address_pool *p,
                         struct kvs_view service,
                         struct kube_ip ret_ips[ADDRESSES_MAX]);

/* Finds the first free address; false if there is none. Skips IPv4 addresses that end in 0 or 255,
 * which many networks do not use for hosts: they are assigned only on request. */
bool address_pool_find(struct address_pool *p, bool is_four, struct kube_ip *ret_ip);

/* Replaces the service's addresses, skipping any that another service holds. */
void address_pool_assign(struct address_pool *p,
                         struct kvs_view service,
                         const struct kube_ip *ips,
                         size_t n);
/* True if it had any. */
bool address_pool_release(struct address_pool *p, struct kvs_view service);

#endif
