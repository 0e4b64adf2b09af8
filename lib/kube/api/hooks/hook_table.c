/* The webhook configurations, reloaded when one of them changes. */
#include "kube/api/hooks/hook_int.h"

#include "base/alloc.h"
#include "base/view.h"

void hook_table_unref(struct hook_table *t)
{
    if (t == NULL || --t->refs > 0) {
        return;
    }
    for (size_t i = 0; t->tls != NULL && i < t->hooks.n; i++) {
        tls_context_free(t->tls[i]);
    }
    for (size_t i = 0; t->conditions != NULL && i < t->hooks.n; i++) {
        kube_cel_policy_free(t->conditions[i]);
    }
    kvs_free(t->conditions);
    kvs_free(t->tls);
    kube_hooks_clear(&t->hooks);
    kvs_free(t);
}

static int table_compile(struct hook_table *t)
{
    const struct kube_path path = kube_path_root("webhooks");
    int err = 0;

    t->conditions = kvs_calloc(t->hooks.n + 1, sizeof(struct kube_cel_policy *));
    for (size_t i = 0; t->conditions != NULL && err == 0 && i < t->hooks.n; i++) {
        yyjson_mut_val *config = t->hooks.items[i].config;

        if (yyjson_mut_arr_size(kube_json_get(config, "matchConditions")) > 0) {
            err = kube_cel_policy_new(config, &path, true, 0, NULL, &t->conditions[i]);
        }
    }
    return t->conditions == NULL ? KVS_E_NOMEM : err;
}

static int table_add(struct hook_table *t, const struct kube_keymap *objects)
{
    struct kube_keymap_at at = kube_keymap_seek(objects, view_make(NULL, 0));
    const struct kube_item *item;
    int err = 0;

    while (err == 0 && (item = kube_keymap_next(objects, &at, NULL)) != NULL) {
        err = kube_hooks_add(&t->hooks, kube_item_json(item));
    }
    return err;
}

static struct hook_table *table_new(const struct hook_source *s)
{
    struct hook_table *t = kvs_calloc(1, sizeof *t);
    int err;

    if (t == NULL) {
        return NULL;
    }
    err = table_add(t, &s->files->set.objects[0]);
    t->n_static = t->hooks.n;
    if (err == 0 && s->is_on) {
        err = table_add(t, &s->cache->objects);
    }
    t->refs = 1;
    t->tls = kvs_calloc(t->hooks.n + 1, sizeof(struct tls_context *));
    if (err != 0 || t->tls == NULL || table_compile(t) != 0) {
        hook_table_unref(t);
        return NULL;
    }
    return t;
}

/* The current configurations; NULL if out of memory. */
struct hook_table *hook_source_table(struct hook_source *s)
{
    if (s->table == NULL || s->end != s->cache->end || s->generation != s->cache->generation ||
        s->n_loads != s->files->n_loads) {
        hook_table_unref(s->table);
        s->table = table_new(s);
        s->n_loads = s->files->n_loads;
        s->end = s->cache->end;
        s->generation = s->cache->generation;
    }
    return s->table;
}
