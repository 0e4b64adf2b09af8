/* IP addresses and ranges in text. Decimal parts of IPv4 may have leading zeros: the API has always
 * accepted them, and stored objects have them. */
#ifndef KUBE_IP_H
#define KUBE_IP_H

#include <stdbool.h>
#include <stddef.h>

#include "base/attr.h"
#include "kvstore/types.h"

enum { KUBE_IP_BYTES = 16, KUBE_IP_TEXT_MAX = 64 };

struct kube_ip {
    unsigned char bytes[KUBE_IP_BYTES]; /* IPv4 as ::ffff:a.b.c.d */
    bool is_four;
    bool is_mapped; /* IPv4 that was written as an IPv6 address */
};

struct kube_ip_range {
    struct kube_ip ip; /* as written: bits beyond the prefix may be set */
    unsigned bits;     /* of 32 or 128, as the address was written */
};

/* False if `text` is not an address. Borrows `text` for the call. Any thread, like everything in
 * this file. */
KVS_MUST_USE bool kube_ip_parse(struct kvs_view text, struct kube_ip *ret_ip);

/* "10.9.8.0/24"; false if it is invalid. */
KVS_MUST_USE bool kube_ip_range_parse(struct kvs_view text, struct kube_ip_range *ret_range);

/* True if `ip` is of the range's family and in it. */
bool kube_ip_range_has(const struct kube_ip_range *range, const struct kube_ip *ip);

/* Clears the bits beyond the prefix. */
struct kube_ip_range kube_ip_range_masked(const struct kube_ip_range *range);

/* The canonical text (RFC 5952), with its NUL; IPv4 is always dotted. Returns its length. */
size_t kube_ip_print(const struct kube_ip *ip, char ret_text[KUBE_IP_TEXT_MAX]);
size_t kube_ip_range_print(const struct kube_ip_range *range, char ret_text[KUBE_IP_TEXT_MAX]);

#endif
