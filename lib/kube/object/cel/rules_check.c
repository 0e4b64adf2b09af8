/* Runs the rules of a schema for an object, from its root down. */
#include <string.h>

#include "base/view.h"
#include "kube/object/cel/environment.h"
#include "kube/object/cel/rules_int.h"
#include "kube/object/cel/schema.h"
#include "kube/object/cel/value.h"
#include "kube/object/json/list_index.h"
#include "kube/object/json/tree.h"

enum {
    RUN_BYTES_MAX = 64 << 20, /* of memory, for one rule */
    MESSAGE_MAX = 5 << 10,
};

struct check {
    struct kube_errors *errors;
    struct kube_errors *unchanged; /* for rules that unchanged values break; NULL: not wanted */
    uint64_t budget;               /* of costs, for all rules */
    bool is_trial;                 /* the budget also stops a rule that is running */
    bool is_over;                  /* nothing further is run */
    unsigned minor;
    struct arena arena;
};

/* A value and its old value, NULL if that is unknown. */
struct pair {
    yyjson_mut_val *now;
    yyjson_mut_val *old;
    bool is_same; /* it, or a value that contains it, is unchanged */
};

/* ---- messages ---- */

static struct kvs_view rule_name(const struct rule *rule)
{
    return view_trim_space(rule->message.len > 0 ? rule->message : rule->text);
}

/* Errors show the type of the value, not the value. */
static struct kube_bad_value shown(const struct kube_node *node)
{
    static const char *const names[] = {
        [KUBE_NODE_ANY] = "",
        [KUBE_NODE_OBJECT] = "object",
        [KUBE_NODE_ARRAY] = "array",
        [KUBE_NODE_STRING] = "string",
        [KUBE_NODE_INTEGER] = "integer",
        [KUBE_NODE_NUMBER] = "number",
        [KUBE_NODE_BOOLEAN] = "boolean",
    };

    return kube_bad_string(view_str(names[node->type]));
}

static void say(struct check *c,
                const struct rule_node *r,
                const struct kube_path *path,
                const char *before,
                struct kvs_view what,
                const char *after,
                struct kvs_view rule)
{
    BUF(text);

    buf_append_str(&text, before);
    buf_append_view(&text, what);
    buf_append_str(&text, after);
    buf_append_view(&text, rule);
    buf_append_u8(&text, 0);
    kube_errors_invalid(c->errors, path, shown(r->node), text.failed ? "" : (char *)text.data);
    c->errors->failed = c->errors->failed || text.failed;
}

static void run_out(struct check *c, const struct rule_node *r, const struct kube_path *path)
{
    kube_errors_invalid(
        c->errors, path, shown(r->node),
        "validation failed due to running out of cost budget, no further validation "
        "rules will be run");
    c->is_over = true;
}

/* ---- one rule ---- */

/* Runs an expression and takes its cost from the budget. */
static struct cel_value
evaluate(struct check *c, const struct cel_program *program, struct cel_run *run)
{
    struct cel_value value = cel_eval(program, run);

    if (run->cost > c->budget) {
        c->is_over = true;
    }
    c->budget -= run->cost > c->budget ? c->budget : run->cost;
    return value;
}

static void say_error(struct check *c,
                      const struct rule_node *r,
                      const struct rule *rule,
                      const struct kube_path *path,
                      const struct cel_run *run,
                      struct kvs_view error)
{
    if (run->is_over) {
        say(c, r, path, "'", error,
            "': no further validation rules will be run due to call cost exceeds limit for rule: ",
            rule_name(rule));
        c->is_over = true;
    } else if (view_equal_str(error, "no such overload")) {
        say(c, r, path, "'", error,
            "': call arguments did not match a supported operator, function or macro signature for "
            "rule: ",
            rule_name(rule));
    } else {
        say(c, r, path, "", error, " evaluating rule: ", rule_name(rule));
    }
}

/* The result of the message expression if it is one non-empty line; else the rule's message. */
static struct kvs_view
message(struct check *c, const struct rule *rule, struct cel_run *run, struct buf *out)
{
    struct cel_value value = cel_null();

    if (rule->message_program != NULL) {
        value = evaluate(c, rule->message_program, run);
    }
    if (value.kind == CEL_STRING) {
        struct kvs_view text = view_trim_space(value.u.text);

        if (text.len > 0 && text.len <= MESSAGE_MAX && memchr(text.data, '\n', text.len) == NULL) {
            return text;
        }
    }
    if (rule->message.len > 0) {
        return view_trim_space(rule->message);
    }
    buf_append_str(out, "failed rule: ");
    buf_append_view(out, view_trim_space(rule->text));
    return buf_view(out);
}

