/* Static pods: reads a directory of manifests and builds their mirror pods, for the kubelet and for
 * hollow-nodes. Blocking; any thread. */
#ifndef KUBE_KUBELET_STATIC_POD_H
#define KUBE_KUBELET_STATIC_POD_H

#include "base/buf.h"
#include "base/log.h"
#include "kube/object/json/json.h"

enum { KUBELET_MANIFEST_KEY_BYTES = 320, KUBELET_MANIFEST_UID_BYTES = 33 };

/* One manifest file. */
struct kubelet_manifest {
    yyjson_mut_doc *doc; /* the pod, bound to its node; the API's defaults are not applied */
    char key[KUBELET_MANIFEST_KEY_BYTES];  /* "namespace/name-node" */
    char hash[KUBELET_MANIFEST_UID_BYTES]; /* of the file's contents */
    char uid[KUBELET_MANIFEST_UID_BYTES]; /* the hash, unless kubelet_manifest_set_uid changed it */
};

/* To keep the manifest, copy `*m` and set `m->doc` to NULL; the copy's `doc` is then yours to free.
 * An error is logged like that of an invalid file. */
typedef int kubelet_manifest_fn(void *ctx, const char *path, struct kubelet_manifest *m);

struct kubelet_manifest_scan {
    const char *directory;
    const char *node; /* its name */
    int64_t now_ms;   /* since 1970 */
    struct log *log;
    kubelet_manifest_fn *found;
    void (*unreadable)(void *ctx, const char *path); /* hears of such files; may be NULL */
    void *ctx;
};

/* Calls `found` for each manifest, in the order of the file names. Skips names that start with a
 * dot, and logs and skips invalid files. A missing directory is empty. False if the directory
 * cannot be read: the caller should keep its pods. */
KVS_MUST_USE bool kubelet_manifests_scan(const struct kubelet_manifest_scan *scan);

/* Replaces the pod's uid. `uid` must not point into `m`. KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_manifest_set_uid(struct kubelet_manifest *m, const char *uid);

/* Appends the path and the body of the POST that creates the mirror pod, owned by the node. An
 * error sets `body->failed`. */
void kubelet_mirror_write(const struct kubelet_manifest *m,
                          const char *node_uid,
                          struct buf *path,
                          struct buf *body);

/* The uid of the static pod that `pod` mirrors, borrowed from it; NULL if it is no mirror pod. */
const char *kubelet_mirrored_uid(yyjson_val *pod);

#endif
