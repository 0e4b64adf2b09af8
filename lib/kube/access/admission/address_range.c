/* Ranges of addresses: what is in them, what is free. */
#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "kube/object/text/ip.h"
#include "kube/access/admission/address_int.h"

/* --- text ------------------------------------------------------------------------------------- */

bool address_parse_ip(struct kvs_view text, struct kube_address *ret_address)
{
    char copy[KUBE_IP_TEXT_MAX];
    struct kube_ip ip;
    struct in6_addr six;
    struct in_addr four;
    uint32_t end;

    /* As validation reads it: "010.1.1.1" must not get past the allocator. */
    if (!kube_ip_parse(text, &ip)) {
        return false;
    }
    (void)kube_ip_print(&ip, copy);
    if (inet_pton(AF_INET, copy, &four) == 1) {
        *ret_address = (struct kube_address){.kind = KUBE_ADDRESS_IP, .number = ntohl(four.s_addr)};
        return true;
    }
    if (inet_pton(AF_INET6, copy, &six) != 1) {
        return false;
    }
    memcpy(&end, six.s6_addr + KUBE_ADDRESS_NETWORK, sizeof end);
    *ret_address = (struct kube_address){.kind = KUBE_ADDRESS_IP6, .number = ntohl(end)};
    memcpy(ret_address->network, six.s6_addr, KUBE_ADDRESS_NETWORK);
    return true;
}

bool address_is_same(const struct kube_address *a, const struct kube_address *b)
{
    return a->kind == b->kind && a->number == b->number &&
           memcmp(a->network, b->network, KUBE_ADDRESS_NETWORK) == 0;
}

void address_print(const struct kube_address *address, char ret_text[ADDRESS_TEXT_MAX])
{
    uint32_t n = address->number;
    uint32_t end = htonl(n);
    struct in6_addr six;

    if (address->kind == KUBE_ADDRESS_IP) {
        (void)snprintf(ret_text, ADDRESS_TEXT_MAX, "%u.%u.%u.%u", n >> 24, n >> 16 & 0xff,
                       n >> 8 & 0xff, n & 0xff);
    } else if (address->kind == KUBE_ADDRESS_IP6) {
        memcpy(six.s6_addr, address->network, KUBE_ADDRESS_NETWORK);
        memcpy(six.s6_addr + KUBE_ADDRESS_NETWORK, &end, sizeof end);
        (void)inet_ntop(AF_INET6, &six, ret_text, ADDRESS_TEXT_MAX);
    } else {
        (void)snprintf(ret_text, ADDRESS_TEXT_MAX, "%u", n);
    }
}

static const char *const key_prefixes[KUBE_ADDRESS_KIND_COUNT] = {
    [KUBE_ADDRESS_IP] = "ranges/serviceips/",
    [KUBE_ADDRESS_IP6] = "ranges/serviceips/",
    [KUBE_ADDRESS_PORT] = "ranges/servicenodeports/",
};

void kube_address_key(const struct kube_address *address, char ret_key[KUBE_ADDRESS_KEY_MAX])
{
    char text[ADDRESS_TEXT_MAX];

    address_print(address, text);
    (void)snprintf(ret_key, KUBE_ADDRESS_KEY_MAX, "%s%s", key_prefixes[address->kind], text);
}

static bool address_parse_port(struct kvs_view text, uint32_t *ret_number)
{
    uint32_t number = 0;

    for (size_t i = 0; i < text.len; i++) {
        unsigned digit = (unsigned)((const uint8_t *)text.data)[i] - '0';

        if (digit > 9 || number > UINT16_MAX) {
            return false;
        }
        number = number * 10 + digit;
    }
    *ret_number = number;
    return number > 0 && number <= UINT16_MAX;
}

bool kube_address_of_key(struct kvs_view key, struct kube_address *ret_address)
{
    for (unsigned kind = 0; kind < KUBE_ADDRESS_KIND_COUNT; kind++) {
        size_t len = strlen(key_prefixes[kind]);
        struct kvs_view rest = view_make((const char *)key.data + len, key.len - len);

        if (key.len <= len || memcmp(key.data, key_prefixes[kind], len) != 0) {
            continue;
        }
        *ret_address = (struct kube_address){.kind = kind};
        return kind == KUBE_ADDRESS_PORT ? address_parse_port(rest, &ret_address->number)
                                         : address_parse_ip(rest, ret_address);
    }
    return false;
}

/* --- ranges ----------------------------------------------------------------------------------- */

/* A part of the range, within bounds; nothing of a range that is no larger than the least. */
static uint32_t range_reserve(uint32_t size, uint32_t part, uint32_t least, uint32_t most)
{
    uint32_t reserved = size / part;

    if (size <= least) {
        return 0;
    }
    return reserved < least ? least : reserved > most ? most : reserved;
}

