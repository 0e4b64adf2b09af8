/* What is written in the kernel, as named pieces, so that a change writes what has changed.
 *
 *     plan --a mode's pieces--> proxy_ruleset_hold --> proxy_ruleset_changes --> a mode's script
 *                                                            |
 *                       proxy_ruleset_written <-- the kernel took it
 *
 * A piece is a chain with its rules, an element of a map, a rule of a chain that all share.
 * Services hold pieces; one that nobody holds any more goes. Several may hold the same piece, as
 * long as they mean the same text: who comes later with another one (two services with one external
 * address) is refused until the first lets go.
 *
 * Invariant: between proxy_ruleset_changes and the end of the writing nobody holds anew. Pure; one
 * thread. */
#ifndef KUBE_PROXY_RULESET_H
#define KUBE_PROXY_RULESET_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/list.h"
#include "kube/object/cache/keymap.h"

/* As a mode describes it. Lines of `text` end in a line break. */
struct proxy_piece {
    struct proxy_piece *next;
    struct kvs_view key; /* kind (the mode's) and family, a byte each, and the name */
    struct kvs_view text;
};

/* Pieces in the making. The mode prints into the buffers, and adds. */
struct proxy_draft {
    struct arena *arena; /* of the pieces */
    struct proxy_piece *first;
    struct proxy_piece *last;
    struct buf name;
    struct buf text;
    bool failed; /* out of memory */
};

void proxy_draft_init(struct proxy_draft *d, struct arena *arena);
void proxy_draft_fini(struct proxy_draft *d);
/* What is in the buffers becomes a piece; they are empty again. */
void proxy_draft_add(struct proxy_draft *d, unsigned kind, bool is_six);

enum proxy_change_type { PROXY_ADDED, PROXY_CHANGED, PROXY_REMOVED };

struct proxy_change {
    enum proxy_change_type type;
    unsigned kind;
    bool is_six;
    struct kvs_view name;
    struct kvs_view text; /* the new one; none of what is removed */
};

struct proxy_ruleset {
    struct kube_keymap pieces;
    struct list touched;
    struct arena texts; /* of what was touched */
};

struct ruleset_piece;

/* What one service holds. All zero: nothing. */
struct proxy_held {
    struct ruleset_piece **pieces;
    size_t n;
    bool refused; /* somebody else holds one of its names */
};

void proxy_ruleset_init(struct proxy_ruleset *r);
/* All is forgotten: the kernel holds none of it, or nobody knows. What services held has been
 * dropped before. */
void proxy_ruleset_fini(struct proxy_ruleset *r);

/* Holds these pieces instead of those before. KVS_E_NOMEM: nothing is held. */
KVS_MUST_USE int proxy_ruleset_hold(struct proxy_ruleset *r,
                                    const struct proxy_piece *first,
                                    struct proxy_held *held);
/* Holds nothing, and frees the list. Cannot fail. */
void proxy_ruleset_drop(struct proxy_ruleset *r, struct proxy_held *held);

/* What the kernel does not have yet, in no particular order. Lives until the next call below.
 * KVS_E_NOMEM. */
KVS_MUST_USE int proxy_ruleset_changes(struct proxy_ruleset *r,
                                       struct arena *arena,
                                       const struct proxy_change **ret_changes,
                                       size_t *ret_n);
/* The kernel has it now. */
void proxy_ruleset_written(struct proxy_ruleset *r);

#endif
