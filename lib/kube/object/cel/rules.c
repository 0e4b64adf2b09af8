/* Compiles rules, and rejects those that are invalid or may cost too much. */
#include "kube/object/cel/rules.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "kube/object/cel/environment.h"
#include "kube/object/cel/field_path.h"
#include "kube/object/cel/rules_int.h"
#include "kube/object/cel/schema.h"
#include "kube/object/cel/schema_int.h"
#include "kube/object/custom/rules.h"
#include "kube/object/json/source.h"
#include "kube/object/text/quote.h"
#include "kvstore/err.h"

/* Limits of estimated cost: for all runs of one rule on an object, and for all rules. */
#define RULE_COST_MAX   UINT64_C(10000000)
#define SCHEMA_COST_MAX UINT64_C(100000000)

enum { DEAREST_MAX = 4 };

/* An expression that uses a large part of a schema's cost limit. */
struct dear {
    const char *path;
    uint64_t cost;
};

struct compiler {
    struct kube_cel_rules *rules;
    struct kube_errors *errors;
    uint64_t total;                       /* estimated cost of all */
    struct dear dearest[DEAREST_MAX + 1]; /* costliest first; one spare slot */
    size_t n_dearest;
    unsigned minor;
    bool no_memory;
};

/* The compiler's position: how many values an object may have there, and whether their old values
 * can be found. */
struct place {
    const struct kube_path *path;
    uint64_t most;                 /* UINT64_MAX: an enclosing list or map has no limit */
    const struct kube_path *alone; /* the enclosing list, if its old items cannot be found */
    bool is_root;
};

static void *keep(struct compiler *c, size_t size)
{
    void *memory = arena_calloc(&c->rules->arena, 1, size);

    c->no_memory = c->no_memory || memory == NULL;
    return memory;
}

/* ---- messages ---- */

/* As Go prints the rule's struct. */
static void refuse(struct compiler *c,
                   const struct rule *rule,
                   const struct kube_path *path,
                   const char *member,
                   const char *why)
{
    struct kube_path at = kube_path_child(path, member);
    BUF(value);

    buf_append_str(&value, "apiextensions.ValidationRule{Rule:");
    kube_quote(&value, rule->text);
    buf_append_str(&value, ", Message:");
    kube_quote(&value, rule->message);
    buf_append_str(&value, ", MessageExpression:");
    kube_quote(&value, rule->message_text);
    buf_append_str(&value, ", Reason:(*apiextensions.FieldValueErrorReason)(nil), FieldPath:");
    kube_quote(&value, rule->field_path);
    buf_append_str(&value, ", OptionalOldSelf:(*bool)(nil)}");
    if (value.failed) {
        c->no_memory = true;
    } else {
        kube_errors_invalid(c->errors, &at, kube_bad_text(buf_view(&value)), why);
    }
}

static void refuse_cost(struct compiler *c,
                        const struct kube_path *path,
                        const char *what,
                        uint64_t cost,
                        uint64_t limit)
{
    double factor = (double)cost / (double)limit;
    char times[40] = "more than 100x";
    char why[300];

    if (factor <= 100) {
        (void)snprintf(times, sizeof times, factor < 1.5 ? "%fx" : "%.1fx", factor);
    }
    (void)snprintf(
        why, sizeof why,
        "%s exceeds budget by factor of %s (try simplifying the rule, or adding maxItems, "
        "maxProperties, and maxLength where arrays, maps, and strings are declared)",
        what, times);
    kube_errors_forbidden(c->errors, path, why);
}

/* Adds an estimated cost to the total, and checks it against the limit for one rule. */
static void
charge(struct compiler *c, const struct kube_path *path, const char *what, uint64_t cost)
{
    size_t at = c->n_dearest;
    BUF(text);

    c->total = cost > UINT64_MAX - c->total ? UINT64_MAX : c->total + cost;
    if (cost > RULE_COST_MAX) {
        refuse_cost(c, path, what, cost, RULE_COST_MAX);
    }
    if (cost < SCHEMA_COST_MAX / 100) {
        return;
    }
    kube_path_print(path, &text);
    for (; at > 0 && c->dearest[at - 1].cost < cost; at--) {
        c->dearest[at] = c->dearest[at - 1];
    }
    c->dearest[at] = (struct dear){
        text.failed ? NULL : arena_strndup(&c->rules->arena, (char *)text.data, text.len), cost};
    c->no_memory = c->no_memory || text.failed || c->dearest[at].path == NULL;
    c->n_dearest += c->n_dearest < DEAREST_MAX ? 1 : 0;
}

