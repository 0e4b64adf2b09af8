/* Decides what the server itself writes: the standard objects
 * (kube/object/kinds/policy/flow_standard.h), and the condition that says whether a flow schema's
 * level exists. No I/O. Any thread that owns the objects. */
#ifndef KUBE_FLOW_UPKEEP_H
#define KUBE_FLOW_UPKEEP_H

#include "kube/object/json/json.h"

/* "true": the server keeps the spec at its release's default; "false": an administrator manages
 * it. */
#define KUBE_FLOW_AUTOUPDATE "apf.kubernetes.io/autoupdate-spec"

/* Builds standard object number `i`. NULL if out of memory. */
KVS_MUST_USE yyjson_mut_val *kube_flow_standard_new(size_t i, yyjson_mut_doc *doc);

/* Updates the stored `object` to this release's default; `ret_changed`: it has to be written. An
 * administrator's changes are kept, except in mandatory objects. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_flow_standard_revise(size_t i, yyjson_mut_doc *doc, yyjson_mut_val *object, bool *ret_changed);

/* True if an earlier release created the object, this one has no such standard object, and no
 * administrator has taken it over. */
bool kube_flow_is_left_over(const char *plural, yyjson_mut_val *object);

/* Returns an object to apply that has only the flow schema's Dangling condition. NULL if the
 * condition is up to date, or if out of memory (`ret_no_memory`). `now`: RFC 3339. */
yyjson_mut_val *kube_flow_dangling(yyjson_mut_doc *doc,
                                   yyjson_mut_val *schema,
                                   bool level_exists,
                                   struct kvs_view now,
                                   bool *ret_no_memory);

#endif
