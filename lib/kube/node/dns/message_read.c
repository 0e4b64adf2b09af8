/* Parses untrusted messages. Compression pointers may only point backwards, so parsing terminates,
 * and nothing is read past the end of the message. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "kube/node/dns/message.h"

enum { POINTER = 0xc0, RECORD_FIXED_BYTES = 10 };

size_t dns_name_read_as_is(struct kvs_view message, size_t at, struct dns_name *ret_name)
{
    const uint8_t *data = message.data;
    size_t len = 0;
    size_t after = 0;   /* offset after the first pointer, where the name ends */
    size_t before = at; /* a pointer must point before this */

    while (at < message.len) {
        size_t n = data[at];

        if (n >= POINTER) {
            if (at + 1 >= message.len) {
                return 0;
            }
            after = after != 0 ? after : at + 2;
            at = (n & ~(size_t)POINTER) << 8 | data[at + 1];
            if (at >= before) {
                return 0;
            }
            before = at;
            continue;
        }
        if (n > DNS_LABEL_MAX || at + 1 + n > message.len || len + 1 + n > DNS_NAME_MAX) {
            return 0;
        }
        memcpy(ret_name->wire + len, data + at, n + 1);
        len += n + 1;
        at += n + 1;
        if (n == 0) {
            ret_name->len = (uint8_t)len;
            return after != 0 ? after : at;
        }
    }
    return 0;
}

size_t dns_name_read(struct kvs_view message, size_t at, struct dns_name *ret_name)
{
    size_t next = dns_name_read_as_is(message, at, ret_name);

    /* Length bytes are below 64, so they are never letters. */
    for (size_t i = 0; next != 0 && i < ret_name->len; i++) {
        ret_name->wire[i] = dns_lower(ret_name->wire[i]);
    }
    return next;
}

/* --- records ---------------------------------------------------------------------------------- */

bool dns_walk_begin(struct dns_walk *w, struct kvs_view message)
{
    const uint8_t *data = message.data;
    struct dns_name name;
    unsigned n_questions;

    if (message.len < DNS_HEADER_BYTES) {
        return false;
    }
    w->message = message;
    w->at = DNS_HEADER_BYTES;
    n_questions = dns_get16(data + 4);
    for (unsigned i = 0; i < DNS_SECTION_COUNT; i++) {
        w->left[i] = dns_get16(data + 6 + 2 * (size_t)i);
    }
    for (unsigned i = 0; i < n_questions; i++) {
        w->at = dns_name_read(message, w->at, &name);
        if (w->at == 0 || w->at + 4 > message.len) {
            return false;
        }
        w->at += 4;
    }
    return true;
}

int dns_walk_next(struct dns_walk *w, struct dns_record *ret_record)
{
    const uint8_t *data = w->message.data;
    struct dns_record *r = ret_record;
    unsigned section = 0;

    while (section < DNS_SECTION_COUNT && w->left[section] == 0) {
        section++;
    }
    if (section == DNS_SECTION_COUNT) {
        return 0;
    }
    r->section = (enum dns_section)section;
    r->at = w->at;
    r->fixed = dns_name_read(w->message, w->at, &r->name);
    if (r->fixed == 0 || r->fixed + RECORD_FIXED_BYTES > w->message.len) {
        return -1;
    }
    r->type = dns_get16(data + r->fixed);
    r->class = dns_get16(data + r->fixed + 2);
    r->ttl = dns_get32(data + r->fixed + 4);
    r->data = r->fixed + RECORD_FIXED_BYTES;
    r->end = r->data + dns_get16(data + r->fixed + 8);
    if (r->end > w->message.len) {
        return -1;
    }
    w->left[section]--;
    w->at = r->end;
    return 1;
}

/* --- queries ---------------------------------------------------------------------------------- */

/* Reads the client's capabilities from the OPT record in the additional section. */
static int query_read_edns(struct kvs_view message, struct dns_query *q)
{
    struct dns_walk walk;
    struct dns_record r;
    int more;

    if (!dns_walk_begin(&walk, message)) {
        return DNS_FORMAT_ERROR;
    }
    while ((more = dns_walk_next(&walk, &r)) > 0) {
        if (r.type != DNS_TYPE_OPT || r.section != DNS_ADDITIONAL) {
            continue;
        }
        if (q->has_edns || r.name.len != 1) {
            return DNS_FORMAT_ERROR;
        }
        q->has_edns = true;
        q->udp_bytes = r.class > DNS_UDP_BYTES ? r.class : DNS_UDP_BYTES;
        q->edns_version = (uint8_t)(r.ttl >> 16);
        q->wants_dnssec = (r.ttl & 0x8000) != 0;
    }
    if (more < 0) {
        return DNS_FORMAT_ERROR;
    }
    return q->edns_version != 0 ? DNS_BAD_VERSION : DNS_OK;
}

