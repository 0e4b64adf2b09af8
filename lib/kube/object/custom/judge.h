/* How validation walks a schema and an object together.
 *
 * Upstream's validators count the checks that pass, to report the branch of an anyOf or oneOf that
 * the user most likely meant. The same counts are kept here. Branches are first validated silently;
 * only the chosen one is validated again to report errors. */
#ifndef KUBE_CUSTOM_JUDGE_H
#define KUBE_CUSTOM_JUDGE_H

#include <stdint.h>

#include "kube/object/custom/rules.h"

struct kube_judge {
    struct kube_errors *errors;   /* NULL: nothing is reported */
    const struct kube_path *base; /* the root's path; paths in messages are relative to it */
    uint64_t *steps;              /* the remaining budget; 0 stops validation */
    unsigned minor;               /* as in structural.h */
};

struct kube_verdict {
    size_t matches;
    bool is_invalid;
};

/* The value to validate, its old value (NULL: absent or unknown) and its path (`base` for the
 * root). */
struct kube_subject {
    yyjson_mut_val *value;
    yyjson_mut_val *old;
    const struct kube_path *path;
};

/* These add to the verdict. They check the value's type, ... */
void kube_judge_type(const struct kube_judge *j,
                     const struct kube_node *node,
                     const struct kube_subject *s,
                     struct kube_verdict *verdict);
/* ... length, pattern and format of a string, range of a number, ... */
void kube_judge_scalar(const struct kube_judge *j,
                       const struct kube_node *node,
                       const struct kube_subject *s,
                       struct kube_verdict *verdict);
/* ... and its enum. */
void kube_judge_enum(const struct kube_judge *j,
                     const struct kube_node *node,
                     const struct kube_subject *s,
                     struct kube_verdict *verdict);

int kube_compare_numbers(yyjson_mut_val *value, yyjson_val *limit);

/* Validates the value at `base`, except for list types and embedded resources. */
void kube_judge(struct kube_errors *errors,
                const struct kube_node *node,
                yyjson_mut_val *value,
                yyjson_mut_val *old,
                const struct kube_path *base,
                unsigned minor);

/* Appends `path` relative to the root. */
void kube_judge_print_place(const struct kube_judge *j,
                            const struct kube_path *path,
                            struct buf *to);

/* Reports "PLACE in body WHAT" about `value`, once. */
void kube_judge_refuse(const struct kube_judge *j,
                       enum kube_error_type type,
                       const struct kube_path *path,
                       struct kube_bad_value value,
                       const char *what);

/* Removes the last error if it repeats an earlier one. */
void kube_judge_unrepeat(struct kube_errors *errors);

/* True if a list has equal items. If out of memory, marks `errors` (may be NULL) as failed. */
bool kube_list_has_repeats(struct kube_errors *errors, yyjson_mut_val *list);

/* Validates one aspect of a value and its children. */
typedef void kube_judge_fn(struct kube_errors *errors,
                           const struct kube_node *node,
                           yyjson_mut_val *value,
                           const struct kube_path *path);

/* Lists of type set and map; embedded resources: their apiVersion, kind and metadata. */
kube_judge_fn kube_judge_lists;
kube_judge_fn kube_judge_embedded;

/* Calls `fn` for each item, and each member that is a list or an object, if it has a schema. */
void kube_judge_parts(kube_judge_fn *fn,
                      struct kube_errors *errors,
                      const struct kube_node *node,
                      yyjson_mut_val *value,
                      const struct kube_path *path);

#endif
