/* Runs a checked tree, and counts what it costs. */
#include "cel/eval_int.h"

#include <string.h>

#include "base/view.h"
#include "cel/collection.h"
#include "cel/env_int.h"

enum { BYTES_PER_STEP = 8 };

/* False if that was too much. */
static bool charge(struct cel_run *run, uint64_t cost)
{
    run->cost = cost > UINT64_MAX - run->cost ? UINT64_MAX : run->cost + cost;
    if (run->cost_max > 0 && run->cost > run->cost_max) {
        run->is_over = true;
    }
    return !run->is_over;
}

static struct cel_value over(struct cel_run *run)
{
    return cel_stop(run, run->cost_max > 0 && run->cost > run->cost_max
                             ? "operation cancelled: actual cost limit exceeded"
                             : "operation cancelled: too much work");
}

/* ---- members ---- */

/* Variables, members and items, and choices between them, are places. Getting to one costs 1, and
 * 1 more for each step on the way. */
static bool is_place(const struct node *node)
{
    return node->kind == NODE_IDENT || node->kind == NODE_CHOICE ||
           (node->kind == NODE_SELECT && !node->u.select.is_test) ||
           (node->kind == NODE_CALL && node->u.call.is_index);
}

static struct cel_value eval_place(struct cel_run *run, const struct node *node);

/* The map or object that a member is asked of: what is in an optional value, or the value itself.
 * False if there is nothing. */
static bool unwrap(struct cel_value *v, bool *is_optional)
{
    if (v->kind != CEL_OPTIONAL) {
        return true;
    }
    *is_optional = true;
    if (v->u.some == NULL) {
        return false;
    }
    *v = *v->u.some;
    return true;
}

static struct cel_value some(struct cel_run *run, struct cel_value v)
{
    struct cel_value *copy = arena_alloc(run->arena, sizeof *copy);

    if (copy == NULL) {
        return cel_no_memory(run);
    }
    *copy = v;
    return cel_optional(copy);
}

static struct cel_value
no_member(struct cel_run *run, const struct cel_value *v, struct kvs_view name)
{
    if (v->kind == CEL_LIST) {
        return cel_fail(run, "unsupported index type 'string' in list");
    }
    return cel_fail(run, "no such key: %.*s", (int)name.len, (const char *)name.data);
}

static struct cel_value eval_select(struct cel_run *run, const struct node *node)
{
    struct cel_value v = node->u.select.is_test ? eval_node(run, node->u.select.operand)
                                                : eval_place(run, node->u.select.operand);
    struct cel_value key = cel_string(node->u.select.field);
    struct cel_value member;
    bool is_optional = node->u.select.is_optional;
    bool is_test = node->u.select.is_test;
    bool is_there;

    if (cel_is_error(&v)) {
        return v;
    }
    if (!unwrap(&v, &is_optional)) {
        return is_test ? cel_bool(false) : cel_optional(NULL);
    }
    if (v.kind != CEL_MAP && v.kind != CEL_OBJECT) {
        return is_test && v.kind != CEL_LIST ? cel_bool(false) : no_member(run, &v, key.u.text);
    }
    is_there = cel_find(run, &v, &key, &member);
    /* What may be left out costs nothing if it is. */
    if ((is_test ? !run->has_free_tests : is_there || !is_optional) && !charge(run, 1)) {
        return over(run);
    }
    if (is_test) {
        return cel_bool(is_there);
    }
    if (is_optional) {
        return is_there ? some(run, member) : cel_optional(NULL);
    }
    return is_there ? member : no_member(run, &v, key.u.text);
}

/* ---- calls ---- */

static bool takes(const struct overload *o, const struct cel_value *args, size_t n)
{
    if (o->n_args != n) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        if (o->kinds[i] == CEL_KIND_COUNT) {
            continue;
        }
        if (o->kinds[i] != args[i].kind ||
            (args[i].kind == CEL_OBJECT &&
             strcmp(o->args[i]->name, args[i].u.ref.class->name) != 0)) {
            return false;
        }
    }
    return true;
}

/* Most functions look through their texts, which some do for a cost of 1. */
static bool step_texts(struct cel_run *run, const struct cel_value *args, size_t n)
{
    size_t len = 0;

    for (size_t i = 0; i < n; i++) {
        len += args[i].kind == CEL_STRING || args[i].kind == CEL_BYTES ? args[i].u.text.len : 0;
    }
    return cel_step(run, len / BYTES_PER_STEP);
}

