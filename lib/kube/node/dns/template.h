/* The `template` plugin: builds records from the query name. Supports these values of Go's
 * templates: {{ .Name }}, .Zone, .Type, .Class, .Group.NAME, index .Match N. */
#ifndef KUBE_DNS_TEMPLATE_H
#define KUBE_DNS_TEMPLATE_H

#include "kube/node/dns/pattern.h"
#include "kube/node/dns/zone.h"

struct dns_template_record {
    enum dns_section section;
    const char *text;
};

struct dns_template_match {
    const struct dns_pattern *pattern;
};

struct dns_template {
    unsigned type; /* DNS_TYPE_ANY: all */
    struct dns_zones zones;
    const struct dns_template_match *matches; /* the first that matches counts */
    size_t n_matches;                         /* 0: all names match */
    const struct dns_template_record *records;
    size_t n_records;
    unsigned rcode;
    struct dns_fallthrough fallthrough;
};

/* False if a value in a record's text is not known; `ret_value` is it. */
bool dns_template_check(const char *text, struct kvs_view *ret_value);

/* As dns_zone_answer, with the first template that matches the query. */
enum dns_result dns_template_answer(const struct dns_template *all,
                                    size_t n,
                                    const struct dns_query *q,
                                    struct dns_writer *w,
                                    struct dns_name *ret_target);

#endif
