/* The type checker. Names are resolved on the way, and what consists of constants is computed. */
#include "cel/check_int.h"

#include <string.h>

#include "base/view.h"
#include "cel/collection.h"
#include "cel/estimate_int.h"
#include "cel/eval_int.h"

static const struct cel_type *plain(enum cel_type_kind kind)
{
    return &cel_type_of[kind];
}

/* What is no memory for the checker is none for the run that it has. */
static void *keep(struct checker *c, size_t size)
{
    void *memory = arena_alloc(c->arena, size);

    if (memory == NULL) {
        c->vars.no_memory = true;
    }
    return memory;
}

void check_mismatch(struct checker *c,
                    uint32_t at,
                    const char *format,
                    const struct cel_type *a,
                    const struct cel_type *b)
{
    BUF(text);
    size_t first_len;

    if (c->is_untyped) {
        return;
    }
    cel_type_print(vars_resolve(&c->vars, a, true), &text);
    buf_append_u8(&text, 0);
    first_len = text.len;
    cel_type_print(vars_resolve(&c->vars, b, true), &text);
    buf_append_u8(&text, 0);
    if (text.failed) {
        c->vars.no_memory = true;
    } else {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
        source_error(c->source, at, format, (char *)text.data, (char *)text.data + first_len);
#pragma GCC diagnostic pop
    }
}

/* ---- names ---- */

static const struct scope *find_local(const struct checker *c, struct kvs_view name)
{
    const struct scope *s = c->scope;

    while (s != NULL && !view_equal(s->name, name)) {
        s = s->outer;
    }
    return s;
}

bool check_candidate(struct checker *c, struct kvs_view name, size_t n, struct kvs_view *ret_name)
{
    size_t len = strlen(c->env->container);
    char *text;

    for (; n > 0 && len > 0; n--) {
        while (len > 0 && c->env->container[len - 1] != '.') {
            len--;
        }
        len -= len > 0;
    }
    if (n > 0) {
        return false;
    }
    if (len == 0) {
        *ret_name = name;
        return true;
    }
    text = keep(c, len + 1 + name.len);
    if (text == NULL) {
        return false;
    }
    memcpy(text, c->env->container, len);
    text[len] = '.';
    memcpy(text + len + 1, name.data, name.len);
    *ret_name = view_make(text, len + 1 + name.len);
    return true;
}

static const struct env_name *find_name(struct checker *c, struct kvs_view name, bool is_absolute)
{
    struct kvs_view candidate;
    const struct env_name *found = NULL;

    if (is_absolute) {
        return env_find_name(c->env, name);
    }
    for (size_t n = 0; found == NULL && check_candidate(c, name, n, &candidate); n++) {
        found = env_find_name(c->env, candidate);
    }
    return found;
}

/* The node becomes a variable or constant of the environment. */
static const struct cel_type *
use_name(struct checker *c, struct node *node, const struct env_name *name)
{
    if (name->is_constant) {
        node->kind = NODE_CONST;
        node->u.constant = name->value;
    } else {
        node->kind = NODE_IDENT;
        memset(&node->u, 0, sizeof node->u);
        node->u.ident.name = name->name;
        node->u.ident.slot = name->slot;
        c->used |= UINT64_C(1) << (name->slot < 63 ? name->slot : 63);
    }
    return name->type;
}

static const struct cel_type *undeclared(struct checker *c, struct node *node)
{
    struct kvs_view name = node->u.ident.name;

    if (!c->is_untyped) {
        source_error(c->source, node->at, "undeclared reference to '%.*s' (in container '%s')",
                     (int)name.len, (const char *)name.data, c->env->container);
        return plain(CEL_TYPE_ERROR);
    }
    node->kind = NODE_CONST;
    node->u.constant =
        cel_fail(c->run, "no such attribute(s): %.*s", (int)name.len, (const char *)name.data);
    return plain(CEL_TYPE_DYN);
}

