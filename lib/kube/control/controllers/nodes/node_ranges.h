/* The parts of one of the cluster's address ranges that nodes have for their pods. */
#ifndef KUBE_CONTROLLERS_NODE_RANGES_H
#define KUBE_CONTROLLERS_NODE_RANGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/map.h"
#include "kvstore/types.h"

struct node_ranges {
    uint8_t base[16]; /* the first address; of IPv4 four bytes */
    bool is_six;
    unsigned bits; /* of the range */
    unsigned node_bits;
    size_t count;         /* how many parts there are */
    uint8_t *taken;       /* a bit for each */
    size_t next;          /* where to look for a free one */
    size_t excluded_from; /* these parts are never given away */
    size_t excluded_to;   /* exclusive */
    struct map by_node;   /* name's hash -> its part, counted from 1 */
};

#define NODE_RANGE_TEXT_MAX 52

/* `cidr` "10.244.0.0/16" in parts of 24 bits, "fd00:10:244::/56" of 64: `bits_of_four` and
 * `bits_of_six` say so. KVS_E_INVALID, KVS_E_NOMEM. */
KVS_MUST_USE int node_ranges_init(struct node_ranges *r,
                                  struct kvs_view cidr,
                                  unsigned bits_of_four,
                                  unsigned bits_of_six);
void node_ranges_fini(struct node_ranges *r);

/* Parts that overlap `cidr` are not given away. It replaces an earlier one that overlaps the range.
 * Ignored if it is of the other family, or no CIDR. */
void node_ranges_exclude(struct node_ranges *r, struct kvs_view cidr);

/* The node has this one; one that is not a part of the range is nobody's business. KVS_E_NOMEM. */
KVS_MUST_USE int
node_ranges_take(struct node_ranges *r, struct kvs_view node, struct kvs_view cidr);

/* A part for a node; the same again if it has one already. KVS_E_TOO_LONG if there is none left,
 * KVS_E_NOMEM. */
KVS_MUST_USE int
node_ranges_give(struct node_ranges *r, struct kvs_view node, char ret_cidr[NODE_RANGE_TEXT_MAX]);

/* The node has gone. */
void node_ranges_release(struct node_ranges *r, struct kvs_view node);

#endif
