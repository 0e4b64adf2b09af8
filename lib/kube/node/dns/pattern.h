/* Regular expressions as Corefiles have them, in Go's words, on the C library's matcher. */
#ifndef KUBE_DNS_PATTERN_H
#define KUBE_DNS_PATTERN_H

#include <regex.h>

#include "base/attr.h"
#include "base/view.h"

enum { DNS_GROUPS_MAX = 10, DNS_GROUP_NAME_MAX = 32 };

struct dns_pattern {
    struct dns_pattern *next; /* its owner's */
    regex_t regex;
    unsigned n_groups; /* with the whole match, number 0 */
    struct {
        char name[DNS_GROUP_NAME_MAX]; /* "": it has none */
        unsigned at;                   /* in the matcher's count */
    } groups[DNS_GROUPS_MAX];
};

/* Groups may have names, (?P<a>...), or be none, (?:...); \d is a digit. KVS_E_INVALID for what
 * else the matcher does not know. */
KVS_MUST_USE int dns_pattern_init(struct dns_pattern *p, const char *text);
void dns_pattern_fini(struct dns_pattern *p);

/* Letters of either case match. `ret_groups` borrow from `text`. */
bool dns_pattern_match(const struct dns_pattern *p,
                       const char *text,
                       struct kvs_view ret_groups[DNS_GROUPS_MAX]);

#endif