static const struct cel_type *check_ident(struct checker *c, struct node *node)
{
    const struct scope *local =
        node->u.ident.is_absolute ? NULL : find_local(c, node->u.ident.name);
    const struct env_name *name;

    if (local != NULL) {
        node->u.ident.is_local = true;
        node->u.ident.slot = local->slot;
        return local->type;
    }
    name = find_name(c, node->u.ident.name, node->u.ident.is_absolute);
    return name == NULL ? undeclared(c, node) : use_name(c, node, name);
}

static const struct node *path_root(const struct node *node)
{
    while (node->kind == NODE_SELECT && !node->u.select.is_test && !node->u.select.is_optional) {
        node = node->u.select.operand;
    }
    return node;
}

struct kvs_view check_path(struct checker *c, const struct node *node, struct kvs_view last)
{
    const struct node *root = path_root(node);
    size_t len = root->u.ident.name.len + (last.len > 0 ? 1 + last.len : 0);
    size_t at;
    char *text;

    if (root->kind != NODE_IDENT || root->u.ident.is_local ||
        (!root->u.ident.is_absolute && find_local(c, root->u.ident.name) != NULL)) {
        return (struct kvs_view){0};
    }
    for (const struct node *n = node; n != root; n = n->u.select.operand) {
        len += 1 + n->u.select.field.len;
    }
    text = keep(c, len);
    if (text == NULL) {
        return (struct kvs_view){0};
    }
    at = len;
    if (last.len > 0) {
        at -= last.len;
        memcpy(text + at, last.data, last.len);
        text[--at] = '.';
    }
    for (const struct node *n = node; n != root; n = n->u.select.operand) {
        at -= n->u.select.field.len;
        memcpy(text + at, n->u.select.field.data, n->u.select.field.len);
        text[--at] = '.';
    }
    memcpy(text, root->u.ident.name.data, at);
    return view_make(text, len);
}

/* ---- members ---- */

static const struct cel_type *object_member(struct checker *c,
                                            const struct node *node,
                                            const struct cel_type *of,
                                            struct kvs_view field)
{
    const struct cel_type *found = of->member == NULL ? NULL : of->member(of, field, c->arena);

    if (found != NULL || c->is_untyped) {
        return found == NULL ? plain(CEL_TYPE_DYN) : found;
    }
    source_error(c->source, node->at, "undefined field '%.*s'", (int)field.len,
                 (const char *)field.data);
    return plain(CEL_TYPE_ERROR);
}

static const struct cel_type *member_type(struct checker *c,
                                          const struct node *node,
                                          const struct cel_type *of,
                                          struct kvs_view field)
{
    if (of->kind == CEL_TYPE_MAP) {
        return of->params[1];
    }
    if (of->kind == CEL_TYPE_OBJECT) {
        return object_member(c, node, of, field);
    }
    if (of->kind == CEL_TYPE_PARAM) {
        (void)vars_fit(&c->vars, plain(CEL_TYPE_DYN), of); /* A variable may be anything. */
    } else if (of->kind != CEL_TYPE_DYN && of->kind != CEL_TYPE_ERROR) {
        check_mismatch(c, node->at, "type '%s' does not support field selection", of, of);
    }
    return plain(CEL_TYPE_DYN);
}

const struct cel_type *check_member(struct checker *c,
                                    const struct node *node,
                                    struct node *operand,
                                    struct kvs_view field,
                                    bool is_optional)
{
    const struct cel_type *of;
    const struct cel_type *type;

    check_node(c, operand);
    of = vars_resolve(&c->vars, operand->type, false);
    if (of->kind == CEL_TYPE_OPTIONAL) {
        of = of->params[0];
        is_optional = true;
    }
    type = member_type(c, node, of, field);
    if (!is_optional) {
        return type;
    }
    type = cel_type_make(c->arena, CEL_TYPE_OPTIONAL, type);
    if (type == NULL) {
        c->vars.no_memory = true;
        return plain(CEL_TYPE_DYN);
    }
    return type;
}

