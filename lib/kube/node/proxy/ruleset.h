/* The rules in the kernel as named pieces, so that only changes are written.
 *
 *     plan --a mode's pieces--> proxy_ruleset_hold --> proxy_ruleset_changes --> a mode's script
 *                                                            |
 *                       proxy_ruleset_written <-- the kernel took it
 *
 * A piece is a chain with its rules, an element of a map, or a rule of a shared chain. Services
 * hold pieces, and a piece without holders is removed. Several may hold the same piece if its text
 * is the same. A later one with a different text (two services with one external address) is
 * refused until the first releases it.
 *
 * Invariant: holdings do not change between proxy_ruleset_changes and the end of the write. Pure;
 * one thread. */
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

/* Pieces being built. A mode prints into the buffers and calls proxy_draft_add. */
struct proxy_draft {
    struct arena *arena; /* of the pieces */
    struct proxy_piece *first;
    struct proxy_piece *last;
    struct buf name;
    struct buf text;
};

void proxy_draft_init(struct proxy_draft *d, struct arena *arena);
void proxy_draft_fini(struct proxy_draft *d);
/* Adds the buffers' contents as a piece, and clears them. */
void proxy_draft_add(struct proxy_draft *d, unsigned kind, bool is_six);

enum proxy_change_type { PROXY_ADDED, PROXY_CHANGED, PROXY_REMOVED };

struct proxy_change {
    enum proxy_change_type type;
    unsigned kind;
    bool is_six;
    struct kvs_view name;
    struct kvs_view text; /* the new text; empty for a removal */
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
    bool refused; /* another holder has one of its names */
};

void proxy_ruleset_init(struct proxy_ruleset *r);
/* Forgets all pieces, for when the kernel has none or its state is unknown. All holdings must be
 * dropped first. */
void proxy_ruleset_fini(struct proxy_ruleset *r);

/* Holds these pieces instead of those before. */
void proxy_ruleset_hold(struct proxy_ruleset *r,
                        const struct proxy_piece *first,
                        struct proxy_held *held);
/* Releases the pieces and frees the list. Cannot fail. */
void proxy_ruleset_drop(struct proxy_ruleset *r, struct proxy_held *held);

/* The changes that the kernel does not have yet, in no particular order. Valid until
 * proxy_ruleset_written. */
const struct proxy_change *
proxy_ruleset_changes(struct proxy_ruleset *r, struct arena *arena, size_t *ret_n);
/* Call when the kernel has applied the changes. */
void proxy_ruleset_written(struct proxy_ruleset *r);

#endif