static void refuse_total(struct compiler *c, const struct kube_path *path)
{
    for (size_t i = 0; i < c->n_dearest; i++) {
        struct kube_path at = kube_path_root(c->dearest[i].path);

        kube_errors_forbidden(
            c->errors, &at,
            "contributed to estimated rule cost total exceeding cost limit for entire "
            "OpenAPIv3 schema");
    }
    refuse_cost(c, path,
                "x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema",
                c->total, SCHEMA_COST_MAX);
}

/* ---- expressions ---- */

static uint64_t multiply(uint64_t a, uint64_t b)
{
    uint64_t product;

    return __builtin_mul_overflow(a, b, &product) ? UINT64_MAX : product;
}

/* The cost times the number of values that the schema allows, or else that fit into a request. */
static uint64_t
cost_of(const struct cel_program *p, const struct kube_node *node, const struct place *at)
{
    uint64_t times =
        at->most != UINT64_MAX ? at->most : SCHEMA_REQUEST_MAX / (schema_size_min(node) + 1);

    return multiply(cel_program_cost(p).max, times);
}

/* NULL, with the reason in `ret_error`, if an expression is invalid or of another type. */
static struct cel_program *compile(struct compiler *c,
                                   const struct cel_env *env,
                                   struct kvs_view text,
                                   enum cel_type_kind type,
                                   const char *mistyped,
                                   const char **ret_error)
{
    struct cel_program *program = NULL;
    BUF(why);
    int err;

    buf_append_str(&why, "compilation failed: ");
    err = cel_compile(env, text, CEL_ESTIMATED, &program, &why);
    if (err == KVS_E_NOMEM || why.failed) {
        c->no_memory = true;
    } else if (err != 0) {
        *ret_error = arena_strndup(&c->rules->arena, (char *)why.data, why.len);
    } else if (cel_program_type(program)->kind != type) {
        *ret_error = mistyped;
        cel_program_free(program);
        program = NULL;
    }
    return program;
}

static void compile_message(struct compiler *c,
                            const struct cel_env *env,
                            struct rule *rule,
                            const struct kube_path *path)
{
    struct kube_path at = kube_path_child(path, "messageExpression");
    const char *error = NULL;
    char why[1100];

    if (rule->message_text.len == 0) {
        return;
    }
    rule->message_program =
        compile(c, env, rule->message_text, CEL_TYPE_STRING, "must evaluate to a string", &error);
    if (error != NULL) {
        (void)snprintf(why, sizeof why, "messageExpression %s", error);
        refuse(c, rule, path, "messageExpression", why);
    } else if (rule->message_program != NULL) {
        charge(c, &at, "estimated messageExpression cost",
               cel_program_cost(rule->message_program).max);
    }
}

/* Transition rules are allowed only where old values can be found. */
static void check_comparing(struct compiler *c,
                            const struct rule *rule,
                            const struct kube_path *path,
                            const struct place *place)
{
    struct kube_path at = kube_path_child(path, "rule");
    struct kube_path option = kube_path_child(path, "optionalOldSelf");
    BUF(why);

    if (!rule->is_transition && rule->has_option) {
        kube_errors_invalid(c->errors, &option, kube_bad_bool(rule->takes_no_old),
                            "may not be set if oldSelf is not used in rule");
    }
    if (!rule->is_transition || place->alone == NULL) {
        return;
    }
    buf_append_str(&why,
                   "oldSelf cannot be used on the uncorrelatable portion of the schema within ");
    kube_path_print(place->alone, &why);
    buf_append_u8(&why, 0);
    kube_errors_invalid(c->errors, &at, kube_bad_string(rule->text),
                        why.failed ? "" : (char *)why.data);
    c->no_memory = c->no_memory || why.failed;
}

static void compile_field_path(struct compiler *c,
                               const struct kube_node *node,
                               struct rule *rule,
                               const struct kube_path *path)
{
    struct kube_path at = kube_path_child(path, "fieldPath");
    BUF(place);

    if (!kube_cel_field_path(node, rule->field_path, &place)) {
        kube_errors_invalid(c->errors, &at, kube_bad_string(rule->field_path),
                            "fieldPath must be a valid path");
    } else if (place.failed || (place.len > 0 && arena_copy(&c->rules->arena, buf_view(&place),
                                                            &rule->place) != 0)) {
        c->no_memory = true;
    }
}

