/* How validation walks a schema and an object together.
 *
 * Upstream's validators count what fits, to name the branch of an anyOf or oneOf that a user most
 * likely meant. The same counts are kept here. A branch is first judged silently; only the chosen
 * one is judged again with errors. */
#ifndef KUBE_CUSTOM_JUDGE_H
#define KUBE_CUSTOM_JUDGE_H

#include <stdint.h>

#include "kube/object/custom/rules.h"

struct kube_judge {
    struct kube_errors *errors;   /* NULL: nothing is reported */
    const struct kube_path *base; /* where the root stands; texts name places from there on */
    uint64_t *steps;              /* what is left of the budget; 0 ends all */
};

struct kube_verdict {
    size_t matches;
    bool is_invalid;
};

/* What is judged: a value, what it was before (NULL: not there, or not known), and its place (of
 * the root: the base). */
struct kube_subject {
    yyjson_mut_val *value;
    yyjson_mut_val *old;
    const struct kube_path *path;
};

/* Adds to the verdict what the value's type says, ... */
void kube_judge_type(const struct kube_judge *j,
                     const struct kube_node *node,
                     const struct kube_subject *s,
                     struct kube_verdict *verdict);
/* ... length, pattern and format of a text, range of a number, ... */
void kube_judge_scalar(const struct kube_judge *j,
                       const struct kube_node *node,
                       const struct kube_subject *s,
                       struct kube_verdict *verdict);
/* ... and whether it is one of those that are enumerated. */
void kube_judge_enum(const struct kube_judge *j,
                     const struct kube_node *node,
                     const struct kube_subject *s,
                     struct kube_verdict *verdict);

int kube_compare_numbers(yyjson_mut_val *value, yyjson_val *limit);

/* Judges a value that stands at `base`, as a whole but for lists and embedded resources. */
void kube_judge(struct kube_errors *errors,
                const struct kube_node *node,
                yyjson_mut_val *value,
                yyjson_mut_val *old,
                const struct kube_path *base);

/* Appends the place of `path` as seen from the root. */
void kube_judge_print_place(const struct kube_judge *j,
                            const struct kube_path *path,
                            struct buf *to);

/* Reports "PLACE in body WHAT" about `value`, once. */
void kube_judge_refuse(const struct kube_judge *j,
                       enum kube_error_type type,
                       const struct kube_path *path,
                       struct kube_bad_value value,
                       const char *what);

/* An error that is the same as an earlier one goes again. */
void kube_judge_unrepeat(struct kube_errors *errors);

/* True if a list has equal items. Lack of memory is told to `errors`, which may be NULL. */
bool kube_list_has_repeats(struct kube_errors *errors, yyjson_mut_val *list);

/* Judges a value by one aspect, and what is below it. */
typedef void kube_judge_fn(struct kube_errors *errors,
                           const struct kube_node *node,
                           yyjson_mut_val *value,
                           const struct kube_path *path);

/* Lists of type set and map; embedded resources: their apiVersion, kind and metadata. */
kube_judge_fn kube_judge_lists;
kube_judge_fn kube_judge_embedded;

/* Calls `fn` for each item or member that has a schema. */
void kube_judge_parts(kube_judge_fn *fn,
                      struct kube_errors *errors,
                      const struct kube_node *node,
                      yyjson_mut_val *value,
                      const struct kube_path *path);

#endif
