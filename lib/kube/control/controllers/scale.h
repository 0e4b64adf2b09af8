/* The replicas of any object that has the subresource scale. The built-in workloads are read from
 * the caches; for custom resources and those of extension API servers the API is asked. */
#ifndef KUBE_CONTROLLERS_SCALE_H
#define KUBE_CONTROLLERS_SCALE_H

#include "kube/control/runner/control.h"

/* All of it lives until the sync is over. */
struct scale {
    yyjson_mut_val *object; /* the workload, or the Scale that the API gave */
    const char *resource;   /* of a built-in workload; else NULL */
    const char *path;       /* of the Scale, for the others */
    int64_t replicas;       /* spec.replicas */
    int64_t reported;       /* status.replicas */
};

enum scale_result {
    SCALE_FOUND,
    SCALE_ASKED,       /* the key comes again with an answer (control_answer) */
    SCALE_ABSENT,      /* there is no such object */
    SCALE_UNSUPPORTED, /* its resource has no scale */
    SCALE_FAILED,      /* the kind is unknown, or the API did not tell */
};

/* The group of a reference's apiVersion: "apps" of "apps/v1". Borrowed from the reference. */
struct kvs_view scale_group(yyjson_mut_val *reference);

/* Finds what `reference` (apiVersion, kind, name) names in `namespace`. For the last three results
 * `ret_why` gives the cause, in the arena. */
enum scale_result scale_read(struct control_sync *s,
                             struct kvs_view namespace,
                             yyjson_mut_val *reference,
                             struct scale *ret_scale,
                             struct kvs_view *ret_why);

/* The selector of its pods, which the caller ends with kube_label_selector_fini. KVS_E_NOT_FOUND:
 * it has none; KVS_E_INVALID, with the cause appended to `why`; KVS_E_NOMEM. */
KVS_MUST_USE int scale_selector(struct control_sync *s,
                                const struct scale *scale,
                                struct kube_label_selector *ret_selector,
                                struct buf *why);

/* Orders a new size, on the condition that the object is still what was read. */
struct control_effect *
scale_write(struct control_sync *s, const struct scale *scale, int64_t replicas);

#endif
