/* Members that have moved find each other, and a copy of a member finds the original. No sockets:
 * kvs_node_locate.c or the simulator carries the questions.
 *
 * Whoever dials writes, so a member at a new address can send but hears nothing. It asks "who is
 * there?" on connections of their own, which need no leader. The question may name the asker's new
 * address, which the other side then dials too. The answer identifies the process, and says where
 * it is connected to the asker's id.
 *
 * At the start, if the table has another address than the options, it asks at both. Another process
 * with our id is the original. If only the options' address leads here, we have moved.
 *
 * After a move, or without a leader that it can reach, it asks all members and options.join_urls.
 * Once there is a leader, it puts the new address into the table. */
#ifndef NODE_NODE_LOCATE_H
#define NODE_NODE_LOCATE_H

#include "node/node.h"

enum locate_target {
    LOCATE_MEMBER, /* where another member may be */
    LOCATE_LINKED, /* where another member is connected to our id */
    LOCATE_LISTED, /* at the start: our address in the table */
    LOCATE_GIVEN,  /* at the start: our address in the options */
};

struct locate_answer {
    bool removed; /* we have been; nothing else is set */
    uint64_t member_id;
    uint64_t process;
    struct kvs_view our_url; /* where it is connected to our id; empty: nowhere */
};

struct locate;

struct locate_ops {
    /* locate_answered follows if there is an answer. The question names locate_new_url. */
    void (*ask)(struct locate *l, struct kvs_view url, enum locate_target target);
    /* The same, as LOCATE_MEMBER, at each address of options.join_urls. */
    void (*ask_list)(struct locate *l);
    bool (*is_asking)(struct locate *l);
};

/* Caller's storage, which lives until the node has closed. The loop's thread. */
struct locate {
    /* in; all borrowed */
    const struct locate_ops *ops;
    struct node *node;
    uint64_t process;      /* differs between a member and its copy */
    struct kvs_view *urls; /* of the options */
    size_t n_urls;
    const char *data_dir; /* for messages */

    struct kvs_error verdict; /* out; code 0: this process may go on */
    bool is_elsewhere;        /* out: it has started at another address than the table has */

    bool may_move; /* the address of the options is of use to the others */
    bool given_is_us;
    bool listed_is_us;
    bool is_settled; /* the table has our address, or what it has works */
    bool has_told;
    uint64_t led_ms; /* when there was a leader last */
    uint64_t due_ms;
    unsigned pause_ms;
    struct node_change change;
    bool changing;
    char no_url_text[64];
    struct kvs_view no_url;
};

/* Before the node starts, which has to wait for the answers. */
void locate_begin(struct locate *l);
void locate_tick(struct locate *l);
void locate_answered(struct locate *l,
                     struct kvs_view url,
                     enum locate_target target,
                     const struct locate_answer *answer);

/* What the others should dial; empty: nothing is known. */
struct kvs_view locate_new_url(const struct locate *l);

#endif
