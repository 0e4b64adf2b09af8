/* Warnings about pods: valid, but deprecated, without effect, or not what its owner expects. The
 * texts are those of Kubernetes 1.32. */
#ifndef KUBE_STRATEGY_POD_WARN_H
#define KUBE_STRATEGY_POD_WARN_H

#include "kube/object/kinds/lookup.h"
#include "kube/object/kinds/warn.h"

struct pod_warnings {
    struct buf *out;
    const struct check *spec;
    yyjson_mut_val *annotations;
    struct kube_tree_index index;      /* of `annotations` */
    const struct kube_path *annotated; /* how warnings name the annotations */
    bool is_pod;
};

/* `template` has metadata and a spec; `path` is NULL for a pod itself. */
void pod_warn_template(const struct kube_change *change,
                       struct buf *out,
                       const struct kube_path *path,
                       yyjson_mut_val *template);

/* container_warn.c */
void pod_warn_containers(struct pod_warnings *w);
/* volume_warn.c */
void pod_warn_volumes(struct pod_warnings *w);

#endif
