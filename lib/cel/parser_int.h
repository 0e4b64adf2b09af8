/* The grammar of expressions: text to tree, macros expanded. */
#ifndef CEL_PARSER_INT_H
#define CEL_PARSER_INT_H

#include "base/arena.h"
#include "cel/lexer_int.h"
#include "cel/node_int.h"
#include "cel/source_int.h"

enum {
    PARSER_POINTS_MAX = 100000, /* of the text */
    PARSER_DEPTH_MAX = 250,     /* of brackets in the text, and of the tree */
};

struct parser {
    struct source *source;
    struct arena *arena;
    const struct token *at;
    unsigned features; /* enum cel_feature */
    unsigned depth;    /* of brackets */
    uint32_t n_locals; /* variables of loops, so far */
    bool has_failed;   /* what was wrong has been reported, or there is no memory */
    bool no_memory;
};

/* The tree, or NULL with the reason among the source's errors (or `no_memory`). `p` has source,
 * arena and options. */
struct node *parser_read(struct parser *p);

/* ---- for macros ---- */

/* A node of `kind` that messages show at byte `at`; NULL if out of memory. */
struct node *parser_node(struct parser *p, enum node_kind kind, uint32_t at);

/* Sets the depth of a node whose parts are complete; NULL if the tree is too deep, or for NULL. */
struct node *parser_done(struct parser *p, struct node *node);

struct node *parser_constant(struct parser *p, uint32_t at, struct cel_value value);
struct node *parser_call(struct parser *p,
                         uint32_t at,
                         struct kvs_view name,
                         struct node *target,
                         struct node **args,
                         size_t n_args);

/* Reports what is wrong and gives up. Returns NULL. */
struct node *parser_fail(struct parser *p, uint32_t at, const char *why);

/* What `call` (its name, target and arguments) stands for: itself, if it is no macro; NULL after a
 * failure. */
struct node *macro_expand(struct parser *p, struct node *call);

#endif