static void compile_rule(struct compiler *c,
                         const struct rule_node *node,
                         yyjson_val *source,
                         struct rule *rule,
                         const struct kube_path *path,
                         const struct place *place)
{
    struct kube_path at = kube_path_child(path, "rule");
    const struct cel_env *env;

    rule->text = kube_source_get_text(source, "rule");
    rule->message = kube_source_get_text(source, "message");
    rule->message_text = kube_source_get_text(source, "messageExpression");
    rule->reason = kube_source_get_text(source, "reason");
    rule->field_path = kube_source_get_text(source, "fieldPath");
    rule->has_option = yyjson_is_bool(yyjson_obj_get(source, "optionalOldSelf"));
    rule->takes_no_old = yyjson_is_true(yyjson_obj_get(source, "optionalOldSelf"));
    compile_field_path(c, node->node, rule, path);
    env = rule->takes_no_old ? node->optional_env : node->env;
    rule->program = compile(c, env, rule->text, CEL_TYPE_BOOL,
                            "cel expression must evaluate to a bool", &rule->error);
    if (rule->program == NULL) {
        if (rule->error != NULL) {
            refuse(c, rule, path, "rule", rule->error);
        }
        check_comparing(c, rule, path, place);
        return;
    }
    rule->is_transition = cel_program_uses(rule->program, RULE_OLD_SELF);
    charge(c, &at, "estimated rule cost", cost_of(rule->program, node->node, place));
    compile_message(c, env, rule, path);
    check_comparing(c, rule, path, place);
}

/* The variables of a node's rules. */
static struct cel_env *
make_env(struct compiler *c, const struct cel_type *self, const struct cel_type *old)
{
    struct cel_env *env = cel_env_new(c->rules->common, 0);

    if (env == NULL || cel_env_add_variable(env, "self", self) != 0 ||
        cel_env_add_variable(env, "oldSelf", old) != 0) {
        c->no_memory = true;
    }
    return env;
}

static void
compile_own(struct compiler *c, struct rule_node *r, yyjson_val *sources, const struct place *place)
{
    struct kube_path in = kube_path_child(place->path, "x-kubernetes-validations");
    bool no_memory = false;
    const struct cel_type *self =
        kube_cel_type(r->node, place->is_root || (r->node->flags & KUBE_NODE_EMBEDDED) != 0,
                      c->minor, &c->rules->arena, &no_memory);
    const struct cel_type *old;
    yyjson_val *source;
    size_t i;
    size_t n;

    c->no_memory = c->no_memory || no_memory;
    if (self == NULL) {
        kube_errors_invalid(c->errors, &in, kube_bad_omitted(),
                            "rules cannot be used where the schema has no type");
        return;
    }
    old = cel_type_make(&c->rules->arena, CEL_TYPE_OPTIONAL, self);
    r->env = make_env(c, self, self);
    r->optional_env = make_env(c, self, old);
    r->rules = keep(c, yyjson_arr_size(sources) * sizeof *r->rules);
    if (c->no_memory) {
        return;
    }
    yyjson_arr_foreach(sources, i, n, source)
    {
        struct kube_path at = kube_path_index(&in, i);

        compile_rule(c, r, source, &r->rules[r->n_rules++], &at, place);
    }
}

/* ---- the tree ---- */

static struct rule_node *
compile_node(struct compiler *c, const struct kube_node *node, const struct place *place);

/* Compiles the items of a list or the values of a map; `said` limits their number. */
static struct rule_node *compile_many(struct compiler *c,
                                      const struct kube_node *of,
                                      const char *name,
                                      int64_t said,
                                      const struct kube_path *alone,
                                      const struct place *place)
{
    struct kube_path path = kube_path_child(place->path, name);
    struct place below = {.path = &path,
                          .most = said == INT64_MAX || place->most == UINT64_MAX
                                      ? UINT64_MAX
                                      : multiply(place->most, said < 0 ? 0 : (uint64_t)said),
                          .alone = alone};

    return of == NULL ? NULL : compile_node(c, of, &below);
}