static uint64_t call_cost(struct cel_run *run,
                          const struct node *node,
                          const struct overload *o,
                          const struct cel_value *args,
                          const struct cel_value *result)
{
    if (node->u.call.is_free) {
        return 0;
    }
    return o->cost == NULL ? 1 : o->cost->actual(run, args, o->n_args, result);
}

static struct cel_value eval_call(struct cel_run *run, const struct node *node)
{
    struct cel_value args[CEL_ARGS_MAX];
    size_t n = node->u.call.n_args;
    unsigned flags = node->u.call.n_overloads == 0 ? 0 : node->u.call.overloads[0]->function->flags;

    for (size_t i = 0; i < n && i < CEL_ARGS_MAX; i++) {
        args[i] = node->u.call.is_index ? eval_place(run, node->u.call.args[i])
                                        : eval_node(run, node->u.call.args[i]);
        if (cel_is_error(&args[i]) && ((flags & CEL_TAKES_ERRORS) == 0 || run->is_over)) {
            return args[i];
        }
        if ((flags & CEL_OR_ELSE) != 0 && args[0].kind == CEL_OPTIONAL && args[0].u.some != NULL) {
            n = 1;
        }
    }
    for (size_t i = 0; i < node->u.call.n_overloads; i++) {
        const struct overload *o = node->u.call.overloads[i];
        struct cel_value result;

        if ((o->function->flags & CEL_ANY_KIND) == 0 && !takes(o, args, n)) {
            continue;
        }
        if (!step_texts(run, args, n)) {
            return over(run);
        }
        result = o->function->call(run, args, n);
        if (run->is_over && cel_is_error(&result)) {
            return result;
        }
        return charge(run, call_cost(run, node, o, args, &result)) ? result : over(run);
    }
    return cel_no_overload(run);
}

/* ---- logic ---- */

/* The first term that decides, whatever is wrong with those before it. */
static struct cel_value eval_logic(struct cel_run *run, const struct node *node)
{
    bool decides = node->kind == NODE_OR;
    struct cel_value result = cel_bool(!decides);

    for (size_t i = 0; i < node->u.logic.n_terms; i++) {
        struct cel_value v = eval_node(run, node->u.logic.terms[i]);

        if (run->is_over) {
            return v;
        }
        if (v.kind == CEL_BOOL) {
            if (v.u.boolean == decides) {
                return v;
            }
        } else if (!cel_is_error(&result)) {
            result = cel_is_error(&v) ? v : cel_no_overload(run);
        }
    }
    return result;
}

static struct cel_value eval_choice(struct cel_run *run, const struct node *node)
{
    struct cel_value v = eval_node(run, node->u.logic.terms[0]);

    if (v.kind != CEL_BOOL) {
        return cel_is_error(&v) ? v : cel_no_overload(run);
    }
    return eval_place(run, node->u.logic.terms[v.u.boolean ? 1 : 2]);
}

/* ---- lists and maps ---- */

/* An item; false if it is optional and there is none. It may be an error. */
static bool eval_item(struct cel_run *run,
                      const struct node *node,
                      bool is_optional,
                      struct cel_value *ret_item)
{
    *ret_item = eval_node(run, node);
    if (!is_optional || cel_is_error(ret_item)) {
        return true;
    }
    if (ret_item->kind != CEL_OPTIONAL) {
        *ret_item =
            cel_fail(run, "cannot initialize optional list element from non-optional value");
        return true;
    }
    if (ret_item->u.some == NULL) {
        return false;
    }
    *ret_item = *ret_item->u.some;
    return true;
}

static struct cel_value eval_list(struct cel_run *run, const struct node *node)
{
    struct cel_value list = cel_list();

    for (size_t i = 0; i < node->u.group.n_items; i++) {
        const struct node_item *item = &node->u.group.items[i];
        struct cel_value v;

        if (!eval_item(run, item->node, item->is_optional, &v)) {
            continue;
        }
        if (cel_is_error(&v)) {
            return v;
        }
        if (!cel_list_add(run, &list, &v)) {
            return over(run);
        }
    }
    return charge(run, EVAL_LIST_COST) ? list : over(run);
}

static bool may_be_key(const struct cel_value *v)
{
    return v->kind == CEL_BOOL || v->kind == CEL_STRING || v->kind == CEL_INT ||
           v->kind == CEL_UINT;
}

static struct cel_value eval_map(struct cel_run *run, const struct node *node)
{
    struct cel_value map = cel_map(run, node->u.group.n_items / 2);

