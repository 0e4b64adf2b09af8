#include "kube/node/dns/name.h"

#include <stdio.h>
#include <string.h>

void dns_name_root(struct dns_name *ret_name)
{
    ret_name->len = 1;
    ret_name->wire[0] = 0;
}

bool dns_name_add_label(struct dns_name *name, struct kvs_view label)
{
    const uint8_t *from = label.data;

    /* One byte is kept for the root. */
    if (label.len == 0 || label.len > DNS_LABEL_MAX || name->len + label.len + 2 > DNS_NAME_MAX) {
        return false;
    }
    name->wire[name->len++] = (uint8_t)label.len;
    for (size_t i = 0; i < label.len; i++) {
        name->wire[name->len++] = dns_lower(from[i]);
    }
    return true;
}

bool dns_name_add(struct dns_name *name, const struct dns_name *end)
{
    if (name->len + end->len > DNS_NAME_MAX) {
        return false;
    }
    memcpy(name->wire + name->len, end->wire, end->len);
    name->len = (uint8_t)(name->len + end->len);
    return true;
}

int dns_name_parse(struct kvs_view text, struct dns_name *ret_name)
{
    const char *from = text.data;
    struct dns_name name = {.len = 0};
    struct dns_name root;
    size_t at = 0;

    dns_name_root(&root);
    if (text.len == 0) {
        return KVS_E_INVALID;
    }
    while (at < text.len && !view_equal_str(text, ".")) {
        const char *dot = memchr(from + at, '.', text.len - at);
        size_t len = dot != NULL ? (size_t)(dot - from) - at : text.len - at;

        if (!dns_name_add_label(&name, view_make(from + at, len))) {
            return KVS_E_INVALID;
        }
        at += len + 1;
    }
    (void)dns_name_add(&name, &root); /* a label leaves room for it */
    *ret_name = name;
    return 0;
}

static size_t name_print_byte(uint8_t c, char *to)
{
    if (c > ' ' && c < 0x7f && strchr(".\\\"();@$", c) == NULL) {
        to[0] = (char)c;
        return 1;
    }
    return (size_t)snprintf(to, 5, "\\%03u", c);
}

const char *dns_name_print(const struct dns_name *name, char text[DNS_NAME_TEXT_MAX])
{
    size_t len = 0;
    size_t at = 0;

    while (at < name->len && name->wire[at] != 0) {
        size_t end = at + 1 + name->wire[at];

        for (at++; at < end; at++) {
            len += name_print_byte(name->wire[at], text + len);
        }
        text[len++] = '.';
    }
    if (len == 0) {
        text[len++] = '.';
    }
    text[len] = '\0';
    return text;
}

bool dns_name_is_in(const struct dns_name *name, const struct dns_name *zone)
{
    size_t begin = (size_t)name->len - zone->len;
    size_t at = 0;

    if (name->len < zone->len || memcmp(name->wire + begin, zone->wire, zone->len) != 0) {
        return false;
    }
    while (at < begin) {
        at += (size_t)name->wire[at] + 1;
    }
    return at == begin; /* else the suffix begins inside a label */
}

size_t dns_name_labels(const struct dns_name *name,
                       const struct dns_name *zone,
                       struct kvs_view *ret_labels,
                       size_t max)
{
    size_t end = (size_t)name->len - zone->len;
    size_t n = 0;

    for (size_t at = 0; at < end; at += (size_t)name->wire[at] + 1) {
        if (n < max) {
            ret_labels[n] = view_make(name->wire + at + 1, name->wire[at]);
        }
        n++;
    }
    return n;
}

/* --- reverse names ---------------------------------------------------------------------------- */

static const struct dns_name name_in_addr = {14, "\7in-addr\4arpa"};
static const struct dns_name name_ip6 = {10, "\3ip6\4arpa"};

/* "10.0.0.1" out of the labels 1, 0, 0, 10. */
static bool name_to_four(const struct kvs_view *labels, struct kube_ip *ret_ip)
{
    char text[4 * (DNS_LABEL_MAX + 1)];
    size_t len = 0;

    for (size_t i = 4; i-- > 0;) {
        if (labels[i].len > 3) {
            return false;
        }
        memcpy(text + len, labels[i].data, labels[i].len);
        len += labels[i].len;
        text[len++] = '.';
    }
    return kube_ip_parse(view_make(text, len - 1), ret_ip);
}

static bool name_to_six(const struct kvs_view *labels, struct kube_ip *ret_ip)
{
    char text[40];
    size_t len = 0;

    for (size_t i = 32; i-- > 0;) {
        if (labels[i].len != 1) {
            return false;
        }
        text[len++] = *(const char *)labels[i].data;
        if (i % 4 == 0) {
            text[len++] = ':';
        }
    }
    return kube_ip_parse(view_make(text, len - 1), ret_ip);
}

bool dns_name_to_ip(const struct dns_name *name, struct kube_ip *ret_ip)
{
    struct kvs_view labels[32];

    if (dns_name_is_in(name, &name_in_addr)) {
        return dns_name_labels(name, &name_in_addr, labels, 32) == 4 &&
               name_to_four(labels, ret_ip);
    }
    return dns_name_is_in(name, &name_ip6) && dns_name_labels(name, &name_ip6, labels, 32) == 32 &&
           name_to_six(labels, ret_ip);
}
