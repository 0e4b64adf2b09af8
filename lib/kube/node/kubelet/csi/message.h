/* Messages of plugin registration and of the Container Storage Interface's node service: the types
 * generated from proto/plugins, and the methods. kube/object/pbc/pbc.h says what may be NULL. */
#ifndef KUBE_CSI_MESSAGE_H
#define KUBE_CSI_MESSAGE_H

#include <csi.pb-c.h>
#include <registration.pb-c.h>

#include "kube/object/pbc/pbc.h"

/* What goes into a map field. */
struct csi_pairs {
    Csi__Entry **items;
    size_t n;
};

/* In the initializer of a request: CSI_MAP(secrets, pairs). */
#define CSI_MAP(field, pairs) .field = (pairs).items, .n_##field = (pairs).n

enum csi_can {
    CSI_CAN_STAGE = CSI__RPC__TYPE__STAGE_UNSTAGE_VOLUME,
    CSI_CAN_TELL_USAGE = CSI__RPC__TYPE__GET_VOLUME_STATS,
    CSI_CAN_EXPAND = CSI__RPC__TYPE__EXPAND_VOLUME,
    CSI_CAN_WRITE_TWICE = CSI__RPC__TYPE__SINGLE_NODE_MULTI_WRITER,
    CSI_CAN_SET_GROUP = CSI__RPC__TYPE__VOLUME_MOUNT_GROUP,
};

enum csi_method {
    CSI_GET_INFO,
    CSI_NOTIFY,
    CSI_GET_NODE,
    CSI_GET_CAPABILITIES,
    CSI_STAGE,
    CSI_UNSTAGE,
    CSI_PUBLISH,
    CSI_UNPUBLISH,
    CSI_EXPAND,
    CSI_GET_STATS,
    CSI_METHOD_COUNT,
};

extern const struct pbc_method csi_methods[CSI_METHOD_COUNT];

#endif
