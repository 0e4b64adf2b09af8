/* Output of the `log` plugin, in CoreDNS' format. */
#ifndef KUBE_DNS_ANSWER_LOG_H
#define KUBE_DNS_ANSWER_LOG_H

#include "base/buf.h"
#include "kube/node/dns/config.h"

struct answer_facts {
    struct kvs_view question; /* as received: name, type, class */
    const struct kube_ip *client;
    uint16_t client_port;
    bool tcp;
    const struct dns_writer *writer; /* after dns_write_end */
    size_t question_bytes;
    size_t answer_bytes;
    uint64_t ns;
};

/* Appends a line if the matching rule with the longest zone selects the response. */
void answer_log(const struct dns_log_rule *rules,
                size_t n,
                const struct answer_facts *facts,
                struct buf *to);

#endif
