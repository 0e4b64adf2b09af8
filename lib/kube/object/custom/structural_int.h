/* The internals of a compiled schema, shared by the files of this directory. */
#ifndef KUBE_STRUCTURAL_INT_H
#define KUBE_STRUCTURAL_INT_H

#include "base/arena.h"
#include "base/view.h"
#include "kube/object/custom/structural.h"
#include "kube/object/json/source.h"

struct kube_structural {
    struct arena arena;            /* of the nodes */
    yyjson_doc *doc;               /* of their sources */
    struct kube_node_rules *rules; /* a chain of all */
    struct kube_node root;
};

/* The state of a schema's compilation. */
struct kube_compiler {
    struct arena *arena;
    struct kube_node_rules **rules; /* where the chain begins */
    struct kvs_error *error;        /* may be NULL */
};

/* Fails with KVS_E_INVALID and a message that includes the path. */
KVS_MUST_USE int kube_compile_refuse(struct kube_compiler *c,
                                     const struct kube_json_path *path,
                                     const char *format,
                                     ...) KVS_PRINTF(3, 4);

/* Compiles one schema. */
KVS_MUST_USE int kube_compile_node(struct kube_compiler *c,
                                   yyjson_val *schema,
                                   const struct kube_json_path *path,
                                   struct kube_node *ret_node);

/* Sorts the members of all objects below `value` by name, and converts whole numbers to integers,
 * as Go writes them. Duplicates go to `report`, which may be NULL. KVS_E_NOMEM. */
KVS_MUST_USE int kube_custom_sort(yyjson_mut_val *value,
                                  const struct kube_json_path *path,
                                  struct kube_report *report);

/* Removes the fields that `node` does not know from `value`, a part of a larger object; findings
 * and errors go to `report`. */
KVS_MUST_USE int kube_custom_prune(const struct kube_node *node,
                                   yyjson_mut_doc *doc,
                                   yyjson_mut_val *value,
                                   const struct kube_json_path *path,
                                   struct kube_report *report);

/* The same for a default. Nothing is reported, and embedded metadata that does not decode is
 * removed too. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_custom_prune_default(const struct kube_node *node, yyjson_mut_doc *doc, yyjson_mut_val *value);

/* True for apiVersion, kind and metadata, which a resource has whatever its schema says. */
bool kube_custom_is_meta(struct kvs_view name);

/* As kube_node_member, for names that mostly come in order. `*next` begins as 0. */
const struct kube_node *
kube_node_member_next(const struct kube_node *node, struct kvs_view name, size_t *next);

#endif
