/* Macros: calls that are rewritten before anything is evaluated. Most become a loop (struct
 * node_fold) of the same form as in the reference implementation, so that costs are the same. */
#include "base/view.h"
#include "cel/env.h"
#include "cel/parser_int.h"

/* What loops collect; no name that a user can write. */
#define ACCU VIEW_LITERAL("@result")

static struct node *make_ident(struct parser *p, uint32_t at, struct kvs_view name)
{
    struct node *node = parser_node(p, NODE_IDENT, at);

    if (node != NULL) {
        node->u.ident.name = name;
    }
    return parser_done(p, node);
}

/* Parts of a new node; NULL if one of them is. */
static struct node **
make_parts(struct parser *p, struct node *a, struct node *b, struct node *c, size_t n)
{
    struct node **parts = arena_alloc(p->arena, 3 * sizeof(struct node *));

    if (parts == NULL) {
        p->no_memory = p->has_failed = true;
    }
    if (parts == NULL || a == NULL || (n > 1 && b == NULL) || (n > 2 && c == NULL)) {
        return NULL;
    }
    parts[0] = a;
    parts[1] = b;
    parts[2] = c;
    return parts;
}

static struct node *
make_call(struct parser *p, uint32_t at, const char *name, struct node *a, struct node *b)
{
    size_t n = b == NULL ? 1 : 2;
    struct node **args = make_parts(p, a, b, NULL, n);

    return args == NULL ? NULL : parser_call(p, at, view_str(name), NULL, args, n);
}

static struct node *make_logic(struct parser *p,
                               enum node_kind kind,
                               uint32_t at,
                               struct node *a,
                               struct node *b,
                               struct node *c)
{
    size_t n = kind == NODE_CHOICE ? 3 : 2;
    struct node **terms = make_parts(p, a, b, c, n);
    struct node *node = terms == NULL ? NULL : parser_node(p, kind, at);

    if (node != NULL) {
        node->u.logic.terms = terms;
        node->u.logic.n_terms = n;
    }
    return parser_done(p, node);
}

/* A list with one item, or with none. */
static struct node *make_list(struct parser *p, uint32_t at, struct node *item)
{
    struct node_item *items = arena_calloc(p->arena, 1, sizeof *items);
    struct node *node = items == NULL ? NULL : parser_node(p, NODE_LIST, at);

    if (node == NULL) {
        p->no_memory = p->has_failed = true;
        return NULL;
    }
    items[0].node = item;
    node->u.group.items = items;
    node->u.group.n_items = item != NULL;
    return parser_done(p, node);
}

/* The loop of a call like `range.name(var, ...)`; init, condition, step and result follow. */
static struct node *make_fold(struct parser *p, uint32_t at, struct node_fold parts)
{
    struct node *node = parser_node(p, NODE_FOLD, at);
    struct node_fold *fold = arena_alloc(p->arena, sizeof *fold);

    if (node == NULL || fold == NULL) {
        p->no_memory = p->has_failed = true;
        return NULL;
    }
    if (parts.range == NULL || parts.init == NULL || parts.condition == NULL ||
        parts.step == NULL || parts.result == NULL) {
        return NULL;
    }
    parts.var_slot = p->n_locals++;
    parts.accu_slot = p->n_locals++;
    *fold = parts;
    node->u.fold = fold;
    return parser_done(p, node);
}

static bool is_name(const struct node *node)
{
    return node->kind == NODE_IDENT && !node->u.ident.is_absolute;
}

/* ---- the macros ---- */

static struct node *expand_has(struct parser *p, struct node *call)
{
    struct node *arg = call->u.call.args[0];
    struct node *test;

    if (arg->kind != NODE_SELECT || arg->u.select.is_test) {
        return parser_fail(p, arg->at, "invalid argument to has() macro");
    }
    test = parser_node(p, NODE_SELECT, call->at);
    if (test != NULL) {
        test->u.select.operand = arg->u.select.operand;
        test->u.select.field = arg->u.select.field;
        test->u.select.is_test = true;
        /* has(a.?b.c) is false without b, has(a.?b) is what b may be. */
        test->u.select.is_optional = false;
    }
    return parser_done(p, test);
}

static struct node *expand_quantifier(struct parser *p, struct node *call, bool is_all)
{
    struct node **args = call->u.call.args;
    uint32_t at = call->at;
    struct node *accu = make_ident(p, at, ACCU);
    struct node *goes_on = is_all ? accu : make_call(p, at, "!_", accu, NULL);

    if (!is_name(args[0])) {
        return parser_fail(p, args[0]->at, "argument must be a simple name");
    }
    return make_fold(
        p, at,
        (struct node_fold){
            .range = call->u.call.target,
            .var = args[0]->u.ident.name,
            .accu = ACCU,
            .init = parser_constant(p, at, cel_bool(is_all)),
            .condition = make_call(p, at, "@not_strictly_false", goes_on, NULL),
            .step = make_logic(p, is_all ? NODE_AND : NODE_OR, at, accu, args[1], NULL),
            .result = accu,
        });
}

