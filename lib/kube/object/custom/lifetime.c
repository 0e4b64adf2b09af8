#include "kube/object/custom/lifetime.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/object/custom/definitions_int.h"

static struct definition *definition_of(const struct kube_resource *r)
{
    return r == NULL || r->custom == NULL ? NULL : version_of(kube_defined_of(r))->definition;
}

const struct kube_resource *kube_resource_hold(const struct kube_resource *r)
{
    struct definition *definition = definition_of(r);

    if (definition != NULL) {
        definition->n_holds++;
    }
    return r;
}

void kube_resource_release(const struct kube_resource *r)
{
    struct definition *definition = definition_of(r);

    if (definition != NULL) {
        kvs_assert(definition->n_holds > 0);
        definition->n_holds--;
    }
}

bool kube_resource_is_deleted(const struct kube_resource *r)
{
    const struct definition *definition = definition_of(r);

    return definition != NULL && definition->is_deleted;
}

bool kube_resource_is_abandoned(const struct kube_resource *r, unsigned n_holds)
{
    const struct definition *definition = definition_of(r);

    return definition != NULL && definition->is_deleted && definition->n_holds == n_holds &&
           kube_defined_of(r)->of->is_committed;
}

static struct definition *definition_find(const struct kube_definitions *d, struct kvs_view name)
{
    LIST_FOREACH(it, &d->all)
    {
        struct definition *definition = list_entry(it, struct definition, node);

        if (!definition->is_deleted && view_equal_str(name, definition->name)) {
            return definition;
        }
    }
    return NULL;
}

struct definition *definition_named(struct kube_definitions *d, struct kvs_view name)
{
    struct definition *definition = definition_find(d, name);

    if (definition == NULL) {
        definition = kvs_calloc(1, sizeof *definition + name.len + 1);
        if (definition != NULL) {
            memcpy(definition->name, name.len > 0 ? name.data : "", name.len);
            list_push_back(&d->all, &definition->node);
        }
    }
    return definition;
}

void kube_definitions_remove(struct kube_definitions *d, struct kvs_view name)
{
    struct definition *definition = definition_find(d, name);

    if (definition != NULL) {
        definition->is_deleted = true;
        d->is_committed = false;
    }
}

void definition_version_forget(struct definition_version *v)
{
    if (v->defined.free_rules != NULL) {
        v->defined.free_rules(v->defined.rules);
    }
    v->defined.rules = NULL;
    v->defined.free_rules = NULL;
    rcbuf_unref(v->json);
    v->json = NULL;
    kube_structural_free(v->schema);
    v->schema = NULL;
    kvs_free(v->columns);
    v->columns = NULL;
    v->defined.columns = NULL;
    v->defined.n_columns = 0;
    v->is_served = false;
}

static void definition_free(struct kube_definitions *d, struct definition *definition)
{
    struct definition_text *text;
    size_t n_kept = 0;
    size_t at = 0;

    for (size_t i = 0; i < d->n_versions; i++) {
        if (d->versions[i]->definition == definition) {
            definition_version_forget(d->versions[i]);
            kvs_free(d->versions[i]);
        } else {
            d->versions[n_kept++] = d->versions[i];
        }
    }
    d->n_versions = n_kept;
    while ((text = map_next(&definition->texts, &at)) != NULL) {
        while (text != NULL) {
            struct definition_text *next = text->next;

            kvs_free(text);
            text = next;
        }
    }
    map_fini(&definition->texts);
    list_remove(&definition->node);
    kvs_free(definition);
}

void kube_definitions_sweep(struct kube_definitions *d)
{
    if (d == NULL || !d->is_committed) {
        return;
    }
    LIST_FOREACH_SAFE(it, after, &d->all)
    {
        struct definition *definition = list_entry(it, struct definition, node);

        if (definition->is_deleted && definition->n_holds == 0) {
            definition_free(d, definition);
        }
    }
}

struct kube_definitions *kube_definitions_new(void)
{
    struct kube_definitions *d = kvs_calloc(1, sizeof *d);

    if (d == NULL) {
        return NULL;
    }
    list_init(&d->all);
    d->catalog = kube_catalog_new();
    if (d->catalog == NULL) {
        kube_definitions_free(d);
        return NULL;
    }
    return d;
}

void kube_definitions_free(struct kube_definitions *d)
{
    if (d == NULL) {
        return;
    }
    LIST_FOREACH_SAFE(it, after, &d->all)
    {
        definition_free(d, list_entry(it, struct definition, node));
    }
    kvs_free(d->versions);
    kube_catalog_free(d->catalog);
    kvs_free(d);
}
