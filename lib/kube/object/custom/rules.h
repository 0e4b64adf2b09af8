/* The keywords of a schema that only restrict values, read once. */
#ifndef KUBE_CUSTOM_RULES_H
#define KUBE_CUSTOM_RULES_H

#include <stdint.h>

#include "kube/object/custom/format.h"
#include "kube/object/custom/structural_int.h"
#include "regex/regex.h"

/* allOf, anyOf and oneOf, in this order. */
enum kube_junction {
    KUBE_ALL_OF,
    KUBE_ANY_OF,
    KUBE_ONE_OF,
    KUBE_JUNCTION_COUNT,
};

struct kube_branches {
    const struct kube_node *nodes;
    size_t n;
};

struct kube_node_rules {
    struct kube_node_rules *next; /* next in the schema, to free the patterns */
    yyjson_val *values;           /* enum; NULL: any */
    yyjson_val *required;         /* names; NULL: none */
    yyjson_val *minimum;          /* NULL: none; likewise the next two */
    yyjson_val *maximum;
    yyjson_val *multiple_of;
    bool excludes_minimum;
    bool excludes_maximum;
    bool is_unique;                 /* uniqueItems */
    int64_t length_min, length_max; /* 0 and INT64_MAX: no limit; likewise the next two */
    int64_t items_min, items_max;
    int64_t members_min, members_max;
    struct regex *pattern;
    struct kvs_view pattern_text;
    const struct kube_format *format; /* NULL: none, or unknown */
    struct regex *format_pattern;
    struct kvs_view format_text;
    struct kube_branches branches[KUBE_JUNCTION_COUNT];
    const struct kube_node *not_this; /* "not"; NULL: none */
};

/* Reads the rules of `node`, whose source is set; leaves NULL if there are none. */
KVS_MUST_USE int kube_compile_rules(struct kube_compiler *c,
                                    const struct kube_json_path *path,
                                    struct kube_node *node);

/* Frees the patterns of a chain; the rules themselves belong to the arena. */
void kube_rules_free(struct kube_node_rules *first);

#endif