int dns_query_read(struct kvs_view message, struct dns_query *ret_query)
{
    const uint8_t *data = message.data;
    struct dns_query *q = ret_query;
    size_t end;

    if (message.len < DNS_HEADER_BYTES || (data[2] & 0x80) != 0) {
        return -1;
    }
    q->id = dns_get16(data);
    q->flags = dns_get16(data + 2);
    q->question = view_make(NULL, 0);
    q->name.len = 0;
    q->type = 0;
    q->class = 0;
    q->is_other = false;
    q->has_edns = false;
    q->wants_dnssec = false;
    q->edns_version = 0;
    q->udp_bytes = DNS_UDP_BYTES;
    if ((q->flags & DNS_FLAG_OPCODE) != 0) {
        return DNS_NOT_IMPLEMENTED;
    }
    if (dns_get16(data + 4) != 1) {
        return DNS_FORMAT_ERROR;
    }
    end = dns_name_read(message, DNS_HEADER_BYTES, &q->name);
    /* A pointer in the first name could only lead into the header. */
    if (end != (size_t)DNS_HEADER_BYTES + q->name.len || end + 4 > message.len) {
        q->name.len = 0;
        return DNS_FORMAT_ERROR;
    }
    q->type = dns_get16(data + end);
    q->class = dns_get16(data + end + 2);
    q->question = view_make(data + DNS_HEADER_BYTES, end + 4 - DNS_HEADER_BYTES);
    return dns_get16(data + 6) + dns_get16(data + 8) + dns_get16(data + 10) == 0
               ? DNS_OK
               : query_read_edns(message, q);
}

/* --- type and rcode names --------------------------------------------------------------------- */

static const struct {
    unsigned code;
    const char *word;
} dns_types[] = {
    {DNS_TYPE_A, "A"},
    {DNS_TYPE_AAAA, "AAAA"},
    {DNS_TYPE_CNAME, "CNAME"},
    {DNS_TYPE_SRV, "SRV"},
    {DNS_TYPE_PTR, "PTR"},
    {DNS_TYPE_TXT, "TXT"},
    {DNS_TYPE_MX, "MX"},
    {DNS_TYPE_NS, "NS"},
    {DNS_TYPE_SOA, "SOA"},
    {DNS_TYPE_HINFO, "HINFO"},
    {DNS_TYPE_DNAME, "DNAME"},
    {DNS_TYPE_ANY, "ANY"},
    {DNS_TYPE_AXFR, "AXFR"},
    {DNS_TYPE_IXFR, "IXFR"},
    {DNS_TYPE_OPT, "OPT"},
    {35, "NAPTR"},
    {43, "DS"},
    {46, "RRSIG"},
    {47, "NSEC"},
    {48, "DNSKEY"},
    {50, "NSEC3"},
    {64, "SVCB"},
    {65, "HTTPS"},
    {99, "SPF"},
    {257, "CAA"},
};

const char *dns_type_word(unsigned type, char text[DNS_WORD_MAX])
{
    for (size_t i = 0; i < ARRAY_LEN(dns_types); i++) {
        if (dns_types[i].code == type) {
            return dns_types[i].word;
        }
    }
    (void)snprintf(text, DNS_WORD_MAX, "TYPE%u", type);
    return text;
}

unsigned dns_type_parse(struct kvs_view word)
{
    char text[DNS_WORD_MAX];
    unsigned long number;
    char *end;

    if (word.len == 0 || word.len >= sizeof text) {
        return 0;
    }
    memcpy(text, word.data, word.len);
    text[word.len] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(dns_types); i++) {
        if (strcasecmp(dns_types[i].word, text) == 0) {
            return dns_types[i].code;
        }
    }
    if (strncasecmp(text, "TYPE", 4) != 0 || text[4] < '0' || text[4] > '9') {
        return 0;
    }
    number = strtoul(text + 4, &end, 10);
    return *end == '\0' && number <= UINT16_MAX ? (unsigned)number : 0;
}

const char *dns_rcode_word(unsigned rcode, char text[DNS_WORD_MAX])
{
    static const char *const words[] = {"NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN",
                                        "NOTIMP",  "REFUSED", "YXDOMAIN", "YXRRSET",
                                        "NXRRSET", "NOTAUTH", "NOTZONE"};

    if (rcode < ARRAY_LEN(words)) {
        return words[rcode];
    }
    if (rcode == DNS_BAD_VERSION) {
        return "BADVERS";
    }
    (void)snprintf(text, DNS_WORD_MAX, "RCODE%u", rcode);
    return text;
}
