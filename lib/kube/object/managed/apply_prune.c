/* Removes the fields that a manager applied before and does not apply now: first all that it
 * applied, then what anybody owns is put back, then what would only have gone with its parent. Each
 * step works in the version of the entries that it reads. */
#include "kube/object/managed/apply_prune.h"

#include "base/view.h"
#include "kube/object/json/tree.h"

struct pruning {
    struct managed *m;
    yyjson_mut_val *merged; /* in the request's version */
    bool converts;
    /* In the version of the current step: */
    struct managed_version version;
    yyjson_mut_val *whole;            /* the merged object */
    const struct kube_field_set *all; /* its fields */
    yyjson_mut_val *pruned;           /* the result so far; NULL: none yet */
};

static int
prune_ensure(struct pruning *p, const struct kube_field_set *set, const struct kube_field_set **ret)
{
    return kube_typed_ensure_named(&p->version.typed, p->version.type, set, ret);
}

static int
prune_fields(struct pruning *p, yyjson_mut_val *object, const struct kube_field_set **ret)
{
    int err = kube_typed_fields(&p->version.typed, p->version.type, object, ret);

    return err != 0 ? err : prune_ensure(p, *ret, ret);
}

/* KVS_E_INVALID, and nothing changes, if the definition no longer has the version. */
static int prune_move_to(struct pruning *p, struct kvs_view name)
{
    struct managed_version version = managed_own_version(p->m);
    yyjson_mut_val *whole = p->merged;
    int err = 0;

    if (p->whole != NULL && (!p->converts || view_equal(name, p->version.name))) {
        return 0;
    }
    if (p->converts && !view_equal(name, version.name)) {
        err = managed_convert(p->m, name, &whole, &version);
    }
    if (err == 0 && p->pruned != NULL) {
        err = managed_convert(p->m, name, &p->pruned, &version);
    }
    if (err != 0) {
        return err;
    }
    p->version = version;
    p->whole = whole;
    return prune_fields(p, whole, &p->all);
}

/* The result becomes the merged object without the members of `set`. */
static int prune_remove(struct pruning *p, const struct kube_field_set *set)
{
    p->pruned = kube_json_copy(p->m->manager->doc, p->whole);
    return p->pruned == NULL
               ? KVS_E_NOMEM
               : kube_typed_remove(&p->version.typed, p->version.type, p->pruned, set);
}

static int prune_lost(struct pruning *p, const struct kube_field_set **ret_set)
{
    const struct kube_field_set *left = NULL;
    int err = prune_fields(p, p->pruned, &left);

    return err != 0 ? err : kube_field_set_difference(&p->m->arena, p->all, left, false, ret_set);
}

/* What the entries of the current version own; without conversion, all entries. */
static int prune_owned(struct pruning *p, const struct kube_field_set **ret_set)
{
    struct managed *m = p->m;
    struct managed_entry *entries = arena_calloc(&m->arena, m->n, sizeof *entries);
    size_t n = 0;
    int err;

    if (entries == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < m->n; i++) {
        if (!p->converts || view_equal(m->entries[i].api_version, p->version.name)) {
            entries[n++] = m->entries[i];
        }
    }
    err = managed_unite(m, entries, n, ret_set);
    return err != 0 ? err : prune_ensure(p, *ret_set, ret_set);
}

static int prune_restore_owned(struct pruning *p)
{
    const struct kube_field_set *owned = NULL;
    const struct kube_field_set *lost = NULL;
    int err = prune_owned(p, &owned);

    err = err != 0 ? err : prune_lost(p, &lost);
    err = err != 0 ? err : kube_field_set_difference(&p->m->arena, lost, owned, false, &lost);
    return err != 0 ? err : prune_remove(p, lost);
}

static int prune_restore_in_others(struct pruning *p, struct kvs_view first)
{
    int err = 0;

    for (size_t i = 0; p->converts && err == 0 && i < p->m->n; i++) {
        struct kvs_view name = p->m->entries[i].api_version;

        if (!view_equal(name, first) && managed_is_first_of_version(p->m, i)) {
            err = prune_move_to(p, name);
            err = err == 0 ? prune_restore_owned(p) : err == KVS_E_INVALID ? 0 : err;
        }
    }
    return err != 0 ? err : prune_move_to(p, first);
}

int apply_prune(struct managed *m, const struct managed_entry *last, yyjson_mut_val **object)
{
    struct pruning p = {.m = m, .merged = *object, .converts = m->manager->converts_back};
    const struct kube_field_set *applied = NULL;
    const struct kube_field_set *lost = NULL;
    int err = prune_move_to(&p, last->api_version);

    if (err != 0) {
        return err == KVS_E_INVALID ? 0 : err;
    }
    err = prune_ensure(&p, last->set, &applied);
    err = err != 0 ? err : prune_remove(&p, applied);
    err = err != 0 ? err : prune_restore_owned(&p);
    err = err != 0 ? err : prune_restore_in_others(&p, last->api_version);
    err = err != 0 ? err : prune_lost(&p, &lost);
    err = err != 0 ? err : kube_field_set_intersection(&m->arena, lost, applied, &lost);
    err = err != 0 ? err : prune_remove(&p, lost);
    err = err != 0 ? err : prune_move_to(&p, m->manager->api_version);
    if (err == 0) {
        *object = p.pruned;
    }
    return err;
}
