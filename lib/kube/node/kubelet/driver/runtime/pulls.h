/* Keeps a pod from using an image that was pulled with credentials that it does not have.
 *
 *   ROOT/image_manager/pulled/    a record for each image (pull_record.h)
 *   ROOT/image_manager/pulling/   an intent for each pull with a pod's credentials. If the kubelet
 *                                 ends meanwhile, the image does not pass as preloaded. */
#ifndef KUBELET_PULLS_H
#define KUBELET_PULLS_H

#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/images/pull_record.h"

/* All zero at first. */
struct pull {
    struct kube_edit edit; /* the caller frees its `doc`, also if it is NULL */
    const char *name;
    const char *intent;       /* its path */
    yyjson_mut_val *intended; /* its contents */
    yyjson_mut_val *puller;
};

/* `present` is the image that has this name now, or NULL. */
void pulls_begin(struct pull *pull,
                 const struct pod *p,
                 int container,
                 const char *image,
                 const Cri__Image *present);
/* Notes the credential of the next attempt. KVS_E_*; sets `error`. */
KVS_MUST_USE int
pulls_try(struct pull *pull, const struct kubelet_credential *c, struct kvs_error *error);
/* Call only if the outcome is known. `image` NULL: the pull has failed. */
void pulls_end(struct pull *pull, const struct kubelet *k, const Cri__Image *image);

/* True if references_fetch has to precede pulls_allow. */
bool pulls_need_references(const struct pod *p);
/* False if the pod has to pull `image`, which it calls `name`. */
bool pulls_allow(struct pod *p, const char *name, const Cri__Image *image);

/* Removes the files that are no longer needed. `list` was requested after `listed_ms`. */
void pulls_sweep(const struct kubelet *k, const Cri__ListImagesResponse *list, int64_t listed_ms);

#endif
