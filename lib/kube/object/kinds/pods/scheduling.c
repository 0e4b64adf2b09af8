/* Where a pod may run: affinity, spreading, tolerations. */
#include <stdio.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/json/tree.h"
#include "kube/object/kinds/check.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/select/label_selector.h"
#include "kube/object/text/quote.h"

enum { SPREAD_TEXT_MAX = 512 };

/* --- nodes ------------------------------------------------------------------------------------ */

static void check_node_value(const struct check *value, void *ctx)
{
    (void)ctx;
    check_item(value, kube_name_label_value);
}

/* `ctx`, if not NULL, points to a bool: whether the values must be label values. */
static void check_node_requirement(const struct check *rule, void *ctx)
{
    struct kvs_view op = kube_json_get_str(rule->object, "operator");
    size_t n = yyjson_mut_arr_size(kube_json_get(rule->object, "values"));

    if (view_equal_str(op, "In") || view_equal_str(op, "NotIn")) {
        if (n == 0) {
            check_need(rule, "values", "must be specified when `operator` is 'In' or 'NotIn'");
        }
    } else if (view_equal_str(op, "Exists") || view_equal_str(op, "DoesNotExist")) {
        if (n > 0) {
            check_forbid(rule, "values",
                         "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
        }
    } else if (view_equal_str(op, "Gt") || view_equal_str(op, "Lt")) {
        if (n != 1) {
            check_need(rule, "values",
                       "must be specified single value when `operator` is 'Lt' or 'Gt'");
        }
    } else {
        check_say(rule, "operator", kube_bad_string(op), "not a valid selector operator");
    }
    check_key(rule, "key");
    if (ctx != NULL && *(const bool *)ctx) {
        check_each(rule, "values", check_node_value, NULL);
    }
}

/* Of a node's fields there is only its name to choose by. */
static void check_node_field(const struct check *rule, void *ctx)
{
    struct kvs_view op = kube_json_get_str(rule->object, "operator");
    struct kvs_view key = kube_json_get_str(rule->object, "key");
    struct kube_path path = kube_path_child(rule->path, "values");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(rule->object, "values"));
    yyjson_mut_val *value;

    (void)ctx;
    if (!view_equal_str(op, "In") && !view_equal_str(op, "NotIn")) {
        check_say(rule, "operator", kube_bad_string(op), "not a valid selector operator");
    } else if (yyjson_mut_arr_size(kube_json_get(rule->object, "values")) != 1) {
        check_need(rule, "values",
                   "must be only one value when `operator` is 'In' or 'NotIn' for node field "
                   "selector");
    }
    if (!view_equal_str(key, "metadata.name")) {
        check_say(rule, "key", kube_bad_string(key), "not a valid field selector key");
        return;
    }
    for (size_t i = 0; (value = yyjson_mut_arr_iter_next(&it)) != NULL; i++) {
        struct kube_path at = kube_path_index(&path, i);
        struct kube_name_messages messages;

        if (!kube_name_dns1123_subdomain(kube_json_str(value), &messages)) {
            kube_errors_names(rule->errors, &at, kube_json_str(value), &messages);
        }
    }
}

static void check_node_term(const struct check *term, void *ctx)
{
    check_each(term, "matchExpressions", check_node_requirement, ctx);
    check_each(term, "matchFields", check_node_field, ctx);
}

void check_node_selector(const struct check *selector)
{
    bool is_strict = check_since(selector, 33);

    if (kube_json_is_empty(kube_json_get(selector->object, "nodeSelectorTerms"))) {
        check_need(selector, "nodeSelectorTerms", "must have at least one node selector term");
    }
    check_each(selector, "nodeSelectorTerms", check_node_term, &is_strict);
}

static void check_weight(const struct check *term)
{
    enum { WEIGHT_MAX = 100 };
    int64_t weight = kube_json_get_int(term->object, "weight", 0);

    if (weight < 1 || weight > WEIGHT_MAX) {
        check_say(term, "weight", kube_bad_int(weight), "must be in the range 1-100");
    }
}

