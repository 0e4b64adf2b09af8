/* A parser by recursive descent. The first syntax error ends it, in the words that ANTLR has for
 * it, which users find on the web. */
#include "base/among.h"
#include "cel/parser_int.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "base/view.h"
#include "cel/env.h"
#include "kvstore/err.h"

/* What may begin an expression, as messages list it. */
#define BEGINNINGS                                                                                 \
    "'.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, "        \
    "IDENTIFIER}"

static struct node *parse_expr(struct parser *p);

/* ---- nodes ---- */

struct node *parser_node(struct parser *p, enum node_kind kind, uint32_t at)
{
    struct node *node = arena_calloc(p->arena, 1, sizeof *node);

    if (node == NULL) {
        p->no_memory = p->has_failed = true;
        return NULL;
    }
    node->kind = kind;
    node->at = at;
    return node;
}

struct node *parser_fail(struct parser *p, uint32_t at, const char *why)
{
    if (!p->has_failed) {
        source_error(p->source, at, "%s", why);
    }
    p->has_failed = true;
    return NULL;
}

static void deepen(uint32_t *depth, const struct node *part)
{
    if (part != NULL && part->depth > *depth) {
        *depth = part->depth;
    }
}

static uint32_t depth_below(const struct node *node)
{
    uint32_t depth = 0;

    switch (node->kind) {
    case NODE_SELECT:
        deepen(&depth, node->u.select.operand);
        break;
    case NODE_CALL:
        deepen(&depth, node->u.call.target);
        for (size_t i = 0; i < node->u.call.n_args; i++) {
            deepen(&depth, node->u.call.args[i]);
        }
        break;
    case NODE_AND:
    case NODE_OR:
    case NODE_CHOICE:
        for (size_t i = 0; i < node->u.logic.n_terms; i++) {
            deepen(&depth, node->u.logic.terms[i]);
        }
        break;
    case NODE_LIST:
    case NODE_MAP:
    case NODE_STRUCT:
        for (size_t i = 0; i < node->u.group.n_items; i++) {
            deepen(&depth, node->u.group.items[i].node);
        }
        break;
    case NODE_FOLD:
        deepen(&depth, node->u.fold->range);
        deepen(&depth, node->u.fold->init);
        deepen(&depth, node->u.fold->condition);
        deepen(&depth, node->u.fold->step);
        deepen(&depth, node->u.fold->result);
        break;
    case NODE_CONST:
    case NODE_IDENT:
    case NODE_KIND_COUNT:
        break;
    }
    return depth;
}

struct node *parser_done(struct parser *p, struct node *node)
{
    if (node == NULL || p->has_failed) {
        return NULL;
    }
    node->depth = depth_below(node) + 1;
    if (node->depth > PARSER_DEPTH_MAX + 1) {
        return parser_fail(p, SOURCE_WHOLE, "max recursion depth exceeded");
    }
    return node;
}

struct node *parser_call(struct parser *p,
                         uint32_t at,
                         struct kvs_view name,
                         struct node *target,
                         struct node **args,
                         size_t n_args)
{
    struct node *node = parser_node(p, NODE_CALL, at);

    if (node == NULL) {
        return NULL;
    }
    node->u.call.name = name;
    node->u.call.target = target;
    node->u.call.args = args;
    node->u.call.n_args = n_args;
    return parser_done(p, node);
}

static struct node *
call_two(struct parser *p, uint32_t at, const char *name, struct node *a, struct node *b)
{
    struct node **args = arena_alloc(p->arena, 2 * sizeof(struct node *));

    if (args == NULL) {
        p->no_memory = p->has_failed = true;
    }
    if (a == NULL || b == NULL || args == NULL) {
        return NULL;
    }
    args[0] = a;
    args[1] = b;
    return parser_call(p, at, view_str(name), NULL, args, 2);
}

/* A list of nodes that grows while it is read. */
struct node_list {
    struct node **nodes;
    size_t n;
    size_t capacity;
};

static void list_add(struct parser *p, struct node_list *list, struct node *node)
{
    if (list->n == list->capacity) {
        size_t capacity = list->capacity == 0 ? 4 : list->capacity * 2;
        struct node **nodes = arena_alloc(p->arena, capacity * sizeof(struct node *));

        if (nodes == NULL) {
            p->no_memory = p->has_failed = true;
            return;
        }
        if (list->n > 0) {
            memcpy(nodes, list->nodes, list->n * sizeof(struct node *));
        }
        list->nodes = nodes;
        list->capacity = capacity;
    }
    list->nodes[list->n++] = node;
}

