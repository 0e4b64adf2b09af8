/* Domain names in wire format: length-prefixed labels, ended by the root's 0 byte. Kept in lower
 * case, so that equal names are equal bytes. Any thread, like the rest of this module. */
#ifndef KUBE_DNS_NAME_H
#define KUBE_DNS_NAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/text/ip.h"

enum {
    DNS_NAME_MAX = 255, /* bytes on the wire */
    DNS_LABEL_MAX = 63,
    DNS_LABELS_MAX = 127,
    DNS_NAME_TEXT_MAX = 4 * DNS_NAME_MAX + 1, /* every byte as \123 */
};

struct dns_name {
    uint8_t len; /* with the root; 0: no name */
    uint8_t wire[DNS_NAME_MAX];
};

/* The root, ".". */
void dns_name_root(struct dns_name *ret_name);

/* "cluster.local", with or without its last dot; "." is the root. KVS_E_INVALID. */
KVS_MUST_USE int dns_name_parse(struct kvs_view text, struct dns_name *ret_name);

/* Prints with the trailing dot, and unprintable bytes as \123. Returns `text`. */
const char *dns_name_print(const struct dns_name *name, char text[DNS_NAME_TEXT_MAX]);

/* Adds a label, or all labels of a name, at the end of one that has no root yet (len 0 at first).
 * False if it does not fit. */
bool dns_name_add_label(struct dns_name *name, struct kvs_view label);
bool dns_name_add(struct dns_name *name, const struct dns_name *end);

static inline struct kvs_view dns_name_view(const struct dns_name *name)
{
    return view_make(name->wire, name->len);
}

static inline bool dns_name_equal(const struct dns_name *a, const struct dns_name *b)
{
    return a->len == b->len && memcmp(a->wire, b->wire, a->len) == 0;
}

/* True if `name` equals the zone or is below it. */
bool dns_name_is_in(const struct dns_name *name, const struct dns_name *zone);

/* The labels of a name before its zone: "a" and "b" for "a.b.cluster.local". Borrows `name`. Stores
 * at most `max`, and returns the total number. */
size_t dns_name_labels(const struct dns_name *name,
                       const struct dns_name *zone,
                       struct kvs_view *ret_labels,
                       size_t max);

/* The address that "1.0.0.10.in-addr.arpa" or a whole name below ip6.arpa stands for; false for
 * all other names. */
bool dns_name_to_ip(const struct dns_name *name, struct kube_ip *ret_ip);

/* DNS folds the case of ASCII letters only. */
static inline uint8_t dns_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c;
}

#endif
