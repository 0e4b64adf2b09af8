/* Walks the tree as it would run, with ranges in place of values. The sums are those of the
 * reference implementation, since they decide which expressions are accepted. */
#include "cel/estimate_int.h"

#include "base/view.h"
#include "cel/eval_int.h"

static const struct cel_range no_limit = {0, UINT64_MAX};

static struct cel_range fixed(uint64_t n)
{
    return (struct cel_range){n, n};
}

/* ---- sizes ---- */

static const struct cel_type *type_of(struct checker *c, const struct node *node)
{
    return vars_resolve(&c->vars, node->type, true);
}

static bool is_scalar(const struct cel_type *t)
{
    return t->kind == CEL_TYPE_BOOL || t->kind == CEL_TYPE_DOUBLE || t->kind == CEL_TYPE_DURATION ||
           t->kind == CEL_TYPE_INT || t->kind == CEL_TYPE_TIMESTAMP || t->kind == CEL_TYPE_UINT;
}

static struct cel_range declared_size(const struct cel_type *declared, const struct cel_type *type)
{
    if (declared != NULL && declared->has_size) {
        return (struct cel_range){0, declared->size_max};
    }
    return is_scalar(type) ? fixed(1) : no_limit;
}

static struct cel_range size_of(struct checker *c, struct node *node)
{
    const struct estimate *e = estimate_node(c, node);

    return e->size.min <= e->size.max ? e->size : declared_size(e->declared, type_of(c, node));
}

/* Kubernetes takes the size of any name that it does not know from `self`, the first variable. */
static const struct cel_type *self_type(const struct checker *c)
{
    if ((c->env->features & CEL_SCHEMA_ESTIMATES) == 0) {
        return NULL;
    }
    for (const struct env_name *name = c->env->names; name != NULL; name = name->next) {
        if (!name->is_constant && name->slot == 0) {
            return name->type;
        }
    }
    return NULL;
}

/* The declared type of a list's items, or of a map's keys or values. If the container is computed,
 * as by split(), Kubernetes takes that of `self` here, too. */
static const struct cel_type *declared_part(struct checker *c, struct node *container, bool is_key)
{
    const struct cel_type *declared = estimate_node(c, container)->declared;
    const struct cel_type *of = declared != NULL ? declared : type_of(c, container);
    const struct cel_type *part;

    if (of->kind != CEL_TYPE_LIST && of->kind != CEL_TYPE_MAP) {
        return NULL;
    }
    part = of->params[of->kind == CEL_TYPE_MAP && !is_key];
    return declared != NULL ? part : is_scalar(part) ? NULL : self_type(c);
}

static struct cel_guess guess(struct checker *c, struct node *node)
{
    const struct estimate *e = estimate_node(c, node);
    const struct cel_type *type = type_of(c, node);
    const struct cel_type *list = e->declared != NULL ? e->declared : type;
    struct cel_guess g = {.size = size_of(c, node), .item_size = no_limit, .type = type};

    if (list->kind == CEL_TYPE_LIST) {
        g.item_size = declared_size(e->declared == NULL ? NULL : list->params[0], list->params[0]);
    }
    g.constant = node->kind == NODE_CONST ? &node->u.constant : NULL;
    return g;
}

/* ---- variables and members ---- */

static struct estimate estimate_ident(struct checker *c, const struct node *node)
{
    struct estimate e = {.cost = fixed(1), .size = CEL_SIZE_UNKNOWN};

    for (const struct scope *s = c->scope; node->u.ident.is_local && s != NULL; s = s->outer) {
        if (s->slot == node->u.ident.slot) {
            e.declared = s->type;
        }
    }
    if (!node->u.ident.is_local) {
        e.declared = node->type;
    }
    return e;
}

static const struct cel_type *
declared_member(struct checker *c, const struct cel_type *of, struct kvs_view name)
{
    if (of == NULL) {
        return NULL;
    }
    if (of->kind == CEL_TYPE_MAP) {
        return of->params[1];
    }
    return of->kind == CEL_TYPE_OBJECT && of->member != NULL ? of->member(of, name, c->arena)
                                                             : NULL;
}