/* ---- tokens ---- */

static struct kvs_view token_text(const struct parser *p, const struct token *t)
{
    return view_make((const char *)p->source->text.data + t->at, t->len);
}

static bool is_number_token(enum token_kind kind)
{
    return kind == TOKEN_INT || kind == TOKEN_FLOAT || kind == TOKEN_UINT;
}

static bool accept(struct parser *p, enum token_kind kind)
{
    if (p->has_failed || p->at->kind != kind) {
        return false;
    }
    p->at++;
    return true;
}

static struct node *unexpected(struct parser *p, const char *what, const char *expected)
{
    struct kvs_view text = p->at->kind == TOKEN_END ? VIEW_LITERAL("<EOF>") : token_text(p, p->at);
    int len = text.len > 300 ? 300 : (int)text.len;

    if (!p->has_failed) {
        source_error(p->source, p->at->at, "Syntax error: %s '%.*s' %s", what, len,
                     (const char *)text.data, expected);
    }
    p->has_failed = true;
    return NULL;
}

/* A closing bracket or the like. */
static bool expect(struct parser *p, enum token_kind kind, const char *text)
{
    char expected[32];

    if (accept(p, kind)) {
        return true;
    }
    if (!p->has_failed && p->at->kind == TOKEN_END && kind != TOKEN_COLON) {
        source_error(p->source, p->at->at, "Syntax error: missing %s at '<EOF>'", text);
        p->has_failed = true;
        return false;
    }
    (void)snprintf(expected, sizeof expected, "expecting %s", text);
    (void)unexpected(p, "mismatched input", expected);
    return false;
}

/* ---- literals ---- */

struct node *parser_constant(struct parser *p, uint32_t at, struct cel_value value)
{
    struct node *node = parser_node(p, NODE_CONST, at);

    if (node != NULL) {
        node->u.constant = value;
    }
    return parser_done(p, node);
}

/* The digits of a number token as C reads them, with its sign. */
static const char *
number_text(struct parser *p, const struct token *t, bool is_negative, char to[512])
{
    struct kvs_view text = token_text(p, t);

    if (text.len > 500) {
        return NULL;
    }
    to[0] = '-';
    memcpy(to + is_negative, text.data, text.len);
    to[text.len + is_negative] = '\0';
    return to;
}

static struct node *parse_number(struct parser *p, uint32_t at, bool is_negative)
{
    const struct token *t = p->at++;
    char copy[512];
    const char *text = number_text(p, t, is_negative, copy);
    int base = text != NULL && strchr(text, 'x') != NULL ? 16 : 10;
    struct cel_value value;

    errno = 0;
    if (t->kind == TOKEN_INT) {
        value = cel_int(text == NULL ? 0 : strtoll(text, NULL, base));
    } else if (t->kind == TOKEN_UINT) {
        value = cel_uint(text == NULL ? 0 : strtoull(text, NULL, base));
    } else {
        value = cel_double(text == NULL ? 0 : strtod(text, NULL));
        if (errno == ERANGE && !isinf(value.u.real)) {
            errno = 0; /* too small is zero */
        }
    }
    if (text == NULL || errno != 0 || (t->kind == TOKEN_UINT && is_negative)) {
        return parser_fail(p, at,
                           t->kind == TOKEN_INT    ? "invalid int literal"
                           : t->kind == TOKEN_UINT ? "invalid uint literal"
                                                   : "invalid double literal");
    }
    return parser_constant(p, at, value);
}

static struct node *parse_text(struct parser *p)
{
    const struct token *t = p->at++;
    struct kvs_view text;
    int err = lexer_unquote(token_text(p, t), p->arena, &text);

    if (err == KVS_E_NOMEM) {
        p->no_memory = p->has_failed = true;
        return NULL;
    }
    if (err != 0) {
        return parser_fail(p, t->at, "unable to unescape string");
    }
    return parser_constant(p, t->at, t->kind == TOKEN_STRING ? cel_string(text) : cel_bytes(text));
}

/* ---- lists and maps ---- */

