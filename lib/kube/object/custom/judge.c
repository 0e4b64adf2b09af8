/* A schema and an object, walked together. The order of checks is upstream's: it shows in errors.
 */
#include <stdio.h>

#include "base/view.h"
#include "kube/object/custom/judge.h"
#include "kube/object/json/list_index.h"
#include "kube/object/json/source.h"
#include "kube/object/text/quote.h"
#include "kube/object/custom/structural_int.h"

/* The cost of visiting one value, in regex steps. */
#define STEPS_PER_VALUE 10

static void judge(const struct kube_judge *j,
                  const struct kube_node *node,
                  const struct kube_subject *s,
                  struct kube_verdict *verdict);

/* Errors in an unchanged value are ignored (ratcheting). */
static void judge_below(const struct kube_judge *j,
                        const struct kube_node *node,
                        const struct kube_subject *s,
                        struct kube_verdict *verdict)
{
    size_t n_errors = j->errors == NULL ? 0 : j->errors->count;
    struct kube_verdict own = {0};

    judge(j, node, s, &own);
    if (own.is_invalid && s->old != NULL && kube_json_equal(s->old, s->value)) {
        own.is_invalid = false;
        if (j->errors != NULL) {
            j->errors->count = n_errors;
        }
    }
    verdict->matches += own.matches;
    verdict->is_invalid = verdict->is_invalid || own.is_invalid;
}

/* ---- allOf, anyOf, oneOf, not ---- */

/* Reports an error for a value as a whole: upstream gives the path only in the message. */
static void
refuse_junction(const struct kube_judge *j, const struct kube_subject *s, const char *what)
{
    BUF(place);
    BUF(text);

    if (j->errors == NULL) {
        return;
    }
    kube_judge_print_place(j, s->path, &place);
    kube_quote(&text, buf_view(&place));
    buf_append_str(&text, what);
    buf_append_u8(&text, 0);
    if (text.failed || place.failed) {
        j->errors->failed = true;
    } else {
        kube_errors_invalid(j->errors, j->base, kube_bad_string(VIEW_LITERAL("")),
                            (const char *)text.data);
        kube_judge_unrepeat(j->errors);
    }
}

static struct kube_verdict judge_silently(const struct kube_judge *j,
                                          const struct kube_node *node,
                                          const struct kube_subject *s)
{
    const struct kube_judge silent = {.base = j->base, .steps = j->steps, .minor = j->minor};
    struct kube_verdict verdict = {0};

    judge(&silent, node, s, &verdict);
    return verdict;
}

static void judge_all_of(const struct kube_judge *j,
                         const struct kube_branches *branches,
                         const struct kube_subject *s,
                         struct kube_verdict *verdict)
{
    size_t n_valid = 0;

    for (size_t i = 0; i < branches->n; i++) {
        struct kube_verdict own = {0};

        judge(j, &branches->nodes[i], s, &own);
        n_valid += own.is_invalid ? 0 : 1;
        verdict->matches += own.matches;
    }
    if (n_valid < branches->n) {
        verdict->is_invalid = true;
        refuse_junction(j, s,
                        n_valid == 0 ? " must validate all the schemas (allOf). None validated"
                                     : " must validate all the schemas (allOf)");
    }
}

struct choice {
    size_t n_valid;
    size_t matches; /* of the first valid branch, or the best of the others */
    const struct kube_node *best;
};

/* Looks for one valid branch, or counts them all. */
static struct choice choose(const struct kube_judge *j,
                            const struct kube_branches *branches,
                            const struct kube_subject *s,
                            bool count_all)
{
    struct choice c = {0};

    for (size_t i = 0; i < branches->n && (count_all || c.n_valid == 0); i++) {
        struct kube_verdict own = judge_silently(j, &branches->nodes[i], s);

        if (!own.is_invalid) {
            c.matches = c.n_valid++ == 0 ? own.matches : c.matches;
            c.best = NULL;
        } else if (c.n_valid == 0 && (c.best == NULL || own.matches > c.matches)) {
            c.best = &branches->nodes[i];
            c.matches = own.matches;
        }
    }
    return c;
}

