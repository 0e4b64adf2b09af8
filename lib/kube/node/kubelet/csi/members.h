/* The drivers of a node as its objects show them: CSINode, and an annotation and labels of the Node
 * for programs that look there. Pure; any thread. */
#ifndef KUBE_CSI_MEMBERS_H
#define KUBE_CSI_MEMBERS_H

#include "kube/object/json/edit.h"

#define CSI_NODE_IDS "csi.volume.kubernetes.io/nodeid"

struct csi_segment {
    struct kvs_view key;
    struct kvs_view value;
};

/* What a driver says of the node. */
struct csi_node_info {
    const char *id;
    int64_t volumes_max; /* 0: no limit */
    struct csi_segment *topology;
    size_t n_topology;
};

struct csi_member {
    const char *name;
    bool gone; /* is to be forgotten; the rest is empty then */
    struct csi_node_info info;
};

/* Brings a CSINode up to date; entries of others stay. True if there was something to change. */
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

/* A driver may not move a node: its labels stay. False: one of them differs, `why` says which. */
bool csi_member_fits(yyjson_mut_val *node, const struct csi_node_info *info, struct buf *why);

/* Of the versions that a plugin speaks, one is 1.x. `why` as Kubernetes has it. */
bool csi_versions_fit(const char *const *versions, size_t n, struct buf *why);

#endif
