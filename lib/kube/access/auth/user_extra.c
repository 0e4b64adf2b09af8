#include "kube/access/auth/user_extra.h"

#include <string.h>

#include "base/view.h"
#include "kube/object/rest/query.h"

/* The capacity doubles: the array is full when the count is a power of two. */
static int extra_append(struct arena *arena, struct kube_user_extra *e, struct kvs_view value)
{
    struct kvs_view *values = (struct kvs_view *)(uintptr_t)e->values;

    if ((e->n_values & (e->n_values - 1)) == 0) {
        values = arena_calloc(arena, e->n_values == 0 ? 1 : 2 * e->n_values, sizeof *values);
        if (values == NULL) {
            return KVS_E_NOMEM;
        }
        if (e->n_values > 0) {
            memcpy(values, e->values, e->n_values * sizeof *values);
        }
        e->values = values;
    }
    values[e->n_values++] = value;
    return 0;
}

int user_extra_add(struct arena *arena,
                   struct kube_user_extra *extra,
                   size_t *n,
                   struct kvs_view encoded_key,
                   struct kvs_view value)
{
    struct kvs_view key = encoded_key;
    size_t i = 0;
    int err = kube_percent_decode(arena, encoded_key, false, &key);

    if (err != 0 && err != KVS_E_INVALID) {
        return err;
    }
    while (i < *n && !view_equal(extra[i].key, key)) {
        i++;
    }
    if (i == *n) {
        extra[i] = (struct kube_user_extra){.key = key};
    }
    err = extra_append(arena, &extra[i], value);
    *n += err == 0 && i == *n;
    return err;
}
