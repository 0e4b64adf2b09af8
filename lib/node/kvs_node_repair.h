/* A member repairs itself while the node is down, on the node's thread
 * (docs/internals/decisions/020-repair.md). Nothing else uses the loop then, so each step turns it
 * until it is done.
 *
 *   kvs_node_repair.c  what is damaged, whom to ask, attempts and pauses
 *   kvs_node_fetch.c   one question to one member
 *   kvs_node_survey.c  whether the log may be replaced
 *   repair_files.c     puts the new files in place */
#ifndef NODE_KVS_NODE_REPAIR_H
#define NODE_KVS_NODE_REPAIR_H

#include "node/kvs_node.h"
#include "node/repair_format.h"

enum { REPAIR_SOURCES_MAX = 64 };

/* What all other members have said since this one lost its log. */
struct repair_survey {
    uint64_t leader; /* 0: there is no such survey */
    struct net_addr leader_addr;
    uint64_t term;
    uint64_t last_index; /* of the leader's log */
};

struct repair {
    struct kvs_node *k;
    bool log_damaged;
    uint64_t index_min; /* where an intact log begins */
    struct net_addr sources[REPAIR_SOURCES_MAX];
    size_t n_sources;
    struct repair_removed removed; /* they may live on in the cluster that this one has left */
    struct repair_survey survey;
    uint64_t copy_bytes;    /* of the last copy that was offered ... */
    uint64_t copy_until_ms; /* ... and until when the next one is taken to be as large */

    /* The attempt under way. */
    struct arena arena;
    struct buf why; /* it has failed, in words */
    bool costly;    /* a copy has begun to arrive, or a disk could not take one */
};

struct repair_reply {
    uint64_t member_id;
    uint64_t file_bytes;
    struct repair_answer answer; /* strings in the attempt's arena */
};

/* Errors after which no other member is asked. */
static inline bool repair_is_over(int err)
{
    return err == KVS_E_CANCELED || err == KVS_E_MEMBER_NOT_FOUND;
}

/* kvs_node_fetch.c. Adds a reason to `why`, and returns `code`. `addr` may be NULL. */
int repair_note(struct repair *r, const struct net_addr *addr, int code, const char *format, ...)
    KVS_PRINTF(4, 5);

/* False: `url` is no address. */
bool repair_parse_url(struct kvs_view url, struct net_addr *ret_addr);

/* Asks the member at `addr` how it is and, unless `index_min` is 0, for a copy, which arrives in
 * REPAIR_PART. Failures are noted. KVS_E_CANCELED: the node is to stop. KVS_E_MEMBER_NOT_FOUND: it
 * was removed. KVS_E_AGAIN: that member has not applied `index_min`; `ret_reply` is valid. */
KVS_MUST_USE int repair_ask(struct repair *r,
                            const struct net_addr *addr,
                            uint64_t index_min,
                            struct repair_reply *ret_reply);

/* kvs_node_survey.c. Asks all members that the one at `first` knows, and fills `survey` if they
 * agree. Errors as repair_ask. */
KVS_MUST_USE int repair_survey(struct repair *r, const struct net_addr *first);

#endif
