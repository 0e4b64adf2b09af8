/* Builds the fields of CSI requests from a pod's volume and related objects. Pure; any thread.
 *
 * Results borrow from the objects or the arena. */
#ifndef KUBE_CSI_VOLUME_H
#define KUBE_CSI_VOLUME_H

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kube/node/kubelet/csi/message.h"

/* Whether the pod's fsGroup is applied to the volume's files. */
enum csi_group_policy {
    CSI_GROUP_IF_SINGLE, /* only with an fsType and ReadWriteOnce */
    CSI_GROUP_ALWAYS,
    CSI_GROUP_NEVER,
};

/* The settings of a CSIDriver. */
struct csi_driver {
    bool exists;
    bool attaches;
    bool wants_pod;   /* podInfoOnMount */
    bool republishes; /* requiresRepublish: called periodically, with new tokens */
    bool takes_persistent;
    bool takes_inline;
    bool takes_label;       /* seLinuxMount */
    bool has_secret_tokens; /* serviceAccountTokenInSecrets */
    uint8_t group_policy;   /* enum csi_group_policy */
    yyjson_mut_val *tokens; /* tokenRequests; NULL: none */
    int64_t limit_period_s; /* nodeAllocatableUpdatePeriodSeconds; 0: none */
};

/* `object` is NULL if the driver has no CSIDriver, which is allowed. */
void csi_driver_read(yyjson_mut_val *object, struct csi_driver *ret);

struct csi_source {
    struct kvs_view driver;
    struct kvs_view handle;
    struct kvs_view name;   /* of the PersistentVolume, or of the pod's inline volume */
    yyjson_mut_val *source; /* "csi" */
    yyjson_mut_val *spec;   /* of the PersistentVolume; NULL: an inline volume */
    struct kvs_view label;  /* for the mount option "context"; empty: none */
    bool readonly;
};

/* `volume` is the pod's volume; `bound` is the PersistentVolume that it claims, or NULL. False if
 * it is not a CSI volume. */
bool csi_source_read(yyjson_mut_val *pod,
                     yyjson_mut_val *volume,
                     yyjson_mut_val *bound,
                     struct arena *arena,
                     struct csi_source *ret);

/* False if the driver does not support the volume's lifecycle mode; `why` has Kubernetes'
 * message. */
bool csi_driver_takes(const struct csi_driver *driver,
                      const struct csi_source *source,
                      struct buf *why);

/* True if the kubelet must apply the pod's fsGroup, if any, to the volume. */
bool csi_gives_group(const struct csi_driver *driver, const struct csi_source *source);

/* Builds the volume capability. `can` has a bit (1 << enum csi_can) for each capability of the
 * driver; `group` -1: none. */
void csi_read_capability(const struct csi_source *source,
                         unsigned can,
                         int64_t group,
                         struct arena *arena,
                         Csi__VolumeCapability **ret);

/* Converts a map of strings. */
struct csi_pairs csi_read_pairs(yyjson_mut_val *map, struct arena *arena);

/* Decodes the data of a Secret. KVS_E_MALFORMED: invalid base64. */
KVS_MUST_USE int
csi_read_secret(yyjson_mut_val *secret, struct arena *arena, struct csi_pairs *ret);

/* Builds the volume context: the volume's attributes, and pod information if the driver requests
 * it. `tokens` is the serialized tokens; empty: none. */
void csi_read_context(const struct csi_source *source,
                      const struct csi_driver *driver,
                      yyjson_mut_val *pod,
                      struct kvs_view tokens,
                      struct arena *arena,
                      struct csi_pairs *ret);

/* Adds the serialized tokens to `secrets`, if the driver wants them there. */
void csi_add_secret_tokens(const struct csi_driver *driver,
                           struct kvs_view tokens,
                           struct arena *arena,
                           struct csi_pairs *secrets);

#endif
