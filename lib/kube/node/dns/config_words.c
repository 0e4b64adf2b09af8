/* Parsers for plugin arguments. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/duration.h"
#include "kube/node/dns/config_int.h"

enum { ZONES_OF_RANGE_MAX = 128 };

void *config_add(struct config_reader *r, const void *list, size_t *n, size_t size)
{
    char *last = corefile_add(r->arena, &list, n, size);

    return last - (*n - 1) * size;
}

/* --- lines ------------------------------------------------------------------------------------ */

int config_count(struct config_reader *r,
                 const struct corefile_line *line,
                 size_t least,
                 size_t most)
{
    size_t n = line->n_words - 1;

    if (n < least) {
        return corefile_fail(r->error, &line->words[n],
                             "Wrong argument count or unexpected line ending after '%s'",
                             line->words[n].text);
    }
    return n <= most
               ? 0
               : corefile_fail(r->error, &line->words[most + 1], "%s: unexpected argument '%s'",
                               line->words[0].text, line->words[most + 1].text);
}

int config_no_lines(struct config_reader *r, const struct corefile_plugin *p)
{
    return p->n_lines == 0 ? 0 : config_unknown(r, p, &p->lines[0]);
}

int config_unknown(struct config_reader *r,
                   const struct corefile_plugin *p,
                   const struct corefile_line *line)
{
    return corefile_fail(r->error, &line->words[0], "unknown property '%s' of %s",
                         line->words[0].text, p->head.words[0].text);
}

bool config_is(const struct corefile_line *line, const char *word)
{
    return strcmp(line->words[0].text, word) == 0;
}

/* --- numbers ---------------------------------------------------------------------------------- */

int config_number(struct config_reader *r,
                  const struct corefile_word *w,
                  uint64_t least,
                  uint64_t most,
                  uint64_t *ret_number)
{
    char *end = NULL;
    unsigned long long n = strtoull(w->text, &end, 10);

    if (w->text[0] < '0' || w->text[0] > '9' || *end != '\0' || n < least || n > most) {
        return corefile_fail(r->error, w, "'%s' is not a number from %llu to %llu", w->text,
                             (unsigned long long)least, (unsigned long long)most);
    }
    *ret_number = n;
    return 0;
}

int config_u32(struct config_reader *r,
               const struct corefile_word *w,
               uint32_t least,
               uint32_t most,
               uint32_t *ret_number)
{
    uint64_t n = 0;
    int err = config_number(r, w, least, most, &n);

    if (err == 0) {
        *ret_number = (uint32_t)n;
    }
    return err;
}

int config_ms(struct config_reader *r, const struct corefile_word *w, uint32_t *ret_ms)
{
    bool is_bare = w->text[0] != '\0' && w->text[strspn(w->text, "0123456789")] == '\0';
    char text[64];
    uint64_t ms;

    (void)snprintf(text, sizeof text, "%.60s%s", w->text, is_bare ? "s" : "");
    if (!duration_parse_ms(text, UINT32_MAX, &ms)) {
        return corefile_fail(r->error, w, "'%s' is not a duration such as 5s", w->text);
    }
    *ret_ms = (uint32_t)ms;
    return 0;
}

/* --- addresses -------------------------------------------------------------------------------- */

/* The last colon, unless it is inside an IPv6 address. */
static const char *port_of(const char *text)
{
    const char *colon = strrchr(text, ':');

    if (colon == NULL || (strchr(text, ':') != colon && text[0] != '[') ||
        strchr(colon, ']') != NULL) {
        return NULL;
    }
    return colon;
}

int config_place(struct config_reader *r,
                 const struct corefile_word *w,
                 uint16_t port,
                 struct dns_place *ret_place)
{
    const char *colon = port_of(w->text);
    const char *host = w->text + (w->text[0] == '[');
    size_t len = strcspn(host, "]");
    struct kube_ip ip;
    uint64_t n = port;

    if (colon != NULL) {
        struct corefile_word number = *w;
        int err;

        number.text = colon + 1;
        err = config_number(r, &number, 0, UINT16_MAX, &n);
        if (err != 0) {
            return err;
        }
        len = len < (size_t)(colon - host) ? len : (size_t)(colon - host);
    }
    if (len == strlen("localhost") && memcmp(host, "localhost", len) == 0) {
        host = "127.0.0.1";
        len = strlen(host);
    }
    if (len >= sizeof ret_place->host || (len > 0 && !kube_ip_parse(view_make(host, len), &ip))) {
        return corefile_fail(r->error, w, "'%s' is not an IP address", w->text);
    }
    memcpy(ret_place->host, host, len);
    ret_place->host[len] = '\0';
    ret_place->port = (uint16_t)n;
    return 0;
}