static void judge_choice(const struct kube_judge *j,
                         enum kube_junction junction,
                         const struct kube_branches *branches,
                         const struct kube_subject *s,
                         struct kube_verdict *verdict)
{
    bool is_one_of = junction == KUBE_ONE_OF;
    struct choice c = choose(j, branches, s, is_one_of);
    struct kube_verdict ignored = {0};
    char what[100];

    verdict->matches += c.n_valid > 1 ? 0 : c.matches;
    if (c.n_valid == 1) {
        return;
    }
    verdict->is_invalid = true;
    if (!is_one_of) {
        refuse_junction(j, s, " must validate at least one schema (anyOf)");
    } else if (c.n_valid == 0) {
        refuse_junction(j, s, " must validate one and only one schema (oneOf). Found none valid");
    } else {
        (void)snprintf(what, sizeof what,
                       " must validate one and only one schema (oneOf). Found %zu valid "
                       "alternatives",
                       c.n_valid);
        refuse_junction(j, s, what);
    }
    if (j->errors != NULL && c.best != NULL) {
        judge(j, c.best, s, &ignored);
    }
}

static void judge_junctions(const struct kube_judge *j,
                            const struct kube_node_rules *rules,
                            const struct kube_subject *s,
                            struct kube_verdict *verdict)
{
    verdict->matches += 2;
    if (rules == NULL) {
        return;
    }
    if (rules->branches[KUBE_ANY_OF].n > 0) {
        judge_choice(j, KUBE_ANY_OF, &rules->branches[KUBE_ANY_OF], s, verdict);
    }
    if (rules->branches[KUBE_ONE_OF].n > 0) {
        judge_choice(j, KUBE_ONE_OF, &rules->branches[KUBE_ONE_OF], s, verdict);
    }
    if (rules->branches[KUBE_ALL_OF].n > 0) {
        judge_all_of(j, &rules->branches[KUBE_ALL_OF], s, verdict);
    }
    if (rules->not_this != NULL && !judge_silently(j, rules->not_this, s).is_invalid) {
        verdict->is_invalid = true;
        refuse_junction(j, s, " must not validate the schema (not)");
    }
}

/* ---- lists ---- */

static void judge_size(const struct kube_judge *j,
                       const struct kube_node_rules *rules,
                       const struct kube_subject *s,
                       struct kube_verdict *verdict)
{
    int64_t n = (int64_t)yyjson_mut_arr_size(s->value);
    char what[64];

    if (n < rules->items_min) {
        (void)snprintf(what, sizeof what, "should have at least %lld items",
                       (long long)rules->items_min);
        kube_judge_refuse(j, KUBE_ERROR_INVALID, s->path, kube_bad_int(n), what);
        verdict->is_invalid = true;
    }
    if (n > rules->items_max) {
        if (j->errors != NULL) {
            kube_errors_too_many(j->errors, s->path, (int)n, (int)rules->items_max);
            kube_judge_unrepeat(j->errors);
        }
        verdict->is_invalid = true;
    }
    if (rules->is_unique && kube_list_has_repeats(j->errors, s->value)) {
        kube_judge_refuse(j, KUBE_ERROR_INVALID, s->path, kube_bad_string(VIEW_LITERAL("")),
                          "shouldn't contain duplicates");
        verdict->is_invalid = true;
    }
}

static void judge_list(const struct kube_judge *j,
                       const struct kube_node *node,
                       const struct kube_subject *s,
                       struct kube_verdict *verdict)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(s->value);
    struct kube_list_index old;
    yyjson_mut_val *value;

    /* Only items with keys can be matched to old items. */
    kube_list_index_init(&old, node->list_type == KUBE_LIST_MAP ? s->old : NULL, node->list_keys);
    verdict->matches += 2;
    for (size_t i = 0; node->items != NULL && (value = yyjson_mut_arr_iter_next(&it)) != NULL;
         i++) {
        struct kube_path at = kube_path_index(s->path, i);
        struct kube_subject item = {value, kube_list_index_find(&old, value), &at};

        judge_below(j, node->items, &item, verdict);
    }
    kube_list_index_fini(&old);
    if (node->rules != NULL) {
        judge_size(j, node->rules, s, verdict);
    }
}

