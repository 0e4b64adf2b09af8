#include "kube/object/custom/format.h"

#include <string.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/view.h"
#include "kube/object/text/ip.h"
#include "kube/object/text/names.h"
#include "kube/object/text/timestamp.h"
#include "kube/object/text/url.h"

struct kube_format {
    const char *name; /* without dashes */
    const char *pattern;
    bool (*check)(struct kvs_view text);
};

static bool has(struct kvs_view text, char c)
{
    return text.len > 0 && memchr(text.data, c, text.len) != NULL;
}

/* ---- network ---- */

static bool is_short_name(struct kvs_view text)
{
    struct kube_name_messages messages;

    return kube_name_dns1123_label(text, &messages);
}

static bool is_long_name(struct kvs_view text)
{
    struct kube_name_messages messages;

    return kube_name_dns1123_subdomain(text, &messages);
}

static bool is_ipv4(struct kvs_view text)
{
    struct kube_ip ip;

    return kube_ip_parse(text, &ip) && has(text, '.');
}

static bool is_ipv6(struct kvs_view text)
{
    struct kube_ip ip;

    return kube_ip_parse(text, &ip) && has(text, ':');
}

static bool is_cidr(struct kvs_view text)
{
    struct kube_ip_range range;

    return kube_ip_range_parse(text, &range);
}

/* An absolute URL or path, as in a request line. */
static bool is_uri(struct kvs_view text)
{
    struct kube_url url;
    BUF(why);

    return text.len > 0 && kube_url_parse(text, &url, &why) &&
           (url.scheme.len > 0 || *(const char *)text.data == '/' || view_equal_str(text, "*"));
}

/* At most 255 bytes, 63 in each label. */
static bool is_hostname(struct kvs_view text)
{
    const char *at = text.data;
    size_t label = 0;

    for (size_t i = 0; i < text.len; i++) {
        label = at[i] == '.' ? 0 : label + 1;
        if (label > 63) {
            return false;
        }
    }
    return text.len <= 255;
}

/* ---- time ---- */

static bool is_date(struct kvs_view text)
{
    static const char midnight[] = "T00:00:00Z";
    char full[10 + sizeof midnight];
    struct kube_time t;

    if (text.len < 10) {
        return false;
    }
    memcpy(full, text.data, 10);
    memcpy(full + 10, midnight, sizeof midnight);
    return kube_time_parse(view_str(full), &t, NULL) == 0;
}

/* ---- numbers with a checksum ---- */

/* Keeps digits, and with `last` also that letter. 0 if more than `max` remain. */
static size_t digits_of(struct kvs_view text, char last, char *digits, size_t max)
{
    const char *at = text.data;
    size_t n = 0;

    for (size_t i = 0; i < text.len; i++) {
        if ((at[i] >= '0' && at[i] <= '9') || (last != '\0' && at[i] == last)) {
            if (n == max) {
                return 0;
            }
            digits[n++] = at[i];
        }
    }
    return n;
}

/* By the first four digits and the length. */
static bool is_card_range(const char *digits, size_t n)
{
    static const struct {
        unsigned first, last;
        size_t length;
    } ranges[] = {
        {1800, 1800, 15}, {2131, 2131, 15}, {3000, 3059, 14}, {3400, 3499, 15}, {3500, 3599, 16},
        {3600, 3699, 14}, {3700, 3799, 15}, {3800, 3899, 14}, {4000, 4999, 13}, {4000, 4999, 16},
        {5100, 5599, 16}, {6011, 6011, 16}, {6500, 6599, 16},
    };
    unsigned begin = 0;

    for (size_t i = 0; i < 4 && i < n; i++) {
        begin = begin * 10 + (unsigned)(digits[i] - '0');
    }
    for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
        if (n == ranges[i].length && begin >= ranges[i].first && begin <= ranges[i].last) {
            return true;
        }
    }
    return false;
}

static bool is_credit_card(struct kvs_view text)
{
    char digits[16];
    size_t n = digits_of(text, '\0', digits, sizeof digits);
    unsigned sum = 0;

    for (size_t i = 0; i < n; i++) {
        unsigned digit = (unsigned)(digits[n - 1 - i] - '0') << (i % 2);

        sum += digit > 9 ? digit - 9 : digit;
    }
    return is_card_range(digits, n) && sum % 10 == 0;
}

static bool is_isbn10(struct kvs_view text)
{
    char digits[10];
    unsigned sum = 0;

    if (digits_of(text, 'X', digits, sizeof digits) != 10) {
        return false;
    }
    for (unsigned i = 0; i < 10; i++) {
        if (digits[i] == 'X' && i < 9) {
            return false;
        }
        sum += (i + 1) * (digits[i] == 'X' ? 10 : (unsigned)(digits[i] - '0'));
    }
    return sum % 11 == 0;
}

static bool is_isbn13(struct kvs_view text)
{
    char digits[13];
    unsigned sum = 0;

    if (digits_of(text, '\0', digits, sizeof digits) != 13) {
        return false;
    }
    for (unsigned i = 0; i < 13; i++) {
        sum += (i % 2 == 0 ? 1 : 3) * (unsigned)(digits[i] - '0');
    }
    return sum % 10 == 0;
}

static bool is_isbn(struct kvs_view text)
{
    return is_isbn10(text) || (!has(text, 'X') && is_isbn13(text));
}