static struct node *group(struct parser *p,
                          enum node_kind kind,
                          uint32_t at,
                          struct node_list *list,
                          const uint8_t *optional)
{
    struct node *node = parser_node(p, kind, at);
    struct node_item *items = arena_calloc(p->arena, list->n + 1, sizeof *items);

    if (node == NULL || items == NULL) {
        p->no_memory = p->has_failed = true;
        return NULL;
    }
    for (size_t i = 0; i < list->n; i++) {
        items[i] = (struct node_item){list->nodes[i], optional != NULL && optional[i] != 0};
    }
    node->u.group.items = items;
    node->u.group.n_items = list->n;
    return parser_done(p, node);
}

/* One byte for each node of a list, whether it had a question mark. */
struct marks {
    uint8_t *marks;
    size_t capacity;
};

static void mark(struct parser *p, struct marks *m, size_t index, bool is_optional)
{
    if (index >= m->capacity) {
        size_t capacity = index * 2 + 8;
        uint8_t *marks = arena_calloc(p->arena, capacity, 1);

        if (marks == NULL) {
            p->no_memory = p->has_failed = true;
            return;
        }
        if (m->capacity > 0) {
            memcpy(marks, m->marks, m->capacity);
        }
        *m = (struct marks){marks, capacity};
    }
    m->marks[index] = is_optional;
}

static bool accept_optional(struct parser *p)
{
    uint32_t at = p->at->at;

    if (!accept(p, TOKEN_QUESTION)) {
        return false;
    }
    if ((p->features & CEL_OPTIONALS) == 0) {
        (void)parser_fail(p, at, "unsupported syntax '?'");
    }
    return true;
}

static struct node *parse_list(struct parser *p)
{
    uint32_t at = p->at++->at;
    struct node_list list = {0};
    struct marks marks = {0};

    while (!p->has_failed && p->at->kind != TOKEN_BRACKET_END && p->at->kind != TOKEN_COMMA) {
        mark(p, &marks, list.n, accept_optional(p));
        list_add(p, &list, parse_expr(p));
        if (!accept(p, TOKEN_COMMA)) {
            if (!p->has_failed && p->at->kind != TOKEN_BRACKET_END) {
                return unexpected(p, "mismatched input", "expecting {']', ','}");
            }
            break;
        }
        if (p->at->kind == TOKEN_BRACKET_END) {
            break;
        }
    }
    if (list.n == 0) {
        (void)accept(p, TOKEN_COMMA);
    }
    return expect(p, TOKEN_BRACKET_END, "']'") ? group(p, NODE_LIST, at, &list, marks.marks) : NULL;
}

/* The name of a field, as a constant. */
static struct node *parse_field(struct parser *p)
{
    const struct token *t = p->at;

    if (!accept(p, TOKEN_IDENT)) {
        return unexpected(p, "mismatched input", "expecting {'}', ',', IDENTIFIER}");
    }
    return parser_constant(p, t->at, cel_string(token_text(p, t)));
}

/* A map, or the members of a struct. */
static struct node *parse_map(struct parser *p, enum node_kind kind)
{
    uint32_t at = p->at++->at;
    struct node_list list = {0};
    struct marks marks = {0};

    while (!p->has_failed && p->at->kind != TOKEN_BRACE_END && p->at->kind != TOKEN_COMMA) {
        mark(p, &marks, list.n, accept_optional(p));
        list_add(p, &list, kind == NODE_MAP ? parse_expr(p) : parse_field(p));
        if (!expect(p, TOKEN_COLON, "':'")) {
            return NULL;
        }
        mark(p, &marks, list.n, false);
        list_add(p, &list, parse_expr(p));
        if (!accept(p, TOKEN_COMMA)) {
            if (!p->has_failed && p->at->kind != TOKEN_BRACE_END) {
                return unexpected(p, "mismatched input", "expecting {'}', ','}");
            }
            break;
        }
    }
    if (list.n == 0) {
        (void)accept(p, TOKEN_COMMA);
    }
    return expect(p, TOKEN_BRACE_END, "'}'") ? group(p, kind, at, &list, marks.marks) : NULL;
}

/* ---- names, calls and members ---- */

