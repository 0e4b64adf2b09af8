#include "kube/control/controllers/nodes/node_ranges.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/control/controllers/text_id.h"

/* Nodes that can have a part of one range, as upstream has it. */
enum { PART_BITS_MAX = 16 };

struct cidr {
    uint8_t address[16];
    bool is_six;
    unsigned bits;
};

/* "10.244.0.0/16", "fd00:10:244::/56". */
static bool cidr_parse(struct kvs_view text, struct cidr *ret)
{
    char copy[NODE_RANGE_TEXT_MAX];
    char *slash;
    char *end;
    long bits;

    if (text.len == 0 || text.len >= sizeof copy) {
        return false;
    }
    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    slash = strchr(copy, '/');
    if (slash == NULL) {
        return false;
    }
    *slash = '\0';
    *ret = (struct cidr){.is_six = strchr(copy, ':') != NULL};
    bits = strtol(slash + 1, &end, 10);
    if (end == slash + 1 || *end != '\0' || bits < 0 || bits > (ret->is_six ? 128 : 32)) {
        return false;
    }
    ret->bits = (unsigned)bits;
    return inet_pton(ret->is_six ? AF_INET6 : AF_INET, copy, ret->address) == 1;
}

/* The number between the bits `from` and `to` of an address. */
static size_t bits_read(const uint8_t *address, unsigned from, unsigned to)
{
    size_t number = 0;

    for (unsigned i = from; i < to; i++) {
        number = number << 1 | ((unsigned)address[i / 8] >> (7 - i % 8) & 1U);
    }
    return number;
}

static void bits_write(uint8_t *address, unsigned from, unsigned to, size_t number)
{
    for (unsigned i = from; i < to; i++) {
        unsigned bit = 1U << (7 - i % 8);
        unsigned others = address[i / 8] & ~bit;

        address[i / 8] = (uint8_t)((number >> (to - 1 - i) & 1) != 0 ? others | bit : others);
    }
}

int node_ranges_init(struct node_ranges *r,
                     struct kvs_view cidr,
                     unsigned bits_of_four,
                     unsigned bits_of_six)
{
    struct cidr range;
    unsigned node_bits;

    if (!cidr_parse(cidr, &range)) {
        return KVS_E_INVALID;
    }
    node_bits = range.is_six ? bits_of_six : bits_of_four;
    if (node_bits < range.bits || node_bits > (range.is_six ? 128U : 32U) ||
        node_bits - range.bits > PART_BITS_MAX) {
        return KVS_E_INVALID;
    }
    *r = (struct node_ranges){.is_six = range.is_six,
                              .bits = range.bits,
                              .node_bits = node_bits,
                              .count = (size_t)1 << (node_bits - range.bits)};
    for (unsigned i = 0; i < range.bits; i++) { /* without what stands behind the mask */
        bits_write(r->base, i, i + 1, bits_read(range.address, i, i + 1));
    }
    r->taken = kvs_calloc(r->count / 8 + 1, 1);
    map_init(&r->by_node);
    return r->taken == NULL ? KVS_E_NOMEM : 0;
}

void node_ranges_fini(struct node_ranges *r)
{
    kvs_free(r->taken);
    map_fini(&r->by_node);
}

static void part_set(struct node_ranges *r, size_t part, bool taken)
{
    if (taken) {
        r->taken[part / 8] |= (uint8_t)(1u << part % 8);
    } else {
        r->taken[part / 8] &= (uint8_t) ~(1u << part % 8);
    }
}

static int part_assign(struct node_ranges *r, struct kvs_view node, size_t part)
{
    int err = map_put(&r->by_node, text_id(node), (void *)(part + 1));

    if (err == 0) {
        part_set(r, part, true);
    }
    return err;
}

/* The first `bits` of the address are those of the range. */
static bool has_prefix(const struct node_ranges *r, const uint8_t *address, unsigned bits)
{
    for (unsigned i = 0; i < bits; i++) {
        if (bits_read(address, i, i + 1) != bits_read(r->base, i, i + 1)) {
            return false;
        }
    }
    return true;
}

void node_ranges_exclude(struct node_ranges *r, struct kvs_view cidr)
{
    struct cidr other;
    unsigned bits;

    if (!cidr_parse(cidr, &other) || other.is_six != r->is_six ||
        !has_prefix(r, other.address, other.bits < r->bits ? other.bits : r->bits)) {
        return;
    }
    bits = other.bits < r->bits ? r->bits : other.bits;
    bits = bits > r->node_bits ? r->node_bits : bits;
    r->excluded_from = bits_read(other.address, r->bits, bits) << (r->node_bits - bits);
    r->excluded_to = r->excluded_from + ((size_t)1 << (r->node_bits - bits));
}

int node_ranges_take(struct node_ranges *r, struct kvs_view node, struct kvs_view cidr)
{
    struct cidr own;
    size_t part;

    if (!cidr_parse(cidr, &own) || own.is_six != r->is_six || own.bits != r->node_bits ||
        !has_prefix(r, own.address, r->bits)) {
        return 0;
    }
    part = bits_read(own.address, r->bits, r->node_bits);
    if (map_get(&r->by_node, text_id(node)) == (void *)(part + 1)) {
        return 0;
    }
    node_ranges_release(r, node);
    return part_assign(r, node, part);
}

/* r->count if all are taken. */
static size_t part_find_free(const struct node_ranges *r)
{
    for (size_t i = 0; i < r->count; i++) {
        size_t part = (r->next + i) % r->count;

        if ((r->taken[part / 8] & 1u << part % 8) == 0 &&
            (part < r->excluded_from || part >= r->excluded_to)) {
            return part;
        }
    }
    return r->count;
}

static void part_print(const struct node_ranges *r, size_t part, char ret_cidr[NODE_RANGE_TEXT_MAX])
{
    char text[INET6_ADDRSTRLEN] = "";
    uint8_t address[16];

    memcpy(address, r->base, sizeof address);
    bits_write(address, r->bits, r->node_bits, part);
    (void)inet_ntop(r->is_six ? AF_INET6 : AF_INET, address, text, sizeof text);
    (void)snprintf(ret_cidr, NODE_RANGE_TEXT_MAX, "%s/%u", text, r->node_bits);
}

int node_ranges_give(struct node_ranges *r,
                     struct kvs_view node,
                     char ret_cidr[NODE_RANGE_TEXT_MAX])
{
    size_t known = (size_t)map_get(&r->by_node, text_id(node));
    size_t part = known > 0 ? known - 1 : part_find_free(r);
    int err;

    if (part == r->count) {
        return KVS_E_TOO_LONG;
    }
    if (known == 0) {
        err = part_assign(r, node, part);
        if (err != 0) {
            return err;
        }
        r->next = part + 1;
    }
    part_print(r, part, ret_cidr);
    return 0;
}

void node_ranges_release(struct node_ranges *r, struct kvs_view node)
{
    size_t part = (size_t)map_remove(&r->by_node, text_id(node));

    if (part > 0) {
        part_set(r, part - 1, false);
    }
}
