/* Pod templates: pods from them, what makes two of them the same, a short name for each. */
#ifndef KUBE_CONTROLLERS_TEMPLATE_H
#define KUBE_CONTROLLERS_TEMPLATE_H

#include "kube/control/runner/control.h"
#include "kube/control/controllers/claim.h"

#define TEMPLATE_HASH_LABEL "pod-template-hash"

enum { TEMPLATE_HASH_MAX = 12 };

/* The template of a workload. */
yyjson_mut_val *template_of(yyjson_mut_val *owner);

/* A pod of a template, in no tree, with `owner` as its controller. It has neither name nor
 * generateName. NULL after a failure. */
yyjson_mut_val *template_pod(struct control_sync *s,
                             const struct owner_kind *kind,
                             yyjson_mut_val *owner,
                             yyjson_mut_val *template);

/* The server names the pod: `name`, a dash, five characters. */
void template_generate_name(struct control_sync *s, yyjson_mut_val *pod, struct kvs_view name);

/* True if both make the same pods. The label that tells replica sets of a deployment apart does not
 * count. */
bool template_equal(yyjson_mut_val *a, yyjson_mut_val *b);

/* Which of `templates` makes the same pods as `wanted`: the first, or `n` if none does. Those that
 * an earlier version wrote in another form are found, too ("0.5" for "500m"). */
size_t template_find(struct control_sync *s,
                     yyjson_mut_val *wanted,
                     yyjson_mut_val *const *templates,
                     size_t n);

/* A copy as an API server of today stores it; NULL after a failure. */
yyjson_mut_val *template_normal(struct control_sync *s, yyjson_mut_val *template);

/* A short text that stands for a value, of letters and digits that make no words. Kubernetes' own
 * hash is over the memory of Go's structs; all that anybody relies on is that it is stable and
 * differs, and `collisions` makes it another one. False without memory (s->edit.failed). */
bool template_hash(struct control_sync *s,
                   yyjson_mut_val *value,
                   int64_t collisions,
                   char ret_hash[TEMPLATE_HASH_MAX]);

/* The letters and digits for a sum. */
void template_hash_print(uint32_t sum, char ret_hash[TEMPLATE_HASH_MAX]);

#endif