static void check_node_preference(const struct check *term, void *ctx)
{
    struct kube_path path;
    struct check preference;

    check_weight(term);
    check_enter(term, "preference", &path, &preference);
    check_node_term(&preference, ctx);
}

static void check_node_affinity(const struct check *affinity)
{
    static const char required[] = "requiredDuringSchedulingIgnoredDuringExecution";
    struct kube_path path;
    struct check terms;

    check_enter(affinity, required, &path, &terms);
    if (yyjson_mut_is_obj(terms.object)) {
        check_node_selector(&terms);
    }
    check_each(affinity, "preferredDuringSchedulingIgnoredDuringExecution", check_node_preference,
               NULL);
}

/* --- other pods ------------------------------------------------------------------------------- */

static void check_label_selector(const struct check *c, const char *name)
{
    struct kube_path path = kube_path_child(c->path, name);

    kube_label_selector_validate(kube_json_get(c->object, name), false, &path, c->errors);
}

static void check_namespaces(const struct check *term)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(term->object, "namespaces"));
    yyjson_mut_val *name;

    while ((name = yyjson_mut_arr_iter_next(&it)) != NULL) {
        check_text(term, "namespace", kube_json_str(name), kube_name_dns1123_label);
    }
}

/* The texts of a list. Ended with kube_keymap_fini. */
static void index_texts(const struct check *c, const char *list, struct kube_keymap *ret)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(c->object, list));
    yyjson_mut_val *text;
    void *before = NULL;

    kube_keymap_init(ret);
    while ((text = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_keymap_put(ret, kube_json_str(text), text, &before) != 0) {
            c->errors->failed = true;
        }
    }
}

/* The labels that a selector looks at. Ended with kube_keymap_fini. */
static void index_selector(const struct check *c, struct kube_keymap *ret)
{
    struct kube_path path;
    struct check selector;
    yyjson_mut_obj_iter it;
    yyjson_mut_val *key;
    void *before = NULL;

    check_enter(c, "labelSelector", &path, &selector);
    check_index(&selector, "matchExpressions", "key", ret);
    it = yyjson_mut_obj_iter_with(kube_json_get(selector.object, "matchLabels"));
    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        if (kube_keymap_put(ret, kube_json_str(key), key, &before) != 0) {
            c->errors->failed = true;
        }
    }
}

/* Keys of labels that pods are compared by; none of them may be in `taken`, if there is one. */
static void check_label_keys(const struct check *c,
                             const char *name,
                             const struct kube_keymap *taken,
                             const char *why)
{
    struct kube_path path = kube_path_child(c->path, name);
    yyjson_mut_val *keys = kube_json_get(c->object, name);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(keys);
    bool has_selector = kube_json_is_set(kube_json_get(c->object, "labelSelector"));
    yyjson_mut_val *key;

    if (!kube_json_is_empty(keys) && !has_selector) {
        check_forbid(c, name, "must not be specified when labelSelector is not set");
    }
    for (size_t i = 0; (key = yyjson_mut_arr_iter_next(&it)) != NULL; i++) {
        struct kvs_view text = kube_json_str(key);
        struct kube_path at = kube_path_index(&path, i);
        struct kube_name_messages messages;

        if (has_selector && !kube_name_qualified(text, &messages)) {
            kube_errors_names(c->errors, &at, text, &messages);
        }
        if (taken != NULL && kube_keymap_get(taken, text) != NULL) {
            kube_errors_invalid(c->errors, &at, kube_bad_string(text), why);
        }
    }
}

struct term_keys {
    const struct check *term;
    struct kube_keymap indexes;     /* of matchLabelKeys: a size_t for each */
    struct kube_tree_index *labels; /* matchLabels */
};

/* A new pod's selector has been given the keys of matchLabelKeys, so a second use is the client's.
 */