static bool is_reserved(struct kvs_view name)
{
    static const char *const reserved[] = {
        "as",  "break", "const",   "continue",  "else",   "for", "function", "if",    "import",
        "let", "loop",  "package", "namespace", "return", "var", "void",     "while",
    };

    return view_is_among(name, reserved, ARRAY_LEN(reserved));
}

/* The arguments of a call, behind its opening bracket. */
static struct node_list parse_args(struct parser *p)
{
    struct node_list args = {0};

    if (accept(p, TOKEN_PAREN_END)) {
        return args;
    }
    if (!p->has_failed && p->at->kind == TOKEN_END) {
        (void)unexpected(p, "mismatched input", "expecting {'[', '{', '(', ')', " BEGINNINGS);
    }
    do {
        list_add(p, &args, parse_expr(p));
    } while (accept(p, TOKEN_COMMA));
    (void)expect(p, TOKEN_PAREN_END, "')'");
    return args;
}

static struct node *finish_call(struct parser *p, struct kvs_view name, struct node *target)
{
    uint32_t at = p->at++->at;
    struct node_list args = parse_args(p);
    struct node *call = p->has_failed ? NULL : parser_call(p, at, name, target, args.nodes, args.n);

    return call == NULL ? NULL : macro_expand(p, call);
}

static struct node *parse_name(struct parser *p)
{
    uint32_t at = p->at->at;
    bool is_absolute = accept(p, TOKEN_DOT);
    const struct token *t = p->at;
    struct kvs_view name = token_text(p, t);
    struct node *node;

    if (!accept(p, TOKEN_IDENT)) {
        return unexpected(p, "mismatched input", "expecting IDENTIFIER");
    }
    if (is_reserved(name)) {
        if (!p->has_failed) {
            source_error(p->source, at, "reserved identifier: %.*s", (int)name.len,
                         (const char *)name.data);
        }
        p->has_failed = true;
        return NULL;
    }
    if (p->at->kind == TOKEN_PAREN) {
        return finish_call(p, name, NULL);
    }
    node = parser_node(p, NODE_IDENT, t->at);
    if (node != NULL) {
        node->u.ident.name = name;
        node->u.ident.is_absolute = is_absolute;
    }
    return parser_done(p, node);
}

static bool may_begin(enum token_kind kind)
{
    return (kind >= TOKEN_IDENT && kind <= TOKEN_NULL) || kind == TOKEN_BRACKET ||
           kind == TOKEN_BRACE || kind == TOKEN_PAREN || kind == TOKEN_DOT || kind == TOKEN_MINUS ||
           kind == TOKEN_NOT;
}

static struct node *parse_group(struct parser *p)
{
    struct node *node;

    p->at++;
    node = parse_expr(p);
    return expect(p, TOKEN_PAREN_END, "')'") ? node : NULL;
}

static struct node *parse_word(struct parser *p)
{
    const struct token *t = p->at++;

    return parser_constant(p, t->at,
                           t->kind == TOKEN_NULL ? cel_null() : cel_bool(t->kind == TOKEN_TRUE));
}

static struct node *parse_primary(struct parser *p)
{
    enum token_kind kind = p->at->kind;
    bool is_extra;

    if (is_number_token(kind)) {
        return parse_number(p, p->at->at, false);
    }
    if (kind == TOKEN_STRING || kind == TOKEN_BYTES) {
        return parse_text(p);
    }
    if (kind == TOKEN_TRUE || kind == TOKEN_FALSE || kind == TOKEN_NULL) {
        return parse_word(p);
    }
    if (kind == TOKEN_BRACKET) {
        return parse_list(p);
    }
    if (kind == TOKEN_BRACE) {
        return parse_map(p, NODE_MAP);
    }
    if (kind == TOKEN_PAREN) {
        return parse_group(p);
    }
    if (kind == TOKEN_DOT || kind == TOKEN_IDENT) {
        return parse_name(p);
    }
    is_extra = kind != TOKEN_END && may_begin(p->at[1].kind);
    return unexpected(p, is_extra ? "extraneous input" : "mismatched input",
                      "expecting {'[', '{', '(', " BEGINNINGS);
}

/* `operand.name`, `operand.?name` or `operand.name(...)`, behind the operand. */
static struct node *parse_select(struct parser *p, struct node *operand)
{
    uint32_t at = p->at++->at;
    bool is_optional = accept_optional(p);
    const struct token *t = p->at;
    struct kvs_view name = token_text(p, t);
    struct node *node;