static const struct cel_type *check_select(struct checker *c, struct node *node)
{
    const struct cel_type *type;

    if (!node->u.select.is_test && !node->u.select.is_optional) {
        struct kvs_view path = check_path(c, node, (struct kvs_view){0});
        const struct env_name *name =
            path.len == 0 ? NULL : find_name(c, path, path_root(node)->u.ident.is_absolute);

        if (name != NULL) {
            return use_name(c, node, name);
        }
    }
    type = check_member(c, node, node->u.select.operand, node->u.select.field,
                        node->u.select.is_optional);
    return node->u.select.is_test ? plain(CEL_TYPE_BOOL) : type;
}

/* ---- logic ---- */

static void expect(struct checker *c, const struct node *node, const struct cel_type *type)
{
    if (!vars_fit(&c->vars, type, node->type)) {
        check_mismatch(c, node->at, "expected type '%s' but found '%s'", type, node->type);
    }
}

static const struct cel_type *check_logic(struct checker *c, struct node *node)
{
    for (size_t i = 0; i < node->u.logic.n_terms; i++) {
        check_node(c, node->u.logic.terms[i]);
    }
    for (size_t i = 0; i < node->u.logic.n_terms; i++) {
        expect(c, node->u.logic.terms[i], plain(CEL_TYPE_BOOL));
    }
    return plain(CEL_TYPE_BOOL);
}

static const struct cel_type *check_choice(struct checker *c, struct node *node)
{
    struct node **terms = node->u.logic.terms;
    const struct cel_type *types[3];
    const struct cel_type *wanted[3];

    for (size_t i = 0; i < 3; i++) {
        check_node(c, terms[i]);
        types[i] = terms[i]->type;
    }
    wanted[0] = plain(CEL_TYPE_BOOL);
    wanted[1] = wanted[2] = vars_new(&c->vars);
    if (vars_fit_all(&c->vars, types, wanted, 3)) {
        return vars_resolve(&c->vars, wanted[1], false);
    }
    if (c->is_untyped) {
        return plain(CEL_TYPE_DYN);
    }
    {
        BUF(text);

        for (size_t i = 0; i < 3; i++) {
            buf_append_str(&text, i > 0 ? ", " : "");
            cel_type_print(vars_resolve(&c->vars, types[i], true), &text);
        }
        source_error(c->source, node->at,
                     "found no matching overload for '_?_:_' applied to '(%.*s)'", (int)text.len,
                     text.data == NULL ? "" : (char *)text.data);
    }
    return plain(CEL_TYPE_ERROR);
}

/* ---- lists and maps ---- */

/* The type of all items so far, with one more. */
static const struct cel_type *
join(struct checker *c, const struct node_item *item, const struct cel_type *so_far)
{
    const struct cel_type *type = item->node->type;

    if (item->is_optional) {
        const struct cel_type *resolved = vars_resolve(&c->vars, type, false);

        if (resolved->kind == CEL_TYPE_OPTIONAL) {
            type = resolved->params[0];
        } else if (resolved->kind != CEL_TYPE_DYN && !c->is_untyped) {
            const struct cel_type *wanted = cel_type_make(c->arena, CEL_TYPE_OPTIONAL, resolved);

            check_mismatch(c, item->node->at, "expected type '%s' but found '%s'",
                           wanted == NULL ? plain(CEL_TYPE_DYN) : wanted, resolved);
        }
    }
    if (so_far == NULL) {
        return type;
    }
    if (so_far->kind != CEL_TYPE_ERROR && (c->env->features & CEL_SAME_ITEMS) != 0 &&
        c->n_mixed == 0 && !c->is_untyped &&
        !(vars_fit(&c->vars, so_far, type) && vars_alike(&c->vars, so_far, type))) {
        check_mismatch(c, item->node->at, "expected type '%s' but found '%s'", so_far, type);
        return plain(CEL_TYPE_ERROR);
    }
    return vars_fit(&c->vars, so_far, type) ? vars_general(so_far, type) : plain(CEL_TYPE_DYN);
}