/* ---- objects ---- */

static bool judge_n_members(const struct kube_judge *j,
                            const struct kube_node_rules *rules,
                            const struct kube_subject *s)
{
    int64_t n = (int64_t)yyjson_mut_obj_size(s->value);
    char what[64];

    if (n < rules->members_min) {
        (void)snprintf(what, sizeof what, "should have at least %lld properties",
                       (long long)rules->members_min);
        kube_judge_refuse(j, KUBE_ERROR_INVALID, s->path, kube_bad_int(n), what);
        return false;
    }
    if (n > rules->members_max) {
        if (j->errors != NULL) {
            kube_errors_too_many(j->errors, s->path, (int)n, (int)rules->members_max);
            kube_judge_unrepeat(j->errors);
        }
        return false;
    }
    return true;
}

/* Both objects were converted to the same version, so it means nothing that these are equal. */
static bool is_type_name(struct kvs_view name)
{
    return view_equal_str(name, "apiVersion") || view_equal_str(name, "kind");
}

/* Validates the members that the schema names (`named`), or all others. */
static void judge_members(const struct kube_judge *j,
                          const struct kube_node *node,
                          const struct kube_subject *s,
                          bool named,
                          struct kube_verdict *verdict)
{
    yyjson_mut_obj_iter old = yyjson_mut_obj_iter_with(s->old);
    yyjson_mut_val *old_key = yyjson_mut_obj_iter_next(&old);
    size_t next = 0;

    JSON_EACH_KEY(key, s->value) {
        struct kvs_view name = kube_json_str(key);
        const struct kube_node *member = kube_node_member_next(node, name, &next);
        struct kube_path at = {.parent = s->path, .name = name};
        struct kube_subject below = {yyjson_mut_obj_iter_get_val(key), NULL, &at};

        if ((member != NULL) != named) {
            continue;
        }
        while (old_key != NULL && view_compare(kube_json_str(old_key), name) < 0) {
            old_key = yyjson_mut_obj_iter_next(&old); /* both are sorted */
        }
        if (old_key != NULL && view_equal(kube_json_str(old_key), name) &&
            (s->path != j->base || !is_type_name(name))) {
            below.old = yyjson_mut_obj_iter_get_val(old_key);
        }
        judge_below(j, named ? member : node->values, &below, verdict);
    }
}

static void judge_required(const struct kube_judge *j,
                           yyjson_val *required,
                           const struct kube_subject *s,
                           struct kube_verdict *verdict)
{
    SOURCE_EACH(name, required) {
        struct kvs_view text = kube_source_text(name);
        struct kube_path at = {.parent = s->path, .name = text};

        if (!yyjson_is_str(name) || kube_json_get_view(s->value, text) != NULL) {
            continue;
        }
        verdict->is_invalid = true;
        if (j->errors != NULL) {
            kube_errors_required(j->errors, &at, "");
            kube_judge_unrepeat(j->errors);
        }
    }
}

static void judge_object(const struct kube_judge *j,
                         const struct kube_node *node,
                         const struct kube_subject *s,
                         struct kube_verdict *verdict)
{
    verdict->matches++;
    if (node->rules != NULL && !judge_n_members(j, node->rules, s)) {
        verdict->is_invalid = true;
        return;
    }
    if (node->values != NULL) {
        judge_members(j, node, s, false, verdict);
    }
    if (node->n_members > 0) {
        judge_members(j, node, s, true, verdict);
    }
    if (node->rules != NULL) {
        judge_required(j, node->rules->required, s, verdict);
    }
}

/* ---- a value ---- */

