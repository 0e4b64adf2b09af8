/* The versions of a definition, one by one. */
#ifndef KUBE_DEFINITION_INT_H
#define KUBE_DEFINITION_INT_H

#include "kube/object/json/json.h"
#include "kube/object/meta/field_error.h"

/* What a version has besides its name. */
enum kube_version_part {
    KUBE_PART_SCHEMA,
    KUBE_PART_SUBRESOURCES,
    KUBE_PART_COLUMNS,
    KUBE_PART_FIELDS, /* selectableFields */
    KUBE_PART_COUNT,
};

/* What all versions share is moved to the spec, as upstream does. */
struct kube_definition_parts {
    bool is_common[KUBE_PART_COUNT];
    yyjson_mut_val *common[KUBE_PART_COUNT]; /* NULL: absent, or not common */
    bool has_status;                         /* some version has the subresource */
};

void kube_definition_split(yyjson_mut_val *versions, struct kube_definition_parts *ret_parts);

/* Checks each version, except for the common parts. */
void kube_definition_check_versions(struct kube_errors *errors,
                                    yyjson_mut_val *versions,
                                    const struct kube_definition_parts *parts,
                                    const struct kube_path *spec);

/* Checks the parts that all versions share. */
void kube_definition_check_common(struct kube_errors *errors,
                                  const struct kube_definition_parts *parts,
                                  const struct kube_path *spec);

/* Versions, keys and the like are compared pairwise, so their number is limited. */
enum { KUBE_DEFINITION_ITEMS_MAX = 128 };

/* True if a list exceeds that limit; also adds an error. */
bool kube_definition_is_long(struct kube_errors *errors,
                             yyjson_mut_val *list,
                             const struct kube_path *path);

/* True if the text is in a list, before `end` (NULL: anywhere). */
bool kube_definition_list_has(yyjson_mut_val *list,
                              struct kvs_view text,
                              const yyjson_mut_val *end);

/* Appends a list of strings as Go prints it: []string{"a", "b"}. */
void kube_definition_print_list(struct buf *to, yyjson_mut_val *list);

#endif
