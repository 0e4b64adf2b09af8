/* Namespaces as the scheduler sees them: labels, which selectors of namespaces look at, and what is
 * counted within each. */
#include "base/view.h"
#include "kube/object/meta/object_meta.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/scheduler_int.h"

int sched_namespace_get(struct sched *s,
                        struct kvs_view name,
                        struct sched_namespace **ret_namespace)
{
    struct sched_namespace *ns = kube_keymap_get(&s->namespaces, name);
    char *copy;

    if (ns != NULL) {
        *ret_namespace = ns;
        return 0;
    }
    ns = kvs_calloc(1, sizeof *ns);
    copy = kvs_strndup(name.len > 0 ? name.data : "", name.len);
    if (ns == NULL || copy == NULL ||
        sched_keep(&s->namespaces, view_make(copy, name.len), ns) != 0) {
        kvs_free(ns);
        kvs_free(copy);
        return KVS_E_NOMEM;
    }
    ns->name = view_make(copy, name.len);
    arena_init(&ns->arena, 0);
    list_init(&ns->classes);
    list_init(&ns->counters);
    list_init(&ns->terms);
    *ret_namespace = ns;
    return 0;
}

struct sched_who sched_class_who(const struct sched_class *class)
{
    return (struct sched_who){class->namespace->name, class->namespace->labels,
                              class->namespace->n_labels, class->labels, class->n_labels};
}

int sched_scope_of(struct sched *s,
                   struct sched_selector *const *selectors,
                   size_t n,
                   struct sched_namespace **ret_scope)
{
    *ret_scope = NULL;
    for (size_t i = 0; i < n; i++) {
        if (!selectors[i]->by_labels && selectors[i]->n_namespaces == 1) {
            return sched_namespace_get(s, selectors[i]->namespaces[0], ret_scope);
        }
    }
    return 0;
}

int sched_scope_each(struct sched *s,
                     struct sched_namespace *scope,
                     int (*fn)(void *ctx, struct sched_class *class),
                     void *ctx)
{
    struct kube_keymap_at at = {0};
    struct sched_namespace *ns =
        scope != NULL ? scope : kube_keymap_next(&s->namespaces, &at, NULL);

    while (ns != NULL) {
        LIST_FOREACH(it, &ns->classes)
        {
            int err = fn(ctx, list_entry(it, struct sched_class, in_namespace));

            if (err != 0) {
                return err;
            }
        }
        ns = scope != NULL ? NULL : kube_keymap_next(&s->namespaces, &at, NULL);
    }
    return 0;
}

/* Who counts the pods of a class, and who has something to say about them, is found out again. */
static int class_meet(struct sched *s, struct sched_class *class)
{
    int err = sched_counters_meet(s, class);

    class->rules.terms.count = 0;
    return err != 0 || !class->rules.ready ? err : sched_terms_meet(s, class);
}

void sched_namespace_free(struct sched_namespace *ns)
{
    arena_fini(&ns->arena);
    kvs_free((void *)ns->name.data);
    kvs_free(ns);
}

/* All are looked at, because a namespace's last pod may be seen to go after the namespace. */
static void namespaces_drop_unused(struct sched *s)
{
    struct kube_keymap_at at = {0};
    struct sched_namespace *ns;

    while ((ns = kube_keymap_next(&s->namespaces, &at, NULL)) != NULL) {
        if (ns->n_labels == 0 && list_empty(&ns->classes) && list_empty(&ns->counters) &&
            list_empty(&ns->terms)) {
            (void)kube_keymap_remove(&s->namespaces, ns->name);
            at = kube_keymap_seek(&s->namespaces, ns->name);
            sched_namespace_free(ns);
        }
    }
}

int sched_namespace_apply(struct sched *s, struct kvs_view name, yyjson_mut_val *object)
{
    struct sched_namespace *ns;
    int err = sched_namespace_get(s, name, &ns);

    if (err != 0) {
        return err;
    }
    LIST_FOREACH(it, &ns->classes)
    {
        sched_counters_part(list_entry(it, struct sched_class, in_namespace));
    }
    arena_fini(&ns->arena);
    ns->labels = NULL;
    ns->n_labels = 0;
    err = kube_labels_read(kube_meta_labels(object), &ns->arena, &ns->labels, &ns->n_labels);
    LIST_FOREACH(it, &ns->classes)
    {
        if (err == 0) {
            err = class_meet(s, list_entry(it, struct sched_class, in_namespace));
        }
    }
    if (object == NULL) {
        namespaces_drop_unused(s);
    }
    return err;
}
