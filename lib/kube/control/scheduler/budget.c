/* Budgets of disruption: how many of somebody's pods may be taken away just now. */
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler_int.h"

static void budget_free(struct sched_budget *b)
{
    if (b != NULL) {
        sched_selector_unref(b->selector);
        arena_fini(&b->arena);
        kvs_free(b);
    }
}

static int counted_read(struct sched_budget *b, yyjson_mut_val *map)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(map);
    yyjson_mut_val *name;

    b->counted = arena_calloc(&b->arena, yyjson_mut_obj_size(map), sizeof *b->counted);
    if (b->counted == NULL) {
        return KVS_E_NOMEM;
    }
    while ((name = yyjson_mut_obj_iter_next(&it)) != NULL) {
        if (arena_copy(&b->arena, kube_json_str(name), &b->counted[b->n_counted++]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

static int budget_read(struct sched_budget *b, struct kvs_view key, yyjson_mut_val *object)
{
    yyjson_mut_val *status = kube_json_get(object, "status");
    struct sched_who who = {0};
    const char *slash;

    if (arena_copy(&b->arena, key, &b->key) != 0) {
        return KVS_E_NOMEM;
    }
    slash = memchr(b->key.data, '/', b->key.len);
    who.namespace =
        view_make(b->key.data, slash != NULL ? (size_t)(slash - (const char *)b->key.data) : 0);
    b->allowed = kube_json_get_int(status, "disruptionsAllowed", 0);
    if (counted_read(b, kube_json_get(status, "disruptedPods")) != 0) {
        return KVS_E_NOMEM;
    }
    return sched_selector_read_labels(kube_json_get(kube_json_get(object, "spec"), "selector"),
                                      NULL, &who, &b->selector);
}

int sched_budget_apply(struct sched *s, struct kvs_view key, yyjson_mut_val *object)
{
    struct sched_budget *b;

    budget_free(kube_keymap_remove(&s->budgets, key));
    if (object == NULL) {
        return 0;
    }
    b = kvs_calloc(1, sizeof *b);
    if (b == NULL) {
        return KVS_E_NOMEM;
    }
    arena_init(&b->arena, 0);
    if (budget_read(b, key, object) != 0 || sched_keep(&s->budgets, b->key, b) != 0) {
        budget_free(b);
        return KVS_E_NOMEM;
    }
    return 0;
}

void sched_budgets_begin(struct sched *s)
{
    struct kube_keymap_at at = {0};
    struct sched_budget *b;

    while ((b = kube_keymap_next(&s->budgets, &at, NULL)) != NULL) {
        b->left = b->allowed;
    }
}

/* A budget that selects everything protects nothing: so Kubernetes has it. */
static bool budget_is_for(const struct sched_budget *b, const struct sched_pod *pod)
{
    struct sched_who who = sched_class_who(pod->class);

    if (kube_label_selector_is_everything(&b->selector->labels) ||
        !sched_selector_matches(b->selector, &who)) {
        return false;
    }
    for (size_t i = 0; i < b->n_counted; i++) {
        if (view_equal(b->counted[i], pod->name)) {
            return false;
        }
    }
    return true;
}

bool sched_budgets_violates(struct sched *s, const struct sched_pod *pod)
{
    struct kvs_view namespace = pod->class->namespace->name;
    struct kube_keymap_at at = kube_keymap_seek(&s->budgets, namespace);
    struct sched_budget *b;
    bool violates = false;

    if (pod->class->n_labels == 0) {
        return false;
    }
    while ((b = kube_keymap_next(&s->budgets, &at, NULL)) != NULL && b->key.len > namespace.len &&
           memcmp(b->key.data, namespace.data, namespace.len) == 0) {
        if (budget_is_for(b, pod)) {
            b->left--;
            violates = violates || b->left < 0;
        }
    }
    return violates;
}

void sched_budgets_fini(struct sched *s)
{
    struct kube_keymap_at at = {0};
    struct sched_budget *b;

    while ((b = kube_keymap_next(&s->budgets, &at, NULL)) != NULL) {
        budget_free(b);
    }
    kube_keymap_fini(&s->budgets);
}
