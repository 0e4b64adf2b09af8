#include "kube/object/text/ip.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "base/view.h"

enum { IPV4_AT = 12, IPV4_BITS = 32, IPV6_BITS = 128, BYTE_BITS = 8 };

static bool ip_is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Copies an address for libc, without the leading zeros of its decimal parts. False if it cannot
 * be an address. */
static bool ip_copy(struct kvs_view value, char ret_text[KUBE_IP_TEXT_MAX])
{
    const char *p = value.data;
    size_t n = 0;
    size_t decimal = 0; /* where the dotted part starts */

    if (value.len == 0 || memchr(p, '\0', value.len) != NULL) {
        return false;
    }
    for (size_t i = 0; i < value.len; i++) {
        decimal = p[i] == ':' ? i + 1 : decimal;
    }
    if (memchr(p, '.', value.len) == NULL) {
        decimal = value.len;
    }
    for (size_t i = 0; i < value.len; i++) {
        bool starts = i >= decimal && (i == decimal || p[i - 1] == '.');

        while (starts && p[i] == '0' && i + 1 < value.len && ip_is_digit(p[i + 1])) {
            i++;
        }
        if (n + 1 >= KUBE_IP_TEXT_MAX) {
            return false;
        }
        ret_text[n++] = p[i];
    }
    ret_text[n] = '\0';
    return true;
}

bool kube_ip_parse(struct kvs_view text, struct kube_ip *ret_ip)
{
    static const unsigned char mapped[IPV4_AT] = {[10] = 0xff, [11] = 0xff};
    struct kube_ip ip = {0};
    char copy[KUBE_IP_TEXT_MAX];

    if (!ip_copy(text, copy)) {
        return false;
    }
    if (inet_pton(AF_INET, copy, ip.bytes + IPV4_AT) == 1) {
        memcpy(ip.bytes, mapped, sizeof mapped);
        ip.is_four = true;
    } else if (inet_pton(AF_INET6, copy, ip.bytes) == 1) {
        ip.is_mapped = memcmp(ip.bytes, mapped, sizeof mapped) == 0;
        ip.is_four = ip.is_mapped;
    } else {
        return false;
    }
    *ret_ip = ip;
    return true;
}

bool kube_ip_range_parse(struct kvs_view text, struct kube_ip_range *ret_range)
{
    const char *p = text.data;
    const char *slash = text.len > 0 ? memchr(p, '/', text.len) : NULL;
    size_t at = slash != NULL ? (size_t)(slash - p) : 0;
    struct kube_ip_range range = {0};

    if (slash == NULL || at + 1 == text.len || !kube_ip_parse(view_make(p, at), &range.ip)) {
        return false;
    }
    for (size_t i = at + 1; i < text.len; i++) {
        if (!ip_is_digit(p[i]) || range.bits > IPV6_BITS) {
            return false;
        }
        range.bits = range.bits * 10 + (unsigned)(p[i] - '0');
    }
    if (range.bits > (range.ip.is_four && !range.ip.is_mapped ? IPV4_BITS : IPV6_BITS)) {
        return false;
    }
    *ret_range = range;
    return true;
}

/* Length of the prefix in the sixteen bytes. */
static unsigned ip_prefix(const struct kube_ip_range *range)
{
    return range->ip.is_four && !range->ip.is_mapped ? range->bits + IPV4_AT * BYTE_BITS
                                                     : range->bits;
}

struct kube_ip_range kube_ip_range_masked(const struct kube_ip_range *range)
{
    struct kube_ip_range masked = *range;

    for (unsigned bit = ip_prefix(range); bit < IPV6_BITS; bit++) {
        masked.ip.bytes[bit / BYTE_BITS] &= (unsigned char)~(0x80u >> (bit % BYTE_BITS));
    }
    return masked;
}

bool kube_ip_range_has(const struct kube_ip_range *range, const struct kube_ip *ip)
{
    struct kube_ip_range other = {.ip = *ip, .bits = range->bits};
    struct kube_ip_range own = kube_ip_range_masked(range);

    if (range->ip.is_four != ip->is_four) {
        return false;
    }
    other.ip.is_mapped = range->ip.is_mapped;
    other = kube_ip_range_masked(&other);
    return memcmp(own.ip.bytes, other.ip.bytes, sizeof own.ip.bytes) == 0;
}

size_t kube_ip_print(const struct kube_ip *ip, char ret_text[KUBE_IP_TEXT_MAX])
{
    const char *text = ip->is_four
                           ? inet_ntop(AF_INET, ip->bytes + IPV4_AT, ret_text, KUBE_IP_TEXT_MAX)
                           : inet_ntop(AF_INET6, ip->bytes, ret_text, KUBE_IP_TEXT_MAX);

    return text == NULL ? 0 : strlen(text);
}

size_t kube_ip_range_print(const struct kube_ip_range *range, char ret_text[KUBE_IP_TEXT_MAX])
{
    unsigned prefix = ip_prefix(range);
    size_t len = kube_ip_print(&range->ip, ret_text);

    if (range->ip.is_four) {
        prefix = prefix > IPV4_AT * BYTE_BITS ? prefix - IPV4_AT * BYTE_BITS : 0;
    }
    (void)snprintf(ret_text + len, KUBE_IP_TEXT_MAX - len, "/%u", prefix);
    return strlen(ret_text);
}