static void check_key_not_selected(const struct check *expression, void *ctx)
{
    const struct term_keys *keys = ctx;
    struct kvs_view key = kube_json_get_str(expression->object, "key");
    bool is_repeated =
        check_seen(expression, "key") || kube_tree_index_find(keys->labels, key) != NULL;
    const size_t *index = kube_keymap_get(&keys->indexes, key);

    if (is_repeated && index != NULL) {
        struct kube_path path = kube_path_index(keys->term->path, *index);

        kube_errors_invalid(expression->errors, &path, kube_bad_string(key),
                            "exists in both matchLabelKeys and labelSelector");
    }
}

static void note_key(const struct check *key, void *ctx)
{
    struct term_keys *keys = ctx;
    size_t *index = arena_alloc(&key->errors->arena, sizeof *index);
    void *before = NULL;

    if (index == NULL ||
        kube_keymap_put(&keys->indexes, kube_json_str(key->object), index, &before) != 0) {
        key->errors->failed = true;
        return;
    }
    *index = key->path->index;
}

static void check_keys_not_selected(const struct check *term)
{
    struct kube_tree_index labels;
    struct term_keys keys = {.term = term, .labels = &labels};
    struct kube_path path;
    struct check selector;

    check_enter(term, "labelSelector", &path, &selector);
    if (kube_tree_index_init(&labels, kube_json_get(selector.object, "matchLabels")) != 0) {
        term->errors->failed = true;
        return;
    }
    kube_keymap_init(&keys.indexes);
    check_each(term, "matchLabelKeys", note_key, &keys);
    check_each(&selector, "matchExpressions", check_key_not_selected, &keys);
    kube_keymap_fini(&keys.indexes);
    kube_tree_index_fini(&labels);
}

static void check_pod_term(const struct check *term, void *ctx)
{
    struct kube_keymap not ;

    (void)ctx;
    check_label_selector(term, "labelSelector");
    check_label_selector(term, "namespaceSelector");
    check_namespaces(term);
    index_texts(term, "mismatchLabelKeys", &not );
    check_label_keys(term, "matchLabelKeys", &not,
                     "exists in both matchLabelKeys and mismatchLabelKeys");
    check_label_keys(term, "mismatchLabelKeys", NULL, NULL);
    kube_keymap_fini(&not );
    check_keys_not_selected(term);
    if (kube_json_get_str(term->object, "topologyKey").len == 0) {
        check_need(term, "topologyKey", "can not be empty");
    }
    check_key(term, "topologyKey");
}

static void check_pod_preference(const struct check *term, void *ctx)
{
    struct kube_path path;
    struct check inner;

    check_weight(term);
    check_enter(term, "podAffinityTerm", &path, &inner);
    check_pod_term(&inner, ctx);
}

static void check_pod_affinity(const struct check *affinity)
{
    check_each(affinity, "requiredDuringSchedulingIgnoredDuringExecution", check_pod_term, NULL);
    check_each(affinity, "preferredDuringSchedulingIgnoredDuringExecution", check_pod_preference,
               NULL);
}

void check_affinity(const struct check *spec)
{
    struct kube_path path;
    struct kube_path part_path;
    struct check affinity;
    struct check part;

    check_enter(spec, "affinity", &path, &affinity);
    check_enter(&affinity, "nodeAffinity", &part_path, &part);
    check_node_affinity(&part);
    check_enter(&affinity, "podAffinity", &part_path, &part);
    check_pod_affinity(&part);
    check_enter(&affinity, "podAntiAffinity", &part_path, &part);
    check_pod_affinity(&part);
}

/* What a constraint is about: there may be one of each. */
static void spread_text(yyjson_mut_val *constraint, char text[SPREAD_TEXT_MAX])
{
    struct kvs_view key = kube_json_get_str(constraint, "topologyKey");
    struct kvs_view action = kube_json_get_str(constraint, "whenUnsatisfiable");

    (void)snprintf(text, SPREAD_TEXT_MAX, "{%.*s, %.*s}", (int)key.len,
                   key.len == 0 ? "" : (const char *)key.data, (int)action.len,
                   action.len == 0 ? "" : (const char *)action.data);
}

