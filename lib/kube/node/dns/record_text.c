#include "kube/node/dns/record_text.h"

#include <stdlib.h>
#include <string.h>

enum { WORD_MAX = 256 };

/* The next word. Quotes group words, and parentheses are skipped. False at the end. */
static bool next_word(struct kvs_view *text, struct kvs_view *ret_word)
{
    const char *at = text->data;
    const char *end = at + text->len;
    const char *from;

    while (at < end && strchr(" \t\r\n()", *at) != NULL) {
        at++;
    }
    from = at;
    if (at < end && *at == '"') {
        from = ++at;
        while (at < end && *at != '"') {
            at += *at == '\\' && at + 1 < end ? 2 : 1;
        }
        *ret_word = view_make(from, (size_t)(at - from));
        at += at < end;
        *text = view_make(at, (size_t)(end - at));
        return true;
    }
    while (at < end && strchr(" \t\r\n()", *at) == NULL) {
        at += *at == '\\' && at + 1 < end ? 2 : 1;
    }
    *ret_word = view_make(from, (size_t)(at - from));
    *text = view_make(at, (size_t)(end - at));
    return at > from;
}

static bool word_number(struct kvs_view word, uint32_t *ret_number)
{
    char text[16];
    char *end;

    if (word.len == 0 || word.len >= sizeof text || *(const char *)word.data < '0' ||
        *(const char *)word.data > '9') {
        return false;
    }
    memcpy(text, word.data, word.len);
    text[word.len] = '\0';
    *ret_number = (uint32_t)strtoul(text, &end, 10);
    return *end == '\0';
}

static bool word_is(struct kvs_view word, const char *text)
{
    return word.len == strlen(text) && strncasecmp(word.data, text, word.len) == 0;
}

/* --- data ------------------------------------------------------------------------------------- */

static bool data_add(struct dns_record_text *r, const void *data, size_t len)
{
    if (r->data_len + len > sizeof r->data) {
        return false;
    }
    memcpy(r->data + r->data_len, data, len);
    r->data_len += len;
    return true;
}

static bool add_name(struct dns_record_text *r, struct kvs_view *text)
{
    struct kvs_view word;
    struct dns_name name;

    return next_word(text, &word) && dns_name_parse(word, &name) == 0 &&
           data_add(r, name.wire, name.len);
}

static bool add_numbers(struct dns_record_text *r, struct kvs_view *text, unsigned n, size_t size)
{
    for (; n > 0; n--) {
        struct kvs_view word;
        uint8_t bytes[4];
        uint32_t number;

        if (!next_word(text, &word) || !word_number(word, &number) ||
            (size == 2 && number > UINT16_MAX)) {
            return false;
        }
        dns_put32(bytes, number);
        if (!data_add(r, bytes + 4 - size, size)) {
            return false;
        }
    }
    return true;
}

static bool add_address(struct dns_record_text *r, struct kvs_view *text)
{
    struct kvs_view word;
    struct kube_ip ip;

    if (!next_word(text, &word) || word.len >= KUBE_IP_TEXT_MAX || !kube_ip_parse(word, &ip) ||
        dns_ip_is_four(ip.bytes) != (r->type == DNS_TYPE_A)) {
        return false;
    }
    return r->type == DNS_TYPE_A ? data_add(r, ip.bytes + 12, 4) : data_add(r, ip.bytes, 16);
}

/* A backslash precedes three decimal digits, or a character that stands for itself. */
static bool add_unescaped(struct dns_record_text *r, struct kvs_view word)
{
    const uint8_t *from = word.data;

    for (size_t i = 0; i < word.len; i++) {
        uint32_t byte = from[i];

        if (byte == '\\' && i + 3 < word.len && word_number(view_make(from + i + 1, 3), &byte)) {
            i += 3;
        } else if (from[i] == '\\' && i + 1 < word.len) {
            byte = from[++i];
        }
        if (byte > UINT8_MAX || !data_add(r, &(uint8_t){(uint8_t)byte}, 1)) {
            return false;
        }
    }
    return true;
}

static bool add_texts(struct dns_record_text *r, struct kvs_view *text)
{
    struct kvs_view word;

    while (next_word(text, &word)) {
        size_t start = r->data_len + 1; /* after the byte with the length */

        if (!data_add(r, "", 1) || !add_unescaped(r, word) || r->data_len - start >= WORD_MAX) {
            return false;
        }
        r->data[start - 1] = (uint8_t)(r->data_len - start);
    }
    return r->data_len > 0;
}

static bool add_data(struct dns_record_text *r, struct kvs_view *text)
{
    switch (r->type) {
    case DNS_TYPE_A:
    case DNS_TYPE_AAAA:
        return add_address(r, text);
    case DNS_TYPE_CNAME:
    case DNS_TYPE_NS:
    case DNS_TYPE_PTR:
        return add_name(r, text);
    case DNS_TYPE_MX:
        return add_numbers(r, text, 1, 2) && add_name(r, text);
    case DNS_TYPE_SRV:
        return add_numbers(r, text, 3, 2) && add_name(r, text);
    case DNS_TYPE_SOA:
        return add_name(r, text) && add_name(r, text) && add_numbers(r, text, 5, 4);
    case DNS_TYPE_TXT:
        return add_texts(r, text);
    default:
        return false;
    }
}

int dns_record_parse(struct kvs_view text, uint32_t ttl, struct dns_record_text *ret_record)
{
    struct dns_record_text *r = ret_record;
    struct kvs_view word;

    r->ttl = ttl;
    r->data_len = 0;
    if (!next_word(&text, &word) || dns_name_parse(word, &r->owner) != 0 ||
        !next_word(&text, &word)) {
        return KVS_E_INVALID;
    }
    while (word_number(word, &r->ttl) || word_is(word, "IN")) {
        if (!next_word(&text, &word)) {
            return KVS_E_INVALID;
        }
    }
    r->type = dns_type_parse(word);
    return add_data(r, &text) && !next_word(&text, &word) ? 0 : KVS_E_INVALID;
}
