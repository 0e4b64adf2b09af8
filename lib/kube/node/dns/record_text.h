/* Records in zone file format (RFC 1035, section 5): "web.example. 60 IN A 10.0.0.1". */
#ifndef KUBE_DNS_RECORD_TEXT_H
#define KUBE_DNS_RECORD_TEXT_H

#include "kube/node/dns/message.h"

enum { DNS_DATA_MAX = 1024 };

struct dns_record_text {
    struct dns_name owner;
    unsigned type;
    uint32_t ttl;
    size_t data_len;
    uint8_t data[DNS_DATA_MAX]; /* wire format, names uncompressed */
};

/* A, AAAA, CNAME, NS, PTR, MX, SRV, TXT, SOA. TTL and class are optional; names are absolute with
 * or without a trailing dot. KVS_E_INVALID. */
KVS_MUST_USE int
dns_record_parse(struct kvs_view text, uint32_t ttl, struct dns_record_text *ret_record);

void dns_write_record(struct dns_writer *w,
                      enum dns_section section,
                      const struct dns_record_text *r);

#endif