/* --- zones ------------------------------------------------------------------------------------ */

int config_name(struct config_reader *r, const struct corefile_word *w, struct dns_name *ret_name)
{
    return dns_name_parse(view_str(w->text), ret_name) == 0
               ? 0
               : corefile_fail(r->error, w, "'%s' is not a domain name", w->text);
}

/* The reverse zone of the first `parts` bytes (IPv4) or nibbles (IPv6) of an address. */
static void reverse_zone(const struct kube_ip *ip, unsigned parts, struct dns_name *ret_name)
{
    const uint8_t *bytes = ip->is_four ? ip->bytes + 12 : ip->bytes;
    char text[DNS_NAME_MAX];
    size_t len = 0;

    for (unsigned i = parts; i-- > 0;) {
        len += (size_t)(ip->is_four ? snprintf(text + len, 5, "%u.", bytes[i])
                                    : snprintf(text + len, 3, "%x.",
                                               (bytes[i / 2] >> (i % 2 == 0 ? 4 : 0)) & 0xf));
    }
    (void)snprintf(text + len, sizeof text - len, "%s", ip->is_four ? "in-addr.arpa" : "ip6.arpa");
    kvs_assert(dns_name_parse(view_str(text), ret_name) == 0); /* our own text */
}

/* A prefix that ends inside a label expands to several zones. */
static int range_zones(struct config_reader *r,
                       const struct corefile_word *w,
                       const struct kube_ip_range *range,
                       struct dns_zones *zones)
{
    struct kube_ip_range masked = kube_ip_range_masked(range);
    unsigned part_bits = range->ip.is_four ? 8 : 4;
    unsigned parts = (range->bits + part_bits - 1) / part_bits;
    unsigned n = 1U << (parts * part_bits - range->bits);

    if (n > ZONES_OF_RANGE_MAX) {
        return corefile_fail(r->error, w, "'%s' expands to too many reverse zones", w->text);
    }
    for (unsigned i = 0; i < n; i++) {
        struct kube_ip ip = masked.ip;
        struct dns_name *name = config_add(r, zones->names, &zones->n, sizeof *name);

        zones->names = name;
        if (parts > 0) {
            uint8_t *last = (ip.is_four ? ip.bytes + 12 : ip.bytes) +
                            (ip.is_four ? parts - 1 : (parts - 1) / 2);

            *last = (uint8_t)(*last + (ip.is_four || parts % 2 == 0 ? i : i << 4));
        }
        reverse_zone(&ip, parts, &name[zones->n - 1]);
    }
    return 0;
}

int config_zones(struct config_reader *r,
                 const struct corefile_word *words,
                 size_t n,
                 struct dns_zones *ret_zones)
{
    struct dns_zones zones = {.n = 0};
    int err = 0;

    for (size_t i = 0; i < n && err == 0; i++) {
        struct kube_ip_range range;
        struct dns_name *name;

        if (kube_ip_range_parse(view_str(words[i].text), &range)) {
            err = range_zones(r, &words[i], &range, &zones);
            continue;
        }
        name = config_add(r, zones.names, &zones.n, sizeof *name);
        zones.names = name;
        err = config_name(r, &words[i], &name[zones.n - 1]);
    }
    *ret_zones = zones;
    return err;
}

int config_fallthrough(struct config_reader *r,
                       const struct corefile_line *line,
                       struct dns_fallthrough *ret_fallthrough)
{
    ret_fallthrough->is_on = true;
    return config_zones(r, line->words + 1, line->n_words - 1, &ret_fallthrough->zones);
}

int config_pattern(struct config_reader *r,
                   const struct corefile_word *w,
                   const struct dns_pattern **ret_pattern)
{
    struct dns_pattern *p = arena_alloc(r->arena, sizeof *p);
    int status = dns_pattern_init(p, w->text);

    if (status == KVS_E_TOO_LONG) {
        return corefile_fail(r->error, w, "the regular expression '%s' repeats too much", w->text);
    }
    if (status != 0) {
        return corefile_fail(r->error, w, "'%s' is not a valid regular expression", w->text);
    }
    p->next = r->config->patterns;
    r->config->patterns = p;
    *ret_pattern = p;
    return 0;
}