/* The last constraint about each text. Ended with kube_keymap_fini. */
static void index_spreads(const struct check *spec, struct kube_keymap *ret)
{
    yyjson_mut_arr_iter it =
        yyjson_mut_arr_iter_with(kube_json_get(spec->object, "topologySpreadConstraints"));
    yyjson_mut_val *constraint;
    char text[SPREAD_TEXT_MAX];
    struct kvs_view key;
    void *before = NULL;

    kube_keymap_init(ret);
    while ((constraint = yyjson_mut_arr_iter_next(&it)) != NULL) {
        spread_text(constraint, text);
        if (arena_copy(&spec->errors->arena, view_str(text), &key) != 0 ||
            kube_keymap_put(ret, key, constraint, &before) != 0) {
            spec->errors->failed = true;
        }
    }
}

/* Of two, the earlier one is named. */
static void check_spread_once(const struct check *constraint, const struct kube_keymap *last)
{
    struct kube_path path = kube_path_child(constraint->path, "{topologyKey, whenUnsatisfiable}");
    char text[SPREAD_TEXT_MAX];

    spread_text(constraint->object, text);
    if (kube_keymap_get(last, view_str(text)) != constraint->object) {
        kube_errors_duplicate(constraint->errors, &path, kube_bad_string(view_str(text)));
    }
}

static void check_min_domains(const struct check *constraint)
{
    yyjson_mut_val *domains = kube_json_get(constraint->object, "minDomains");
    struct kvs_view action = kube_json_get_str(constraint->object, "whenUnsatisfiable");
    int64_t number = yyjson_mut_get_sint(domains);
    char why[256];

    if (!yyjson_mut_is_int(domains)) {
        return;
    }
    if (number <= 0) {
        check_say(constraint, "minDomains", kube_bad_int(number), "must be greater than zero");
    }
    if (!view_equal_str(action, "DoNotSchedule")) {
        (void)snprintf(why, sizeof why,
                       "can only use minDomains if whenUnsatisfiable=DoNotSchedule, not %.*s",
                       (int)action.len, action.len == 0 ? "" : (const char *)action.data);
        check_say(constraint, "minDomains", kube_bad_int(number), why);
    }
}

static void check_spread(const struct check *constraint, void *ctx)
{
    static const char *const actions[] = {"DoNotSchedule", "ScheduleAnyway"};
    static const char *const policies[] = {"Honor", "Ignore"};
    struct kube_path path = kube_path_child(constraint->path, "whenUnsatisfiable");
    int64_t skew = kube_json_get_int(constraint->object, "maxSkew", 0);
    struct kube_keymap selected;

    if (skew <= 0) {
        check_say(constraint, "maxSkew", kube_bad_int(skew), "must be greater than zero");
    }
    if (kube_json_get_str(constraint->object, "topologyKey").len == 0) {
        check_need(constraint, "topologyKey", "can not be empty");
    }
    if (kube_json_get_str(constraint->object, "whenUnsatisfiable").len == 0) {
        kube_errors_not_supported(constraint->errors, &path, kube_bad_string(view_str("")), actions,
                                  ARRAY_LEN(actions));
    }
    check_one_of(constraint, "whenUnsatisfiable", actions, ARRAY_LEN(actions));
    check_spread_once(constraint, ctx);
    check_min_domains(constraint);
    pod_one_of(constraint, "nodeAffinityPolicy", policies, ARRAY_LEN(policies));
    pod_one_of(constraint, "nodeTaintsPolicy", policies, ARRAY_LEN(policies));
    if (check_gate(constraint, KUBE_GATE_MatchLabelKeysInPodTopologySpreadSelectorMerge)) {
        check_label_keys(constraint, "matchLabelKeys", NULL, NULL);
        check_keys_not_selected(constraint);
    } else {
        index_selector(constraint, &selected);
        check_label_keys(constraint, "matchLabelKeys", &selected,
                         "exists in both matchLabelKeys and labelSelector");
        kube_keymap_fini(&selected);
    }
    check_label_selector(constraint, "labelSelector");
}

