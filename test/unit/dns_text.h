/* DNS questions and messages as text, so that tests are tables of them:
 *
 *     "web.shop.svc.cluster.local SRV"  ->  "NOERROR aa: NAME TTL TYPE DATA, ... | authority |
 * more"
 *
 * Records of a section are in the order of their text; names keep their letters. */
#ifndef DNS_TEXT_H
#define DNS_TEXT_H

#include "test_base.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "kube/node/dns/chain.h"

enum { DNS_TEXT_MAX = 1 << 16, DNS_TEXT_RECORDS = 512 };

/* "NAME TYPE [edns BYTES] [do]" as a message. Returns its length. */
static inline size_t dns_text_question(const char *question, uint8_t *to)
{
    struct dns_name name;
    const char *blank = strchr(question, ' ');
    const char *type = blank + 1;
    const char *edns = strstr(type, " edns ");
    size_t at = DNS_HEADER_BYTES;
    size_t len = 0;

    memset(to, 0, DNS_HEADER_BYTES);
    dns_put16(to, 0x1234);
    dns_put16(to + 2, DNS_FLAG_RECURSION_WANTED);
    dns_put16(to + 4, 1);
    assert_int_equal(dns_name_parse(view_make(question, (size_t)(blank - question)), &name), 0);
    for (size_t i = 0; i < name.len; i += (size_t)name.wire[i] + 1) {
        to[at] = name.wire[i];
        memcpy(to + at + 1, question + len, name.wire[i]); /* in the letters of the text */
        at += (size_t)name.wire[i] + 1;
        len += (size_t)name.wire[i] + 1;
    }
    dns_put16(to + at, dns_type_parse(view_make(type, strcspn(type, " "))));
    dns_put16(to + at + 2, DNS_CLASS_IN);
    at += 4;
    if (edns != NULL) {
        dns_put16(to + 10, 1);
        to[at] = 0;
        dns_put16(to + at + 1, DNS_TYPE_OPT);
        dns_put16(to + at + 3, (unsigned)strtoul(edns + 6, NULL, 10));
        dns_put32(to + at + 5, strstr(edns, " do") != NULL ? 0x8000 : 0);
        dns_put16(to + at + 9, 0);
        at += DNS_EDNS_BYTES;
    }
    return at;
}

static inline size_t dns_text_name(const uint8_t *m, size_t at, char *to)
{
    size_t len = 0;
    size_t after = 0;

    while (m[at] != 0) {
        if (m[at] >= 0xc0) {
            after = after != 0 ? after : at + 2;
            at = dns_get16(m + at) & 0x3fff;
            continue;
        }
        memcpy(to + len, m + at + 1, m[at]);
        len += m[at];
        to[len++] = '.';
        at += (size_t)m[at] + 1;
    }
    if (len == 0) {
        to[len++] = '.';
    }
    to[len] = '\0';
    return after != 0 ? after : at + 1;
}

static inline void
dns_text_record(const uint8_t *m, const struct dns_record *r, char *to, size_t size)
{
    char owner[DNS_NAME_TEXT_MAX];
    char name[DNS_NAME_TEXT_MAX];
    char data[2 * DNS_NAME_TEXT_MAX] = "";
    char word[DNS_WORD_MAX];
    size_t at;

    (void)dns_text_name(m, r->at, owner);
    switch (r->type) {
    case DNS_TYPE_A:
    case DNS_TYPE_AAAA:
        (void)inet_ntop(r->type == DNS_TYPE_A ? AF_INET : AF_INET6, m + r->data, data, sizeof data);
        break;
    case DNS_TYPE_CNAME:
    case DNS_TYPE_PTR:
    case DNS_TYPE_NS:
        (void)dns_text_name(m, r->data, data);
        break;
    case DNS_TYPE_SRV:
        (void)dns_text_name(m, r->data + 6, name);
        (void)snprintf(data, sizeof data, "%u %u %u %s", dns_get16(m + r->data),
                       dns_get16(m + r->data + 2), dns_get16(m + r->data + 4), name);
        break;
    case DNS_TYPE_TXT:
        (void)snprintf(data, sizeof data, "%.*s", m[r->data], m + r->data + 1);
        break;
    case DNS_TYPE_SOA:
        at = dns_text_name(m, r->data, name);
        (void)snprintf(data, sizeof data, "%s ", name);
        (void)dns_text_name(m, at, name);
        (void)snprintf(data + strlen(data), sizeof data - strlen(data), "%s %u %u", name,
                       dns_get32(m + r->end - 20), dns_get32(m + r->end - 4));
        break;
    default:
        break;
    }
    assert_in_range(
        snprintf(to, size, "%s %u %s %s", owner, r->ttl, dns_type_word(r->type, word), data), 0,
        size - 1);
}

static inline int dns_text_order(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Valid until the next call. */
static inline const char *dns_text(const uint8_t *m, size_t len)
{
    static char text[DNS_TEXT_MAX];
    static char lines[DNS_TEXT_RECORDS][600];
    unsigned flags = dns_get16(m + 2);
    char word[DNS_WORD_MAX];
    struct dns_record r;
    struct dns_walk walk;
    int section = -1;
    size_t used;
    char *sorted[DNS_TEXT_RECORDS];
    int sections[DNS_TEXT_RECORDS];
    size_t n = 0;
    int more;

    assert_true(dns_walk_begin(&walk, view_make(m, len)));
    while ((more = dns_walk_next(&walk, &r)) > 0) {
        assert_true(n < DNS_TEXT_RECORDS);
        if (r.type != DNS_TYPE_OPT) {
            sections[n] = (int)r.section;
            sorted[n] = lines[n];
            dns_text_record(m, &r, lines[n++], sizeof lines[0]);
        }
    }
    assert_int_equal(more, 0);
    assert_int_equal(walk.at, len);
    used = (size_t)snprintf(text, sizeof text, "%s%s%s:", dns_rcode_word(flags & 15, word),
                            flags & DNS_FLAG_AUTHORITY ? " aa" : "",
                            flags & DNS_FLAG_TRUNCATED ? " tc" : "");
    for (size_t from = 0; from < n;) {
        size_t end = from;

        while (end < n && sections[end] == sections[from]) {
            end++;
        }
        qsort(sorted + from, end - from, sizeof *sorted, dns_text_order);
        for (section = section < 0 ? 0 : section; section < sections[from]; section++) {
            used += (size_t)snprintf(text + used, sizeof text - used, " |");
        }
        for (size_t i = from; i < end; i++) {
            used += (size_t)snprintf(text + used, sizeof text - used, "%s %s", i > from ? "," : "",
                                     sorted[i]);
        }
        from = end;
    }
    return text;
}

/* An object of the API, its JSON with ' for ". */
static inline void
dns_text_put(struct dns_cluster *c, enum dns_kind kind, const char *key, const char *quoted)
{
    char *text = kvs_strdup(quoted);
    yyjson_doc *doc;

    assert_non_null(text);
    for (char *at = text; *at != '\0'; at++) {
        *at = *at == '\'' ? '"' : *at;
    }
    doc = yyjson_read(text, strlen(text), 0);
    assert_non_null(doc);
    dns_cluster_put(c, kind, view_str(key), yyjson_doc_get_root(doc));
    yyjson_doc_free(doc);
    kvs_free(text);
}

#endif
