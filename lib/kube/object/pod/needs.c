#include "kube/object/pod/needs.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/text/number.h"

/* ---- labels ---- */

static int label_compare(const void *a, const void *b)
{
    const struct kube_label *left = a;
    const struct kube_label *right = b;

    return view_compare(left->key, right->key);
}

int kube_labels_read(yyjson_mut_val *map,
                     struct arena *arena,
                     struct kube_label **ret_labels,
                     size_t *ret_n)
{
    size_t n = yyjson_mut_obj_size(map);
    struct kube_label *labels = arena_calloc(arena, n, sizeof *labels);
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(map);
    yyjson_mut_val *key;

    if (labels == NULL) {
        return KVS_E_NOMEM;
    }
    n = 0;
    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);

        if (arena_copy(arena, kube_json_str(key), &labels[n].key) != 0 ||
            arena_copy(arena, kube_json_str(value), &labels[n].value) != 0) {
            return KVS_E_NOMEM;
        }
        n += yyjson_mut_is_str(value);
    }
    if (n > 1) {
        qsort(labels, n, sizeof *labels, label_compare);
    }
    *ret_labels = labels;
    *ret_n = n;
    return 0;
}

const struct kube_label *
kube_label_find(const struct kube_label *labels, size_t n, struct kvs_view key)
{
    size_t low = 0;

    while (n > 0) {
        size_t half = n / 2;
        int order = view_compare(labels[low + half].key, key);

        if (order == 0) {
            return &labels[low + half];
        }
        if (order < 0) {
            low += half + 1;
            n -= half + 1;
        } else {
            n = half;
        }
    }
    return NULL;
}

/* ---- requirements on labels and names ---- */

static const char *const op_names[KUBE_NODE_OP_COUNT] = {
    [KUBE_NODE_OP_IN] = "In",         [KUBE_NODE_OP_NOT_IN] = "NotIn",
    [KUBE_NODE_OP_EXISTS] = "Exists", [KUBE_NODE_OP_DOES_NOT_EXIST] = "DoesNotExist",
    [KUBE_NODE_OP_GREATER] = "Gt",    [KUBE_NODE_OP_LESS] = "Lt",
};

static bool requirement_is_sound(struct kube_node_requirement *r, bool of_name)
{
    switch (r->op) {
    case KUBE_NODE_OP_IN:
    case KUBE_NODE_OP_NOT_IN:
        return r->n_values > 0 && (!of_name || r->n_values == 1);
    case KUBE_NODE_OP_EXISTS:
    case KUBE_NODE_OP_DOES_NOT_EXIST:
        return r->n_values == 0 && !of_name;
    case KUBE_NODE_OP_GREATER:
    case KUBE_NODE_OP_LESS:
        return r->n_values == 1 && !of_name && number_parse(r->values[0], &r->number);
    case KUBE_NODE_OP_COUNT:
        break;
    }
    return false;
}