static struct node *expand_all(struct parser *p, struct node *call)
{
    return expand_quantifier(p, call, true);
}

static struct node *expand_exists(struct parser *p, struct node *call)
{
    return expand_quantifier(p, call, false);
}

static struct node *expand_exists_one(struct parser *p, struct node *call)
{
    struct node **args = call->u.call.args;
    uint32_t at = call->at;
    struct node *accu = make_ident(p, at, ACCU);
    struct node *one = parser_constant(p, at, cel_int(1));

    if (!is_name(args[0])) {
        return parser_fail(p, args[0]->at, "argument must be a simple name");
    }
    return make_fold(p, at,
                     (struct node_fold){
                         .range = call->u.call.target,
                         .var = args[0]->u.ident.name,
                         .accu = ACCU,
                         .init = parser_constant(p, at, cel_int(0)),
                         .condition = parser_constant(p, at, cel_bool(true)),
                         .step = make_logic(p, NODE_CHOICE, at, args[1],
                                            make_call(p, at, "_+_", accu, one), accu),
                         .result = make_call(p, at, "_==_", accu, one),
                     });
}

/* A list of `item` for each element for which `filter` (NULL: always) is true. */
static struct node *
make_collection(struct parser *p, struct node *call, struct node *filter, struct node *item)
{
    struct node *var = call->u.call.args[0];
    uint32_t at = call->at;
    struct node *accu = make_ident(p, at, ACCU);
    struct node *step;

    if (!is_name(var)) {
        return parser_fail(p, var->at, "argument is not an identifier");
    }
    step = make_call(p, at, "_+_", accu, make_list(p, at, item));
    if (filter != NULL) {
        step = make_logic(p, NODE_CHOICE, at, filter, step, accu);
    }
    return make_fold(p, at,
                     (struct node_fold){
                         .range = call->u.call.target,
                         .var = var->u.ident.name,
                         .accu = ACCU,
                         .init = make_list(p, at, NULL),
                         .condition = parser_constant(p, at, cel_bool(true)),
                         .step = step,
                         .result = accu,
                     });
}

static struct node *expand_map(struct parser *p, struct node *call)
{
    struct node **args = call->u.call.args;

    return call->u.call.n_args == 3 ? make_collection(p, call, args[1], args[2])
                                    : make_collection(p, call, NULL, args[1]);
}

static struct node *expand_filter(struct parser *p, struct node *call)
{
    return make_collection(p, call, call->u.call.args[1], call->u.call.args[0]);
}

/* `body` with a name for a value: a loop that never runs. */
static struct node *make_binding(
    struct parser *p, uint32_t at, struct node *name, struct node *value, struct node *body)
{
    return make_fold(p, at,
                     (struct node_fold){
                         .range = make_list(p, at, NULL),
                         .var = VIEW_LITERAL("@unused"),
                         .accu = name->u.ident.name,
                         .init = value,
                         .condition = parser_constant(p, at, cel_bool(false)),
                         .step = make_ident(p, at, name->u.ident.name),
                         .result = body,
                     });
}

static struct node *expand_bind(struct parser *p, struct node *call)
{
    struct node **args = call->u.call.args;

    if (call->u.call.target == NULL || !is_name(call->u.call.target) ||
        !view_equal_str(call->u.call.target->u.ident.name, "cel")) {
        return call;
    }
    if (!is_name(args[0])) {
        return parser_fail(p, args[0]->at, "cel.bind() variable names must be simple identifiers");
    }
    return make_binding(p, call->at, args[0], args[1], args[2]);
}

static struct node *
make_member_call(struct parser *p, uint32_t at, const char *name, struct node *on)
{
    return on == NULL ? NULL : parser_call(p, at, view_str(name), on, NULL, 0);
}

/* What is in an optional value goes by a name in `args[1]`; none stays none. */
static struct node *expand_optional(struct parser *p, struct node *call, bool is_flat)
{
    struct node **args = call->u.call.args;
    struct node *target = call->u.call.target;
    uint32_t at = call->at;
    struct node *some;

    if (!is_name(args[0])) {
        return parser_fail(p, args[0]->at,
                           is_flat ? "optFlatMap() variable name must be a simple identifier"
                                   : "optMap() variable name must be a simple identifier");
    }
    some = make_binding(p, at, args[0], make_member_call(p, at, "value", target), args[1]);
    if (!is_flat) {
        some = make_call(p, at, "optional.of", some, NULL);
    }
    return make_logic(p, NODE_CHOICE, at, make_member_call(p, at, "hasValue", target), some,
                      parser_call(p, at, VIEW_LITERAL("optional.none"), NULL, NULL, 0));
}

static struct node *expand_opt_map(struct parser *p, struct node *call)
{
    return expand_optional(p, call, false);
}

static struct node *expand_opt_flat_map(struct parser *p, struct node *call)
{
    return expand_optional(p, call, true);
}

