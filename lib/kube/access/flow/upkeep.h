/* What the server writes itself: the objects that every cluster has
 * (kube/object/kinds/flow_standard.h), and whether a flow schema's level exists. Decisions only.
 * Any thread that owns the objects. */
#ifndef KUBE_FLOW_UPKEEP_H
#define KUBE_FLOW_UPKEEP_H

#include "kube/object/json/json.h"

/* "true": the server keeps the specification as its release has it; "false": it is an
 * administrator's. */
#define KUBE_FLOW_AUTOUPDATE "apf.kubernetes.io/autoupdate-spec"

/* Standard object number `i`, new. NULL if out of memory. */
KVS_MUST_USE yyjson_mut_val *kube_flow_standard_new(size_t i, yyjson_mut_doc *doc);

/* Brings `object`, which is the stored one, to what this release wants; `ret_changed`: it has to be
 * written. What an administrator has changed stays, but for mandatory objects. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_flow_standard_revise(size_t i, yyjson_mut_doc *doc, yyjson_mut_val *object, bool *ret_changed);

/* True if an earlier release has made the object, this one does not want it, and no administrator
 * has taken it over. */
bool kube_flow_is_left_over(const char *plural, yyjson_mut_val *object);

/* What the condition Dangling of a flow schema should say. NULL: it does already, or there is no
 * memory (`ret_no_memory`). Else an object with nothing but that, to be applied. `now`: RFC 3339.
 */
yyjson_mut_val *kube_flow_dangling(yyjson_mut_doc *doc,
                                   yyjson_mut_val *schema,
                                   bool level_exists,
                                   struct kvs_view now,
                                   bool *ret_no_memory);

#endif