static void compile_members(struct compiler *c, struct rule_node *r, const struct place *place)
{
    struct kube_path in = kube_path_child(place->path, "properties");

    r->members = keep(c, (r->node->n_members + 1) * sizeof *r->members);
    for (size_t i = 0; i < r->node->n_members && !c->no_memory; i++) {
        const struct kube_node_member *m = &r->node->members[i];
        struct kube_path path = kube_path_key(&in, m->name);
        struct place below = {.path = &path,
                              .most = place->most,
                              .alone = r->node->list_type == KUBE_LIST_ATOMIC ? place->path
                                                                              : place->alone};
        struct rule_node *rules = compile_node(c, &m->node, &below);

        if (rules != NULL) {
            r->members[r->n_members++] = (struct rule_member){m->name, rules};
        }
    }
}

/* Records a node, so that its programs and environments are freed later. */
static void remember(struct compiler *c, struct rule_node *r)
{
    struct kube_cel_rules *rules = c->rules;

    if (rules->n_all == rules->all_max) {
        size_t max = rules->all_max * 2 + 8;
        struct rule_node **all = keep(c, max * sizeof(struct rule_node *));

        if (all == NULL) {
            return;
        }
        if (rules->n_all > 0) {
            memcpy(all, rules->all, rules->n_all * sizeof(struct rule_node *));
        }
        rules->all = all;
        rules->all_max = max;
    }
    rules->all[rules->n_all++] = r;
}

/* NULL if there are no rules here and below. */
static struct rule_node *
compile_node(struct compiler *c, const struct kube_node *node, const struct place *place)
{
    static const struct kube_node_rules unlimited = {.items_max = INT64_MAX,
                                                     .members_max = INT64_MAX};
    const struct kube_node_rules *limits = node->rules != NULL ? node->rules : &unlimited;
    yyjson_val *sources = yyjson_obj_get(node->source, "x-kubernetes-validations");
    struct rule_node *r = keep(c, sizeof *r);

    if (r == NULL) {
        return NULL;
    }
    r->node = node;
    compile_members(c, r, place);
    r->values = compile_many(c, node->values, "additionalProperties", limits->members_max,
                             place->alone, place);
    r->items = compile_many(c, node->items, "items", limits->items_max,
                            node->list_type == KUBE_LIST_MAP ? place->alone : place->path, place);
    if (yyjson_arr_size(sources) > 0) {
        remember(c, r);
    }
    if (yyjson_arr_size(sources) > 0 && !c->no_memory) {
        compile_own(c, r, sources, place);
    }
    return r->n_rules > 0 || r->items != NULL || r->values != NULL || r->n_members > 0 ? r : NULL;
}

int kube_cel_rules_new(const struct kube_structural *schema,
                       const struct kube_path *path,
                       unsigned minor,
                       struct kube_errors *errors,
                       struct kube_cel_rules **ret_rules)
{
    struct kube_cel_rules *rules = kvs_calloc(1, sizeof *rules);
    struct kube_errors ignored;
    struct compiler c = {
        .rules = rules, .errors = errors == NULL ? &ignored : errors, .minor = minor};
    struct place place = {.path = path, .most = 1, .is_root = true};

    *ret_rules = NULL;
    if (rules == NULL) {
        return KVS_E_NOMEM;
    }
    kube_errors_init(&ignored);
    rules->minor = minor;
    rules->common = errors != NULL ? kube_cel_env_new_strict(minor) : kube_cel_env_new();
    c.no_memory = rules->common == NULL;
    if (!c.no_memory) {
        rules->root = compile_node(&c, kube_structural_root(schema), &place);
    }
    if (c.total > SCHEMA_COST_MAX && !c.no_memory) {
        refuse_total(&c, path);
    }
    kube_errors_fini(&ignored);
    if (c.no_memory || rules->root == NULL) {
        kube_cel_rules_free(rules);
        return c.no_memory ? KVS_E_NOMEM : 0;
    }
    *ret_rules = rules;
    return 0;
}

void kube_cel_rules_free(struct kube_cel_rules *rules)
{
    if (rules == NULL) {
        return;
    }
    for (size_t i = 0; i < rules->n_all; i++) {
        struct rule_node *r = rules->all[i];

        for (size_t at = 0; at < r->n_rules; at++) {
            cel_program_free(r->rules[at].program);
            cel_program_free(r->rules[at].message_program);
        }
        cel_env_free(r->env);
        cel_env_free(r->optional_env);
    }
    cel_env_free(rules->common);
    arena_fini(&rules->arena);
    kvs_free(rules);
}
