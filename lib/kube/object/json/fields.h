/* Reads the fields of Kubernetes' objects by names that the compiler checks. A misspelt name, a
 * wrong parent and a wrong type do not compile.
 *
 *     struct corev1_pod_spec spec = FIELD(JSON_AS(corev1_pod, object), spec);
 *
 *     FIELD_EACH(volume, spec, volumes) {
 *         struct kvs_view path = FIELD_TEXT(volume, hostPath, path);
 *     }
 *
 * A typed value is a struct that holds only `json`, its place in a tree; that is NULL if the field
 * or one of its parents is absent. proto/kube/schema_fields.inc has the types. Threads and
 * ownership are those of json.h. */
#ifndef KUBE_FIELDS_H
#define KUBE_FIELDS_H

#include "base/view.h"
#include "kube/object/json/json.h"

/* `schema` and `item` are never read: they only tell the compiler what a value contains. */
#define FIELD_MESSAGE(type)                                                                        \
    struct type {                                                                                  \
        union {                                                                                    \
            yyjson_mut_val *json;                                                                  \
            struct type##_schema *schema;                                                          \
        };                                                                                         \
    };                                                                                             \
    struct type##_items {                                                                          \
        union {                                                                                    \
            yyjson_mut_val *json;                                                                  \
            struct type *item;                                                                     \
        };                                                                                         \
    }

FIELD_MESSAGE(field_text);
FIELD_MESSAGE(field_bool);
FIELD_MESSAGE(field_int);
FIELD_MESSAGE(field_time);
FIELD_MESSAGE(field_map);
FIELD_MESSAGE(field_any); /* quantities, IntOrString, reals and embedded JSON */

#include "kube/schema_fields.inc"

/* States what an untyped value is. This is the one step that nothing checks. */
#define JSON_AS(type, value) ((struct type){.json = (value)})

/* FIELD(parent, name, ...): the typed value at a path of one to four names. */
#define FIELD(parent, ...)                                                                         \
    FIELD_BY_DEPTH(__VA_ARGS__, FIELD_4, FIELD_3, FIELD_2, FIELD_1, )(parent, __VA_ARGS__)
#define FIELD_BY_DEPTH(a, b, c, d, macro, ...) macro

#define FIELD_1(p, a)          ((__typeof__((p).schema->a)){.json = kube_json_get((p).json, #a)})
#define FIELD_2(p, a, b)       FIELD_1(FIELD_1(p, a), b)
#define FIELD_3(p, a, b, c)    FIELD_1(FIELD_2(p, a, b), c)
#define FIELD_4(p, a, b, c, d) FIELD_1(FIELD_3(p, a, b, c), d)

/* {NULL, 0} if absent. */
static inline struct kvs_view field_text(struct field_text value)
{
    return kube_json_str(value.json);
}

/* An absent value equals "". */
static inline bool field_is(struct field_text value, const char *text)
{
    return view_equal_str(field_text(value), text);
}

/* An absent value is neither true nor false. */
static inline bool field_is_true(struct field_bool value)
{
    return yyjson_mut_is_true(value.json);
}

static inline bool field_is_false(struct field_bool value)
{
    return yyjson_mut_is_false(value.json);
}

static inline int64_t field_int(struct field_int value, int64_t absent)
{
    return yyjson_mut_is_int(value.json) ? yyjson_mut_get_sint(value.json) : absent;
}

/* These take the arguments of FIELD. */
#define FIELD_TEXT(...)     field_text(FIELD(__VA_ARGS__))
#define FIELD_IS_TRUE(...)  field_is_true(FIELD(__VA_ARGS__))
#define FIELD_IS_FALSE(...) field_is_false(FIELD(__VA_ARGS__))
#define FIELD_IS_SET(...)   kube_json_is_set(FIELD(__VA_ARGS__).json)

/* Loops like JSON_EACH, whose variable has the type of the list's items: over a typed list, and
 * over the list at a path. */
#define ITEMS_EACH(name, list)                                                                     \
    for (yyjson_mut_arr_iter name##_at = yyjson_mut_arr_iter_with((list).json),                    \
                             *name##_on = &name##_at;                                              \
         name##_on != NULL; name##_on = NULL)                                                      \
        for (__typeof__ (*(list).item)(name);                                                      \
             ((name).json = yyjson_mut_arr_iter_next(name##_on)) != NULL;)
#define FIELD_EACH(name, ...) ITEMS_EACH(name, FIELD(__VA_ARGS__))

#endif