static int range_refuse(struct kvs_error *error, const char *what, const char *text)
{
    error->code = KVS_E_INVALID;
    (void)snprintf(error->msg, sizeof error->msg, "%s: invalid range \"%s\"", what, text);
    return KVS_E_INVALID;
}

enum { HOST_BITS_MAX = 20, HOST_BITS_SIX = 16 };

static unsigned host_bits(const struct kube_ip_range *range)
{
    return (range->ip.is_four && !range->ip.is_mapped ? 32 : 128) - range->bits;
}

/* Leaves out the network's address, and the broadcast address of IPv4. */
bool address_range_of(struct kvs_view cidr,
                      enum kube_address_kind kind,
                      struct kube_address_range *ret_range)
{
    unsigned most = kind == KUBE_ADDRESS_IP ? HOST_BITS_MAX : HOST_BITS_SIX;
    uint32_t unused = kind == KUBE_ADDRESS_IP ? 2 : 1;
    char text[KUBE_IP_TEXT_MAX];
    struct kube_ip_range range;
    struct kube_address base;
    uint32_t size;

    if (!kube_ip_range_parse(cidr, &range)) {
        return false;
    }
    size = UINT32_C(1) << (host_bits(&range) < most ? host_bits(&range) : most);
    range = kube_ip_range_masked(&range);
    (void)kube_ip_print(&range.ip, text);
    if (size <= unused || !address_parse_ip(view_str(text), &base) || base.kind != kind) {
        return false;
    }
    *ret_range = (struct kube_address_range){.first = base.number + 1,
                                             .count = size - unused,
                                             .reserved = range_reserve(size, 16, 16, 256)};
    memcpy(ret_range->network, base.network, KUBE_ADDRESS_NETWORK);
    (void)kube_ip_range_print(&range, text);
    (void)snprintf(ret_range->text, sizeof ret_range->text, "%.50s", text);
    return true;
}

static bool range_parse_ips(struct kvs_view text, struct kube_address_ranges *ret)
{
    struct kube_ip_range range;
    enum kube_address_kind kind;

    if (!kube_ip_range_parse(text, &range) || host_bits(&range) < 2 ||
        host_bits(&range) > HOST_BITS_MAX) {
        return false;
    }
    kind = range.ip.is_four ? KUBE_ADDRESS_IP : KUBE_ADDRESS_IP6;
    return ret->of[kind].count == 0 && address_range_of(text, kind, &ret->of[kind]);
}

/* One range, or one of each family. */
static bool range_parse_families(const char *text, struct kube_address_ranges *ret)
{
    struct kvs_view one;

    while (view_next_item(&text, &one)) {
        if (!range_parse_ips(one, ret)) {
            return false;
        }
        ret->is_six_first = ret->is_six_first || ret->of[KUBE_ADDRESS_IP].count == 0;
    }
    return ret->is_six_first || ret->of[KUBE_ADDRESS_IP].count > 0;
}

static bool range_parse_ports(const char *text, struct kube_address_range *ret)
{
    unsigned first;
    unsigned last;
    char rest;

    if (sscanf(text, "%5u-%5u%c", &first, &last, &rest) != 2 || first == 0 || last < first ||
        last > UINT16_MAX) {
        return false;
    }
    *ret = (struct kube_address_range){.first = first,
                                       .count = last - first + 1,
                                       .reserved = range_reserve(last - first + 1, 32, 16, 128)};
    (void)snprintf(ret->text, sizeof ret->text, "%u-%u", first, last);
    return true;
}

int kube_address_ranges_parse(const char *ips,
                              const char *ports,
                              struct kube_address_ranges *ret_ranges,
                              struct kvs_error *error)
{
    struct kube_address_ranges ranges = {0};

    if (!range_parse_families(ips, &ranges)) {
        return range_refuse(error, "service-cluster-ip-range", ips);
    }
    if (!range_parse_ports(ports, &ranges.of[KUBE_ADDRESS_PORT])) {
        return range_refuse(error, "service-node-port-range", ports);
    }
    *ret_ranges = ranges;
    return 0;
}

void kube_address_of_api(const struct kube_address_ranges *ranges, char ret_text[KUBE_IP_TEXT_MAX])
{
    struct kube_address first = {.kind = ranges->is_six_first ? KUBE_ADDRESS_IP6 : KUBE_ADDRESS_IP};

    first.number = ranges->of[first.kind].first;
    memcpy(first.network, ranges->of[first.kind].network, KUBE_ADDRESS_NETWORK);
    address_print(&first, ret_text);
}