static int
texts_read(yyjson_mut_val *list, struct arena *arena, struct kvs_view **ret_texts, size_t *ret_n)
{
    size_t n = yyjson_mut_arr_size(list);
    struct kvs_view *texts = arena_calloc(arena, n, sizeof *texts);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);

    for (size_t i = 0; texts != NULL && i < n; i++) {
        if (arena_copy(arena, kube_json_str(yyjson_mut_arr_iter_next(&it)), &texts[i]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    *ret_texts = texts;
    *ret_n = n;
    return texts != NULL ? 0 : KVS_E_NOMEM;
}

/* `sound` becomes false if a requirement cannot be understood. */
static int requirements_read(yyjson_mut_val *list,
                             bool of_name,
                             struct arena *arena,
                             struct kube_node_requirement **ret_requirements,
                             size_t *ret_n,
                             bool *sound)
{
    size_t n = yyjson_mut_arr_size(list);
    struct kube_node_requirement *all = arena_calloc(arena, n, sizeof *all);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);

    for (size_t i = 0; all != NULL && i < n; i++) {
        yyjson_mut_val *from = yyjson_mut_arr_iter_next(&it);
        struct kube_node_requirement *r = &all[i];

        r->op = KUBE_NODE_OP_IN;
        while (r->op < KUBE_NODE_OP_COUNT && !kube_json_is(from, "operator", op_names[r->op])) {
            r->op++;
        }
        if (arena_copy(arena, kube_json_str(kube_json_get(from, "key")), &r->key) != 0 ||
            texts_read(kube_json_get(from, "values"), arena, &r->values, &r->n_values) != 0) {
            return KVS_E_NOMEM;
        }
        *sound = *sound && requirement_is_sound(r, of_name) &&
                 (!of_name || view_equal_str(r->key, "metadata.name"));
    }
    *ret_requirements = all;
    *ret_n = n;
    return all != NULL ? 0 : KVS_E_NOMEM;
}

static int term_read(yyjson_mut_val *from, struct arena *arena, struct kube_node_term *t)
{
    bool sound = true;

    if (requirements_read(kube_json_get(from, "matchExpressions"), false, arena, &t->labels,
                          &t->n_labels, &sound) != 0 ||
        requirements_read(kube_json_get(from, "matchFields"), true, arena, &t->names, &t->n_names,
                          &sound) != 0) {
        return KVS_E_NOMEM;
    }
    t->matches_nothing = !sound || t->n_labels + t->n_names == 0;
    return 0;
}

static bool requirement_holds(const struct kube_node_requirement *r, const struct kvs_view *value)
{
    int64_t number;

    switch (r->op) {
    case KUBE_NODE_OP_IN:
    case KUBE_NODE_OP_NOT_IN:
        for (size_t i = 0; value != NULL && i < r->n_values; i++) {
            if (view_equal(*value, r->values[i])) {
                return r->op == KUBE_NODE_OP_IN;
            }
        }
        return r->op == KUBE_NODE_OP_NOT_IN;
    case KUBE_NODE_OP_EXISTS:
        return value != NULL;
    case KUBE_NODE_OP_DOES_NOT_EXIST:
        return value == NULL;
    case KUBE_NODE_OP_GREATER:
        return value != NULL && number_parse(*value, &number) && number > r->number;
    case KUBE_NODE_OP_LESS:
        return value != NULL && number_parse(*value, &number) && number < r->number;
    case KUBE_NODE_OP_COUNT:
        break;
    }
    return false;
}

static bool term_holds(const struct kube_node_term *t, const struct kube_node_view *face)
{
    if (t->matches_nothing) {
        return false;
    }
    for (size_t i = 0; i < t->n_labels; i++) {
        const struct kube_label *label =
            kube_label_find(face->labels, face->n_labels, t->labels[i].key);

        if (!requirement_holds(&t->labels[i], label != NULL ? &label->value : NULL)) {
            return false;
        }
    }
    for (size_t i = 0; i < t->n_names; i++) {
        if (!requirement_holds(&t->names[i], &face->name)) {
            return false;
        }
    }
    return true;
}

/* ---- the whole ---- */

static int preferred_read(yyjson_mut_val *list, struct kube_needs *needs)
{
    size_t n = yyjson_mut_arr_size(list);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);

    needs->preferred = arena_calloc(&needs->arena, n, sizeof *needs->preferred);
    if (needs->preferred == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *from = yyjson_mut_arr_iter_next(&it);
        struct kube_node_term *t = &needs->preferred[needs->n_preferred];

        if (term_read(kube_json_get(from, "preference"), &needs->arena, t) != 0) {
            return KVS_E_NOMEM;
        }
        t->weight = kube_weight_read(kube_json_get(from, "weight"));
        needs->n_preferred += t->weight != 0 && !t->matches_nothing;
    }
    return 0;
}

static bool names_nodes(const struct kube_node_requirement *r)
{
    return r->op == KUBE_NODE_OP_IN && view_equal_str(r->key, "metadata.name");
}

static bool term_names(const struct kube_node_term *t, struct kvs_view name)
{
    for (size_t i = 0; i < t->n_names; i++) {
        if (names_nodes(&t->names[i]) && !requirement_holds(&t->names[i], &name)) {
            return false;
        }
    }
    return true;
}

/* Which nodes come into question, if every term names some. */
static int names_collect(struct kube_needs *needs)
{
    needs->names = arena_calloc(&needs->arena, needs->n_terms, sizeof *needs->names);
    if (needs->names == NULL) {
        return KVS_E_NOMEM;
    }
    needs->by_name = needs->n_terms > 0;
    for (size_t i = 0; i < needs->n_terms && needs->by_name; i++) {
        const struct kube_node_term *t = &needs->terms[i];
        size_t first = 0;

        while (first < t->n_names && !names_nodes(&t->names[first])) {
            first++;
        }
        if (first == t->n_names) {
            needs->by_name = false;
        } else if (t->names[first].n_values > 0 && term_names(t, t->names[first].values[0])) {
            needs->names[needs->n_names++] = t->names[first].values[0];
        }
    }
    return 0;
}