    for (size_t i = 0; i < node->u.group.n_items && !cel_is_error(&map); i += 2) {
        const struct node_item *item = &node->u.group.items[i];
        struct cel_value key = eval_node(run, item->node);
        struct cel_value value;

        if (cel_is_error(&key)) {
            return key;
        }
        if (!may_be_key(&key)) {
            return cel_fail(run, "unsupported key type: %s", cel_type_name(&key));
        }
        if (!eval_item(run, item[1].node, item->is_optional, &value)) {
            continue;
        }
        if (cel_is_error(&value)) {
            return value;
        }
        if (!cel_map_add(run, &map, &key, &value)) {
            return cel_fail(run, "Failed with repeated key");
        }
    }
    return charge(run, EVAL_MAP_COST) ? map : over(run);
}

static struct cel_value eval_record(struct cel_run *run, const struct node *node)
{
    struct cel_value record = eval_map(run, node);

    if (cel_is_error(&record)) {
        return record;
    }
    record.kind = CEL_OBJECT;
    record.u.ref.class = node->u.group.class;
    return charge(run, EVAL_RECORD_COST - EVAL_MAP_COST) ? record : over(run);
}

/* ---- loops ---- */

/* A map with `at` decides what a loop gets as its keys. */
static bool fold_next(struct cel_run *run,
                      const struct cel_value *range,
                      struct cel_cursor *cursor,
                      struct cel_value *ret_key,
                      struct cel_value *ret_item)
{
    const struct cel_class *class = range->u.ref.class;

    if (range->kind == CEL_LIST || class->at == NULL) {
        return class->next(run, range, cursor, ret_key, ret_item);
    }
    if (cursor->index == class->len(range)) {
        return false;
    }
    *ret_key = class->at(run, range, cursor->index++);
    if (!class->find(run, range, ret_key, ret_item)) {
        *ret_item = cel_fail(run, "no such key");
    }
    return true;
}

static struct cel_value eval_fold(struct cel_run *run, const struct node *node)
{
    const struct node_fold *f = node->u.fold;
    struct cel_value range = eval_node(run, f->range);
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    if (cel_is_error(&range)) {
        return range;
    }
    if (range.kind != CEL_LIST && range.kind != CEL_MAP) {
        return cel_fail(run, "got '%s', expected iterable type", cel_type_name(&range));
    }
    run->locals[f->accu_slot] = eval_node(run, f->init);
    while (!run->is_over && fold_next(run, &range, &cursor, &key, &item)) {
        struct cel_value goes_on;

        run->locals[f->var_slot] = range.kind == CEL_LIST && f->second.len == 0 ? item : key;
        if (f->second.len > 0) {
            run->locals[f->second_slot] = item;
        }
        goes_on = eval_node(run, f->condition);
        if (goes_on.kind != CEL_BOOL || !goes_on.u.boolean) {
            break;
        }
        run->locals[f->accu_slot] = eval_node(run, f->step);
    }
    return run->is_over ? over(run) : eval_node(run, f->result);
}

static struct cel_value eval_ident(struct cel_run *run, const struct node *node)
{
    return node->u.ident.is_local ? run->locals[node->u.ident.slot]
                                  : run->variables[node->u.ident.slot];
}

static struct cel_value eval_kind(struct cel_run *run, const struct node *node)
{
    switch (node->kind) {
    case NODE_CONST:
        return node->u.constant;
    case NODE_IDENT:
        return eval_ident(run, node);
    case NODE_SELECT:
        return eval_select(run, node);
    case NODE_CALL:
        return eval_call(run, node);
    case NODE_AND:
    case NODE_OR:
        return eval_logic(run, node);
    case NODE_CHOICE:
        return eval_choice(run, node);
    case NODE_LIST:
        return eval_list(run, node);
    case NODE_MAP:
        return eval_map(run, node);
    case NODE_FOLD:
        return eval_fold(run, node);
    case NODE_STRUCT:
        return eval_record(run, node);
    case NODE_KIND_COUNT:
        break;
    }
    return cel_fail(run, "unknown expression");
}

/* What a place is reached from: the step to it is paid for already. */
static struct cel_value eval_place(struct cel_run *run, const struct node *node)
{
    return is_place(node) ? eval_kind(run, node) : eval_node(run, node);
}

/* Choices are free, and so is the way from one. */
static bool has_base_cost(const struct node *node)
{
    if (!is_place(node)) {
        return false;
    }
    while (node->kind == NODE_SELECT || (node->kind == NODE_CALL && node->u.call.is_index)) {
        node = node->kind == NODE_SELECT ? node->u.select.operand : node->u.call.args[0];
    }
    return node->kind != NODE_CHOICE;
}

struct cel_value eval_node(struct cel_run *run, const struct node *node)
{
    if (has_base_cost(node) && !charge(run, 1)) {
        return over(run);
    }
    return eval_kind(run, node);
}
