/* Changes the JSON body of a request along the schema. Random bytes rarely get past decoding. */
#ifndef FUZZ_REQUEST_MUTATOR_H
#define FUZZ_REQUEST_MUTATOR_H

#include "base/attr.h"
#include "base/rand.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/schema/schema.h"

enum { MUTATOR_DEPTH_MAX = 12 };

static const char *mutator_text(struct rng *rng, const struct kube_field *f)
{
    static const char *const texts[] = {"",
                                        "o",
                                        "c",
                                        "k0",
                                        "*",
                                        "/a/../b",
                                        "a.b/c",
                                        "-1",
                                        "50%",
                                        "500m",
                                        "1e30",
                                        "1Gi",
                                        "cpu",
                                        "storage",
                                        "hugepages-2Mi",
                                        "10.96.0.9",
                                        "fd00::1",
                                        "10.0.0.0/8",
                                        "None",
                                        "True",
                                        "In",
                                        "Exists",
                                        "0-3,5",
                                        "metadata.name",
                                        "self == oldSelf",
                                        "YQ==",
                                        "1h",
                                        "Failed",
                                        "Complete",
                                        "2024-01-01T00:00:00Z",
                                        "2024-01-01T00:00:00.000000Z",
                                        "localhost/a",
                                        "container.apparmor.security.beta.kubernetes.io/c",
                                        "kubernetes.io/config.mirror"};
    size_t n = f != NULL && f->type == KUBE_TYPE_STRING ? kube_field_n_enum(f) : 0;

    return n > 0 && rng_percent(rng, 90) ? kube_field_enum(f, rng_below(rng, n))
                                         : texts[rng_below(rng, ARRAY_LEN(texts))];
}

static yyjson_mut_val *
mutator_leaf(struct rng *rng, yyjson_mut_doc *doc, const struct kube_field *f)
{
    static const int64_t numbers[] = {0,     1,     2,         -1,        80,
                                      30001, 65536, INT32_MAX, INT32_MIN, INT64_MAX};
    int64_t number = numbers[rng_below(rng, ARRAY_LEN(numbers))];

    switch (f->type) {
    case KUBE_TYPE_BOOL:
        return yyjson_mut_bool(doc, rng_percent(rng, 50));
    case KUBE_TYPE_INT32:
    case KUBE_TYPE_INT64:
    case KUBE_TYPE_DOUBLE:
        return yyjson_mut_sint(doc, number);
    case KUBE_TYPE_MESSAGE:
    case KUBE_TYPE_FIELDS_V1:
        return yyjson_mut_obj(doc);
    case KUBE_TYPE_STRING:
        return yyjson_mut_str(doc, mutator_text(rng, f));
    default:
        return rng_percent(rng, 30) ? yyjson_mut_sint(doc, number)
                                    : yyjson_mut_str(doc, mutator_text(rng, f));
    }
}

/* Sets a new value, or an item of a list or map, and returns it. */
static yyjson_mut_val *mutator_add(struct rng *rng,
                                   yyjson_mut_doc *doc,
                                   yyjson_mut_val *object,
                                   const struct kube_field *f)
{
    yyjson_mut_val *key = yyjson_mut_str(doc, kube_field_name(f));
    yyjson_mut_val *old = kube_json_get(object, kube_field_name(f));
    yyjson_mut_val *value = mutator_leaf(rng, doc, f);

    if (f->shape == KUBE_SHAPE_ONE) {
        (void)yyjson_mut_obj_put(object, key, value);
        return value;
    }
    if (!yyjson_mut_is_ctn(old)) {
        old = f->shape == KUBE_SHAPE_LIST ? yyjson_mut_arr(doc) : yyjson_mut_obj(doc);
        (void)yyjson_mut_obj_put(object, key, old);
    }
    if (yyjson_mut_arr_size(old) > 0 && rng_percent(rng, 50)) {
        value = kube_json_copy(doc, yyjson_mut_arr_get_first(old));
    }
    if (!yyjson_mut_arr_append(old, value)) {
        (void)yyjson_mut_obj_put(old, yyjson_mut_str(doc, mutator_text(rng, NULL)), value);
    }
    return value;
}

/* Walks down from `object`, mostly along what is there, and changes one field. */
static void mutator_change(struct rng *rng,
                           yyjson_mut_doc *doc,
                           yyjson_mut_val *object,
                           const struct kube_message *m)
{
    for (unsigned depth = 0; depth < MUTATOR_DEPTH_MAX; depth++) {
        const struct kube_field *f = NULL;
        yyjson_mut_val *inner = NULL;

        if (m == NULL || m->n_flat == 0 || !yyjson_mut_is_obj(object)) {
            return;
        }
        for (size_t tries = 1 + rng_below(rng, m->n_flat); tries > 0 && inner == NULL; tries--) {
            f = kube_field_flat(m, rng_below(rng, m->n_flat));
            inner = kube_json_get(object, kube_field_name(f));
        }
        if (inner != NULL && rng_percent(rng, 5)) {
            kube_json_remove(object, kube_field_name(f));
            return;
        }
        if (yyjson_mut_is_arr(inner)) {
            inner = yyjson_mut_arr_get(inner, rng_below(rng, yyjson_mut_arr_size(inner) + 1));
        }
        object = f->shape != KUBE_SHAPE_MAP && yyjson_mut_is_obj(inner)
                     ? inner
                     : mutator_add(rng, doc, object, f);
        m = f->type == KUBE_TYPE_MESSAGE ? kube_field_message(f) : NULL;
    }
}

/* Appends `body` with a few changes. False if it is no JSON object of a built-in kind. */
static bool mutator_write(struct rng *rng, struct kvs_view body, struct buf *to)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    const struct kube_kind *kind = NULL;
    yyjson_mut_val *object = NULL;
    bool is_written;

    if (doc != NULL && kube_json_read_into(doc, body, &limits, &object, NULL) == 0) {
        kind = kube_kind_find_api(kube_json_get_str(object, "apiVersion"),
                                  kube_json_get_str(object, "kind"));
    }
    for (uint64_t n = rng_between(rng, 1, 3); kind != NULL && n > 0; n--) {
        mutator_change(rng, doc, object, kube_kind_message(kind));
    }
    is_written = kind != NULL && kube_json_write(to, object) == 0;
    yyjson_mut_doc_free(doc);
    return is_written;
}

#endif
