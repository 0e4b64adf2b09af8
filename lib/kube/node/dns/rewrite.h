/* The `rewrite` plugin: changes a query before it is resolved. The client gets its original
 * question back, with the new name's records under the old name. */
#ifndef KUBE_DNS_REWRITE_H
#define KUBE_DNS_REWRITE_H

#include "kube/node/dns/message.h"
#include "kube/node/dns/pattern.h"

enum dns_rewrite_field { DNS_REWRITE_NAME, DNS_REWRITE_TYPE, DNS_REWRITE_TTL };

enum dns_rewrite_how {
    DNS_REWRITE_EXACT,
    DNS_REWRITE_PREFIX,
    DNS_REWRITE_SUFFIX,
    DNS_REWRITE_SUBSTRING,
    DNS_REWRITE_REGEX,
};

struct dns_rewrite {
    enum dns_rewrite_field field;
    enum dns_rewrite_how how;
    bool goes_on; /* continue with the next rule after a match */
    const char *from;
    const char *to;
    const struct dns_pattern *pattern; /* of `from` */
    unsigned type_from;
    unsigned type_to;
    uint32_t ttl_min; /* of answers to names that match */
    uint32_t ttl_max;
};

/* The effect of the rules on a query. */
struct dns_rewritten {
    bool name; /* the name was changed */
    bool ttl;
    uint32_t ttl_min;
    uint32_t ttl_max;
};

/* Changes name and type of `q`, and adds to `done`. */
void dns_rewrite_apply(const struct dns_rewrite *rules,
                       size_t n,
                       struct dns_query *q,
                       struct dns_rewritten *done);

#endif