    if (!accept(p, TOKEN_IDENT)) {
        if (t->kind >= TOKEN_TRUE && t->kind <= TOKEN_NULL) {
            return unexpected(p, "mismatched input", "expecting IDENTIFIER");
        }
        if (!p->has_failed) {
            source_error(p->source, t->at, "Syntax error: no viable alternative at input '.%.*s'",
                         (int)name.len, (const char *)name.data);
        }
        p->has_failed = true;
        return NULL;
    }
    if (!is_optional && p->at->kind == TOKEN_PAREN) {
        return finish_call(p, name, operand);
    }
    node = parser_node(p, NODE_SELECT, at);
    if (node != NULL) {
        node->u.select.operand = operand;
        node->u.select.field = name;
        node->u.select.is_optional = is_optional;
    }
    return parser_done(p, node);
}

static struct node *parse_index(struct parser *p, struct node *operand)
{
    uint32_t at = p->at++->at;
    bool is_optional = accept_optional(p);
    struct node *index = parse_expr(p);

    if (!expect(p, TOKEN_BRACKET_END, "']'")) {
        return NULL;
    }
    operand = call_two(p, at, is_optional ? "_[?_]" : "_[_]", operand, index);
    if (operand != NULL) {
        operand->u.call.is_index = true;
    }
    return operand;
}

/* "a.b.c" if a tree is nothing but names; empty otherwise. */
static struct kvs_view
type_name(struct parser *p, const struct node *node, const struct token *first)
{
    const struct token *last = p->at - 1;

    for (; node->kind == NODE_SELECT; node = node->u.select.operand) {
        if (node->u.select.is_optional || node->u.select.is_test) {
            return (struct kvs_view){0};
        }
    }
    if (node->kind != NODE_IDENT) {
        return (struct kvs_view){0};
    }
    return view_make((const char *)p->source->text.data + first->at,
                     last->at + last->len - first->at);
}

/* A type's name, then its members in braces. */
static struct node *parse_struct(struct parser *p, struct kvs_view name)
{
    struct node *node = parse_map(p, NODE_STRUCT);

    if (node != NULL) {
        node->u.group.name = name;
    }
    return node;
}

static struct node *parse_member(struct parser *p, struct node *node, const struct token *first)
{
    while (node != NULL && !p->has_failed) {
        struct kvs_view name;

        if (p->at->kind == TOKEN_DOT) {
            node = parse_select(p, node);
        } else if (p->at->kind == TOKEN_BRACKET) {
            node = parse_index(p, node);
        } else if (p->at->kind == TOKEN_BRACE && first->kind != TOKEN_PAREN &&
                   (name = type_name(p, node, first)).len > 0) {
            node = parse_struct(p, name);
        } else {
            break;
        }
    }
    return node;
}

/* ---- operators ---- */

/* A value with its members. The sign before a number is part of it. */
static struct node *parse_operand(struct parser *p)
{
    const struct token *first = p->at;

    if (first->kind == TOKEN_MINUS && is_number_token(first[1].kind)) {
        p->at++;
        return parse_member(p, parse_number(p, first->at, true), first);
    }
    return parse_member(p, parse_primary(p), first);
}

/* Any number of one sign: two of them are none. */
static struct node *parse_signs(struct parser *p, enum token_kind kind, const char *name)
{
    uint32_t at = p->at->at;
    size_t n = 0;
    struct node **args;

    while (accept(p, kind)) {
        n++;
    }
    args = arena_alloc(p->arena, sizeof(struct node *));
    if (args == NULL) {
        p->no_memory = p->has_failed = true;
        return NULL;
    }
    args[0] = parse_operand(p);
    if (args[0] == NULL || n % 2 == 0) {
        return args[0];
    }
    return parser_call(p, at, view_str(name), NULL, args, 1);
}

static struct node *parse_unary(struct parser *p)
{
    if (p->at->kind == TOKEN_NOT) {
        return parse_signs(p, TOKEN_NOT, "!_");
    }
    if (p->at->kind == TOKEN_MINUS && !is_number_token(p->at[1].kind)) {
        return parse_signs(p, TOKEN_MINUS, "-_");
    }
    return parse_operand(p);
}