static bool is_base64(struct kvs_view text)
{
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const char *at = text.data;
    size_t n = text.len;

    if (n == 0 || n % 4 != 0) {
        return false;
    }
    n -= at[n - 1] == '=' ? 1 : 0;
    n -= n % 4 == 3 && at[n - 1] == '=' ? 1 : 0;
    for (size_t i = 0; i < n; i++) {
        if (at[i] == '\0' || strchr(letters, at[i]) == NULL) {
            return false;
        }
    }
    return true;
}

/* ---- the table ---- */

#define HEX(n)              "[0-9a-f]{" n "}"
#define UUID(third, fourth) "(?i)^" HEX("8") "-?" HEX("4") "-?" third "-?" fourth "-?" HEX("12") "$"
#define LETTER              "[a-zA-Z0-9\\p{S}\\p{L}]"
#define ATOM                "[a-zA-Z0-9!#$%&'*+/=?^_`{|}~\\x{80}-\\x{10ffff}-]+"
#define ADDRESS                                                                                    \
    "(?:" ATOM "(?:\\." ATOM ")*|\"(?:[^\"\\\\]|\\\\.)*\")@(?:" ATOM "(?:\\." ATOM                 \
    ")*|\\[[^\\[\\]]+\\])"
#define BYTE                    "(?:0|[1-9]\\d?|1\\d\\d?|2[0-4]\\d|25[0-5])"
#define MAC_OF(hex, between, n) hex "(?:" between hex "){" n "}"
#define ANY_MAC(hex, between, a, b, c)                                                             \
    MAC_OF(hex, between, a) "|" MAC_OF(hex, between, b) "|" MAC_OF(hex, between, c)

static const struct kube_format formats[] = {
    {"bsonobjectid", "^[0-9a-fA-F]{24}$", NULL},
    {"byte", NULL, is_base64},
    {"cidr", NULL, is_cidr},
    {"creditcard", NULL, is_credit_card},
    {"date", "^\\d{4}-\\d{2}-\\d{2}$", is_date},
    {"datetime",
     "^\\d{4}-\\d{2}-\\d{2}[tT](?:[01]\\d|2[0-3]):[0-5]\\d:[0-5]\\d(?:.\\d+)?(?:[zZ]|[+-]\\d{2}:"
     "\\d{2})$",
     is_date},
    /* Go's, or Scala's: "2 days". */
    {"duration",
     "(?i)^[-+]?0$|\\d\\s*(?:(?:ns|us|µs|ms|s|m|h|hr|d|w|wk)(?:[^a-zµ]|$)|nano|micro|milli|sec|min|"
     "hour|"
     "day|week)",
     NULL},
    {"email", "^[ \\t]*(?:" ADDRESS "|[^<>@]*<" ADDRESS ">)[ \\t]*$", NULL},
    {"hexcolor", "^#?(?:[0-9a-fA-F]{3}|[0-9a-fA-F]{6})$", NULL},
    {"hostname",
     "^(?:" LETTER "(?:-?" LETTER "{0,62})?|(?:" LETTER "(?:[a-zA-Z0-9\\p{S}\\p{L}-]{0,61}" LETTER
     ")?\\.)+[a-zA-Z\\p{L}]{2,63})$",
     is_hostname},
    {"ipv4", NULL, is_ipv4},
    {"ipv6", NULL, is_ipv6},
    {"isbn", "^[\\d\\sX-]*$", is_isbn},
    {"isbn10", "^[\\d\\sX-]*$", is_isbn10},
    {"isbn13", "^[\\d\\s-]*$", is_isbn13},
    {"k8slongname", NULL, is_long_name},
    {"k8sshortname", NULL, is_short_name},
    {"mac",
     "(?i)^(?:" ANY_MAC(HEX("2"), ":", "5", "7", "19") "|" ANY_MAC(
         HEX("2"), "-", "5", "7", "19") "|" ANY_MAC(HEX("4"), "\\.", "2", "3", "9") ")$",
     NULL},
    {"password", NULL, NULL},
    {"rgbcolor", "^rgb\\(\\s*" BYTE "\\s*,\\s*" BYTE "\\s*,\\s*" BYTE "\\s*\\)$", NULL},
    {"ssn", "^\\d{3}[- ]\\d{2}[- ]\\d{4}$", NULL},
    {"uri", NULL, is_uri},
    {"uuid", UUID(HEX("4"), HEX("4")), NULL},
    {"uuid3", UUID("3" HEX("3"), HEX("4")), NULL},
    {"uuid4", UUID("4" HEX("3"), "[89ab]" HEX("3")), NULL},
    {"uuid5", UUID("5" HEX("3"), "[89ab]" HEX("3")), NULL},
};

const struct kube_format *kube_format_find(struct kvs_view name)
{
    const char *at = name.data;
    char plain[16];
    size_t n = 0;

    for (size_t i = 0; i < name.len; i++) {
        if (at[i] != '-') {
            if (n == sizeof plain - 1) {
                return NULL;
            }
            plain[n++] = at[i];
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(formats); i++) {
        if (view_equal_str(view_make(plain, n), formats[i].name)) {
            return &formats[i];
        }
    }
    return NULL;
}

const char *kube_format_pattern(const struct kube_format *format)
{
    return format->pattern;
}

bool kube_format_check(const struct kube_format *format, struct kvs_view text)
{
    return format->check == NULL || format->check(text);
}