bool address_range_has(const struct kube_address_range *range, const struct kube_address *address)
{
    return address->number >= range->first && address->number - range->first < range->count &&
           memcmp(address->network, range->network, KUBE_ADDRESS_NETWORK) == 0;
}

/* --- choosing --------------------------------------------------------------------------------- */

/* Which addresses of a range are in use: a bit each. */
struct range_use {
    const struct kube_address_range *range;
    uint64_t *bits;
};

static void use_set(const struct range_use *use, const struct kube_address *address)
{
    if (address_range_has(use->range, address)) {
        uint32_t at = address->number - use->range->first;

        use->bits[at / 64] |= UINT64_C(1) << (at % 64);
    }
}

static bool use_has(const struct range_use *use, uint32_t at)
{
    return (use->bits[at / 64] >> (at % 64) & 1) != 0;
}

static void use_add_service(struct kube_admission *a,
                            const struct range_use *use,
                            enum kube_address_kind kind,
                            const struct kube_item *item)
{
    struct kube_address_list held;
    struct kube_address address;
    struct kvs_view text;

    if (kube_item_field(item, view_str("spec.clusterIP"), &text) &&
        address_parse_ip(text, &address) && address.kind == kind) {
        use_set(use, &address);
        return;
    }
    if (kind == KUBE_ADDRESS_PORT && kube_item_field(item, view_str("spec.type"), &text) &&
        view_equal_str(text, "ClusterIP")) {
        return;
    }
    if (kube_addresses_held(a->arena, admit_parse(a, item), &held) != 0) {
        a->edit.failed = true;
        return;
    }
    for (size_t i = 0; i < held.n; i++) {
        if (held.items[i].kind == kind) {
            use_set(use, &held.items[i]);
        }
    }
}

static bool use_collect(struct kube_admission *a,
                        const struct kube_address_range *range,
                        enum kube_address_kind kind,
                        struct range_use *ret_use)
{
    struct admit_walk walk;
    const struct kube_item *item;

    *ret_use = (struct range_use){.range = range, .bits = kvs_calloc(range->count / 64 + 1, 8)};
    if (ret_use->bits == NULL) {
        a->edit.failed = true;
        return false;
    }
    admit_walk_begin(a, KUBE_RES_SERVICE, view_str(""), &walk);
    while ((item = admit_walk_next(&walk)) != NULL) {
        use_add_service(a, ret_use, kind, item);
    }
    return true;
}

/* The first that is free from a random one on, in [from, to), around its end. */
static bool use_find(struct kube_admission *a,
                     const struct range_use *use,
                     uint32_t from,
                     uint32_t to,
                     uint32_t *ret_number)
{
    uint32_t size = to - from;
    uint32_t start = size == 0 ? 0 : (uint32_t)rng_below(a->rng, size);

    for (uint32_t i = 0; i < size; i++) {
        uint32_t at = from + (start + i) % size;

        if (!use_has(use, at)) {
            *ret_number = use->range->first + at;
            return true;
        }
    }
    return false;
}

static bool list_has(const struct kube_address_list *list, const struct kube_address *address)
{
    for (size_t i = 0; i < list->n; i++) {
        if (address_is_same(&list->items[i], address)) {
            return true;
        }
    }
    return false;
}

static bool address_look(struct kube_admission *a,
                         const struct kube_address_range *range,
                         const struct kube_address_list *taken,
                         struct kube_address *address)
{
    struct range_use use;
    bool found;

    if (!use_collect(a, range, address->kind, &use)) {
        return false;
    }
    for (size_t i = 0; i < taken->n; i++) {
        if (taken->items[i].kind == address->kind) {
            use_set(&use, &taken->items[i]);
        }
    }
    found = use_find(a, &use, range->reserved, range->count, &address->number) ||
            use_find(a, &use, 0, range->reserved, &address->number);
    kvs_free(use.bits);
    return found;
}

bool address_choose(struct kube_admission *a,
                    const struct kube_address_range *range,
                    const struct kube_address_list *taken,
                    bool look,
                    struct kube_address *address)
{
    uint32_t size = range->count - range->reserved;

    memcpy(address->network, range->network, KUBE_ADDRESS_NETWORK);
    if (look) {
        return address_look(a, range, taken, address);
    }
    kvs_assert(size > 0);
    for (int i = 0; i < 2 * KUBE_NODE_PORTS_MAX; i++) {
        address->number = range->first + range->reserved + (uint32_t)rng_below(a->rng, size);
        if (!list_has(taken, address)) {
            return true;
        }
    }
    return address_look(a, range, taken, address);
}