static struct estimate estimate_select(struct checker *c, struct node *node)
{
    const struct estimate *operand = estimate_node(c, node->u.select.operand);
    enum cel_type_kind kind = type_of(c, node->u.select.operand)->kind;
    struct estimate e = {.cost = operand->cost, .size = CEL_SIZE_UNKNOWN};
    bool has_cost = kind == CEL_TYPE_MAP || kind == CEL_TYPE_OBJECT;

    if (node->u.select.is_test) {
        has_cost = (c->env->features & CEL_FREE_TESTS) == 0;
    } else if (node->u.select.is_optional) {
        has_cost = true;
    } else {
        e.declared = declared_member(c, operand->declared, node->u.select.field);
    }
    e.cost = cel_range_add(e.cost, fixed(has_cost));
    return e;
}

/* ---- calls ---- */

/* A library's value without members: an address, a quantity. */
static bool is_opaque(const struct cel_type *t)
{
    return t->kind == CEL_TYPE_OBJECT && t->member == NULL;
}

static struct estimate estimate_call(struct checker *c, struct node *node)
{
    struct estimate e = {.cost = {UINT64_MAX, 0}, .size = CEL_SIZE_UNKNOWN};
    struct cel_guess args[CEL_ARGS_MAX];
    size_t n = node->u.call.n_args;

    for (size_t i = 0; i < n && i < CEL_ARGS_MAX; i++) {
        args[i] = guess(c, node->u.call.args[i]);
    }
    for (size_t i = 0; i < node->u.call.n_overloads; i++) {
        const struct cel_cost *cost = node->u.call.overloads[i]->cost;
        struct cel_range size = CEL_SIZE_UNKNOWN;

        e.cost = cel_range_union(
            e.cost, cost == NULL || cost->ahead == NULL ? fixed(1) : cost->ahead(args, n, &size));
        if (size.min <= size.max) {
            e.size = e.size.min <= e.size.max ? cel_range_union(e.size, size) : size;
        }
    }
    if ((c->env->features & CEL_SCHEMA_ESTIMATES) != 0 &&
        view_equal_str(node->u.call.name, "_==_") && is_opaque(args[0].type) &&
        is_opaque(args[1].type)) {
        struct cel_range size = estimate_node(c, node->u.call.args[1])->size; /* a URL has one */

        e.cost = cel_range_part((struct cel_range){1, size.min <= size.max ? size.max : 1}, 0.1);
    }
    for (size_t i = 0; i < n; i++) {
        e.cost = cel_range_add(e.cost, estimate_node(c, node->u.call.args[i])->cost);
    }
    if ((c->env->features & CEL_SCHEMA_ESTIMATES) != 0 && n == 1 &&
        view_equal_str(node->u.call.name, "dyn")) {
        e.size = args[0].size;
    }
    if (node->u.call.is_index && view_equal_str(node->u.call.name, "_[_]")) {
        e.declared = declared_part(c, node->u.call.args[0], false);
    }
    return e;
}

/* ---- logic ---- */

/* The first term is always looked at, the others may not be. */
static struct estimate estimate_logic(struct checker *c, struct node *node)
{
    struct estimate e = {.size = CEL_SIZE_UNKNOWN};

    for (size_t i = 0; i < node->u.logic.n_terms; i++) {
        struct cel_range term = estimate_node(c, node->u.logic.terms[i])->cost;

        e.cost = cel_range_add(e.cost, (struct cel_range){i == 0 ? term.min : 0, term.max});
    }
    return e;
}

static struct estimate estimate_choice(struct checker *c, struct node *node)
{
    struct node **terms = node->u.logic.terms;
    struct cel_range either =
        cel_range_union(estimate_node(c, terms[1])->cost, estimate_node(c, terms[2])->cost);

    return (struct estimate){.cost = cel_range_add(estimate_node(c, terms[0])->cost, either),
                             .size = cel_range_union(size_of(c, terms[1]), size_of(c, terms[2]))};
}

/* ---- lists, maps and loops ---- */

