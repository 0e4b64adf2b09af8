/* Regular expressions of Corefiles, in Go's syntax, run on the C library's matcher. */
#ifndef KUBE_DNS_PATTERN_H
#define KUBE_DNS_PATTERN_H

#include <regex.h>

#include "base/attr.h"
#include "base/view.h"

enum { DNS_GROUPS_MAX = 10, DNS_GROUP_NAME_MAX = 32 };

struct dns_pattern {
    struct dns_pattern *next; /* in the owner's list */
    regex_t regex;
    unsigned n_groups; /* with the whole match, number 0 */
    struct {
        char name[DNS_GROUP_NAME_MAX]; /* "": it has none */
        unsigned at;                   /* in the matcher's count */
    } groups[DNS_GROUPS_MAX];
};

/* Supports named groups (?P<a>...), non-capturing groups (?:...) and \d. KVS_E_INVALID for other
 * syntax that the matcher lacks. KVS_E_TOO_LONG above 2,000 items, with repetitions written out.
 */
KVS_MUST_USE int dns_pattern_init(struct dns_pattern *p, const char *text);
void dns_pattern_fini(struct dns_pattern *p);

/* Ignores case. `ret_groups` borrow from `text`. */
bool dns_pattern_match(const struct dns_pattern *p,
                       const char *text,
                       struct kvs_view ret_groups[DNS_GROUPS_MAX]);

#endif