static void judge(const struct kube_judge *j,
                  const struct kube_node *node,
                  const struct kube_subject *s,
                  struct kube_verdict *verdict)
{
    if (*j->steps <= STEPS_PER_VALUE) {
        *j->steps = 0;
        return;
    }
    *j->steps -= STEPS_PER_VALUE;
    kube_judge_type(j, node, s, verdict);
    if (yyjson_mut_is_null(s->value)) {
        kube_judge_enum(j, node, s, verdict);
        return;
    }
    judge_junctions(j, node->rules, s, verdict);
    kube_judge_scalar(j, node, s, verdict);
    if (yyjson_mut_is_arr(s->value)) {
        judge_list(j, node, s, verdict);
    }
    kube_judge_enum(j, node, s, verdict);
    verdict->matches += 2;
    if (yyjson_mut_is_obj(s->value)) {
        judge_object(j, node, s, verdict);
    }
}

void kube_judge_parts(kube_judge_fn *fn,
                      struct kube_errors *errors,
                      const struct kube_node *node,
                      yyjson_mut_val *value,
                      const struct kube_path *path)
{
    yyjson_mut_arr_iter elements = yyjson_mut_arr_iter_with(value);
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(value);
    yyjson_mut_val *next;

    for (size_t i = 0; node->items != NULL && (next = yyjson_mut_arr_iter_next(&elements)) != NULL;
         i++) {
        struct kube_path at = kube_path_index(path, i);

        fn(errors, node->items, next, &at);
    }
    while ((next = yyjson_mut_obj_iter_next(&members)) != NULL) {
        struct kvs_view name = kube_json_str(next);
        bool is_container = yyjson_mut_is_ctn(next->next);
        const struct kube_node *member = is_container ? kube_node_member(node, name) : NULL;
        struct kube_path at = {.parent = path, .name = name, .is_subscript = member == NULL};

        member = member == NULL ? node->values : member;
        if (is_container && member != NULL) {
            fn(errors, member, yyjson_mut_obj_iter_get_val(next), &at);
        }
    }
}

/* List types are not enforced if the old object already broke them. */
static void judge_lists(const struct kube_node *root,
                        yyjson_mut_val *object,
                        yyjson_mut_val *old,
                        struct kube_errors *errors)
{
    struct kube_errors before;
    bool were_wrong;

    kube_errors_init(&before);
    if (old != NULL) {
        kube_judge_lists(&before, root, old, NULL);
    }
    were_wrong = before.count > 0;
    errors->failed = errors->failed || before.failed;
    kube_errors_fini(&before);
    if (!were_wrong) {
        kube_judge_lists(errors, root, object, NULL);
    }
}

void kube_judge(struct kube_errors *errors,
                const struct kube_node *node,
                yyjson_mut_val *value,
                yyjson_mut_val *old,
                const struct kube_path *base,
                unsigned minor)
{
    uint64_t steps = REGEX_STEPS_MAX;
    const struct kube_judge j = {.errors = errors, .base = base, .steps = &steps, .minor = minor};
    const struct kube_subject all = {value, old, base};
    struct kube_verdict verdict = {0};

    judge_below(&j, node, &all, &verdict);
    if (steps == 0) {
        kube_errors_invalid(errors, base, kube_bad_string(VIEW_LITERAL("")),
                            "takes too long to validate: make the object smaller, or the patterns "
                            "and alternatives of its schema simpler");
    }
}

void kube_structural_validate(const struct kube_structural *s,
                              yyjson_mut_val *object,
                              yyjson_mut_val *old,
                              unsigned minor,
                              struct kube_errors *errors)
{
    kube_judge(errors, &s->root, object, old, NULL, minor);
    kube_judge_embedded(errors, &s->root, object, NULL);
    judge_lists(&s->root, object, old, errors);
}

void kube_structural_validate_status(const struct kube_structural *s,
                                     yyjson_mut_val *object,
                                     yyjson_mut_val *old,
                                     unsigned minor,
                                     struct kube_errors *errors)
{
    const struct kube_path path = kube_path_root("status");
    const struct kube_node *node = kube_node_member(&s->root, path.name);
    yyjson_mut_val *status = kube_json_get(object, "status");

    if (node != NULL && status != NULL) {
        kube_judge(errors, node, status, minor >= 33 ? kube_json_get(old, "status") : NULL, &path,
                   minor);
        kube_judge_embedded(errors, node, status, &path);
    }
    judge_lists(&s->root, object, old, errors);
}