static void broken(struct check *c,
                   struct kube_errors *errors,
                   const struct rule_node *r,
                   const struct rule *rule,
                   const struct kube_path *path,
                   struct kvs_view why)
{
    char *text = why.data == NULL ? NULL : arena_strndup(&c->arena, why.data, why.len);
    struct kube_path at;
    const struct kube_path *place = rule->place.len > 0 ? &at : path;
    BUF(whole);

    if (path != NULL) {
        kube_path_print(path, &whole);
    }
    buf_append_view(&whole, rule->place);
    at = (struct kube_path){.name = buf_view(&whole)};
    if (path == NULL && whole.len > 0 && whole.data[0] == '.') {
        at.name = view_make(whole.data + 1, whole.len - 1);
    }
    if (text == NULL || whole.failed) {
        errors->failed = true;
    } else if (view_equal_str(rule->reason, "FieldValueForbidden")) {
        kube_errors_forbidden(errors, place, text);
    } else if (view_equal_str(rule->reason, "FieldValueRequired")) {
        kube_errors_required(errors, place, text);
    } else if (view_equal_str(rule->reason, "FieldValueDuplicate")) {
        kube_errors_duplicate(errors, place, shown(r->node));
    } else {
        kube_errors_invalid(errors, place, shown(r->node), text);
    }
}

static void check_rule(struct check *c,
                       const struct rule_node *r,
                       const struct rule *rule,
                       const struct pair *pair,
                       const struct kube_path *path)
{
    struct kube_cel_run typed = {
        .run = {.arena = &c->arena,
                .cost_max = c->is_trial ? c->budget + 1 : KUBE_CEL_CALL_COST_MAX},
        .minor = c->minor};
    struct cel_run *run = &typed.run;
    struct kube_errors *errors = rule->is_transition || !pair->is_same ? c->errors : c->unchanged;
    struct cel_value variables[RULE_VARIABLES];
    struct cel_value old = cel_null();
    struct cel_value value;
    struct buf text;

    variables[RULE_SELF] = kube_cel_typed(run, r->node, pair->now);
    if (pair->old != NULL) {
        old = kube_cel_typed(run, r->node, pair->old);
    }
    variables[RULE_OLD_SELF] =
        rule->takes_no_old ? cel_optional(pair->old == NULL ? NULL : &old) : old;
    run->variables = variables;
    value = evaluate(c, rule->program, run);
    if (cel_is_error(&value)) {
        say_error(c, r, rule, path, run, value.u.text);
    } else if (c->is_over) {
        run_out(c, r, path);
    } else if (!value.u.boolean && errors != NULL) {
        buf_init(&text);
        broken(c, errors, r, rule, path, message(c, rule, run, &text));
        buf_fini(&text);
    }
    arena_reset(&c->arena);
}

static void check_own(struct check *c,
                      const struct rule_node *r,
                      const struct pair *pair,
                      const struct kube_path *path)
{
    for (size_t i = 0; i < r->n_rules && !c->is_over; i++) {
        const struct rule *rule = &r->rules[i];

        if (rule->program == NULL) {
            say(c, r, path,
                "rule compile error: ", view_str(rule->error == NULL ? "" : rule->error), "",
                VIEW_LITERAL(""));
        } else if (!rule->is_transition || pair->old != NULL || rule->takes_no_old) {
            check_rule(c, r, rule, pair, path);
        }
    }
}

/* ---- the tree ---- */

static void check_value(struct check *c,
                        const struct rule_node *r,
                        struct pair pair,
                        const struct kube_path *path);

/* Old items are found by their keys, which only lists of type map have. */
static void check_items(struct check *c,
                        const struct rule_node *r,
                        const struct pair *pair,
                        const struct kube_path *path)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(pair->now);
    struct kube_list_index old;
    yyjson_mut_val *item;

    kube_list_index_init(&old, r->node->list_type == KUBE_LIST_MAP ? pair->old : NULL,
                         r->node->list_keys);
    for (size_t i = 0; !c->is_over && (item = yyjson_mut_arr_iter_next(&it)) != NULL; i++) {
        struct kube_path at = kube_path_index(path, i);

        check_value(c, r->items,
                    (struct pair){item, kube_list_index_find(&old, item), pair->is_same}, &at);
    }
    kube_list_index_fini(&old);
}

