/* Expressions as trees. The parser makes them, the checker fills in types and what names mean, and
 * from then on they are constant. */
#ifndef CEL_NODE_INT_H
#define CEL_NODE_INT_H

#include "cel/function.h"
#include "cel/type.h"
#include "cel/value.h"

enum node_kind {
    NODE_CONST,
    NODE_IDENT,
    NODE_SELECT, /* a.b, a.?b, has(a.b) */
    NODE_CALL,   /* also operators: _+_ */
    NODE_AND,
    NODE_OR,
    NODE_CHOICE, /* a ? b : c */
    NODE_LIST,
    NODE_MAP,
    NODE_STRUCT, /* T{a: b} */
    NODE_FOLD,   /* what macros become: a loop over a list or map */
    NODE_KIND_COUNT
};

struct overload;
struct estimate;

/* One of several: an item, a key or its value. */
struct node_item {
    struct node *node;
    bool is_optional; /* ?a: is left out if it is none */
};

struct node {
    enum node_kind kind;
    uint32_t at;                     /* byte of the text that messages point to */
    uint32_t depth;                  /* of the tree from here on */
    const struct cel_type *type;     /* NULL: not checked yet */
    const struct estimate *estimate; /* NULL: not made */
    union {
        struct cel_value constant;
        struct {
            struct kvs_view name;
            bool is_absolute; /* .name */
            bool is_local;    /* `slot` of the locals, else of the variables */
            uint32_t slot;
        } ident;
        struct {
            struct node *operand;
            struct kvs_view field;
            bool is_test;     /* has() */
            bool is_optional; /* .? */
        } select;
        struct {
            struct kvs_view name;
            struct node *target; /* NULL: none */
            struct node **args; /* the target is not one of them before the check, then the first */
            size_t n_args;
            const struct overload **overloads; /* that may fit, in order */
            size_t n_overloads;
            bool is_index; /* a[b] or a[?b] */
            bool is_free;  /* costs nothing by itself */
        } call;
        struct {
            struct node **terms;
            size_t n_terms;
        } logic; /* AND, OR: any number; CHOICE: three */
        struct {
            struct node_item *items; /* LIST: items; MAP and STRUCT: keys and values in turn */
            size_t n_items;
            struct kvs_view name;          /* of STRUCT */
            const struct cel_class *class; /* of STRUCT, after the check */
        } group;
        struct node_fold *fold;
    } u;
};

/* accu = init; for (var in range) { if (!condition) break; accu = step; } return result; */
struct node_fold {
    struct node *range;
    struct kvs_view var;
    struct kvs_view second; /* the item or value, with `var` as its index or key; empty: none */
    struct kvs_view accu;
    uint32_t var_slot;
    uint32_t second_slot;
    uint32_t accu_slot;
    struct node *init;
    struct node *condition;
    struct node *step;
    struct node *result;
};

/* True if `variable.field` occurs in it, also as has(variable.field) and variable.?field. */
bool node_selects(const struct node *node, struct kvs_view variable, struct kvs_view field);

#endif