static const struct cel_type *check_group(struct checker *c, struct node *node)
{
    size_t n_types = node->kind == NODE_LIST ? 1 : 2;
    const struct cel_type *types[2] = {NULL, NULL};
    const struct cel_type *type;

    for (size_t i = 0; i < node->u.group.n_items; i++) {
        struct node_item item = node->u.group.items[i];

        check_node(c, item.node);
        /* The mark of a member is at its key and counts for its value. */
        item.is_optional =
            n_types == 1 ? item.is_optional : i % 2 == 1 && node->u.group.items[i - 1].is_optional;
        types[i % n_types] = join(c, &item, types[i % n_types]);
    }
    for (size_t i = 0; i < n_types; i++) {
        if (types[i] == NULL) {
            types[i] = vars_new(&c->vars);
        } else if (types[i]->kind == CEL_TYPE_ERROR) {
            types[i] = plain(CEL_TYPE_DYN); /* It has been reported. */
        }
    }
    type = n_types == 1 ? cel_type_list(c->arena, types[0])
                        : cel_type_map(c->arena, types[0], types[1]);
    if (type == NULL) {
        c->vars.no_memory = true;
        return plain(CEL_TYPE_DYN);
    }
    return type;
}

static void check_record(struct checker *c, struct node *node, const struct cel_type *type)
{
    struct cel_class *class = keep(c, sizeof *class);

    if (class != NULL) {
        *class = cel_record_class(type->name);
    }
    node->u.group.class = class;
    for (size_t i = 0; i < node->u.group.n_items; i += 2) {
        const struct node_item *field = &node->u.group.items[i];
        const struct node_item value = {field[1].node, field->is_optional};
        const struct cel_type *wanted =
            object_member(c, field->node, type, field->node->u.constant.u.text);
        const struct cel_type *given;

        check_node(c, value.node);
        given = join(c, &value, NULL);
        if (!vars_fit(&c->vars, wanted, given)) {
            check_mismatch(c, field->node->at,
                           "expected type of field is '%s' but provided type is '%s'", wanted,
                           given);
        }
    }
}

static const struct cel_type *check_struct(struct checker *c, struct node *node)
{
    struct kvs_view name = node->u.group.name;
    const struct cel_type *type =
        c->env->find_record == NULL ? NULL : c->env->find_record(name, c->arena);

    if (type != NULL) {
        check_record(c, node, type);
        return type;
    }

    if (!c->is_untyped) {
        source_error(c->source, node->at, "undeclared reference to '%.*s' (in container '%s')",
                     (int)name.len, (const char *)name.data, c->env->container);
        return plain(CEL_TYPE_ERROR);
    }
    node->kind = NODE_CONST;
    node->u.constant =
        cel_fail(c->run, "unknown type: %.*s", (int)name.len, (const char *)name.data);
    return plain(CEL_TYPE_DYN);
}

/* ---- loops ---- */

static const struct cel_type *element_type(struct checker *c, const struct node *range)
{
    const struct cel_type *type = vars_resolve(&c->vars, range->type, false);

    if (type->kind == CEL_TYPE_LIST || type->kind == CEL_TYPE_MAP) {
        return type->params[0];
    }
    if (type->kind == CEL_TYPE_DYN || type->kind == CEL_TYPE_ERROR ||
        type->kind == CEL_TYPE_PARAM) {
        (void)vars_fit(&c->vars, plain(CEL_TYPE_DYN), type); /* A variable may be anything. */
        return plain(CEL_TYPE_DYN);
    }
    check_mismatch(c, range->at,
                   "expression of type '%s' cannot be range of a comprehension "
                   "(must be list, map, or dynamic)",
                   type, type);
    return plain(CEL_TYPE_ERROR);
}

static const struct cel_type *check_fold(struct checker *c, struct node *node)
{
    struct node_fold *f = node->u.fold;
    const struct scope *outer = c->scope;
    struct scope accu;
    struct scope var;
    struct scope second;

    check_node(c, f->range);
    check_node(c, f->init);
    var = (struct scope){&accu, f->var, element_type(c, f->range), f->var_slot};
    accu = (struct scope){outer, f->accu, f->init->type, f->accu_slot};
    c->scope = &var;
    if (f->second.len > 0) {
        const struct cel_type *range = vars_resolve(&c->vars, f->range->type, false);

        second = (struct scope){&var, f->second,
                                range->kind == CEL_TYPE_MAP ? range->params[1] : var.type,
                                f->second_slot};
        var.type = range->kind == CEL_TYPE_LIST ? plain(CEL_TYPE_INT) : var.type;
        c->scope = &second;
    }
    check_node(c, f->condition);
    expect(c, f->condition, plain(CEL_TYPE_BOOL));
    check_node(c, f->step);
    expect(c, f->step, accu.type);
    c->scope = &accu;
    check_node(c, f->result);
    c->scope = outer;
    return vars_resolve(&c->vars, f->result->type, false);
}

