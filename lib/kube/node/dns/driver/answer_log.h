/* Lines of the plugin `log`, in the form that CoreDNS gives them. */
#ifndef KUBE_DNS_ANSWER_LOG_H
#define KUBE_DNS_ANSWER_LOG_H

#include "base/buf.h"
#include "kube/node/dns/config.h"

struct answer_facts {
    struct kvs_view question; /* as it came: name, type, class */
    const struct kube_ip *client;
    uint16_t client_port;
    bool tcp;
    const struct dns_writer *writer; /* has ended */
    size_t question_bytes;
    size_t answer_bytes;
    uint64_t ns;
};

/* Appends a line if one of the rules wants the answer logged: the one of the longest zone. */
void answer_log(const struct dns_log_rule *rules,
                size_t n,
                const struct answer_facts *facts,
                struct buf *to);

#endif