void check_spreading(const struct check *spec)
{
    struct kube_keymap last;

    index_spreads(spec, &last);
    check_each(spec, "topologySpreadConstraints", check_spread, &last);
    kube_keymap_fini(&last);
}

/* --- tolerations ------------------------------------------------------------------------------ */

void check_taint_effect(const struct check *c, bool required)
{
    static const char *const effects[] = {"NoSchedule", "PreferNoSchedule", "NoExecute"};

    if (required) {
        check_required_one_of(c, "effect", effects, ARRAY_LEN(effects));
    } else {
        check_one_of(c, "effect", effects, ARRAY_LEN(effects));
    }
}

static void print_member(struct buf *out, const char *label, yyjson_mut_val *o, const char *name)
{
    buf_append_str(out, label);
    kube_quote(out, kube_json_get_str(o, name));
}

static void say_value_with_exists(const struct check *toleration, struct kvs_view value)
{
    static const char why[] = "value must be empty when `operator` is 'Exists'";
    yyjson_mut_val *seconds = kube_json_get(toleration->object, "tolerationSeconds");
    struct buf text;

    if (toleration->errors->minor >= 34) {
        check_say(toleration, "operator", kube_bad_string(value), why);
        return;
    }
    buf_init(&text);
    print_member(&text, "core.Toleration{Key:", toleration->object, "key");
    print_member(&text, ", Operator:", toleration->object, "operator");
    print_member(&text, ", Value:", toleration->object, "value");
    print_member(&text, ", Effect:", toleration->object, "effect");
    buf_append_str(&text, ", TolerationSeconds:(*int64)");
    buf_append_str(&text, yyjson_mut_is_int(seconds) ? "<PTR>}" : "(nil)}");
    check_say_text(toleration, "operator", &text, why);
}

static void check_operator(const struct check *toleration)
{
    static const char *const operators[] = {"Equal", "Exists"};
    struct kvs_view op = kube_json_get_str(toleration->object, "operator");
    struct kvs_view value = kube_json_get_str(toleration->object, "value");
    struct kube_name_messages messages;
    char why[512];

    if (op.len == 0 || view_equal_str(op, "Equal")) {
        if (!kube_name_label_value(value, &messages)) {
            (void)snprintf(why, sizeof why, "%s%s%s", messages.text[0],
                           messages.count > 1 ? ";" : "",
                           messages.count > 1 ? messages.text[1] : "");
            check_say(toleration, "operator", kube_bad_string(value), why);
        }
    } else if (!view_equal_str(op, "Exists")) {
        check_one_of(toleration, "operator", operators, ARRAY_LEN(operators));
    } else if (value.len > 0) {
        say_value_with_exists(toleration, value);
    }
}

void check_toleration(const struct check *toleration, void *ctx)
{
    struct kvs_view op = kube_json_get_str(toleration->object, "operator");
    struct kvs_view effect = kube_json_get_str(toleration->object, "effect");

    (void)ctx;
    check_name(toleration, "key", kube_name_qualified);
    if (kube_json_get_str(toleration->object, "key").len == 0 && !view_equal_str(op, "Exists")) {
        check_say(toleration, "operator", kube_bad_string(op),
                  "operator must be Exists when `key` is empty, which means \"match all values and "
                  "all keys\"");
    }
    if (kube_json_is_set(kube_json_get(toleration->object, "tolerationSeconds")) &&
        !view_equal_str(effect, "NoExecute")) {
        check_say(toleration, "effect", kube_bad_string(effect),
                  "effect must be 'NoExecute' when `tolerationSeconds` is set");
    }
    check_operator(toleration);
    check_taint_effect(toleration, false);
}

void check_tolerations(const struct check *c)
{
    check_each(c, "tolerations", check_toleration, NULL);
}