/* A map with an entry for each element that passes the optional filter. */
static struct node *make_transform(struct parser *p, struct node *call, bool keeps_key)
{
    struct node **args = call->u.call.args;
    struct node *value = args[call->u.call.n_args - 1];
    uint32_t at = call->at;
    struct node *accu = make_ident(p, at, ACCU);
    struct node **parts = make_parts(p, accu, keeps_key ? args[0] : value, value, 3);
    struct node *step = parts == NULL ? NULL
                                      : parser_call(p, at, VIEW_LITERAL("@mapInsert"), NULL, parts,
                                                    keeps_key ? 3 : 2);

    if (call->u.call.n_args == 3) {
        step = make_logic(p, NODE_CHOICE, at, args[1], step, accu);
    }
    return make_fold(p, at,
                     (struct node_fold){
                         .range = call->u.call.target,
                         .var = args[0]->u.ident.name,
                         .accu = ACCU,
                         .init = parser_done(p, parser_node(p, NODE_MAP, at)),
                         .condition = parser_constant(p, at, cel_bool(true)),
                         .step = step,
                         .result = accu,
                     });
}

static struct node *expand_values(struct parser *p, struct node *call)
{
    return make_transform(p, call, true);
}

static struct node *expand_entries(struct parser *p, struct node *call)
{
    return make_transform(p, call, false);
}

static struct node *expand_sort_by(struct parser *p, struct node *call)
{
    struct node *list = make_ident(p, call->at, VIEW_LITERAL("@unsorted"));
    struct node over_list = *call;
    struct node *keys;

    over_list.u.call.target = list;
    keys = expand_map(p, &over_list);
    return keys == NULL || list == NULL
               ? NULL
               : make_binding(p, call->at, list, call->u.call.target,
                              make_call(p, call->at, "@sortByKeys", list, keys));
}

/* Expands the call without its second variable, then adds that to the loop. */
static struct node *expand_two(struct parser *p,
                               struct node *call,
                               struct node *(*expand)(struct parser *p, struct node *call))
{
    struct node **args = call->u.call.args;
    const struct node *second = args[1];
    struct node *loop;

    if (!is_name(args[0]) || !is_name(second)) {
        return parser_fail(p, args[is_name(args[0])]->at, "argument must be a simple name");
    }
    if (view_equal(args[0]->u.ident.name, second->u.ident.name)) {
        return parser_fail(p, second->at, "duplicate variable name");
    }
    args[1] = args[0];
    call->u.call.args++;
    call->u.call.n_args--;
    loop = expand(p, call);
    if (loop != NULL) {
        loop->u.fold->second = second->u.ident.name;
        loop->u.fold->second_slot = p->n_locals++;
    }
    return loop;
}

static const struct {
    const char *name;
    size_t n_args;
    bool has_target;
    enum cel_feature feature; /* 0: always there */
    struct node *(*expand)(struct parser *p, struct node *call);
} macros[] = {
    {"has", 1, false, 0, expand_has},
    {"all", 2, true, 0, expand_all},
    {"exists", 2, true, 0, expand_exists},
    {"exists_one", 2, true, 0, expand_exists_one},
    {"map", 2, true, 0, expand_map},
    {"map", 3, true, 0, expand_map},
    {"filter", 2, true, 0, expand_filter},
    {"bind", 3, true, CEL_BINDINGS, expand_bind},
    {"optMap", 2, true, CEL_OPTIONALS, expand_opt_map},
    {"optFlatMap", 2, true, CEL_OPTIONALS, expand_opt_flat_map},
    {"sortBy", 2, true, CEL_SORT_BY, expand_sort_by},
    {"all", 3, true, CEL_TWO_VARIABLES, expand_all},
    {"exists", 3, true, CEL_TWO_VARIABLES, expand_exists},
    {"existsOne", 3, true, CEL_TWO_VARIABLES, expand_exists_one},
    {"exists_one", 3, true, CEL_TWO_VARIABLES, expand_exists_one},
    {"transformList", 3, true, CEL_TWO_VARIABLES, expand_map},
    {"transformList", 4, true, CEL_TWO_VARIABLES, expand_map},
    {"transformMap", 3, true, CEL_TWO_VARIABLES, expand_values},
    {"transformMap", 4, true, CEL_TWO_VARIABLES, expand_values},
    {"transformMapEntry", 3, true, CEL_TWO_VARIABLES, expand_entries},
    {"transformMapEntry", 4, true, CEL_TWO_VARIABLES, expand_entries},
};

struct node *macro_expand(struct parser *p, struct node *call)
{
    for (size_t i = 0; i < ARRAY_LEN(macros); i++) {
        if (macros[i].n_args == call->u.call.n_args &&
            macros[i].has_target == (call->u.call.target != NULL) &&
            (macros[i].feature == 0 || (p->features & macros[i].feature) != 0) &&
            view_equal_str(call->u.call.name, macros[i].name)) {
            return macros[i].feature == CEL_TWO_VARIABLES ? expand_two(p, call, macros[i].expand)
                                                          : macros[i].expand(p, call);
        }
    }
    return call;
}