static const struct {
    enum token_kind kind;
    int rank; /* binds tighter */
    const char *name;
} operators[] = {
    {TOKEN_LESS, 1, "_<_"},    {TOKEN_LESS_EQUALS, 1, "_<=_"},
    {TOKEN_GREATER, 1, "_>_"}, {TOKEN_GREATER_EQUALS, 1, "_>=_"},
    {TOKEN_EQUALS, 1, "_==_"}, {TOKEN_NOT_EQUALS, 1, "_!=_"},
    {TOKEN_IN, 1, "@in"},      {TOKEN_PLUS, 2, "_+_"},
    {TOKEN_MINUS, 2, "_-_"},   {TOKEN_STAR, 3, "_*_"},
    {TOKEN_SLASH, 3, "_/_"},   {TOKEN_PERCENT, 3, "_%_"},
};

/* Operators of `rank` and tighter ones, from left to right. */
static struct node *parse_binary(struct parser *p, int rank)
{
    struct node *node = rank > 3 ? parse_unary(p) : parse_binary(p, rank + 1);

    while (rank <= 3 && node != NULL) {
        const char *name = NULL;
        uint32_t at = p->at->at;

        for (size_t i = 0; i < ARRAY_LEN(operators); i++) {
            if (operators[i].rank == rank && operators[i].kind == p->at->kind) {
                name = operators[i].name;
            }
        }
        if (name == NULL) {
            break;
        }
        p->at++;
        node = call_two(p, at, name, node, parse_binary(p, rank + 1));
    }
    return node;
}

/* Terms between `&&`, or terms of those between `||`: any number is one node. */
static struct node *parse_logic(struct parser *p, enum token_kind kind)
{
    struct node *node = kind == TOKEN_OR ? parse_logic(p, TOKEN_AND) : parse_binary(p, 1);
    struct node_list terms = {0};
    uint32_t at = p->at->at;

    if (node == NULL || p->at->kind != kind) {
        return node;
    }
    list_add(p, &terms, node);
    while (accept(p, kind)) {
        list_add(p, &terms, kind == TOKEN_OR ? parse_logic(p, TOKEN_AND) : parse_binary(p, 1));
    }
    node = parser_node(p, kind == TOKEN_OR ? NODE_OR : NODE_AND, at);
    if (node != NULL) {
        node->u.logic.terms = terms.nodes;
        node->u.logic.n_terms = terms.n;
    }
    return parser_done(p, node);
}

static struct node *parse_choice(struct parser *p, struct node *condition)
{
    uint32_t at = p->at++->at;
    struct node_list terms = {0};
    struct node *node;

    list_add(p, &terms, condition);
    list_add(p, &terms, parse_logic(p, TOKEN_OR));
    if (!expect(p, TOKEN_COLON, "':'")) {
        return NULL;
    }
    list_add(p, &terms, parse_expr(p));
    node = parser_node(p, NODE_CHOICE, at);
    if (node != NULL) {
        node->u.logic.terms = terms.nodes;
        node->u.logic.n_terms = terms.n;
    }
    return parser_done(p, node);
}

static struct node *parse_expr(struct parser *p)
{
    struct node *node;

    if (p->has_failed) {
        return NULL;
    }
    if (++p->depth > PARSER_DEPTH_MAX) {
        return parser_fail(p, SOURCE_WHOLE, "expression recursion limit exceeded: 250");
    }
    node = parse_logic(p, TOKEN_OR);
    if (node != NULL && p->at->kind == TOKEN_QUESTION) {
        node = parse_choice(p, node);
    }
    p->depth--;
    return p->has_failed ? NULL : node;
}

struct node *parser_read(struct parser *p)
{
    size_t n_points = utf8_len(p->source->text);
    struct node *node;

    if (n_points > PARSER_POINTS_MAX) {
        source_error(p->source, SOURCE_WHOLE,
                     "expression code point size exceeds limit: size: %zu, limit %d", n_points,
                     PARSER_POINTS_MAX);
        return NULL;
    }
    p->at = lexer_read(p->source, p->arena);
    if (p->at == NULL) {
        p->no_memory = true;
        return NULL;
    }
    node = parse_expr(p);
    if (node != NULL && p->at->kind != TOKEN_END) {
        return unexpected(p, "extraneous input", "expecting <EOF>");
    }
    return node;
}