static void check_map_values(struct check *c,
                             const struct rule_node *r,
                             const struct pair *pair,
                             const struct kube_path *path)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(pair->now);
    struct kube_tree_index old;
    yyjson_mut_val *key;

    if (kube_tree_index_init(&old, pair->old) != 0) {
        c->errors->failed = true;
        return;
    }
    while (!c->is_over && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        struct kube_path at = kube_path_key(path, kube_json_str(key));
        const struct kube_tree_slot *was = kube_tree_index_find(&old, at.name);

        check_value(c, r->values,
                    (struct pair){yyjson_mut_obj_iter_get_val(key),
                                  was == NULL ? NULL : kube_tree_slot_value(was), pair->is_same},
                    &at);
    }
    kube_tree_index_fini(&old);
}

static void check_members(struct check *c,
                          const struct rule_node *r,
                          const struct pair *pair,
                          const struct kube_path *path)
{
    for (size_t i = 0; i < r->n_members && !c->is_over; i++) {
        struct kube_path at = {.parent = path, .name = r->members[i].name};

        check_value(c, r->members[i].rules,
                    (struct pair){kube_json_get_view(pair->now, at.name),
                                  kube_json_get_view(pair->old, at.name), pair->is_same},
                    &at);
    }
    if (r->values != NULL) {
        check_map_values(c, r, pair, path);
    }
}

static void check_value(struct check *c,
                        const struct rule_node *r,
                        struct pair pair,
                        const struct kube_path *path)
{
    if (!kube_json_is_set(pair.now)) {
        return; /* The parent's rules decide whether it may be absent. */
    }
    if (!kube_json_is_set(pair.old)) {
        pair.old = NULL;
    }
    pair.is_same = pair.is_same || (pair.old != NULL && kube_json_equal(pair.now, pair.old));
    check_own(c, r, &pair, path);
    if (r->items != NULL && yyjson_mut_is_arr(pair.now)) {
        check_items(c, r, &pair, path);
    }
    if (yyjson_mut_is_obj(pair.now)) {
        check_members(c, r, &pair, path);
    }
}

void kube_cel_rules_check(const struct kube_cel_rules *rules,
                          yyjson_mut_val *object,
                          yyjson_mut_val *old,
                          struct kube_errors *errors,
                          struct kube_errors *unchanged)
{
    struct check c = {.errors = errors,
                      .unchanged = unchanged,
                      .budget = KUBE_CEL_OBJECT_COST_MAX,
                      .minor = rules->minor};

    arena_init(&c.arena, RUN_BYTES_MAX);
    check_value(&c, rules->root, (struct pair){object, old, false}, NULL);
    arena_fini(&c.arena);
}

bool kube_cel_rules_try(const struct kube_cel_rules *rules,
                        yyjson_mut_val *object,
                        yyjson_mut_val *old,
                        uint64_t cost_max,
                        struct kube_errors *errors,
                        struct kube_errors *unchanged)
{
    struct check c = {.errors = errors,
                      .unchanged = unchanged,
                      .budget = cost_max,
                      .is_trial = true,
                      .minor = rules->minor};

    arena_init(&c.arena, RUN_BYTES_MAX);
    check_value(&c, rules->root, (struct pair){object, old, false}, NULL);
    arena_fini(&c.arena);
    return !c.is_over;
}

/* ---- defaults ---- */

static void check_default(struct check *c, const struct rule_node *r, const struct kube_path *path)
{
    struct kube_path at = kube_path_child(path, "default");
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *value = doc == NULL ? NULL : yyjson_val_mut_copy(doc, r->node->default_value);
    size_t before = c->errors->count;

    if (value == NULL) {
        c->errors->failed = true;
    } else {
        check_value(c, r, (struct pair){value, NULL, false}, &at);
    }
    if (c->errors->count == before) { /* for transition rules */
        check_value(c, r, (struct pair){value, value, false}, &at);
    }
    yyjson_mut_doc_free(doc);
}

/* Kubernetes does not look below additionalProperties. */
static void check_defaults(struct check *c, const struct rule_node *r, const struct kube_path *path)
{
    struct kube_path items = kube_path_child(path, "items");
    struct kube_path in = kube_path_child(path, "properties");

    if (r->node->default_value != NULL) {
        check_default(c, r, path);
    }
    if (r->items != NULL) {
        check_defaults(c, r->items, &items);
    }
    for (size_t i = 0; i < r->n_members && !c->is_over; i++) {
        struct kube_path at = kube_path_key(&in, r->members[i].name);

        check_defaults(c, r->members[i].rules, &at);
    }
}

void kube_cel_rules_check_defaults(const struct kube_cel_rules *rules,
                                   const struct kube_path *path,
                                   uint64_t *budget,
                                   struct kube_errors *errors)
{
    struct check c = {.errors = errors, .budget = *budget, .minor = rules->minor};

    arena_init(&c.arena, RUN_BYTES_MAX);
    check_defaults(&c, rules->root, path);
    arena_fini(&c.arena);
    *budget = c.budget;
}
