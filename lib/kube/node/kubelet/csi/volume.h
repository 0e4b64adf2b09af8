/* From objects to requests: what a pod's volume of a CSI driver comes to. Pure; any thread.
 *
 * Everything borrows from the objects, or is the arena's. */
#ifndef KUBE_CSI_VOLUME_H
#define KUBE_CSI_VOLUME_H

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kube/node/kubelet/csi/message.h"

/* Does the pod's group get the volume's files? */
enum csi_group_policy {
    CSI_GROUP_IF_SINGLE, /* if it has a file system, and one node writes to it */
    CSI_GROUP_ALWAYS,
    CSI_GROUP_NEVER,
};

/* What a CSIDriver says. */
struct csi_driver {
    bool exists;
    bool attaches;
    bool wants_pod;   /* to know of which pod it is */
    bool republishes; /* wants to be called again and again, with new tokens */
    bool takes_persistent;
    bool takes_inline;
    uint8_t group_policy;   /* enum csi_group_policy */
    yyjson_mut_val *tokens; /* those that it wants of the pod's account; NULL: none */
};

/* `object` NULL: there is none, which is allowed. */
void csi_driver_read(yyjson_mut_val *object, struct csi_driver *ret);

struct csi_source {
    struct kvs_view driver;
    struct kvs_view handle;
    struct kvs_view name;   /* of the PersistentVolume; of one that lives with its pod, there */
    yyjson_mut_val *source; /* "csi" */
    yyjson_mut_val *spec;   /* of the PersistentVolume; NULL: it lives with its pod */
    bool readonly;
};

/* `volume` is the pod's, `bound` the PersistentVolume that it claims; NULL: none. False: it is of
 * no CSI driver. KVS_E_NOMEM is a handle without data. */
bool csi_source_read(yyjson_mut_val *pod,
                     yyjson_mut_val *volume,
                     yyjson_mut_val *bound,
                     struct arena *arena,
                     struct csi_source *ret);

/* False: not such volumes; `why` says so in Kubernetes' words. */
bool csi_driver_takes(const struct csi_driver *driver,
                      const struct csi_source *source,
                      struct buf *why);

/* The group is to be given by the kubelet, if the pod has one. */
bool csi_gives_group(const struct csi_driver *driver, const struct csi_source *source);

/* How it is to be used. `can` has a bit (1 << enum csi_can) for what the driver can; `group` -1:
 * none. KVS_E_NOMEM, here and below. */
KVS_MUST_USE int csi_read_capability(const struct csi_source *source,
                                     unsigned can,
                                     int64_t group,
                                     struct arena *arena,
                                     Csi__VolumeCapability **ret);

/* A map of texts. */
KVS_MUST_USE int csi_read_pairs(yyjson_mut_val *map, struct arena *arena, struct csi_pairs *ret);

/* The data of a Secret. KVS_E_MALFORMED: it is no base64. */
KVS_MUST_USE int
csi_read_secret(yyjson_mut_val *secret, struct arena *arena, struct csi_pairs *ret);

/* What the volume says of itself, and of its pod if the driver wants that. `tokens` is the text of
 * the tokens; empty: none. */
KVS_MUST_USE int csi_read_context(const struct csi_source *source,
                                  const struct csi_driver *driver,
                                  yyjson_mut_val *pod,
                                  struct kvs_view tokens,
                                  struct arena *arena,
                                  struct csi_pairs *ret);

#endif
