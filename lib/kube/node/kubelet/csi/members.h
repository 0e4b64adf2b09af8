/* Records a node's CSI drivers in its CSINode, and in an annotation and labels of the Node for
 * programs that read those. Pure; any thread. */
#ifndef KUBE_CSI_MEMBERS_H
#define KUBE_CSI_MEMBERS_H

#include "kube/object/json/edit.h"

#define CSI_NODE_IDS "csi.volume.kubernetes.io/nodeid"

struct csi_segment {
    struct kvs_view key;
    struct kvs_view value;
};

/* The driver's response to NodeGetInfo. */
struct csi_node_info {
    const char *id;
    int64_t volumes_max; /* 0: no limit */
    struct csi_segment *topology;
    size_t n_topology;
};

struct csi_member {
    const char *name;
    bool gone; /* remove the driver; `info` is then empty */
    struct csi_node_info info;
};

/* Updates a CSINode, keeping the entries of other drivers. True if it changed. */
bool csi_members_list(struct kube_edit *e,
                      yyjson_mut_val *csi_node,
                      const struct csi_member *members,
                      size_t n);

/* Appends a merge patch of the Node's metadata; nothing if it is up to date. A patch with null
 * removes the annotation. */
void csi_members_patch(struct kube_edit *e,
                       yyjson_mut_val *node,
                       const struct csi_member *members,
                       size_t n,
                       struct buf *to);

/* A driver may not change a node's existing topology labels. False if one differs; `why` names
 * it. */
bool csi_member_fits(yyjson_mut_val *node, const struct csi_node_info *info, struct buf *why);

/* True if the plugin supports a 1.x version. Otherwise `why` has Kubernetes' message. */
bool csi_versions_fit(const char *const *versions, size_t n, struct buf *why);

#endif