/* ---- all kinds ---- */

static const struct cel_type *check_const(const struct node *node)
{
    static const enum cel_type_kind kinds[CEL_KIND_COUNT] = {
        [CEL_NULL] = CEL_TYPE_NULL,     [CEL_BOOL] = CEL_TYPE_BOOL,
        [CEL_INT] = CEL_TYPE_INT,       [CEL_UINT] = CEL_TYPE_UINT,
        [CEL_DOUBLE] = CEL_TYPE_DOUBLE, [CEL_STRING] = CEL_TYPE_STRING,
        [CEL_BYTES] = CEL_TYPE_BYTES,
    };

    return plain(kinds[node->u.constant.kind]);
}

static const struct cel_type *check_kind(struct checker *c, struct node *node)
{
    switch (node->kind) {
    case NODE_CONST:
        return check_const(node);
    case NODE_IDENT:
        return check_ident(c, node);
    case NODE_SELECT:
        return check_select(c, node);
    case NODE_CALL:
        return check_call(c, node);
    case NODE_AND:
    case NODE_OR:
        return check_logic(c, node);
    case NODE_CHOICE:
        return check_choice(c, node);
    case NODE_LIST:
    case NODE_MAP:
        return check_group(c, node);
    case NODE_STRUCT:
        return check_struct(c, node);
    case NODE_FOLD:
        return check_fold(c, node);
    case NODE_KIND_COUNT:
        break;
    }
    return plain(CEL_TYPE_DYN);
}

static bool is_known(const struct node *node)
{
    if (node->kind == NODE_CALL) {
        for (size_t i = 0; i < node->u.call.n_args; i++) {
            if (node->u.call.args[i]->kind != NODE_CONST) {
                return false;
            }
        }
        return node->u.call.n_overloads > 0 &&
               (node->u.call.overloads[0]->function->flags & CEL_AT_ONCE) != 0;
    }
    if (node->kind != NODE_LIST && node->kind != NODE_MAP) {
        return false;
    }
    for (size_t i = 0; i < node->u.group.n_items; i++) {
        if (node->u.group.items[i].node->kind != NODE_CONST || node->u.group.items[i].is_optional) {
            return false;
        }
    }
    return true;
}

/* Three functions have a text of their own for this. */
void check_refuse_constant(struct checker *c,
                           const struct node *call,
                           const struct node *arg,
                           struct kvs_view why)
{
    struct kvs_view name = call->u.call.name;

    if (view_equal_str(name, "duration") || view_equal_str(name, "timestamp") ||
        view_equal_str(name, "matches")) {
        source_error(c->source, arg->at, "invalid %.*s argument", (int)name.len,
                     (const char *)name.data);
    } else {
        source_error(c->source, call->at, "%.*s", (int)why.len, (const char *)why.data);
    }
}

/* A macro uses one node in several places: it is checked once. */
void check_node(struct checker *c, struct node *node)
{
    if (node->type != NULL) {
        return;
    }
    node->type = check_kind(c, node);
    if (c->source->n_errors == 0 && !c->vars.no_memory && is_known(node)) {
        const struct estimate *before = estimate_node(c, node);
        struct cel_value value = eval_node(c->run, node);

        if (cel_is_error(&value) && node->kind == NODE_CALL &&
            (c->env->features & CEL_STRICT) != 0) {
            check_refuse_constant(c, node, node->u.call.args[0], value.u.text);
        }
        node->kind = NODE_CONST;
        node->u.constant = value;
        node->estimate = before;
    }
}
