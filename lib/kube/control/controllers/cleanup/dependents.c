#include "kube/control/controllers/cleanup/dependents.h"

#include <string.h>

#include "base/view.h"
#include "kube/control/controllers/text_id.h"

void dependents_fini(struct dependents *d)
{
    map_fini(&d->by_owner);
}

static void count_set(struct dependents *d, uint64_t id, uintptr_t count)
{
    if (count == 0) {
        (void)map_remove(&d->by_owner, id);
    } else if (map_put(&d->by_owner, id, (void *)count) != 0) {
        d->is_incomplete = true;
    }
}

static uintptr_t count_get(const struct dependents *d, uint64_t id)
{
    return (uintptr_t)map_get(&d->by_owner, id);
}

static bool has_same_owners(const struct kube_item *a, const struct kube_item *b)
{
    if (a->n_owners != b->n_owners) {
        return false;
    }
    for (size_t i = 0; i < a->n_owners; i++) {
        if (!view_equal(a->owners[i].uid, b->owners[i].uid)) {
            return false;
        }
    }
    return true;
}

void dependents_change(struct dependents *d,
                       const struct kube_item *old,
                       const struct kube_item *now)
{
    if (old != NULL && now != NULL && has_same_owners(old, now)) {
        return;
    }
    for (size_t i = 0; now != NULL && i < now->n_owners; i++) {
        uint64_t id = text_id(now->owners[i].uid);

        count_set(d, id, count_get(d, id) + 1);
    }
    for (size_t i = 0; old != NULL && i < old->n_owners; i++) {
        uint64_t id = text_id(old->owners[i].uid);

        count_set(d, id, count_get(d, id) == 0 ? 0 : count_get(d, id) - 1);
    }
}

bool dependents_are_possible(const struct dependents *d, struct kvs_view uid)
{
    return d->is_incomplete || count_get(d, text_id(uid)) > 0;
}

/* --- finding them ----------------------------------------------------------------------------- */

struct found {
    struct dependent *items;
    size_t count;
    size_t capacity;
};

static void found_add(struct control_sync *s,
                      struct found *f,
                      const struct kube_resource *r,
                      struct kube_item *i)
{
    if (f->count == f->capacity) {
        size_t capacity = 2 * f->capacity + 16;
        struct dependent *items = arena_calloc(s->arena, capacity, sizeof *items);

        if (items == NULL) {
            s->edit.failed = true;
            return;
        }
        if (f->count > 0) {
            memcpy(items, f->items, f->count * sizeof *items);
        }
        f->items = items;
        f->capacity = capacity;
    }
    f->items[f->count++] = (struct dependent){r, i};
}

size_t dependents_find(struct control_sync *s,
                       struct kvs_view namespace,
                       struct kvs_view uid,
                       struct dependent **ret)
{
    const struct control_filter filter = {.namespace = namespace, .any_owner = uid};
    struct found found = {NULL, 0, 0};
    const struct kube_resource *r;
    size_t at = 0;

    while (!s->edit.failed && (r = control_next_resource(s->control, &at)) != NULL) {
        struct kube_item **items;
        size_t n;

        if (kube_resource_is_event(r) || (namespace.len > 0 && !r->namespaced)) {
            continue;
        }
        n = control_find(s, control_name(r), &filter, &items);
        for (size_t j = 0; j < n && !s->edit.failed; j++) {
            found_add(s, &found, r, items[j]);
        }
    }
    *ret = found.items;
    return found.count;
}