static struct estimate estimate_group(struct checker *c, struct node *node)
{
    size_t n = node->u.group.n_items;
    struct estimate e = {.cost = fixed(node->kind == NODE_LIST ? EVAL_LIST_COST : EVAL_MAP_COST),
                         .size = fixed(node->kind == NODE_LIST ? n : n / 2)};

    for (size_t i = 0; i < n; i++) {
        e.cost = cel_range_add(e.cost, estimate_node(c, node->u.group.items[i].node)->cost);
    }
    return e;
}

static struct estimate estimate_fold(struct checker *c, struct node *node)
{
    struct node_fold *f = node->u.fold;
    const struct scope *outer = c->scope;
    const struct estimate *range = estimate_node(c, f->range);
    struct cel_range cost = cel_range_add(range->cost, estimate_node(c, f->init)->cost);
    struct cel_range turn;
    struct scope var = {outer, f->var, declared_part(c, f->range, true), f->var_slot};
    struct scope second = {&var, f->second, declared_part(c, f->range, false), f->second_slot};
    const struct scope bound = {outer, f->accu, estimate_node(c, f->init)->declared, f->accu_slot};
    enum cel_type_kind kind = type_of(c, f->init)->kind;
    bool is_sized = (c->env->features & CEL_SCHEMA_ESTIMATES) != 0 &&
                    view_equal_str(f->accu, "@result") &&
                    (kind == CEL_TYPE_LIST || kind == CEL_TYPE_MAP);

    if (f->second.len > 0 && type_of(c, f->range)->kind == CEL_TYPE_LIST) {
        var.type = NULL;
    }
    c->scope = f->second.len > 0 ? &second : &var;
    turn = cel_range_add(estimate_node(c, f->condition)->cost, estimate_node(c, f->step)->cost);
    c->scope = &bound;
    cost = cel_range_add(cost, estimate_node(c, f->result)->cost);
    c->scope = outer;
    return (struct estimate){
        .cost = cel_range_add(cost, cel_range_multiply(size_of(c, f->range), turn)),
        .size = is_sized ? size_of(c, f->range) : CEL_SIZE_UNKNOWN,
    };
}

static struct cel_range type_name_size(const struct checker *c)
{
    const struct cel_type *self = self_type(c);

    return self == NULL ? CEL_SIZE_UNKNOWN
                        : (struct cel_range){0, self->has_size ? self->size_max : 0};
}

static struct estimate estimate_const(const struct checker *c, const struct node *node)
{
    const struct cel_value *v = &node->u.constant;

    /* The name of a type is a variable to the reference implementation. */
    return (struct estimate){.cost = fixed(v->kind == CEL_TYPE),
                             .size = v->kind == CEL_TYPE ? type_name_size(c) : fixed(cel_size(v))};
}

static struct estimate estimate_kind(struct checker *c, struct node *node)
{
    switch (node->kind) {
    case NODE_CONST:
        return estimate_const(c, node);
    case NODE_IDENT:
        return estimate_ident(c, node);
    case NODE_SELECT:
        return estimate_select(c, node);
    case NODE_CALL:
        return estimate_call(c, node);
    case NODE_AND:
    case NODE_OR:
        return estimate_logic(c, node);
    case NODE_CHOICE:
        return estimate_choice(c, node);
    case NODE_LIST:
    case NODE_MAP:
        return estimate_group(c, node);
    case NODE_FOLD:
        return estimate_fold(c, node);
    case NODE_STRUCT:
    case NODE_KIND_COUNT:
        break;
    }
    return (struct estimate){.cost = no_limit, .size = CEL_SIZE_UNKNOWN};
}

const struct estimate *estimate_node(struct checker *c, struct node *node)
{
    static const struct estimate unknown = {.cost = {0, UINT64_MAX}, .size = {0, UINT64_MAX}};
    struct estimate *e;

    if (node->estimate == NULL) {
        e = arena_alloc(c->arena, sizeof *e);
        if (e == NULL) {
            c->vars.no_memory = true;
            return &unknown;
        }
        *e = estimate_kind(c, node);
        node->estimate = e;
    }
    return node->estimate;
}
