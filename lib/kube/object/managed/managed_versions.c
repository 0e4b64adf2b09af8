/* An entry of managedFields names fields of the version in which it was written. So objects are
 * compared in each of these versions, if they can be converted; otherwise paths are compared. */
#include "base/view.h"
#include "kube/object/managed/managed_fields_int.h"

struct managed_version managed_own_version(const struct managed *m)
{
    return (struct managed_version){m->manager->api_version, m->typed, m->manager->type};
}

int managed_convert(struct managed *m,
                    struct kvs_view api_version,
                    yyjson_mut_val **object,
                    struct managed_version *ret_version)
{
    const struct kube_manager *by = m->manager;

    *ret_version = managed_own_version(m);
    ret_version->name = api_version;
    return by->convert == NULL ? KVS_E_INVALID
                               : by->convert(by->ctx, api_version, object, &ret_version->type,
                                             &ret_version->typed.custom);
}

bool managed_is_first_of_version(const struct managed *m, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (view_equal(m->entries[i].api_version, m->entries[at].api_version)) {
            return false;
        }
    }
    return true;
}

static int compare_in(struct managed *m,
                      const struct managed_version *version,
                      yyjson_mut_val *from,
                      yyjson_mut_val *to,
                      struct kube_comparison *c)
{
    const struct kube_field_set **sets[3] = {&c->removed, &c->modified, &c->added};
    int err = kube_typed_compare(&version->typed, version->type, from, to, c);

    for (int i = 0; err == 0 && i < 3; i++) {
        err = kube_field_set_difference(&m->arena, *sets[i], m->reset, true, sets[i]);
    }
    return err;
}

static int
compare_other(struct managed *m, struct kvs_view name, yyjson_mut_val *from, yyjson_mut_val *to)
{
    struct managed_version version;
    struct managed_other *other;
    int err = managed_convert(m, name, &from, &version);

    err = err != 0 ? err : managed_convert(m, name, &to, &version);
    if (err != 0) {
        return err == KVS_E_INVALID ? 0 : err;
    }
    other = arena_alloc(&m->arena, sizeof *other);
    if (other == NULL) {
        return KVS_E_NOMEM;
    }
    *other = (struct managed_other){.next = m->others, .version = name};
    m->others = other;
    return compare_in(m, &version, from, to, &other->comparison);
}

int managed_compare(struct managed *m,
                    yyjson_mut_val *from,
                    yyjson_mut_val *to,
                    struct kube_comparison *ret_comparison)
{
    const struct managed_version own = managed_own_version(m);
    const struct kube_comparison *c = ret_comparison;
    int err = compare_in(m, &own, from, to, ret_comparison);

    m->others = NULL;
    if (err != 0 || m->manager->convert == NULL ||
        (c->added == NULL && c->modified == NULL && c->removed == NULL)) {
        return err;
    }
    for (size_t i = 0; err == 0 && i < m->n; i++) {
        if (!view_equal(m->entries[i].api_version, own.name) && managed_is_first_of_version(m, i)) {
            err = compare_other(m, m->entries[i].api_version, from, to);
        }
    }
    return err;
}

const struct kube_comparison *managed_other(const struct managed *m,
                                            const struct managed_entry *entry)
{
    for (const struct managed_other *other = m->others; other != NULL; other = other->next) {
        if (view_equal(entry->api_version, other->version)) {
            return &other->comparison;
        }
    }
    return NULL;
}
