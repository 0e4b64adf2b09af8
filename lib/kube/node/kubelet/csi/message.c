#include "kube/node/kubelet/csi/message.h"

const struct pbc_method csi_methods[CSI_METHOD_COUNT] = {
    [CSI_GET_INFO] = {&plugin__registration__descriptor, "GetInfo"},
    [CSI_NOTIFY] = {&plugin__registration__descriptor, "NotifyRegistrationStatus"},
    [CSI_GET_NODE] = {&csi__node__descriptor, "NodeGetInfo"},
    [CSI_GET_CAPABILITIES] = {&csi__node__descriptor, "NodeGetCapabilities"},
    [CSI_STAGE] = {&csi__node__descriptor, "NodeStageVolume"},
    [CSI_UNSTAGE] = {&csi__node__descriptor, "NodeUnstageVolume"},
    [CSI_PUBLISH] = {&csi__node__descriptor, "NodePublishVolume"},
    [CSI_UNPUBLISH] = {&csi__node__descriptor, "NodeUnpublishVolume"},
    [CSI_EXPAND] = {&csi__node__descriptor, "NodeExpandVolume"},
    [CSI_GET_STATS] = {&csi__node__descriptor, "NodeGetVolumeStats"},
};
