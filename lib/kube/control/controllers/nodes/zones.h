/* How fast nodes of a zone may be given up. If much of a zone fails at once, the nodes are probably
 * fine and something between them and us is not: then pods move slowly or not at all.
 *
 *   state of a zone    when                                          nodes a second
 *   normal                                                           0.1
 *   partial            more than 2 and 55 % of its nodes are down    0.01 if it has more than 50,
 * else 0 full               all are down                                  0.1; but 0 if every zone
 * is so */
#ifndef KUBE_CONTROLLERS_ZONES_H
#define KUBE_CONTROLLERS_ZONES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kube/control/runner/control.h"

enum zone_state {
    ZONE_NORMAL,
    ZONE_PARTIAL,
    ZONE_FULL,
    ZONE_STATE_COUNT,
};

struct zone {
    uint64_t id;
    size_t n_up; /* being counted */
    size_t n_down;
    enum zone_state state;
    double rate;      /* nodes a second */
    uint64_t next_ns; /* when the next one may go */
};

struct zones {
    struct zone *items;
    size_t count;
    size_t capacity;
    bool all_down;
};

void zones_fini(struct zones *zones);

/* A pass: begin, then count each node, then decide. */
void zones_begin(struct zones *zones);
void zones_count(struct control_sync *s, struct zones *zones, uint64_t id, bool is_up);
/* `*ret_recovered`: no zone had a node up before, and now one has. */
void zones_decide(struct control_sync *s, struct zones *zones, bool *ret_recovered);

/* True if a node of the zone may be given up now, which uses up its turn; otherwise `*ret_wait_ms`
 * says when to ask again. */
bool zones_may_evict(struct control_sync *s,
                     struct zones *zones,
                     uint64_t id,
                     uint64_t *ret_wait_ms);

#endif