static int required_read(yyjson_mut_val *required, struct kube_needs *needs)
{
    yyjson_mut_val *list = kube_json_get(required, "nodeSelectorTerms");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);

    needs->has_terms = yyjson_mut_is_obj(required);
    needs->n_terms = yyjson_mut_arr_size(list);
    needs->terms = arena_calloc(&needs->arena, needs->n_terms, sizeof *needs->terms);
    if (needs->terms == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < needs->n_terms; i++) {
        if (term_read(yyjson_mut_arr_iter_next(&it), &needs->arena, &needs->terms[i]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return names_collect(needs);
}

static int tolerations_read(yyjson_mut_val *list, struct kube_needs *needs)
{
    size_t n = yyjson_mut_arr_size(list);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);

    needs->tolerations = arena_calloc(&needs->arena, n, sizeof *needs->tolerations);
    if (needs->tolerations == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *from = yyjson_mut_arr_iter_next(&it);
        struct kube_toleration *t = &needs->tolerations[needs->n_tolerations];

        if (!kube_toleration_read(from, t)) {
            continue;
        }
        if (arena_copy(&needs->arena, t->taint.key, &t->taint.key) != 0 ||
            arena_copy(&needs->arena, t->taint.value, &t->taint.value) != 0) {
            return KVS_E_NOMEM;
        }
        needs->n_tolerations++;
    }
    return 0;
}

/* The JSON of some values, one after the other: equal texts are equal needs. */
static int text_of(struct arena *arena,
                   yyjson_mut_val *first,
                   yyjson_mut_val *second,
                   struct kvs_view *ret_text)
{
    struct buf b;
    int err;

    buf_init(&b);
    if (first != NULL) {
        b.failed = kube_json_write(&b, first) != 0 || b.failed;
    }
    buf_append_u8(&b, '\n');
    if (second != NULL) {
        b.failed = kube_json_write(&b, second) != 0 || b.failed;
    }
    err = b.failed ? KVS_E_NOMEM : arena_copy(arena, buf_view(&b), ret_text);
    buf_fini(&b);
    return err;
}

int kube_needs_make(yyjson_mut_val *selector,
                    yyjson_mut_val *required,
                    yyjson_mut_val *preferred,
                    yyjson_mut_val *tolerations,
                    struct kube_needs **ret_needs)
{
    struct kube_needs *needs = kvs_calloc(1, sizeof *needs);

    if (needs == NULL) {
        return KVS_E_NOMEM;
    }
    needs->refs = 1;
    arena_init(&needs->arena, 0);
    if (kube_labels_read(selector, &needs->arena, &needs->selector, &needs->n_selector) != 0 ||
        required_read(required, needs) != 0 || preferred_read(preferred, needs) != 0 ||
        tolerations_read(tolerations, needs) != 0 ||
        text_of(&needs->arena, selector, required, &needs->text) != 0 ||
        text_of(&needs->arena, tolerations, NULL, &needs->taints_text) != 0) {
        kube_needs_unref(needs);
        return KVS_E_NOMEM;
    }
    *ret_needs = needs;
    return 0;
}

int kube_needs_read(yyjson_mut_val *spec, struct kube_needs **ret_needs)
{
    yyjson_mut_val *affinity = kube_json_get(kube_json_get(spec, "affinity"), "nodeAffinity");

    return kube_needs_make(
        kube_json_get(spec, "nodeSelector"),
        kube_json_get(affinity, "requiredDuringSchedulingIgnoredDuringExecution"),
        kube_json_get(affinity, "preferredDuringSchedulingIgnoredDuringExecution"),
        kube_json_get(spec, "tolerations"), ret_needs);
}

struct kube_needs *kube_needs_ref(struct kube_needs *needs)
{
    needs->refs++;
    return needs;
}

void kube_needs_unref(struct kube_needs *needs)
{
    if (needs == NULL || --needs->refs > 0) {
        return;
    }
    arena_fini(&needs->arena);
    kvs_free(needs);
}

bool kube_needs_match(const struct kube_needs *needs, const struct kube_node_view *face)
{
    for (size_t i = 0; i < needs->n_selector; i++) {
        const struct kube_label *label =
            kube_label_find(face->labels, face->n_labels, needs->selector[i].key);

        if (label == NULL || !view_equal(label->value, needs->selector[i].value)) {
            return false;
        }
    }
    for (size_t i = 0; i < needs->n_terms; i++) {
        if (term_holds(&needs->terms[i], face)) {
            return true;
        }
    }
    return !needs->has_terms;
}

int64_t kube_needs_weight(const struct kube_needs *needs, const struct kube_node_view *face)
{
    int64_t sum = 0;

    for (size_t i = 0; i < needs->n_preferred; i++) {
        sum += term_holds(&needs->preferred[i], face) ? needs->preferred[i].weight : 0;
    }
    return sum;
}

bool kube_needs_tolerate(const struct kube_needs *needs, const struct kube_taint *taint)
{
    for (size_t i = 0; i < needs->n_tolerations; i++) {
        if (kube_toleration_matches(&needs->tolerations[i], taint)) {
            return true;
        }
    }
    return false;
}

const struct kube_taint *kube_needs_refused_by(const struct kube_needs *needs,
                                               const struct kube_node_view *face)
{
    for (size_t i = 0; i < face->n_taints; i++) {
        const struct kube_taint *taint = &face->taints[i];

        if ((taint->effect == KUBE_EFFECT_NO_SCHEDULE || taint->effect == KUBE_EFFECT_NO_EXECUTE) &&
            !kube_needs_tolerate(needs, taint)) {
            return taint;
        }
    }
    return NULL;
}
