/* The replicas of any object that has the scale subresource. Built-in workloads are read from the
 * caches; custom resources and those of extension API servers are fetched from the API. */
#ifndef KUBE_CONTROLLERS_SCALE_H
#define KUBE_CONTROLLERS_SCALE_H

#include "kube/control/runner/control.h"

/* Valid until the end of the sync. */
struct scale {
    yyjson_mut_val *object; /* the workload, or the fetched Scale */
    const char *resource;   /* of a built-in workload; else NULL */
    const char *path;       /* of the Scale, for the others */
    int64_t replicas;       /* spec.replicas */
    int64_t reported;       /* status.replicas */
};

enum scale_result {
    SCALE_FOUND,
    SCALE_ASKED,       /* the key is synced again with the response (control_answer) */
    SCALE_ABSENT,      /* there is no such object */
    SCALE_UNSUPPORTED, /* its resource has no scale */
    SCALE_FAILED,      /* the kind is unknown, or the request failed */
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

/* The selector of its pods; free it with kube_label_selector_fini. KVS_E_NOT_FOUND: it has none;
 * KVS_E_INVALID, with the cause appended to `why`. */
KVS_MUST_USE int scale_selector(struct control_sync *s,
                                const struct scale *scale,
                                struct kube_label_selector *ret_selector,
                                struct buf *why);

/* Requests a new size, on the condition that the object has not changed since it was read. */
struct control_effect *
scale_write(struct control_sync *s, const struct scale *scale, int64_t replicas);

#endif
