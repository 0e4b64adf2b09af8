/* Validation of a definition's schema. The schema is in normal form, as decoded with its own type.
 * `path` is its path: `...openAPIV3Schema`. Errors have upstream's order and wording. Any thread
 * that owns the tree. */
#ifndef KUBE_SCHEMA_CHECK_H
#define KUBE_SCHEMA_CHECK_H

#include "kube/object/json/json.h"
#include "kube/object/meta/field_error.h"

struct kube_structural;

/* A schema must have a type at each level, and allOf, anyOf, oneOf and not may only restrict what
 * is declared outside them. True if no error was added. */
bool kube_schema_check_structure(struct kube_errors *errors,
                                 yyjson_mut_val *schema,
                                 const struct kube_path *path);

/* Defaults are valid and known to the schema. */
void kube_schema_check_defaults(struct kube_errors *errors,
                                const struct kube_structural *schema,
                                const struct kube_path *path);

/* Keywords that are not supported, or do not go together. */
void kube_schema_check_keywords(struct kube_errors *errors,
                                yyjson_mut_val *schema,
                                const struct kube_path *path);

/* ---- shared helpers ---- */

/* Adds an error about a member. */
void kube_schema_refuse(struct kube_errors *errors,
                        enum kube_error_type type,
                        const struct kube_path *path,
                        const char *name,
                        struct kube_bad_value value,
                        const char *detail);

/* The member's text; "" if it is absent. */
struct kvs_view kube_schema_text(yyjson_mut_val *schema, const char *name);

/* True if a schema or a subschema has a keyword that is never supported. */
bool kube_schema_has_unsupported(yyjson_mut_val *schema);

/* Calls `fn` for each schema in allOf, anyOf, oneOf and not. */
typedef void kube_schema_branch_fn(void *ctx, yyjson_mut_val *schema, const struct kube_path *path);
void kube_schema_each_branch(yyjson_mut_val *schema,
                             const struct kube_path *path,
                             kube_schema_branch_fn *fn,
                             void *ctx);

#endif
